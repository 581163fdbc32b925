//go:build long

package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/tools/recovery"
)

// Validators that were restored from one backup agree on its height. If they took that for the end of the chain, a client
// without records would repeat the later payments.
func TestRestoredValidatorsDoNotDenyLaterPayments(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		restored      int
		keepsLastSign bool
		reason        string
	}{
		"two without last-sign states": {2, false, "too few peers are connected"},
		"three with last-sign states":  {3, true, "own records"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, backup := newTestnet(t, 4), filepath.Join(t.TempDir(), "backup")
			n.startAll()
			n.reach(0, 3)
			_, _, err := recovery.Backup(t.Context(), string(n.files.Home(0)), backup, quietly)
			noErrors(t, err)
			paid := n.commit(0, 0)
			n.until("validator 0 has voted after the payment", func() bool {
				engine := n.nodes[0].engine
				height := engine.Chain.Height()
				return height > int64(paid) && signer.VoteIn(engine.Chain.LoadSeenCommit(height), engine.PubKey.Address()) != nil
			})
			n.agree(paid)
			n.stop()
			for i := range c.restored {
				n.restoreLostHome(i, backup, c.keepsLastSign)
				n.start(i)
			}

			n.until("the readiness check explains the pause", func() bool {
				reasons := strings.Join(n.nodes[0].monitor.Unready(), "; ")
				return strings.Contains(reasons, "voting is paused") && (strings.Contains(reasons, c.reason) || n.nodes[0].sync.Stalled())
			})
			b := n.nodes[0].backend
			if status, err := b.Status(t.Context()); err != nil || !status.CatchingUp {
				t.Errorf("the status is %+v, %v", status, err)
			}
			if found, err := b.FindPayment(t.Context(), n.keys[0].Address(), crypto.Hash{1}); !errors.Is(err, native.ErrCatchingUp) {
				t.Errorf("a lookup: got %+v, %v, want catchingUp", found, err)
			}
			if _, err := b.Submit(t.Context(), n.transfer(b.Net, 1).Raw); !errors.Is(err, native.ErrCatchingUp) {
				t.Errorf("a new payment: got %v, want catchingUp", err)
			}

			for i := c.restored; i < len(n.nodes); i++ {
				n.start(i)
			}
			n.reach(0, paid)
		})
	}
}

// restoreLostHome replaces the data of the stopped validator i with a backup.
func (n *testnet) restoreLostHome(i int, backup string, keepLastSign bool) {
	home := n.files.Home(i)
	lastSign, err := os.ReadFile(home.ValidatorStateFile())
	n.loseHome(i)
	if keepLastSign {
		err = errors.Join(err, os.Mkdir(home.DataDir(), 0o700), os.WriteFile(home.ValidatorStateFile(), lastSign, 0o600))
	}
	if err == nil {
		_, err = recovery.RestoreBackup(n.t.Context(), backup, string(home), recovery.RestoreOptions{Options: recovery.Options{Log: n.log}}, quietly)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}
