package webhook

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// Two members can give their webhooks the same name, and one may have to restore the other's backup.
func TestCursorFromAnotherNodesBackupCountsAsLost(t *testing.T) {
	const (
		backedUp  = `{"networkId":"test","cursor":{"height":8,"index":4294967295}}`
		rewritten = `{"networkId":"test","cursor":{"height":7,"index":-2}}`
	)
	for name, c := range map[string]struct {
		backupsOf []string // the file is restored from each node's backup in turn
		edit      func(string) string
		from      ledger.Height
		first     uint64 // the first block that is delivered; 0 if the webhook stops
	}{
		"the node's own backup":            {backupsOf: []string{"ours"}, first: 9},
		"another node's backup":            {backupsOf: []string{"theirs"}},
		"another node's backup, with from": {backupsOf: []string{"theirs"}, from: 4, first: 4},
		"a backup of the unused cursor":    {backupsOf: []string{"theirs", "ours"}},
		"a rewritten file":                 {backupsOf: []string{"theirs"}, edit: func(string) string { return rewritten }, first: 7},
		"an edited cursor": {backupsOf: []string{"theirs"}, first: 7, edit: func(text string) string {
			return strings.Replace(text, `"height":8`, `"height":6`, 1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			g, r, home := newRig(t, 10), newReceiver(t, func(int) int { return 200 }), nodehome.Dir(t.TempDir())
			g.dir = home.WebhooksDir()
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
			} else {
				wantStopped(t, g, hook, "neither a cursor nor `from`")
			}
		})
	}
}
