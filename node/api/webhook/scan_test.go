package webhook

import (
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// sparse is a long chain whose only receipt is in block 1. Reads of its second half wait until release is closed.
type sparse struct {
	*chain
	release chan struct{}
}

func (s sparse) Segment(height ledger.Height, first int) (*feed.BlockResults, error) {
	done := &feed.BlockResults{Height: height}
	switch {
	case height == 1:
		done.Receipts = []*wire.Receipt{{Height: 1, Sender: somebody, Kind: "transfer", Status: "applied", Events: []wire.Event{}}}
	case height > s.Height()/2:
		<-s.release
	}
	return done, nil
}

// While a webhook scans a long chain, it delivers the receipts that it has already found, and saves its cursor.
func TestLongScanDoesNotDelayDeliveries(t *testing.T) {
	g := newRig(t, 2*maxScanBlocks+100)
	s := sparse{g.chain, make(chan struct{})}
	r := newReceiver(t, func(int) int { return 200 })
	hook := r.hook("erp")
	hook.From, hook.Filter = from(0), feed.Filter{Account: &somebody}
	sender := g.sender(t, hook)
	sender.options.Feed = feed.New(t.Context(), s)
	stop := start(t, sender)
	eventually(t, "the receipt is sent", func() bool { return len(r.cursors()) == 1 })
	eventually(t, "the cursor follows", func() bool {
		return storedCursor(t, sender).Height >= maxScanBlocks
	})
	close(s.release)
	stop()
}

func TestWebhookWithNoMatchingEventsReportsZeroLag(t *testing.T) {
	hook := newReceiver(t, func(int) int { return 200 }).hook("quiet")
	hook.From, hook.Filter = from(0), feed.Filter{Account: &crypto.Address{0xee}}
	sender := newRig(t, 30).sender(t, hook)
	sender.timing.idleSave = 24 * time.Hour
	defer start(t, sender)()
	eventually(t, "the lag is 0", func() bool { return sender.hooks[0].lag() == 0 })
	if needs := sender.Needs()["quiet"]; needs != 0 {
		t.Errorf("blocks up to %d may be pruned, although the stored cursor is before them", needs)
	}
}
