package webhook

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/rpc/wire"
)

// The node's data is restored at block 10, and the webhook has no cursor. It must stay stopped across restarts, until the
// operator says where to resume.
func TestWebhookWithoutACursorStopsAfterARestore(t *testing.T) {
	for name, remedy := range map[string]func(h *Hook, path string) error{
		"from is set": func(h *Hook, _ string) error {
			h.From = from(7)
			return nil
		},
		"the cursor is filled in": func(_ *Hook, path string) error {
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return os.WriteFile(path, bytes.Replace(text, []byte("null"), []byte(`{"height":7,"index":-2}`), 1), 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
			hook := r.hook("erp")
			var s *Sender
			for _, g.restored = range []bool{true, false} {
				s = g.sender(t, hook)
				g.chain.grow()
				if err := s.Run(t.Context()); err != nil || g.stuck(t) != "pruned erp" || len(r.cursors()) > 0 {
					t.Fatalf("stuck: %q; delivered %v; %v", g.stuck(t), r.cursors(), err)
				}
			}
			if err := remedy(&hook, s.hooks[0].file.path); err != nil {
				t.Fatal(err)
			}
			wantDelivered(t, g, r, hook, 7)
		})
	}
}

func TestWebhookWithACursorOrFromContinuesAfterARestore(t *testing.T) {
	t.Run("a cursor", func(t *testing.T) {
		g, r := newRig(t, 8), newReceiver(t, func(int) int { return 200 })
		g.sender(t, r.hook("erp"))
		g.chain.grow()
		g.restored = true
		wantDelivered(t, g, r, r.hook("erp"), 9)
	})
	t.Run("from", func(t *testing.T) {
		g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
		hook := r.hook("erp")
		hook.From, g.restored = from(7), true
		wantDelivered(t, g, r, hook, 7)
	})
}

// Two members can give their webhooks the same name, and one may have to restore the other's backup.
func TestCursorFromAnotherNodesBackupCountsAsLost(t *testing.T) {
	for name, c := range map[string]struct {
		node     string
		height   uint64 // of the cursor; the recorded block is 8
		backupOf string // empty if nothing was restored
		stops    bool
	}{
		"another node's backup":                    {"theirs", 8, "theirs", true},
		"an edited cursor":                         {"theirs", 6, "theirs", false},
		"the node's own backup":                    {"ours", 8, "ours", false},
		"the node's own backup, without a node ID": {"", 8, "ours", false},
		"another node's backup, without a node ID": {"", 8, "theirs", true},
		"a copied file or a new key":               {"theirs", 8, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
			g.restored, g.backupOf = c.backupOf != "", c.backupOf
			file := cursorFile{filepath.Join(g.dir, "erp.json"), "test", c.node}
			if err := file.write(wire.Cursor{Height: c.height, Index: wire.IndexBlockEnd}, passedBlock{Height: 8}); err != nil {
				t.Fatal(err)
			}
			if !c.stops {
				wantDelivered(t, g, r, r.hook("erp"), c.height+1)
			} else if err := g.sender(t, r.hook("erp")).Run(t.Context()); err != nil || g.stuck(t) != "pruned erp" {
				t.Errorf("stuck: %q; %v", g.stuck(t), err)
			}
		})
	}
}

// wantDelivered runs a webhook, and checks that it delivers exactly the blocks from `first` onwards.
func wantDelivered(t *testing.T, g *rig, r *receiver, hook Hook, first uint64) {
	t.Helper()
	defer start(t, g.sender(t, hook))()
	want := everything(first, uint64(g.chain.Height()))
	eventually(t, "the webhook stops or catches up", func() bool { return g.stuck(t) != "" || len(r.cursors()) >= len(want) })
	if got := r.cursors(); !slices.Equal(got, want) {
		t.Errorf("stuck: %q; delivered %v, want %v", g.stuck(t), got, want)
	}
}
