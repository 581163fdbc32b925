package eth

import (
	"context"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// getOwnReceipt is getTransactionReceipt for a bound key. It does not wait for another customer's pending
// transaction, because the delay would show that the transaction exists.
func (a *API) getOwnReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (*Receipt, error) {
	a = a.metered(req.Memory())
	if receipt, err := a.ownReceipt(req.Binding(), hash); receipt != nil || err != nil {
		return receipt, err
	}
	found, err := a.native.FindTransaction(ctx, hash)
	if err != nil {
		return nil, err
	}
	if found != nil && found.Height == 0 && a.showPending(req.Binding(), found.Raw) != nil {
		a.delay(ctx, req)
	}
	return a.ownReceipt(req.Binding(), hash)
}

// ownReceipt returns the key's part of a receipt, or nil if the key is not a party to a committed transaction
// with this hash.
func (a *API) ownReceipt(b *apikey.Binding, hash crypto.Hash) (*Receipt, error) {
	r, err := a.node.Receipt(hash)
	if err != nil {
		return nil, err
	}
	if r == nil {
		return a.ownGenesisReceipt(b, hash)
	}
	block, seen, err := a.locate(b, r)
	if block == nil {
		return nil, err
	}
	shown, _ := block.Receipt(seen)
	return shown, nil
}

// locate returns the key's outline of a receipt's block, and its part of the receipt with the index in that outline.
// The block is nil if the key is not a party, or if eachOwnReceipt skips the transaction.
func (a *API) locate(b *apikey.Binding, r *wire.Receipt) (*Block, *wire.Receipt, error) {
	if r == nil || visible.OthersFreeze(b, r.Sender, r.Events) != nil {
		return nil, nil, nil
	}
	part, err := a.native.VisibleReceipt(b, r)
	if part == nil {
		return nil, nil, err
	}
	at := ledger.Place{Height: ledger.Height(r.Height), Index: r.Index}
	block, index, err := a.ownOutline(b, at, common.Hash(r.Hash))
	if err != nil {
		return nil, nil, err
	}
	if index < 0 { // no event names this co-signer, so the transaction has no logs and its block does not list it
		block, err = a.outlineOf(b, []ledger.Place{at})
	}
	seen := *part
	seen.Index = uint32(max(index, 0))
	return block, &seen, err
}

// ownGenesisReceipt returns the receipt of block 0's transaction with the key's balances, or nil for any other hash.
func (a *API) ownGenesisReceipt(b *apikey.Binding, hash crypto.Hash) (*Receipt, error) {
	genesis, err := a.node.BlockResults(0)
	if err != nil || genesis.Hash != hash {
		return nil, err
	}
	return a.genesisReceiptFor(b)
}

// getOwnTransaction is getTransactionByHash for a bound key.
func (a *API) getOwnTransaction(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (*Transaction, error) {
	a = a.metered(req.Memory())
	found, err := a.native.FindTransaction(ctx, hash)
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		return a.genesisTransaction(hash)
	case found.Height == 0:
		return a.showPending(req.Binding(), found.Raw), nil
	}
	r, err := a.node.Receipt(hash)
	if err != nil {
		return nil, err
	}
	block, seen, err := a.locate(req.Binding(), r)
	if block == nil {
		return nil, err
	}
	return a.showCommitted(req.Binding(), found.Raw, r, seen.Index), nil
}

// showPending returns the key's part of a pending transaction, or nil if the key is not a party.
func (a *API) showPending(b *apikey.Binding, raw []byte) *Transaction {
	tx := a.decode(raw)
	if tx == nil || !visible.Party(b, &tx.Body, nil) {
		return nil
	}
	return a.show(b, raw, &wire.Receipt{Hash: tx.Hash, Sender: tx.Sender, Nonce: uint64(tx.Nonce)}, nil)
}

// showCommitted returns a party's part of a transaction, given its whole receipt and its index in the key's view.
func (a *API) showCommitted(b *apikey.Binding, raw []byte, r *wire.Receipt, index uint32) *Transaction {
	at := PlaceOf(r)
	at.Index = index
	return a.show(b, raw, r, at)
}

// show returns a whole transaction if the key may see all of it, and otherwise an excerpt.
func (a *API) show(b *apikey.Binding, raw []byte, r *wire.Receipt, at *Place) *Transaction {
	net := a.node.Network()
	if tx := a.decode(raw); tx != nil && visible.Whole(b, &tx.Body, r.Events) {
		return NewTransaction(net, raw, r.Hash, at)
	}
	return excerpt(net, visible.Receipt(b, r)).transaction(net, r.Hash, r.Sender, at)
}

// excerpt returns what is shown of a transaction that a key cannot see whole, given the key's part of the receipt.
// An excerpt has no input and no real signature. If the key sees exactly one payment, made by the sender from its own
// funds or under an allowance, the excerpt has the `to` and `value` that a wallet would have sent, so that programs
// that scan blocks find the payment.
func excerpt(net *ledger.Network, r *wire.Receipt) *fields {
	f := &fields{
		partial: true, nonce: r.Nonce, to: addressOf(net.VerifyingContract()), value: new(uint256.Int),
		input: []byte{}, gas: GasCall, used: GasCall,
	}
	underAllowance := r.Kind == ledger.KindTransferFrom.String() // a token call, even for the settlement asset
	i := slices.IndexFunc(r.Events, func(e wire.Event) bool {
		leg, ok := e.Leg()
		return ok && (leg.From == r.Sender || underAllowance)
	})
	if i < 0 || countLogs(r.Events) > logsOfPayment(r.Events[i].Type) {
		return f
	}
	if e := &r.Events[i]; e.Asset == net.Settlement && !underAllowance {
		f.to, f.value = addressOf(e.Payee()), Wei(net, e.Amount)
	} else {
		f.to = addressOf(e.Asset)
	}
	return f
}

// logsOfPayment returns the number of logs of a payment whose first event has the type.
func logsOfPayment(first ledger.EventType) uint32 {
	if first.Converts() {
		return 3 // a burn, the issuers' transfer and a mint
	}
	return 1
}
