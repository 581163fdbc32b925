package index

import (
	"fmt"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// newDeposit marks an asset as a deposit asset.
func (h *blockIndexer) newDeposit(e *ledger.Event) error {
	return change(h.ctx, h.state, store.KindAsset, e.Asset[:], e, func(a *store.AssetRecord) bool {
		a.Deposit = &store.DepositRecord{Member: e.Other, ReserveAsset: e.To}
		return true
	})
}

// choose records an account's choice. It replaces any earlier choice without reading it.
func (h *blockIndexer) choose(e *ledger.Event) error {
	r, err := h.find(h.ctx, store.KindAsset, e.Asset[:])
	if err != nil {
		return err
	}
	asset, ok := r.value.(*store.AssetRecord)
	if !ok || asset.Deposit == nil {
		return fmt.Errorf("%w: the chosen asset %s is not a deposit asset", errInconsistent, e.Asset)
	}
	id := recordID{store.KindChoice, string(store.ChoiceKey(e.Account, asset.Deposit.ReserveAsset))}
	if h.records[id] == nil {
		h.records[id] = &record{recordID: id}
	}
	h.records[id].value = &store.ChoiceRecord{Asset: e.Asset}
	h.touch(h.records[id])
	return nil
}

// commitHold marks a hold as committed, and adds its amount to its asset's commitment.
func (h *blockIndexer) commitHold(e *ledger.Event) error {
	var amount ledger.Amount
	err := change(h.ctx, h.state, store.KindHold, e.Other[:], e, func(r *store.HoldRecord) bool {
		r.Committed, amount = true, r.Left
		return r.Status == store.HoldOpen
	})
	if err != nil {
		return err
	}
	return h.changeCommitted(e, amount, ledger.Amount.Add)
}

// changeCommitted adds to or subtracts from the commitment of the event's asset.
func (h *blockIndexer) changeCommitted(e *ledger.Event, amount ledger.Amount, by func(a, b ledger.Amount) (ledger.Amount, bool)) error {
	return change(h.ctx, h.state, store.KindAsset, e.Asset[:], e, func(a *store.AssetRecord) (ok bool) {
		if a.Deposit != nil {
			a.Deposit.Committed, ok = by(a.Deposit.Committed, amount)
		}
		return ok
	})
}

// addToSums adds a change of a deposit asset's supply to the sum of its kind.
func addToSums(d *store.DepositRecord, e *ledger.Event) {
	sum := &d.PaidOut
	switch e.Type {
	case ledger.EventIssue:
		sum = &d.Issued
	case ledger.EventRedeem:
		sum = &d.Redeemed
	case ledger.EventPaidIn:
		sum = &d.PaidIn
	}
	sum.Add(sum, e.Amount.Uint256())
}
