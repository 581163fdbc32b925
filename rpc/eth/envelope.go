package eth

import (
	"bytes"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// envelope is what a receipt shows of its transaction's bytes.
type envelope struct {
	gasUsed uint64
	to      common.Address
	kind    byte
	partial bool
}

func (f *fields) envelope() envelope { return envelope{f.used, *f.to, f.kind, f.partial} }

// skimEnvelope returns the same as fieldsOf(…).envelope() for a committed transaction with the given result. A
// transaction that spent its nonce is well formed, so only a few of its fields have to be read.
func skimEnvelope(net *ledger.Network, raw []byte, code ledger.Code) (e envelope) {
	ok := false
	switch {
	case !code.SpendsNonce() || len(raw) == 0:
	case raw[0] == ledger.NativeType:
		e, ok = skimNative(net, raw[1:])
	case raw[0] == ledger.DynamicFeeType:
		e, ok = skimEthereum(raw[1:], 4) // chainId, nonce and two fees
		e.kind = ledger.DynamicFeeType
	default:
		e, ok = skimEthereum(raw, 2) // nonce and gasPrice
	}
	if !ok {
		return fieldsOf(net, raw, crypto.Hash{}).envelope()
	}
	return e
}

// skimEthereum reads a list in which gas, to, value and data follow the given number of items.
func skimEthereum(list []byte, before int) (envelope, bool) {
	fields, _ := item(list, 0)
	limit, fields := item(fields, before)
	to, fields := item(fields, 0)
	data, _ := item(fields, 1)
	var gas uint64
	for _, b := range limit {
		gas = gas<<8 | uint64(b)
	}
	return envelope{gasUsed: min(GasOf(data), gas), to: common.BytesToAddress(to)}, len(to) == common.AddressLength
}

// skimNative reads [chainId, sender, nonce, validUntil, kind, operation, …], and follows fields.asWalletSends.
func skimNative(net *ledger.Network, list []byte) (envelope, bool) {
	fields, _ := item(list, 0)
	sender, fields := item(fields, 1)
	kind, fields := item(fields, 2)
	operation, _ := item(fields, 0)
	if len(kind) != 1 {
		return envelope{}, false
	}
	e := envelope{gasUsed: GasCall, to: common.Address(net.VerifyingContract())}
	first, others := item(operation, 0)
	switch kind := ledger.Kind(kind[0]); kind {
	case ledger.KindApprove:
		e.to = common.BytesToAddress(first)
	case ledger.KindTransfer, ledger.KindTransferFrom: // the operation is a list of legs
		from, leg := item(first, 0)
		to, leg := item(leg, 0)
		asset, _ := item(leg, 0)
		switch direct := kind == ledger.KindTransfer; {
		case len(others) > 0 || direct && !bytes.Equal(from, sender):
		case direct && bytes.Equal(asset, net.Settlement[:]):
			e.to, e.gasUsed = common.BytesToAddress(to), GasValue
		default:
			e.to = common.BytesToAddress(asset)
		}
	}
	return e, true
}

// item skips some RLP items, and returns the content of the next one and the items after it. The content is empty
// if there is no such item.
func item(items []byte, skip int) (content, rest []byte) {
	for range skip + 1 {
		_, content, items, _ = rlp.Split(items)
	}
	return content, items
}
