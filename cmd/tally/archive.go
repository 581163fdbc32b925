package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

func newArchive() *cobra.Command {
	return group("archive", "Blocks in files that outlast the nodes, and can be checked without one",
		newArchiveCreate(), newArchiveVerify(), newArchiveList(), newArchiveRestore())
}

// archiveSummary is an archive as the commands show it.
type archiveSummary struct {
	Dir     string          `json:"directory"`
	Network string          `json:"network"`
	Genesis crypto.Hash     `json:"genesis"` // the SHA-256 of its document
	First   ledger.Height   `json:"first"`   // block; 0: there is none
	Last    ledger.Height   `json:"last"`
	Hash    crypto.Hash     `json:"hash"` // of the last block
	Time    ledger.UnixTime `json:"time"` // of the last block
}

func summaryOf(a *archive.Archive) (s archiveSummary, text string) {
	s = archiveSummary{Dir: a.Dir, Network: a.Network, Genesis: a.Genesis, First: a.First(), Last: a.Last()}
	if s.Last == 0 {
		return s, "It has no blocks yet.\n"
	}
	last := a.Ranges[len(a.Ranges)-1]
	s.Hash, s.Time = last.Block, last.Time
	text = fmt.Sprintf("  network  %s\n  genesis  %x\n  blocks   %d to %d, of %s\n  hash     %s\n",
		s.Network, s.Genesis[:], s.First, s.Last, describe.UTC(uint64(s.Time)), s.Hash)
	if a.Unlisted > 0 {
		text += fmt.Sprintf("\nmanifest.json does not list the files from block %d on. They are included above, but tally 0.2.0 ignores\n"+
			"them: copy manifest.json again whenever you copy new files.\n", a.Ranges[len(a.Ranges)-a.Unlisted].First)
	}
	return s, text
}

// notDirectory is the failure of a file that stands where copies are, or are to be; else nil.
func notDirectory(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		err = &fs.PathError{Op: "open", Path: path, Err: syscall.ENOTDIR}
	}
	if errors.Is(err, syscall.ENOTDIR) {
		return fails(exitConfig, node.Advised(err, path), "")
	}
	return nil
}

// openArchive opens the archive in dir.
func openArchive(dir string) (*archive.Archive, error) {
	a, err := archive.Open(dir)
	if errors.Is(err, archive.ErrNone) {
		return nil, fails(exitConfig, err, "name the directory that `tally archive create` has written, or a copy of it")
	}
	return a, fails(exitConfig, node.Advised(err, dir), "")
}

func openArchives(dirs []string) (archives []*archive.Archive, err error) {
	archives = make([]*archive.Archive, len(dirs))
	for i, dir := range dirs {
		if archives[i], err = openArchive(dir); err != nil {
			return nil, err
		}
	}
	return archives, nil
}

func newArchiveCreate() *cobra.Command {
	c := &cobra.Command{
		Use: "create DIR", Short: "Create, extend or repair an archive of a node's blocks",
		Long: "Write the blocks of the node in --home to the archive in DIR. An existing archive is checked, repaired\n" +
			"from the node's blocks if possible, and extended. A running node does the work itself, as its own user.\n" +
			"If the node has archived to DIR before and it is empty now, the command fails: mount the volume.",
		Example: "  tally archive create --home /srv/tally /mnt/archive",
	}
	home := homeFlag(c)
	var o node.ArchiveOptions
	c.Flags().BoolVar(&o.New, "new", false, "start a new archive if DIR has none, even if it had one before")
	durationVar(c, &o.Timeout, "timeout", time.Minute, "how long to wait for a running node that makes no progress")
	return running(c, func(c *cobra.Command, arguments []string) error {
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		dir := arguments[0]
		if err := notDirectory(dir); err != nil {
			return err
		}
		ctx, done := context.WithCancel(c.Context())
		defer done()
		go reportArchived(ctx, c, dir)
		o.Notify = func(text string) { fmt.Fprintln(c.ErrOrStderr(), text) }
		if err := node.ArchiveWith(ctx, settings, nodehome.Dir(*home), dir, o); err != nil {
			return resumable(c, err)
		}
		done()
		a, err := openArchive(dir)
		if err != nil {
			return err
		}
		s, text := summaryOf(a)
		return show(c, s, fmt.Sprintf("The node's blocks are in the archive %s.\n\n%s\nCheck it, or a copy, anywhere:\n\n  tally archive verify %s\n", dir, text, shellWord(dir)))
	})
}

// reportArchived prints how far the archive in dir has grown, until ctx ends.
func reportArchived(ctx context.Context, c *cobra.Command, dir string) {
	for told := ledger.Height(0); ctx.Err() == nil; time.Sleep(time.Second) {
		if a, err := archive.OpenManifest(dir); err == nil && a.Last() > told {
			if told > 0 {
				fmt.Fprintf(c.ErrOrStderr(), "Up to block %d.\n", a.Last())
			}
			told = a.Last()
		}
	}
}

