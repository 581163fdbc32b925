package live

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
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
		key := *cmp.Or(apikey.FromContext(r.Context()), new(apikey.Key)) // the reads still count against the client's key
		key.Binding = apikey.Bind(account)
		return r.WithContext(apikey.NewContext(r.Context(), &key)), true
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

// smallTextBytes is the size up to which only the limit on streams bounds unsent payments.
const smallTextBytes = 16 << 10

// replayBound sends an event for each block in the range in which the key has payments, and for the last block. An
// event can have tens of megabytes, so it is sent one page of payments at a time.
func (h *Hub) replayBound(ctx context.Context, s stream, after, to uint64) bool {
	f := query.PaymentFilter{Blocks: &query.BlockRange{After: ledger.Height(after), Through: ledger.Height(to)}}
	memory := h.o.Memory.For(apikey.FromContext(s.ctx))
	defer memory.Release()
	var sent encodedPage
	for page := (query.Page{Limit: query.MaxLimit, Ascending: true}); ; page.Cursor = *sent.next {
		previous := sent.height
		err := memory.Do(ctx, 0, func() (err error) {
			sent, err = limited(ctx, s, func() (encodedPage, error) { return h.encodePage(ctx, f, page, previous, &memory) })
			return err
		})
		if err != nil || len(sent.text) > 0 && !s.write(sent.text) {
			return false // the client will reconnect
		}
		sent.text = nil
		if memory.Release(); sent.next == nil {
			break
		}
	}
	if sent.height == to {
		return true
	}
	text, err := limited(ctx, s, func() ([]byte, error) { return h.withoutPayments(ctx, to) })
	return err == nil && s.write(text)
}

// encodedPage is a page of payments as a part of the stream. Its last event is unfinished if another page follows.
type encodedPage struct {
	text   []byte
	height uint64 // of the last event so far; 0 if there is none
	next   *string
}

// endOfPayments ends an encoded BoundEvent.
const endOfPayments = "]}\n\n"

// encodePage reads a page that continues the event of a height, and reserves the memory of its text.
func (h *Hub) encodePage(ctx context.Context, f query.PaymentFilter, page query.Page, height uint64, memory *budget.Reservation) (encodedPage, error) {
	list, err := h.o.Queries.Payments(ctx, f, page)
	if err != nil {
		return encodedPage{}, err
	}
	var text []byte
	for _, m := range list.Items {
		if m.Height == height {
			text = append(append(text, ','), marshal(m)...)
			continue
		}
		if height != 0 {
			text = append(text, endOfPayments...)
		}
		height = m.Height
		event := encode("block", height, BoundEvent{query.AsOf{Height: height, Time: m.Time}, []query.Movement{m}})
		text = append(text, event[:len(event)-len(endOfPayments)]...)
	}
	if list.Next == nil && height != 0 {
		text = append(text, endOfPayments...)
	}
	if len(text) > smallTextBytes {
		if err := memory.Keep(cap(text)); err != nil {
			return encodedPage{}, err
		}
	}
	return encodedPage{text, height, list.Next}, nil
}
