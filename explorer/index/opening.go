package index

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// logEvents is the number of opening events between two progress messages.
const logEvents = 200_000

// opening writes the genesis block of a successor, which can have millions of events. It writes each part of the
// events to the database and then empties the cache, so its memory use does not depend on their number. All parts
// are in the open transaction: after a crash, the index is empty and starts again at the first event.
func (x *Index) opening(ctx context.Context, s *state, b *explorer.Block) error {
	h := &blockIndexer{state: s, ctx: ctx, time: b.Time}
	if err := h.genesis(b); err != nil {
		return err
	}
	if err := h.create(store.KindPredecessor, store.SingleKey, b.Predecessor); err != nil {
		return err
	}
	for done, more := 0, true; more; {
		var events []ledger.Event
		var err error
		if events, more, err = b.OpeningEvents(ctx, done); err != nil {
			return sourceError(fmt.Errorf("read the events from %d: %w", done, err))
		}
		if err := x.checkSpace(); err != nil {
			return err
		}
		if err := h.openingPart(events); err != nil {
			return err
		}
		if done += len(events); done%logEvents < len(events) {
			x.o.Logger.Info("indexing the opening state", "events", done)
		}
	}
	h.header(b, h.n, 0)
	return nil
}

// openingPart applies the events that start at index h.n, and advances h.n.
func (h *blockIndexer) openingPart(events []ledger.Event) error {
	if err := h.prefetchOpeningRecords(events); err != nil {
		return err
	}
	for i := range events {
		if err := h.apply(&events[i]); err != nil {
			return fmt.Errorf("block-level event %d: %w", h.n, err)
		}
		h.n++
	}
	h.subjects(crypto.Address{}, events)
	if err := h.versions(store.OpeningVersions); err != nil {
		return err
	}
	if err := h.writePending(h.ctx); err != nil {
		return err
	}
	h.resetPending()
	clear(h.records)
	return h.w.Flush(h.ctx)
}

// prefetchOpeningRecords loads the accounts and holders that the events will change. Opening events are sorted by
// key within each type, so the parts read consecutive ranges of keys. With a list of keys instead of a range,
// PostgreSQL, which has no statistics for the table yet, would read every record of the kind for each part.
func (h *blockIndexer) prefetchOpeningRecords(events []ledger.Event) error {
	wanted := map[store.RecordKind][][]byte{}
	want := func(kind store.RecordKind, key []byte) {
		id := recordID{kind, string(key)}
		h.records[id], wanted[kind] = &record{recordID: id}, append(wanted[kind], key)
	}
	for i := range events {
		switch e := &events[i]; e.Type {
		case ledger.EventAccountAdmitted, ledger.EventAccountFrozen, ledger.EventAccountClosed:
			want(store.KindAccount, e.Account[:])
		case ledger.EventHolderApproved, ledger.EventHolderFrozen, ledger.EventBalanceFrozen:
			want(store.KindHolder, holderKey(e))
		case ledger.EventAllowanceGranted: // each allowance has one event, so it has no record yet
			id := recordID{store.KindAllowance, string(store.AllowanceKey(e.AllowanceID()))}
			h.records[id] = &record{recordID: id}
		}
	}
	for kind, keys := range wanted {
		err := store.Each(h.ctx, h.w, func(scan store.Scanner) error {
			var key []byte
			var text string
			if err := scan(&key, &text); err != nil {
				return err
			}
			r := h.records[recordID{kind, string(key)}]
			if r == nil {
				return nil
			}
			r.value = emptyRecord(kind) // a record has one version, because only height 0 exists
			return store.Record(r.value).Scan(text)
		}, "SELECT key, record FROM versions WHERE kind = ? AND key BETWEEN ? AND ?",
			int64(kind), slices.MinFunc(keys, bytes.Compare), slices.MaxFunc(keys, bytes.Compare))
		if err != nil {
			return fmt.Errorf("read records of kind %d: %w", kind, err)
		}
	}
	return nil
}
