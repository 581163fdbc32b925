package webhook

import (
	"cmp"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
)

// recovered simulates a chain after disaster recovery: blocks above the height `kept` have different hashes.
type recovered struct {
	*chain
	kept ledger.Height
}

func (c recovered) Segment(height ledger.Height, first int) (*feed.BlockResults, error) {
	done, err := c.chain.Segment(height, first)
	if done != nil && height > c.kept {
		done.Hash = crypto.Hash{1}
	}
	return done, err
}

// The webhook's cursor is at block 7 when the node restarts with only blocks 1 to 5. The webhook must stop if the new
// block 7 has a different hash than the cursor recorded.
func TestWebhookStopsIfTheBlockAtItsCursorWasReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		from       *ledger.Height
		kept, gone ledger.Height
		edit       func(*cursorRecord)
		resumes    uint64 // first height delivered after the restart; 0 if the webhook must stop
	}{
		"lost blocks":                   {from: from(1), kept: 5},
		"lost before any delivery":      {kept: 6},
		"a node that was behind":        {from: from(1), kept: 7, resumes: 8},
		"a pruned block":                {kept: 5, gone: 7, resumes: 8},
		"a cursor of an older release":  {kept: 5, resumes: 8, edit: func(r *cursorRecord) { r.Block = passedBlock{} }},
		"a cursor that has been edited": {kept: 6, resumes: 7, edit: func(r *cursorRecord) { r.Height = 7 }},
	} {
		t.Run(name, func(t *testing.T) {
			g, r := newRig(t, 7), newReceiver(t, func(int) int { return 200 })
			hook := r.hook("erp")
			hook.From = cmp.Or(c.from, from(8))
			s := g.sender(t, hook)
			stop, file := start(t, s), s.hooks[0].file
			var record cursorRecord
			eventually(t, "block 7 is recorded", func() bool { record, _, _ = file.read(); return record.Block.Height == 7 })
			stop()
			if c.edit != nil {
				c.edit(&record)
			}
			if err := file.write(record.Cursor, record.Block); err != nil {
				t.Fatal(err)
			}
			want := r.cursors()
			if c.resumes > 0 {
				want = append(want, everything(c.resumes, 11)...)
			}
			for range 2 { // a second restart changes nothing
				g.chain = newChain(5)
				g.chain.gone, g.source = c.gone, recovered{g.chain, c.kept}
				s = g.sender(t, hook)
				stop = start(t, s)
				for range 6 {
					g.chain.grow()
				}
				eventually(t, "the webhook stops or catches up", func() bool { return g.stuck(t) != "" || storedCursor(t, s).Height == 11 })
				stop()
				if got := r.cursors(); !slices.Equal(got, want) || (g.stuck(t) == "history_changed erp") != (c.resumes == 0) {
					t.Fatalf("stuck: %q; delivered %v, want %v", g.stuck(t), got, want)
				}
			}
		})
	}
}
