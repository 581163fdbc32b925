package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/tools/recovery"
)

// snapshotSummary is the JSON output of the snapshot commands.
type snapshotSummary struct {
	Height ledger.Height   `json:"height"`
	Time   ledger.UnixTime `json:"time"`
	Keys   uint64          `json:"keys"`
	Bytes  uint64          `json:"bytes"`
	Hash   string          `json:"hash"` // of the manifest
	Dir    string          `json:"directory"`
}

func summarizeSnapshot(s *snapshot.Snapshot) snapshotSummary {
	return snapshotSummary{s.Height, s.Time, s.Keys, s.Bytes, s.Hash.String(), s.Dir}
}

func newSnapshotList() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List a node's snapshots", Example: "  tally snapshot list --home /srv/tally"}
	return localCommand(c, func(n localNode, _ []string) error {
		all, err := snapshot.List(n.dir().SnapshotsDir())
		if err != nil {
			return err
		}
		text := joinItems(all, "", func(s *snapshot.Snapshot) string {
			return fmt.Sprintf("height %d  %s  %d keys  %s\n", s.Height, describe.UTC(uint64(s.Time)), s.Keys, s.Dir)
		})
		return show(c, mapItems(all, summarizeSnapshot), cmp.Or(text, "There are no snapshots yet. A running node takes one every snapshot.interval.\n"))
	})
}

func newSnapshotCreate() *cobra.Command {
	c := &cobra.Command{
		Use: "create", Short: "Make a running node take a snapshot now", Example: "  tally snapshot create --home /srv/tally",
		Long: "Make the running node in --home take a snapshot now. " +
			"The snapshot is complete two blocks later, because those blocks contain the votes that prove it. " +
			"On an idle network, that takes two heartbeat intervals. On a halted chain, the command fails after --timeout.",
	}
	var timeout time.Duration
	durationVar(c, &timeout, "timeout", time.Minute, "how long to wait without progress; by default, at least three heartbeat intervals")
	return localCommand(c, func(n localNode, _ []string) error {
		if !c.Flags().Changed("timeout") {
			timeout = max(timeout, 3*n.settings.Consensus.HeartbeatInterval)
		}
		s, err := recovery.CreateSnapshot(c.Context(), n.dir(), timeout, newProgress(c).reporter())
		if err != nil {
			return snapshotFailure(err)
		}
		return show(c, summarizeSnapshot(s), fmt.Sprintf("The snapshot of height %d is in %s\n", s.Height, s.Dir))
	})
}

// snapshotFailure adds advice to an error of recovery.CreateSnapshot.
func snapshotFailure(err error) error {
	return cmp.Or(
		exitErrorIf(err, recovery.ErrNotRunning, exitConfig, "start the node with `tally start`, because a snapshot needs the votes in the next two blocks"),
		exitErrorIf(err, control.ErrStopped, exitConfig, ""),
		exitErrorIf(err, fs.ErrPermission, exitConfig, ""),
		exitErrorIf(err, control.ErrTimeout, exitFailed, "if the chain is halted, a snapshot that has started is completed when blocks resume"),
		err)
}

func newSnapshotExport() *cobra.Command {
	c := &cobra.Command{
		Use: "export FILE", Short: "Write a node's newest snapshot to a file",
		Long:    "Write the newest snapshot of the node in --home to FILE, for a machine that cannot reach any peer.",
		Example: "  tally snapshot export --home /srv/tally ledger.snapshot",
	}
	return localCommand(c, func(n localNode, arguments []string) error {
		all, err := snapshot.List(n.dir().SnapshotsDir())
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return exitError(exitNotFound, errors.New("the node has no snapshot yet"), "take one with `tally snapshot create`")
		}
		newest, path := all[len(all)-1], arguments[0]
		if path != "-" && isStream(path) { // for this command, - is a file name
			return writeStream(c, path, newest.Export)
		}
		if err := newest.ExportFile(path); errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			return exitError(exitConfig, err, "")
		} else if err != nil {
			return err
		}
		return show(c, summarizeSnapshot(newest), fmt.Sprintf("%s contains the snapshot of height %d.\n\n"+
			"On the other machine:\n\n  tally snapshot import --home HOME %s\n", path, newest.Height, program.ShellWord(path)))
	})
}

func newSnapshotImport() *cobra.Command {
	c := &cobra.Command{
		Use: "import FILE", Short: "Restore a new node from an exported snapshot",
		Long:    "Verify the snapshot in FILE against the genesis document in --home, and restore the node's data from it. The node must have no blocks.",
		Example: "  tally snapshot import --home /srv/tally ledger.snapshot",
	}
	return localCommand(c, func(n localNode, arguments []string) error {
		restored, err := recovery.ImportSnapshot(n.settings, n.home, arguments[0])
		if errors.Is(err, recovery.ErrHasChain) {
			return exitError(exitConfig, err, "choose another --home, or move the contents of its data directory aside, except priv_validator_*.json")
		}
		if err != nil {
			return exitError(exitConfig, err, "")
		}
		return show(c, restored, checkHashText(restored)+fmt.Sprintf("Next:\n\n  tally start --home %s\n", program.ShellWord(n.home))+pauseNotice)
	})
}

func newSnapshotVerify() *cobra.Command {
	c := &cobra.Command{
		Use: "verify FILE", Short: "Verify a snapshot against the genesis document",
		Long: "Verify a snapshot's checksums, check that its state matches its state root, " +
			"and check that the validators signed that root. The validators are traced from the genesis document. " +
			"FILE is an exported snapshot or a snapshot's directory.",
		Example: "  tally snapshot verify --genesis genesis.json ledger.snapshot",
	}
	document := c.Flags().String("genesis", "genesis.json", "`FILE` with the network's genesis document")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		scratch, err := os.MkdirTemp("", "tally-snapshot-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(scratch)
		s, err := snapshot.OpenFile(arguments[0], scratch)
		if err != nil {
			return exitError(exitConfig, err, "specify a file written by `tally snapshot export`, or a directory shown by `tally snapshot list`")
		}
		proved, err := recovery.VerifySnapshot(*document, s, scratch)
		if err != nil {
			return exitError(exitFailed, fmt.Errorf("%s: %w", arguments[0], err), "")
		}
		return show(c, proved, "The snapshot is intact, and the validators have signed its root.\n"+checkHashText(proved))
	})
}

// checkHashText shows a verified block, and asks the operator to compare its hash.
func checkHashText(b *recovery.Block) string {
	return fmt.Sprintf("\n  height  %d\n  hash    %s\n\nCompare the hash with another member's output of `tally block show %[1]d`. Only this\n"+
		"comparison detects a false history signed with validator keys that were retired long ago.\n\n", b.Height, b.Hash)
}
