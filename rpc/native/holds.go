package native

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// readRecord reads and decodes the state's value under a key.
func readRecord[T any](r ledger.Reader, key []byte, decode func([]byte) (T, error)) (record T, err error) {
	value, err := r.Get(key)
	if err != nil {
		return record, err
	}
	return decode(value)
}

// readAuthority returns an account's keys, or nil if the account does not
// exist.
func readAuthority(r ledger.Reader, address crypto.Address) (*wire.Authority, error) {
	value, err := r.Get(ledger.KeyAccount(address))
	if err != nil || len(value) == 0 {
		return nil, err
	}
	account, err := ledger.DecodeAccount(value)
	if err != nil {
		return nil, err
	}
	out := &wire.Authority{Account: address, Threshold: account.Authority.Threshold, Keys: account.Authority.Keys, Holds: account.Holds}
	if len(out.Keys) == 0 {
		out.Threshold, out.Keys = 1, []ledger.Key{{Address: address, Weight: 1}}
	}
	if value, err = r.Get(ledger.KeyDeposit(address)); err != nil || len(value) == 0 {
		return out, err
	}
	deposit, err := ledger.DecodeDeposit(value)
	out.DepositAsset = &deposit.Asset
	return out, err
}

// readHold returns a hold, or nil if it does not exist.
func readHold(r ledger.Reader, id crypto.Address) (*wire.OpenHold, error) {
	h, ok, err := ledger.ReadHold(r, id)
	if err != nil || !ok {
		return nil, err
	}
	out := &wire.OpenHold{
		Hold: id, From: h.From, To: h.To, Asset: h.Asset, Amount: h.Amount, Expiry: uint64(h.Expiry), Reference: h.Reference,
	}
	if !h.Arbiter.IsZero() {
		out.Arbiter = &h.Arbiter
	}
	out.Committed, err = ledger.ReadCommitted(r, id)
	return out, err
}

func takeHolder(req *jsonrpc.Request) wire.Holder {
	return wire.Holder{Asset: req.Address(), Account: req.Address()}
}

// readHolder fills in the controls that the asset's issuer has set on the
// account.
func readHolder(r ledger.Reader, of wire.Holder) (*wire.Holder, error) {
	h, err := readRecord(r, ledger.KeyHolder(of.Asset, of.Account), ledger.DecodeHolder)
	of.Approved = h.Approved
	of.Frozen = h.Frozen
	of.FrozenAmount = h.FrozenAmount
	return &of, err
}

func readMetadata(r ledger.Reader, asset crypto.Address) (*wire.Metadata, error) {
	m, err := readRecord(r, ledger.KeyMetadata(asset), ledger.DecodeMetadata)
	return &wire.Metadata{Asset: asset, URI: m.URI, Hash: m.Hash}, err
}
