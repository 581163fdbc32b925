package feed

import (
	"bytes"
	"io"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// genesisNotices is Notices for block 0. Its one notice can list every account, so that notice is not cached, and
// can be sent as a stream. A successor's block 0 has no such notice; see Reader.nextPart.
func (b *Block) genesisNotices(filter *Filter, after int64) (_ []Item, err error) {
	if after >= wire.IndexOwnEvents {
		return nil, nil
	}
	var m *members
	if filter.Member != nil {
		if m, err = b.members(); err != nil {
			return nil, err
		}
	}
	events, start := b.Events, b.appendOwnStart(nil)
	if !slices.ContainsFunc(events, func(e ledger.Event) bool { return filter.chooses(&e, m) }) {
		return nil, nil
	}
	stream := func(w io.Writer) error {
		separator := start
		for i := range events {
			if !filter.chooses(&events[i], m) {
				continue
			}
			text, err := wire.Event{Event: events[i]}.MarshalJSON()
			if err != nil {
				return err
			}
			if _, err := w.Write(slices.Concat(separator, text)); err != nil {
				return err
			}
			separator = []byte{','}
		}
		_, err := io.WriteString(w, ownEnd)
		return err
	}
	item := b.item(wire.IndexOwnEvents, func() ([]byte, error) {
		var text bytes.Buffer
		err := stream(&text)
		return text.Bytes(), err
	})
	item.Stream = stream
	return []Item{item}, nil
}
