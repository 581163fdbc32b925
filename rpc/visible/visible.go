// Package visible decides how much of a transaction an API key that is bound to accounts can see. The JSON-RPC
// server and the explorer both apply these rules.
//
// A key sees the whole of a transaction that one of its accounts sent. Of any other transaction, it sees only the
// events and legs that name one of its accounts. If that is not all of them, the answer is partial. A partial
// answer must also omit whatever describes the whole transaction: its memo, raw bytes, signatures, size, totals
// and body hash. The body hash is omitted because it could confirm a guess of the other legs. SeesEveryUse is the
// only exception, and only for the memo.
//
// Each event of a conversion names its payer and payee, who therefore see all three. The issuers see only the movement
// of their reserves.
//
// A control is a freeze or its reversal, a clawback, a revoked approval or the closure of an account. Its reference and
// memo can name an investigation, so it is partial, and has no reference, unless the key's account sent it or is the
// issuer that delegated it. A bank can also freeze another bank's customer, who must not be warned. A freeze in a
// restricted asset is therefore Hidden while the account has neither an approval nor a balance.
//
// A key that is not a party to a transaction must get the same answer as for a transaction that does not exist.
//
// Every function shows everything to an unbound key, whose binding is nil. No function modifies its arguments,
// but a result can share memory with them.
package visible

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Any reports whether one of the addresses is an account of the key. It ignores zero addresses.
func Any(b *apikey.Binding, addresses ...crypto.Address) bool {
	return b == nil || slices.ContainsFunc(addresses, func(a crypto.Address) bool { return !a.IsZero() && b.Allows(a) })
}

// Event reports whether the event names one of the key's accounts.
func Event(b *apikey.Binding, e *ledger.Event) bool {
	parties := e.Parties()
	return Any(b, parties[:]...)
}

// Hold reports whether one of the key's accounts is the hold's payer, payee or arbiter.
func Hold(b *apikey.Binding, h *ledger.Hold) bool { return Any(b, h.From, h.To, h.Arbiter) }

// Allowance reports whether one of the key's accounts is the allowance's owner or spender. A permitted payee does
// not see the allowance.
func Allowance(b *apikey.Binding, id ledger.AllowanceID) bool { return Any(b, id.Owner, id.Spender) }

// Supply reports whether the key sees an asset's supply and its number of holds. A deposit asset's supply changes with
// every payment between banks, so a bound key sees it only if one of its accounts is the issuer.
func Supply(b *apikey.Binding, issuer crypto.Address, flags ledger.AssetFlags) bool {
	return flags&ledger.FlagDeposit == 0 || Any(b, issuer)
}

// Asset returns the part of an asset that the key sees.
func Asset(b *apikey.Binding, a wire.Asset) wire.ShownAsset {
	if !Supply(b, a.Issuer, a.Flags) {
		a.Supply, a.Holds, a.Partial = ledger.Amount{}, 0, true
	}
	return a.Shown()
}

// Events returns the events that the key sees of a transaction with the given sender, and whether any were
// removed or are controls. It does not check whether they are Hidden.
func Events(b *apikey.Binding, sender crypto.Address, events []wire.Event) (seen []wire.Event, partial bool) {
	if seesAll(b, sender, events) {
		return events, false
	}
	seen = keep(events, func(e *wire.Event) bool { return Event(b, &e.Event) })
	for i := range seen {
		if IsControl(seen[i].Type) {
			seen[i], partial = Redacted(seen[i]), true
		}
	}
	return seen, partial || len(seen) < len(events)
}

// seesAll reports whether the key sees the whole transaction, whichever accounts it names.
func seesAll(b *apikey.Binding, sender crypto.Address, events []wire.Event) bool {
	return Any(b, sender) || Delegator(b, events)
}

// Receipt returns the part of a receipt that the key sees. It does not check that the key is a party.
func Receipt(b *apikey.Binding, r *wire.Receipt) *wire.Receipt {
	events, partial := Events(b, r.Sender, r.Events)
	if !partial {
		return r
	}
	out := *r
	out.Events = events
	out.BodyHash = crypto.Hash{}
	out.Partial = true
	return &out
}

// Named reports whether one of the key's accounts sent the transaction or is named in one of its events. Such a
// key is a party. If Named returns false, the key can still be a co-signer; see Party.
func Named(b *apikey.Binding, sender crypto.Address, events []wire.Event) bool {
	return Any(b, sender) || slices.ContainsFunc(events, func(e wire.Event) bool { return Event(b, &e.Event) })
}

// Party reports whether the key may know that a transaction exists: one of its accounts must authorise the
// transaction, or is named in an event. Pending and refused transactions have no events, so their payees are not
// parties. A committed transaction must also not be Hidden.
func Party(b *apikey.Binding, body *ledger.Body, events []wire.Event) bool {
	return Named(b, body.Sender, events) || Any(b, body.Authorisers()...)
}

// Block returns a block without the fields that describe its transactions. The results hash is among them,
// because it could confirm a guess of a small block's payments.
func Block(b *apikey.Binding, block *wire.Block) *wire.Block {
	if b == nil || block == nil {
		return block
	}
	return &wire.Block{
		Height: block.Height, Hash: block.Hash, ParentHash: block.ParentHash, Time: block.Time, Proposer: block.Proposer,
		AppHash: block.AppHash, Transactions: []crypto.Hash{}, Partial: true,
	}
}

// keep returns the items for which the predicate is true. The result is never nil.
func keep[T any](items []T, predicate func(*T) bool) []T {
	kept := []T{}
	for i := range items {
		if predicate(&items[i]) {
			kept = append(kept, items[i])
		}
	}
	return kept
}
