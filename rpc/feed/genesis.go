package feed

import (
	"bytes"
	"io"
	"slices"

	"github.com/tallystick/tallystick/rpc/wire"
)

// genesisNotices is Notices for block 0. Its one notice can list every account, so that notice is not cached, and
// can be sent as a stream. A successor's block 0 has no such notice; see Reader.nextPart.
func (b *Block) genesisNotices(filter *Filter, after int64) ([]Item, error) {
	if after >= wire.IndexOwnEvents {
		return nil, nil
	}
	numbers, err := b.chosen(filter)
	if err != nil || len(numbers) == 0 {
		return nil, err
	}
	// A slow reader keeps the stream for long, so the stream refers only to the shared events and one bit for each.
	events, start, chosen := b.Events, b.appendOwnStart(nil), make([]byte, len(b.Events)/8+1)
	for _, n := range numbers {
		chosen[n/8] |= 1 << (n % 8)
	}
	stream := func(w io.Writer) error {
		separator := start
		for i := range events {
			if chosen[i/8]&(1<<(i%8)) == 0 {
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
