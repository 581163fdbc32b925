package index

import (
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

func isAllowanceEvent(t ledger.EventType) bool {
	return t == ledger.EventAllowanceGranted || t == ledger.EventAllowanceUsed || t == ledger.EventAllowanceEnded
}

// allowance creates, replaces, charges or ends an allowance record.
func (h *blockIndexer) allowance(e *ledger.Event) error {
	key := store.AllowanceKey(e.AllowanceID())
	r, err := h.find(h.ctx, store.KindAllowance, key)
	switch {
	case err != nil:
		return err
	case e.Type == ledger.EventAllowanceGranted:
		a := e.Allowance()
		r.value = &store.AllowanceRecord{Granted: h.position, Owner: a.Owner, AllowanceTerms: a.AllowanceTerms, Spent: a.Spent, Renews: a.Renews}
		h.touch(r)
		return nil
	case r.value == nil && e.Type == ledger.EventAllowanceEnded && ledger.AllowanceEnd(e.Symbol) == ledger.AllowanceRevoked:
		return nil // an approval of 0 emits this event even if there is no allowance
	}
	return change(h.ctx, h.state, store.KindAllowance, key, e, func(a *store.AllowanceRecord) bool {
		if e.Type == ledger.EventAllowanceEnded {
			a.Ended = ledger.AllowanceEnd(e.Symbol) // an approval of 0 can precede or follow the real end
			return true
		}
		a.Spent, a.Renews = e.Spent, ledger.UnixTime(e.Number)
		return a.Ended == ""
	})
}

func putAllowance(w *store.Writer, key []byte, a *store.AllowanceRecord, record string) {
	ended := int64(0)
	if a.Ended != "" {
		ended = 1
	}
	w.Add(store.Allowances, key, a.Owner[:], a.Spender[:], ended, record)
}
