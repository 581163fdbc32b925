package webhook

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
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
	const (
		backedUp  = `{"networkId":"test","cursor":{"height":8,"index":4294967295}}`
		rewritten = `{"networkId":"test","cursor":{"height":7,"index":-2}}`
	)
	for name, c := range map[string]struct {
		backupsOf []string // the file is restored from each node's backup in turn
		edit      func(string) string
		later     bool // the webhook is not enabled at the first start after the restore
		from      ledger.Height
		first     uint64 // the first block that is delivered; 0 if the webhook stops
	}{
		"the node's own backup":                 {backupsOf: []string{"ours"}, first: 9},
		"another node's backup":                 {backupsOf: []string{"theirs"}},
		"another node's backup, with from":      {backupsOf: []string{"theirs"}, from: 4, first: 4},
		"a webhook that is enabled later":       {backupsOf: []string{"theirs"}, later: true},
		"a webhook that is enabled later, from": {backupsOf: []string{"theirs"}, later: true, from: 4, first: 4},
		"a backup of the unused cursor":         {backupsOf: []string{"theirs", "ours"}},
		"a rewritten file":                      {backupsOf: []string{"theirs"}, edit: func(string) string { return rewritten }, first: 7},
		"an edited cursor": {backupsOf: []string{"theirs"}, first: 7, edit: func(text string) string {
			return strings.Replace(text, `"height":8`, `"height":6`, 1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			g, r, home := newRig(t, 10), newReceiver(t, func(int) int { return 200 }), nodehome.Dir(t.TempDir())
			g.dir, g.restored = home.WebhooksDir(), !c.later
			path, hook := filepath.Join(g.dir, "erp.json"), r.hook("erp")
			err := errors.Join(os.MkdirAll(g.dir, 0o700), os.WriteFile(path, []byte(backedUp), 0o600),
				os.WriteFile(filepath.Join(g.dir, "damaged.json"), []byte("{"), 0o600))
			for _, node := range c.backupsOf {
				err = errors.Join(err, datadir.MarkRestoredCursors(home, node))
			}
			if c.edit != nil {
				text, readErr := os.ReadFile(path)
				err = errors.Join(err, readErr, os.WriteFile(path, []byte(c.edit(string(text))), 0o600))
			}
			if err != nil {
				t.Fatal(err)
			}
			if c.from > 0 {
				hook.From = &c.from
			}
			if c.first > 0 {
				wantDelivered(t, g, r, hook, c.first)
			} else if err := g.sender(t, hook).Run(t.Context()); err != nil || g.stuck(t) != "pruned erp" {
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
