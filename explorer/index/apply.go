package index

import (
	"context"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// blockIndexer applies the events of one block in order, and tracks the current position.
type blockIndexer struct {
	*state
	ctx context.Context

	height   ledger.Height
	time     ledger.UnixTime
	position store.Position
	n        int64 // index of the current event at this position

	movements     int64 // number of movements at this position
	firstMovement int64 // event index of the first movement; -1 if none
	transfers     int64 // number of transfers in the block
}

// inMovementsOnly reports whether events of a type are stored only in the movements
// table, which has all their fields. This set of types is part of the database format. Events of all other
// types, including new types, are stored in the events table.
func inMovementsOnly(t ledger.EventType) bool {
	switch t {
	case ledger.EventTransfer, ledger.EventIssue, ledger.EventRedeem, ledger.EventHoldCaptured:
		return true
	}
	return false
}

// apply writes one event and its effects.
func (h *blockIndexer) apply(e *ledger.Event) error {
	if e.Type.Name() == "unknown" {
		return unknownEvent(e)
	}
	if !inMovementsOnly(e.Type) {
		if err := h.addEvent(e); err != nil {
			return err
		}
	}
	if m := e.Type.Movement(); !m.IsZero() {
		return h.move(e, m)
	}
	if isAllowanceEvent(e.Type) {
		return h.allowance(e)
	}
	switch e.Type {
	case ledger.EventAccountCreated, ledger.EventAccountAdmitted, ledger.EventAccountFrozen, ledger.EventAccountUnfrozen,
		ledger.EventAccountClosed, ledger.EventAuthorityChanged:
		return h.account(e)
	case ledger.EventAssetCreated:
		return h.newAsset(e)
	case ledger.EventAssetPaused, ledger.EventAssetResumed, ledger.EventAssetRetired, ledger.EventAssetPausedByNetwork,
		ledger.EventAssetResumedByNetwork, ledger.EventIssuerChanged, ledger.EventMetadataChanged:
		return h.asset(e)
	case ledger.EventHolderApproved, ledger.EventHolderRevoked, ledger.EventHolderFrozen, ledger.EventHolderUnfrozen, ledger.EventBalanceFrozen:
		return h.holder(e)
	case ledger.EventDepositCreated:
		return h.newDeposit(e)
	case ledger.EventDepositChosen:
		return h.choose(e)
	case ledger.EventHoldCommitted:
		return h.commitHold(e)
	}
	return h.govern(e)
}

func unknownEvent(e *ledger.Event) error {
	return fmt.Errorf("%w %d: upgrade the explorer to a newer release", wire.ErrUnknownEvent, e.Type)
}

// addEvent writes a row of the events table.
func (h *blockIndexer) addEvent(e *ledger.Event) error {
	body, err := wire.Event{Event: *e}.MarshalJSON()
	if err != nil {
		return fmt.Errorf("event %s: %w", e.Type.Name(), err)
	}
	asset := optional(e.Asset)
	if isAllowanceEvent(e.Type) || e.Type.Converts() || e.Type == ledger.EventHoldCommitted {
		asset = nil // the event is a matter between two accounts, and is not listed among its asset's events
	}
	h.w.Add(store.Events, int64(h.position), h.n, int64(e.Type), asset, string(body))
	return nil
}

// The `optional` function returns the address as a column value, or NULL for the zero address.
func optional(a crypto.Address) []byte {
	if a.IsZero() {
		return nil
	}
	return a[:]
}

// move writes one movement row, and adds a posting for each changed balance. It also updates the supply or hold.
func (h *blockIndexer) move(e *ledger.Event, m ledger.Movement) error {
	if e.Type != ledger.EventPaidIn {
		if err := h.addMovement(e); err != nil {
			return err
		}
	}
	h.countMovement(e, m)
	h.assetMovements[e.Asset]++
	h.post(e, e.From, m.From)
	h.post(e, e.To, m.To)
	if m.Issues() || m.Redeems() {
		if err := h.supply(e, m); err != nil {
			return err
		}
	}
	if m.UsesHold() {
		return h.hold(e)
	}
	return nil
}

// countMovement adds a movement to the counts of its transaction and block. A conversion counts once, as a transfer.
func (h *blockIndexer) countMovement(e *ledger.Event, m ledger.Movement) {
	if e.Type == ledger.EventReservesMoved || e.Type == ledger.EventPaidIn {
		return
	}
	if h.movements++; h.firstMovement < 0 {
		h.firstMovement = h.n
	}
	if m.ChangesOwner() && e.Type != ledger.EventIssue && e.Type != ledger.EventRedeem {
		h.transfers++
	}
}

// movementIndex returns the index of the row in movements to which the current event belongs. See store.PaidInOffset.
func (h *blockIndexer) movementIndex(e *ledger.Event) int64 {
	if e.Type == ledger.EventPaidIn {
		return h.n - store.PaidInOffset
	}
	return h.n
}

// addMovement writes a row of the movements table. The row of a capture also gets the reference of its hold.
func (h *blockIndexer) addMovement(e *ledger.Event) error {
	payee, hold := e.Payee(), e.Other // the hold is zero unless the event concerns one
	if e.Type == ledger.EventReservesMoved {
		payee, hold = e.To, crypto.Address{}
	}
	table, row := store.Movements, []any{int64(h.position), h.n, int64(e.Type), e.Asset[:], optional(e.From), optional(payee),
		store.AmountBytes(e.Amount), optional(hold), e.SenderReference(), store.ReferenceKey(e.SenderReference()), h.movementSegments.Next()}
	if e.Type.Captures() {
		r, err := h.find(h.ctx, store.KindHold, hold[:])
		if err != nil {
			return err
		}
		if placed, ok := r.value.(*store.HoldRecord); ok && placed.Reference != "" { // blockIndexer.hold reports a missing hold
			table, row = store.Captures, append(row, placed.Reference, store.ReferenceKey(placed.Reference))
		}
	}
	h.w.Add(table, row...)
	return nil
}

// supply applies an issue, a redemption or one side of a conversion to the asset's supply.
func (h *blockIndexer) supply(e *ledger.Event, m ledger.Movement) error {
	return change(h.ctx, h.state, store.KindAsset, e.Asset[:], e, func(a *store.AssetRecord) (ok bool) {
		a.Supply, ok = m.SupplyAfter(a.Supply, e.Amount)
		h.w.Add(store.Supplies, e.Asset[:], int64(h.position), h.movementIndex(e), store.AmountBytes(a.Supply))
		if a.Deposit != nil {
			addToSums(a.Deposit, e)
		}
		return ok
	})
}
