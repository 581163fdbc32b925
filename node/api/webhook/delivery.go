package webhook

import (
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/rpc/wire"
)

// payload is the JSON body of a webhook request.
type payload struct {
	// ID identifies the delivery by its cursor range. Deliveries with the same ID have the same notices.
	ID        string            `json:"deliveryId"`
	Webhook   string            `json:"webhook"` // the webhook's name
	NetworkID string            `json:"networkId"`
	ChainID   uint64            `json:"chainId"`
	Cursor    wire.Cursor       `json:"cursor"`  // all matching notices up to here have been sent
	Notices   []json.RawMessage `json:"notices"` // at least one wire.Notice; ascending by cursor
}

// delivery is a payload under construction, with its notices already encoded.
type delivery struct {
	after, upTo wire.Cursor
	notices     []json.RawMessage
	cursors     []wire.Cursor // one for each notice
	bytes       int
}

// hasCapacity reports whether the delivery is below its limits.
func (d *delivery) hasCapacity() bool { return len(d.notices) < maxNotices && d.bytes < maxBytes }

// add appends a notice, or returns false if the delivery would then exceed maxBytes.
func (d *delivery) add(notice []byte, cursor wire.Cursor) bool {
	if len(d.notices) > 0 && d.bytes+len(notice) > maxBytes {
		return false
	}
	d.notices = append(d.notices, notice)
	d.cursors = append(d.cursors, cursor)
	d.bytes += len(notice)
	return true
}

// split divides the delivery in two. The result `head` has the leading notices that fit in `limit` bytes, and
// always at least one notice. The result `rest` has the other notices, or is nil if all fit.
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
