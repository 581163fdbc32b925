package index

import (
	"slices"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// account applies an event to an account record.
func (h *blockIndexer) account(e *ledger.Event) error {
	if e.Type == ledger.EventAccountCreated {
		h.counts["accounts"]++
		return h.create(store.KindAccount, e.Account[:], &store.AccountRecord{Created: h.position, Status: ledger.StatusActive})
	}
	return change(h.ctx, h.state, store.KindAccount, e.Account[:], e, func(a *store.AccountRecord) (ok bool) {
		by := ledger.StatusFrozen
		if e.Other.IsZero() {
			by = ledger.StatusFrozenByNetwork
		}
		switch {
		case a.Status == ledger.StatusClosed:
			return false
		case e.Type == ledger.EventAccountAdmitted:
			a.Member = e.Other
		case e.Type == ledger.EventAccountFrozen:
			a.Status, ok = a.Status.Frozen(by)
			return ok
		case e.Type == ledger.EventAccountUnfrozen:
			a.Status, ok = a.Status.Unfrozen(by)
			return ok
		case e.Type == ledger.EventAccountClosed:
			a.Status = ledger.StatusClosed
		case e.Type == ledger.EventAuthorityChanged:
			a.Keys, ok = ledger.ParseKeys(e.Keys)
			a.Threshold = e.Number
			return ok
		}
		return true
	})
}

func (h *blockIndexer) newAsset(e *ledger.Event) error {
	h.counts["assets"]++
	h.assetMovements[e.Asset] = 0 // creates the row
	for _, t := range slices.Concat(store.Trigrams(e.Symbol), store.Trigrams(e.Name)) {
		h.w.Add(store.TrigramRows, []byte(t), int64(store.TrigramAsset), e.Asset[:])
	}
	return h.create(store.KindAsset, e.Asset[:], &store.AssetRecord{
		Created: h.position, Symbol: e.Symbol, Name: e.Name, Decimals: e.Decimals, Issuer: e.Account, Cap: e.Amount,
		Flags: e.Flags, Status: ledger.AssetActive,
	})
}

// asset applies an event to an asset record.
func (h *blockIndexer) asset(e *ledger.Event) error {
	return change(h.ctx, h.state, store.KindAsset, e.Asset[:], e, func(a *store.AssetRecord) (ok bool) {
		switch e.Type {
		case ledger.EventIssuerChanged:
			a.Issuer = e.Account
		case ledger.EventMetadataChanged:
			a.URI, a.Hash = e.Name, e.Hash
		default:
			a.Status, ok = a.Status.After(e.Type)
			return ok
		}
		return true
	})
}

func holderKey(e *ledger.Event) []byte { return slices.Concat(e.Asset[:], e.Account[:]) }

// holder applies an issuer's control to a holder record.
func (h *blockIndexer) holder(e *ledger.Event) error {
	r, err := h.find(h.ctx, store.KindHolder, holderKey(e))
	if err != nil {
		return err
	}
	if r.value == nil {
		r.value = new(store.HolderRecord)
	}
	holder := r.value.(*store.HolderRecord)
	switch e.Type {
	case ledger.EventHolderApproved, ledger.EventHolderRevoked:
		holder.Approved = e.Type == ledger.EventHolderApproved
	case ledger.EventHolderFrozen, ledger.EventHolderUnfrozen:
		holder.Frozen = e.Type == ledger.EventHolderFrozen
	case ledger.EventBalanceFrozen:
		holder.FrozenAmount = e.Amount
	}
	h.touch(r)
	return nil
}

// hold creates, reduces or ends a hold record.
func (h *blockIndexer) hold(e *ledger.Event) error {
	if e.Type == ledger.EventHoldCreated {
		h.counts["holds"]++
		created := &store.HoldRecord{
			Created: h.position, From: e.From, To: e.To, Arbiter: e.Account, Asset: e.Asset, Amount: e.Amount, Left: e.Amount,
			Expiry: e.Until, Reference: e.Reference, Status: store.HoldOpen,
		}
		if err := h.create(store.KindHold, e.Other[:], created); err != nil {
			return err
		}
		return h.countHold(e, 1)
	}
	var ended, committed bool
	err := change(h.ctx, h.state, store.KindHold, e.Other[:], e, func(r *store.HoldRecord) (ok bool) {
		if r.Status != store.HoldOpen {
			return false
		}
		if r.Left, ok = r.Left.Sub(e.Amount); !ok {
			return false
		}
		committed = r.Committed
		switch {
		case e.Type.Captures():
			if r.Captured, ok = r.Captured.Add(e.Amount); !ok {
				return false
			}
			if ended = r.Left.IsZero(); ended {
				r.Status = store.HoldCaptured
			}
		case !r.Left.IsZero():
			return false
		case e.Number == uint64(ledger.HoldExpired):
			r.Status, ended = store.HoldExpired, true
		default:
			r.Status, ended = store.HoldReleased, true
		}
		if ended {
			r.Ended = h.position
		}
		return true
	})
	if err == nil && committed {
		err = h.changeCommitted(e, e.Amount, ledger.Amount.Sub)
	}
	if err != nil || !ended {
		return err
	}
	h.counts["holds"]--
	return h.countHold(e, -1)
}

// countHold adjusts the number of the asset's open holds.
func (h *blockIndexer) countHold(e *ledger.Event, by int64) error {
	return change(h.ctx, h.state, store.KindAsset, e.Asset[:], e, func(a *store.AssetRecord) bool {
		a.Holds = uint64(int64(a.Holds) + by)
		return int64(a.Holds) >= 0
	})
}
