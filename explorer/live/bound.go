package live

import (
	"context"
	"net/http"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// A client whose API key is bound to accounts never receives the shared text of a block. While such clients are
// connected, the hub adds to each broadcast the set of accounts whose funds moved. A stream queries its payments
// only if that set contains one of its accounts, so other customers' traffic costs it no database reads.

// BoundEvent is the data of a `block` event for a key that is bound to accounts, or with the `account` parameter.
type BoundEvent struct {
	Block    query.AsOf       `json:"block"`
	Payments []query.Movement `json:"payments"` // all of the key's payments in the block
}

// boundPart is the part of a broadcast that bound streams use.
type boundPart struct {
	status  []byte                  // the encoded status event, for a status change
	newest  []byte                  // the event of the last block, for a key without payments in the broadcast
	parties map[crypto.Address]bool // the accounts whose funds moved; nil if the hub did not read them
}

// filterByAccount applies the `account` parameter: it returns the request with a key that is bound to only that
// account. If the parameter is invalid or the client cannot see the account, it responds and returns false.
func (h *Hub) filterByAccount(w http.ResponseWriter, r *http.Request, value string) (*http.Request, bool) {
	if value == "" {
		return r, true
	}
	account, err := crypto.ParseAddress(value)
	switch {
	case err != nil:
		h.o.Refuse(w, http.StatusUnprocessableEntity, "the `account` parameter is invalid: "+err.Error())
	case !apikey.BindingOf(r.Context()).Allows(account):
		h.o.Refuse(w, http.StatusForbidden, query.ErrForbidden.Error())
	default:
		return r.WithContext(apikey.NewContext(r.Context(), &apikey.Key{Binding: apikey.Bind(account)})), true
	}
	return nil, false
}

// summarize reads what bound streams need to know about the blocks above `after` up to and including `to`.
func (h *Hub) summarize(ctx context.Context, after, to uint64) (part boundPart, err error) {
	if h.boundViewers.Load() == 0 || to-after > maxJump {
		return part, nil
	}
	if part.newest, err = h.withoutPayments(ctx, to); err != nil {
		return part, err
	}
	part.parties, err = h.o.Queries.Parties(ctx, query.BlockRange{After: ledger.Height(after), Through: ledger.Height(to)})
	return part, err
}

// withoutPayments returns the event of a block in which a key has no payments.
func (h *Hub) withoutPayments(ctx context.Context, height uint64) ([]byte, error) {
	b, err := h.o.Queries.Block(ctx, ledger.Height(height))
	if err != nil {
		return nil, err
	}
	return encode("block", height, BoundEvent{query.AsOf{Height: height, Time: b.Time}, []query.Movement{}}), nil
}

// passBound is Hub.pass for a bound key.
func (h *Hub) passBound(ctx context.Context, s stream, at *broadcast, seen uint64) bool {
	involved := func(a crypto.Address) bool { return at.bound.parties[a] }
	switch {
	case !at.hasBlocks:
		return s.write(at.bound.status)
	case at.block <= seen:
		return true
	case at.bound.parties == nil || slices.ContainsFunc(apikey.BindingOf(ctx).Accounts(), involved):
		return h.replay(ctx, s, seen, at.block)
	case s.notifyOnly:
		return s.notify(at.block, false)
	}
	return s.write(at.bound.newest)
}

// replayBound sends an event for each block in the range in which the key has payments, and for the last block.
func (h *Hub) replayBound(ctx context.Context, s stream, after, to uint64) bool {
	f := query.PaymentFilter{Blocks: &query.BlockRange{After: ledger.Height(after), Through: ledger.Height(to)}}
	var e BoundEvent // sent once all payments of its block have been read
	send := func() bool {
		if len(e.Payments) == 0 {
			return true
		}
		// An event can have megabytes, so encoding it counts as a read.
		text, err := limited(ctx, s, func() ([]byte, error) { return encode("block", e.Block.Height, e), nil })
		return err == nil && s.write(text)
	}
	for page := (query.Page{Limit: query.MaxLimit, Ascending: true}); ; {
		list, err := limited(ctx, s, func() (*query.PaymentList, error) { return h.o.Queries.Payments(ctx, f, page) })
		if err != nil {
			return false // the client will reconnect
		}
		for _, m := range list.Items {
			if m.Height != e.Block.Height {
				if !send() {
					return false
				}
				e = BoundEvent{Block: query.AsOf{Height: m.Height, Time: m.Time}}
			}
			e.Payments = append(e.Payments, m)
		}
		if list.Next == nil {
			break
		}
		page.Cursor = *list.Next
	}
	if ok := send(); !ok || e.Block.Height == to {
		return ok
	}
	text, err := limited(ctx, s, func() ([]byte, error) { return h.withoutPayments(ctx, to) })
	return err == nil && s.write(text)
}
