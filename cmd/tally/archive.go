package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/tools/recovery"
)

// archiveSummary is the JSON output of the archive commands.
type archiveSummary struct {
	Dir     string          `json:"directory"`
	Network string          `json:"network"`
	Genesis crypto.Hash     `json:"genesis"` // the SHA-256 of the genesis document
	First   ledger.Height   `json:"first"`   // 0 if there are no blocks
	Last    ledger.Height   `json:"last"`
	Hash    crypto.Hash     `json:"hash"` // of the last block
	Time    ledger.UnixTime `json:"time"` // of the last block
}

func summarizeArchive(a *archive.Archive) (s archiveSummary, text string) {
	s = archiveSummary{Dir: a.Dir, Network: a.Network, Genesis: a.Genesis, First: a.First(), Last: a.Last()}
	if s.Last == 0 {
		return s, "The archive has no blocks yet.\n"
	}
	last := a.Ranges[len(a.Ranges)-1]
	s.Hash, s.Time = last.Block, last.Time
	text = fmt.Sprintf("  network  %s\n  genesis  %x\n  blocks   %d to %d, ending %s\n  hash     %s\n",
		s.Network, s.Genesis[:], s.First, s.Last, describe.UTC(uint64(s.Time)), s.Hash)
	return s, text
}

// rejectFile fails if path or one of its parents is a file. A missing directory is accepted.
func rejectFile(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		err = &fs.PathError{Op: "open", Path: path, Err: syscall.ENOTDIR}
	}
	if errors.Is(err, syscall.ENOTDIR) {
		return exitError(exitConfig, disk.Advise(err, path), "")
	}
	return nil
}

func openArchive(dir string) (*archive.Archive, error) {
	a, err := archive.Open(dir)
	if errors.Is(err, archive.ErrNone) {
		return nil, exitError(exitConfig, err, "specify a directory written by `tally archive create`, or a copy of it")
	}
	return a, exitError(exitConfig, disk.Advise(err, dir), "")
}

func newArchiveCreate() *cobra.Command {
	c := &cobra.Command{
		Use: "create DIR", Short: "Create, extend or repair an archive of a node's blocks",
		Long: "Write the blocks of the node in --home to the archive in DIR. " +
			"An existing archive is checked, repaired from the node's blocks if possible, and extended. " +
			"A running node does the work itself, as its own user.\n\n" +
			"If the node has archived to DIR before and DIR is now empty, the command fails, because the archive's volume is probably not mounted.",
		Example: "  tally archive create --home /srv/tally /mnt/archive",
	}
	var o archiver.Options
	c.Flags().BoolVar(&o.New, "new", false, "start a new archive if DIR has none, even if the node has archived to DIR before")
	c.Flags().BoolVar(&o.Final, "final", false, "also archive the last block, if the chain will not continue; the node must be stopped")
	durationVar(c, &o.Timeout, "timeout", time.Minute, "how long to wait for a running node that makes no progress")
	return localCommand(c, func(n localNode, arguments []string) error {
		dir := arguments[0]
		if err := rejectFile(dir); err != nil {
			return err
		}
		o.Reporter = newProgress(c).reporter()
		if err := archiver.Create(c.Context(), n.dir(), dir, o); err != nil {
			return resumable(c, err)
		}
		a, err := openArchive(dir)
		if err != nil {
			return err
		}
		s, text := summarizeArchive(a)
		return show(c, s, fmt.Sprintf("The node's blocks are in the archive %s.\n\n%s\nTo verify the archive or a copy, "+
			"on any machine:\n\n  tally archive verify %s\n", dir, text, program.ShellWord(dir)))
	})
}

// resumable converts err to a failure. After an interruption, the hint says to rerun the command.
func resumable(c *cobra.Command, err error) error {
	if c.Context().Err() != nil {
		return exitError(exitFailed, errors.New("interrupted"), "run the command again to resume")
	}
	return exitError(exitFailed, err, "")
}