// resumable is the failure of a command that goes on where it was.
func resumable(c *cobra.Command, err error) error {
	if c.Context().Err() != nil {
		return fails(exitFailed, errors.New("interrupted"), "give the command again, and it goes on where it was")
	}
	return fails(exitFailed, err, "")
}

func newArchiveVerify() *cobra.Command {
	c := &cobra.Command{
		Use: "verify DIR", Short: "Check an archive without a node",
		Long: "Check every file of the archive in DIR, every block against the one before it, and its votes against\n" +
			"the validators of its height, from those of the genesis document on. Left out, --genesis is the one in\n" +
			"the archive: then compare its hash with that of another member.",
		Example: "  tally archive verify --genesis genesis.json /mnt/archive",
	}
	document := c.Flags().String("genesis", "", "the network's genesis document, a `file`")
	return running(c, func(c *cobra.Command, arguments []string) error {
		a, err := openArchive(arguments[0])
		if err != nil {
			return err
		}
		if *document == "" {
			*document = a.GenesisFile()
		}
		g, err := genesis.Read(*document)
		if err != nil {
			return fails(exitConfig, node.Advised(err, a.Dir), "name the network's genesis document with --genesis")
		}
		tell := everySecond(c, "Block %d of %d is good.\n")
		if err := a.Verify(g, func(r archive.Range) error { tell(r.Last, a.Last()); return c.Context().Err() }); err != nil {
			return fails(exitFailed, node.Advised(err, a.Dir), "")
		}
		if err := a.CheckMetadata(); err != nil {
			return fails(exitFailed, node.Advised(err, a.Dir), "")
		}
		s, text := summaryOf(a)
		text = "The archive is whole, and the network's validators have signed its blocks.\n\n" + text
		if s.First > 1 {
			text += fmt.Sprintf("\nIt begins with block %d. Who validated then only an archive from block 1 can prove: compare the hash of\nthe last block with a member's, who sees it with `tally block show %d`.\n", s.First, s.Last)
		}
		return show(c, s, text)
	})
}

// everySecond tells how far something has come, at most once a second.
func everySecond(c *cobra.Command, format string) func(now, last ledger.Height) {
	told := time.Now()
	return func(now, last ledger.Height) {
		if time.Since(told) >= time.Second {
			told = time.Now()
			fmt.Fprintf(c.ErrOrStderr(), format, now, last)
		}
	}
}

func newArchiveList() *cobra.Command {
	c := &cobra.Command{
		Use: "list DIR", Short: "List what an archive has",
		Long: "List the block ranges of the archive in DIR, without verifying them.", Example: "  tally archive list /mnt/archive",
	}
	return running(c, func(c *cobra.Command, arguments []string) error {
		a, err := openArchive(arguments[0])
		if err != nil {
			return err
		}
		var text strings.Builder
		for _, r := range a.Ranges {
			fmt.Fprintf(&text, "blocks %d to %d  %s  %s\n", r.First, r.Last, describe.UTC(uint64(r.Time)), a.File(r))
		}
		_, summary := summaryOf(a)
		return show(c, a.Manifest, text.String()+summary)
	})
}

func newArchiveRestore() *cobra.Command {
	c := &cobra.Command{
		Use: "restore DIR...", Short: "Fill a node from archives",
		Long: "Verify and execute the archived blocks that the stopped node in --home does not have yet. The node may be\n" +
			"new, may have lost data/, or may have been restored from an older backup. An archive of a different history\n" +
			"is refused. If interrupted, run the command again to resume.",
		Example: "  tally archive restore --home /srv/tally /mnt/archive",
		Args: func(c *cobra.Command, given []string) error {
			return exactly("DIR")(c, given[:min(1, len(given))])
		},
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		archives, err := openArchives(arguments)
		if err != nil {
			return err
		}
		if _, err := genesis.Check(nodehome.Dir(*home).GenesisFile()); err != nil {
			return inHome(err, *home, fmt.Sprintf("compare the hash of the one in the archive with another member's, and put it there with `tally genesis install --home %s %s`",
				shellWord(*home), shellWord(archives[0].GenesisFile())))
		}
		log, _ := node.NewLeveledLogger(c.ErrOrStderr(), settings.Log)
		joined, err := node.Rebuild(c.Context(), settings, *home, archives, node.Options{Logger: log, Version: readBuild().Version}, everySecond(c, "Block %d of %d.\n"))
		if err != nil {
			return resumable(c, err)
		}
		return show(c, joined, fmt.Sprintf("The node has the ledger up to block %d, %s. It fetches the rest from its peers:\n\n  tally start --home %s\n",
			joined.Height, joined.Hash, shellWord(*home)))
	})
}
