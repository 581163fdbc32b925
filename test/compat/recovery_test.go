//go:build long

package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/validator/fork"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// A payment that was pending when an old release stopped is applied without a resend.
func TestMempoolSavedByAnOldReleaseIsRestored(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		check(t, os.Rename(filepath.Join(n.dir, homes.Mempool), nodehome.Dir(n.home).MempoolFile()))
		hash, err := crypto.ParseHash(n.was.PendingHash)
		check(t, err)
		n.start()
		n.pay() // after the restored payment
		if receipt, err := n.client.Receipt(t.Context(), hash); err != nil || receipt == nil || receipt.Code != 0 || receipt.Height <= n.was.Height {
			t.Errorf("the pending payment has the receipt %+v: %v", receipt, err)
		}
	})
}

// Either of an old release's two records is enough to keep a sole validator from forking the chain, until its operator abandons
// the blocks.
func TestRecordsOfLostBlocksFromAnOldReleaseStopTheValidator(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		for _, removed := range []string{"last-copy.json", "data/priv_validator_lost_blocks.json"} {
			n := unpack(t, r, homes.Outdated)
			check(t, os.Remove(filepath.Join(n.home, removed)))
			if err := n.startAndStop(); !errors.Is(err, fork.ErrBlocksMissing) || !strings.Contains(err.Error(), "the backup in") {
				t.Fatalf("without %s: got %v, want an error that names the backup", removed, err)
			}
			n.tally("resume-votes", "--home", n.home, "--height", fmt.Sprint(n.was.Height+1), "--abandon-blocks")
			n.start()
			n.pay()
		}
	})
}

func (n *opened) startAndStop() error {
	running, err := node.New(n.settings, n.home, node.Options{BlockReaders: new(blockreaders.Services), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	return errors.Join(running.Start(n.t.Context()), running.Stop(context.Background()))
}

func TestBlocksThatWereAbandonedUnderAnOldReleaseStayAbandoned(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Abandoned)
		n.start()
		n.pay()
	})
}

// The lists let a node tell an unmounted volume from a new destination.
func TestBackupsAndArchivesOfAnOldReleaseStayListed(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		home := unpack(t, r, homes.Outdated).home
		for name, known := range map[string]disk.KnownDirs{homes.Backup: backup.KnownIn(home), homes.Archive: archive.KnownIn(home)} {
			if !slices.ContainsFunc(known.List(), func(dir string) bool { return filepath.Base(dir) == name }) {
				t.Errorf("%s lists %q, want the directory %s: %v", known, known.List(), name, known.Check())
			}
		}
	})
}

// A webhook must start at its `from` if an old release has marked its cursor as lost, or has restored it from another node's backup.
func TestWebhookIgnoresACursorThatAnOldReleaseMarkedAsLostOrForeign(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		for _, cursor := range []string{homes.LostCursor, homes.RestoredCursor} {
			n := unpack(t, r, homes.Stopped)
			home := nodehome.Dir(n.home)
			check(t, os.Rename(filepath.Join(n.dir, cursor), filepath.Join(home.DataDir(), "webhooks/erp.json")))
			check(t, os.Remove(home.NodeKeyFile()))
			_, err := p2p.LoadOrGenNodeKey(home.NodeKeyFile())
			check(t, err)
			file, from := filepath.Join(n.home, "webhooks.toml"), n.was.Height-1 // the last block with a payment
			text, err := os.ReadFile(file)
			check(t, errors.Join(err, os.WriteFile(file, bytes.Replace(text, []byte("from = 0"), fmt.Append(nil, "from = ", from), 1), 0o600)))
			n.start()
			select {
			case first := <-n.told:
				if first.Receipt == nil || first.Receipt.Height != from {
					t.Errorf("%s: the first notice is %+v, want one of block %d", cursor, first, from)
				}
			case <-time.After(patience):
				t.Errorf("%s: the webhook delivers nothing", cursor)
			}
		}
	})
}