func newArchiveVerify() *cobra.Command {
	c := &cobra.Command{
		Use: "verify DIR", Short: "Verify an archive without a node",
		Long: "Verify every file of the archive in DIR. " +
			"Starting from the genesis document, check each block against its parent and its validators' signatures.\n\n" +
			"Without --genesis, the genesis document in the archive is trusted. Compare its hash with another member's.",
		Example: "  tally archive verify --genesis genesis.json /mnt/archive",
	}
	document := c.Flags().String("genesis", "", "`FILE` with the network's genesis document; defaults to the one in the archive")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		a, err := openArchive(arguments[0])
		if err != nil {
			return err
		}
		g, err := genesis.Read(cmp.Or(*document, a.GenesisFile()))
		if err != nil {
			return exitError(exitConfig, disk.Advise(err, a.Dir), "specify the network's genesis document with --genesis")
		}
		verified := counter[ledger.Height](newProgress(c), "Verified block %d of %d")
		if err := a.Verify(g, func(r archive.Range) error { verified(r.Last, a.Last()); return c.Context().Err() }); err != nil {
			return exitError(exitFailed, disk.Advise(err, a.Dir), "")
		}
		if err := a.CheckMetadata(); err != nil {
			return exitError(exitFailed, disk.Advise(err, a.Dir), "")
		}
		s, text := summarizeArchive(a)
		text = "The archive is intact, and the network's validators have signed its blocks.\n\n" + text
		if s.First > 1 {
			text += fmt.Sprintf("\nThe archive starts at block %d, so its first validators could not be verified from genesis.\n"+
				"Compare the last block's hash with a member's output of `tally block show %d`.\n", s.First, s.Last)
		}
		return show(c, s, text)
	})
}

func newArchiveList() *cobra.Command {
	c := &cobra.Command{
		Use: "list DIR", Short: "List an archive's block ranges",
		Long: "List the block ranges of the archive in DIR, without verifying them.", Example: "  tally archive list /mnt/archive",
	}
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		a, err := openArchive(arguments[0])
		if err != nil {
			return err
		}
		var text strings.Builder
		for _, r := range a.Ranges {
			fmt.Fprintf(&text, "blocks %d to %d  %s  %s\n", r.First, r.Last, describe.UTC(uint64(r.Time)), a.File(r))
		}
		_, summary := summarizeArchive(a)
		return show(c, a.Manifest, text.String()+summary)
	})
}

func newArchiveRestore() *cobra.Command {
	c := &cobra.Command{
		Use: "restore DIR...", Short: "Restore a node's blocks from archives",
		Long: "Verify and execute the archived blocks that the stopped node in --home does not have yet. " +
			"The node may be new, may have lost data/, or may have been restored from an older backup. " +
			"Its keys and signer are not needed.\n\n" +
			"An archive whose blocks conflict with the node's is refused. If the command is interrupted, run it again to resume.",
		Example: "  tally archive restore --home /srv/tally /mnt/archive",
	}
	return localCommand(c, func(n localNode, arguments []string) error {
		archives, err := tryMapItems(arguments, openArchive)
		if err != nil {
			return err
		}
		if _, err := genesis.Read(n.dir().GenesisFile()); err != nil {
			return nodecmd.HomeFailure(err, n.home, fmt.Sprintf("compare the hash of the archive's genesis document "+
				"with another member's, then install it with `tally genesis install --home %s %s`",
				program.ShellWord(n.home), program.ShellWord(archives[0].GenesisFile())))
		}
		log := node.NewLogger(c.ErrOrStderr(), n.settings.Log)
		restored, err := recovery.RestoreArchives(c.Context(), n.settings, n.home, archives, recovery.Options{Log: log, Version: build.Version},
			counter[ledger.Height](newProgress(c), "Restored block %d of %d"))
		if err != nil {
			return resumable(c, err)
		}
		return show(c, restored, fmt.Sprintf("Restored the node up to block %d, %s. "+
			"Start it to fetch later blocks from its peers:\n\n  tally start --home %s\n",
			restored.Height, restored.Hash, program.ShellWord(n.home))+pauseNotice)
	})
}
