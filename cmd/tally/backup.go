package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/tools/recovery"
)

func newBackup() *cobra.Command {
	c := &cobra.Command{
		Use: "backup DIR", Short: "Back up a running or stopped node into a directory",
		Long: "Copy the data and settings of the node in --home into DIR, and verify the copy. " +
			"Later backups copy only new files and keep the previous generation. " +
			"An interrupted backup resumes when you rerun it.\n\n" +
			"The command refuses to replace a backup if the node is corrupt, is behind the backup, " +
			"has diverged from it, or is missing blocks that its pruning settings should have kept.\n\n" +
			"The parent of DIR must exist. If the node has been backed up to DIR before and DIR now has no backup, " +
			"the command fails, because the volume is probably not mounted.\n\n" +
			"Backups contain no keys. Keep a separate copy of the keys, and update that copy after every key rotation.",
		Example: "  tally backup --home /srv/tally /mnt/backup/tally",
	}
	startNew := c.Flags().Bool("new", false, "start a new backup if DIR has none, even if DIR looks like an unmounted volume")
	return localCommand(c, func(n localNode, arguments []string) error {
		dir := arguments[0]
		if err := rejectFile(dir); err != nil {
			return err
		}
		if err := recovery.CheckDestination(n.dir(), dir, *startNew); err != nil {
			return exitError(exitFailed, err, "")
		}
		began := time.Now()
		b, copied, err := recovery.Backup(c.Context(), n.home, dir, newProgress(c).status)
		if c.Context().Err() != nil {
			return resumable(c, err)
		}
		if err != nil {
			hint := ""
			if existing, err := backup.Open(dir); err == nil && existing.Time.Before(began) {
				hint = "the existing backup was kept"
			}
			return exitError(exitFailed, err, hint)
		}
		if b.Previous == nil {
			warn(c, "%s had no backup, so a new one was started; if you expected an existing backup, check that its volume is mounted", dir)
		}
		omitted := recovery.NotInBackup(n.settings, n.home)
		return show(c, struct {
			Height  ledger.Height `json:"height"`
			Hash    string        `json:"hash"`
			Bytes   int64         `json:"bytes"`
			Copied  int64         `json:"copied"`
			Omitted []string      `json:"notIncluded"`
		}{b.Height, b.Hash.String(), b.Bytes(), copied, omitted},
			fmt.Sprintf("Backed up to %s at block %d and verified: %s, of which %s were copied.\n\nNot included; back these up separately:\n\n  %s\n",
				dir, b.Height, humanize.IBytes(uint64(b.Bytes())), humanize.IBytes(uint64(copied)), strings.Join(omitted, "\n  ")))
	})
}

func newRestore() *cobra.Command {
	c := &cobra.Command{
		Use: "restore DIR", Short: "Restore a node from a backup, or verify a backup",
		Long: "Restore the backup in DIR into --home, which must contain no blocks. " +
			"The backup's settings are restored only if --home has none. " +
			"Backups contain no keys: copy yours into keys/ under --home before you start the node.\n\n" +
			"If storage.archive is set in the home or in the backup, later blocks are replayed from that archive. " +
			"The command refuses to continue if the archive cannot be read.\n\n" +
			"A restored validator pauses voting until four blocks are committed without its vote. " +
			"If the chain cannot continue without its vote, see `tally resume-votes --help`.\n\n" +
			"--check restores nothing. It reads every database, block and snapshot in the backup, " +
			"and compares the state with the root that the validators signed.",
		Example: "  tally restore --home /srv/tally /mnt/backup/tally\n  tally restore --check /mnt/backup/tally",
	}
	home := nodecmd.HomeFlag(c)
	var o recovery.RestoreOptions
	check := c.Flags().Bool("check", false, "only verify the backup")
	c.Flags().BoolVar(&o.Previous, "previous", false, "use the generation before the latest backup")
	c.Flags().BoolVar(&o.IgnoreArchive, "ignore-archive", false, "do not look for later blocks in storage.archive")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		if err := rejectFile(arguments[0]); err != nil {
			return err
		}
		if *check {
			return checkBackup(c, arguments[0], o.Previous)
		}
		return restoreBackup(c, arguments[0], *home, o)
	})
}

func checkBackup(c *cobra.Command, dir string, previous bool) error {
	checked, err := recovery.CheckBackup(c.Context(), dir, previous, newProgress(c).status)
	if err != nil {
		return backupFailure(err, dir, previous)
	}
	return show(c, checked, "The backup is intact, and the validators have signed its state at the height below.\n"+
		fmt.Sprintf("It ends at block %d. The blocks after that height were checked too, but not the signatures on their state.\n", checked.LastBlock)+
		checkHashText(&checked.Block))
}

func restoreBackup(c *cobra.Command, dir, home string, o recovery.RestoreOptions) error {
	o.Log = node.NewLogger(c.ErrOrStderr(), config.Default().Log)
	o.Version = build.Version
	restored, err := recovery.RestoreBackup(c.Context(), dir, home, o, newProgress(c).status)
	switch {
	case restored == nil && c.Context().Err() != nil:
		return resumable(c, err)
	case errors.Is(err, recovery.ErrHasChain):
		return exitError(exitConfig, err, "no data was changed: choose another --home, or move the contents of its data directory aside, "+
			"except priv_validator_*.json; to add later blocks from an archive, use `tally archive restore`")
	case errors.Is(err, recovery.ErrArchiveUnusable):
		return exitError(exitFailed, err, "no data was restored; if the archive is lost or peers have the later blocks, rerun with --ignore-archive")
	case err != nil:
		return backupFailure(err, dir, o.Previous)
	}
	text := fmt.Sprintf("Restored the node in %s up to block %d.\n", home, restored.Height)
	if replaced := datadir.ReplacedDir(nodehome.Dir(home)); isDir(replaced) {
		text += fmt.Sprintf("Replaced files were moved to %s. Delete them once the node is healthy.\n", replaced)
	}
	text += "\nNext, when no other machine is running with its keys:\n\n"
	if _, err := nodehome.ReadIdentity(nodehome.Dir(home)); err != nil {
		text += fmt.Sprintf("  copy node_key.json and priv_validator_key.json into %s\n", nodehome.Dir(home).KeysDir())
	}
	text += "  check that p2p.peers lists the nodes that have joined since the backup\n"
	text += fmt.Sprintf("  tally config check --home %s\n", program.ShellWord(home))
	return show(c, restored, text+fmt.Sprintf("  tally start --home %s\n", program.ShellWord(home))+pauseNotice)
}

// pauseNotice ends the output of each command that restores a node.
const pauseNotice = "\nA validator's voting is paused. If the chain needs its vote, as with up to three equal validators,\n" +
	"waiting does not help: see `tally resume-votes --help`. Otherwise it votes again after four blocks.\n"

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// backupFailure adds advice to an error from reading the backup in dir.
func backupFailure(err error, dir string, previous bool) error {
	if errors.Is(err, backup.ErrNone) {
		return exitError(exitConfig, err, "specify the directory that was passed to `tally backup`")
	}
	if !errors.Is(err, backup.ErrDamaged) {
		return exitError(exitFailed, err, "")
	}
	hint := "use another copy, or run `tally backup` again if the node is healthy"
	if older, err := backup.OpenPrevious(dir); err == nil && !previous {
		hint = fmt.Sprintf("try the previous generation (block %d) with --previous, ", older.Height) + hint
	}
	return exitError(exitFailed, err, hint)
}
