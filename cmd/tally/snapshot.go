package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

func newSnapshot() *cobra.Command {
	return group("snapshot", "Copies of the ledger's state, with which new nodes begin",
		newSnapshotList(), newSnapshotCreate(), newSnapshotExport(), newSnapshotImport(), newSnapshotVerify())
}

// snapshotLine is a snapshot as the commands show it.
type snapshotLine struct {
	Height ledger.Height   `json:"height"`
	Time   ledger.UnixTime `json:"time"`
	Keys   uint64          `json:"keys"`
	Bytes  uint64          `json:"bytes"`
	Hash   string          `json:"hash"` // of the manifest
	Dir    string          `json:"directory"`
}

func lineOf(s *snapshot.Snapshot) snapshotLine {
	return snapshotLine{s.Height, s.Time, s.Keys, s.Bytes, s.Hash.String(), s.Dir}
}

func newSnapshotList() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the snapshots that a node has", Example: "  tally snapshot list --home /srv/tally"}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, _ []string) error {
		all, err := snapshotsOf(*home)
		if err != nil {
			return err
		}
		lines, text := make([]snapshotLine, len(all)), new(strings.Builder)
		for i, s := range all {
			lines[i] = lineOf(s)
			fmt.Fprintf(text, "height %d  %s  %d keys  %s\n", s.Height, describe.UTC(uint64(s.Time)), s.Keys, s.Dir)
		}
		if len(all) == 0 {
			fmt.Fprintln(text, "There is none yet. A node that runs takes one each snapshot.interval.")
		}
		return show(c, lines, text.String())
	})
}

// snapshotsOf are those of the node in home, the oldest first.
func snapshotsOf(home string) ([]*snapshot.Snapshot, error) {
	if _, err := loadConfig(home); err != nil {
		return nil, err
	}
	return snapshot.List(nodehome.Dir(home).SnapshotsDir())
}

func newSnapshotCreate() *cobra.Command {
	c := &cobra.Command{
		Use: "create", Short: "Have a node that runs take a snapshot now", Example: "  tally snapshot create --home /srv/tally",
		Long: "Have the node that runs in --home take a snapshot now. It is ready some blocks later, since the\n" +
			"next blocks have the votes that prove it: on an idle network that is after two heartbeats. On a halted\n" +
			"chain, the command fails after --timeout.",
	}
	home := homeFlag(c)
	var timeout time.Duration
	durationVar(c, &timeout, "timeout", time.Minute, "how long to wait without progress; by default, at least three heartbeat intervals")
	return running(c, func(c *cobra.Command, _ []string) error {
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		if !c.Flags().Changed("timeout") {
			timeout = max(timeout, 3*settings.Consensus.HeartbeatInterval)
		}
		s, err := requestSnapshot(c, *home, timeout)
		if err != nil {
			return err
		}
		return show(c, lineOf(s), fmt.Sprintf("The snapshot of height %d is in %s\n", s.Height, s.Dir))
	})
}

// requestSnapshot has the node that runs in home take a snapshot, and waits for it.
func requestSnapshot(c *cobra.Command, home string, timeout time.Duration) (*snapshot.Snapshot, error) {
	r := snapshot.Request{
		Dir: nodehome.Dir(home).SnapshotsDir(), Timeout: timeout, Report: func(text string) { fmt.Fprintln(c.ErrOrStderr(), text) },
		Running: func() error {
			if runs, err := node.Runs(nodehome.Dir(home)); err != nil {
				return inHome(err, home, "")
			} else if !runs {
				return fails(exitConfig, fmt.Errorf("no node runs in %s", home), "start it with `tally start`: the next blocks prove the snapshot")
			}
			return nil
		},
	}
	before, err := snapshot.List(r.Dir)
	if err != nil {
		return nil, err
	}
	if len(before) > 0 {
		r.Above = before[len(before)-1].Height
	}
	if err := r.Running(); err != nil {
		return nil, err
	}
	if err := node.AskSnapshot(nodehome.Dir(home)); err != nil {
		return nil, inHome(err, home, "run the command as the node's user")
	}
	return r.Await(c.Context())
}

func newSnapshotExport() *cobra.Command {
	c := &cobra.Command{
		Use: "export FILE", Short: "Write a node's newest snapshot into a file",
		Long:    "Write the newest snapshot of the node in --home into FILE, for a machine that reaches no peer.",
		Example: "  tally snapshot export --home /srv/tally ledger.snapshot",
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		all, err := snapshotsOf(*home)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return fails(exitNotFound, errors.New("the node has no snapshot yet"), "`tally snapshot create` has it take one")
		}
		newest, path := all[len(all)-1], arguments[0]
		if err := newest.ExportFile(path); errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			return fails(exitConfig, err, "")
		} else if err != nil {
			return err
		}
		return show(c, lineOf(newest), fmt.Sprintf("%s has the ledger at height %d.\n\nOn the other machine:\n\n  tally snapshot import --home HOME %s\n", path, newest.Height, shellWord(path)))
	})
}

func newSnapshotImport() *cobra.Command {
	c := &cobra.Command{
		Use: "import FILE", Short: "Begin a new node with a snapshot from a file",
		Long: "Prove the snapshot in FILE from the genesis document in --home, and make the data of the node there\n" +
			"from it. The node must have no blocks yet.",
		Example: "  tally snapshot import --home /srv/tally ledger.snapshot",
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		log, _ := node.NewLeveledLogger(c.ErrOrStderr(), settings.Log)
		joined, err := node.JoinFrom(settings, *home, arguments[0], log, func(string) {})
		if errors.Is(err, node.ErrHasChain) {
			return fails(exitConfig, err, "choose another --home, or move its data directory away, except priv_validator_*.json")
		}
		if err != nil {
			return fails(exitConfig, err, "")
		}
		return show(c, joined, joinedText(joined)+fmt.Sprintf("Next:\n\n  tally start --home %s\n", shellWord(*home)))
	})
}

func newSnapshotVerify() *cobra.Command {
	c := &cobra.Command{
		Use: "verify FILE", Short: "Check a snapshot from the genesis document alone",
		Long: "Check every part of a snapshot, its state against its root, and its root against the signatures of the\n" +
			"validators, from those of the genesis on. FILE is an exported snapshot, or a snapshot's directory.",
		Example: "  tally snapshot verify --genesis genesis.json ledger.snapshot",
	}
	document := c.Flags().String("genesis", "genesis.json", "the network's genesis document, a `file`")
	return running(c, func(c *cobra.Command, arguments []string) error {
		scratch, err := os.MkdirTemp("", "tally-snapshot-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(scratch)
		s, err := snapshot.OpenFile(arguments[0], scratch)
		if err != nil {
			return fails(exitConfig, err, "name a file that `tally snapshot export` has written, or a directory that `tally snapshot list` shows")
		}
		proved, err := node.VerifySnapshot(*document, s, scratch)
		if err != nil {
			return fails(exitFailed, fmt.Errorf("%s: %w", arguments[0], err), "")
		}
		return show(c, proved, "The snapshot is whole, and the validators have signed its root.\n"+joinedText(proved))
	})
}

// joinedText says where a node begins, and what is left to compare.
func joinedText(j *node.Joined) string {
	return fmt.Sprintf(`
  height  %d
  hash    %s

Compare the hash with another member's, who sees it with `+"`tally block show %[1]d`"+`: keys that validators gave
up long ago could sign another history, and nothing else tells the two apart.

`, j.Height, j.Hash)
}
