package webhook

import (
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/rpc/wire"
)

// Delivery is the body of what is sent, as JSON.
type Delivery struct {
	// ID names what the delivery tells: from behind one cursor up to another. The
	// same ID is the same notices.
	ID        string        `json:"deliveryId"`
	Webhook   string        `json:"webhook"` // its name
	NetworkID string        `json:"networkId"`
	ChainID   uint64        `json:"chainId"`
	Cursor    wire.Cursor   `json:"cursor"`  // behind everything that fits up to here
	Notices   []wire.Notice `json:"notices"` // at least one; ascending by cursor
}

// delivery is a Delivery being made.
type delivery struct {
	after, upTo wire.Cursor
	notices     []json.RawMessage
	cursors     []wire.Cursor // one for each notice
	bytes       int
}

// fits reports whether there may be room for more.
func (d *delivery) fits() bool { return len(d.notices) < maxNotices && d.bytes < maxBytes }

// add takes a notice in; false where it does not fit any more.
func (d *delivery) add(notice []byte, cursor wire.Cursor) bool {
	if len(d.notices) > 0 && d.bytes+len(notice) > maxBytes {
		return false
	}
	d.notices = append(d.notices, notice)
	d.cursors = append(d.cursors, cursor)
	d.bytes += len(notice)
	return true
}

// split returns the leading notices that fit in limit bytes, at least one, and the rest.
// rest is nil if all notices fit.
func (d *delivery) split(limit int) (head, rest *delivery) {
	n, size := 1, len(d.notices[0])
	for ; n < len(d.notices) && size+len(d.notices[n]) <= limit; n++ {
		size += len(d.notices[n])
	}
	if n == len(d.notices) {
		return d, nil
	}
	cut := d.cursors[n-1]
	return &delivery{after: d.after, upTo: cut, notices: d.notices[:n], cursors: d.cursors[:n], bytes: size},
		&delivery{after: cut, upTo: d.upTo, notices: d.notices[n:], cursors: d.cursors[n:], bytes: d.bytes - size}
}

func (d *delivery) id() string {
	return fmt.Sprintf("%d.%d-%d.%d", d.after.Height, d.after.Index, d.upTo.Height, d.upTo.Index)
}

// body is a Delivery to w.
func (d *delivery) body(w *hookSender) ([]byte, error) {
	return json.Marshal(struct {
		ID        string            `json:"deliveryId"`
		Webhook   string            `json:"webhook"`
		NetworkID string            `json:"networkId"`
		ChainID   uint64            `json:"chainId"`
		Cursor    wire.Cursor       `json:"cursor"`
		Notices   []json.RawMessage `json:"notices"`
	}{d.id(), w.Name, w.options.NetworkID, w.options.ChainID, d.upTo, d.notices})
}
