package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/backup"
	"github.com/tallystick/tallystick/node/nodehome"
)

func newBackup() *cobra.Command {
	c := &cobra.Command{
		Use: "backup DIR", Short: "Back up a running or stopped node into a directory",
		Long: "Copy the data and settings of the node in --home into DIR, and verify the copy. Later backups copy\n" +
			"only new files and keep the previous generation. An interrupted backup resumes when you rerun it.\n\n" +
			"The command refuses to replace a backup if the node is corrupt, is behind the backup, has diverged\n" +
			"from it, or lacks blocks that it was not configured to prune.\n\n" +
			"Backups contain no keys. Keep a separate copy of them, and update it after every key rotation.",
		Example: "  tally backup --home /srv/tally /mnt/backup/tally",
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, arguments []string) error {
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		dir := arguments[0]
		if err := notDirectory(dir); err != nil {
			return err
		}
		began := time.Now()
		b, copied, err := node.Backup(c.Context(), *home, dir, backupProgress(c))
		if c.Context().Err() != nil {
			return resumable(c, err)
		}
		if err != nil {
			hint := ""
			if existing, err := backup.Open(dir); err == nil && existing.Time.Before(began) {
				hint = "the existing backup was kept"
			}
			return fails(exitFailed, err, hint)
		}
		if b.Previous == nil {
			warn(c, "%s had no backup, so a new one was started; if you expected one, check that its volume is mounted", dir)
		}
		apart := notInBackup(settings, *home)
		return show(c, struct {
			Height ledger.Height `json:"height"`
			Hash   string        `json:"hash"`
			Bytes  int64         `json:"bytes"`
			Copied int64         `json:"copied"`
			Apart  []string      `json:"notIncluded"`
		}{b.Height, b.Hash.String(), b.Bytes(), copied, apart},
			fmt.Sprintf("Backed up to %s at block %d and verified: %s, of which %s were copied.\n\nNot included; back these up separately:\n\n  %s\n",
				dir, b.Height, megabytes(b.Bytes()), megabytes(copied), strings.Join(apart, "\n  ")))
	})
}

// notInBackup lists the node's files that a backup omits: secrets, and files at configurable paths.
func notInBackup(c config.Config, home string) []string {
	files := []string{nodehome.Dir(home).KeysDir()}
	for _, file := range []string{c.RPC.TLSCert, c.RPC.TLSKey, c.RPC.KeysFile, c.Webhooks.File, c.Storage.Archive} {
		if file != "" {
			files = append(files, config.In(home, file))
		}
	}
	return files
}

func megabytes(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

// backupProgress prints the current status at most every two seconds, and repeats an unchanged
// status only every ten.
func backupProgress(c *cobra.Command) backup.Progress {
	last, printed := "", time.Now()
	return func(status string) {
		if since := time.Since(printed); since > 10*time.Second || since > 2*time.Second && status != last {
			last, printed = status, time.Now()
			fmt.Fprintln(c.ErrOrStderr(), status)
		}
	}
}

func newRestore() *cobra.Command {
	c := &cobra.Command{
		Use: "restore DIR", Short: "Restore a node from a backup, or verify a backup",
		Long: "Restore the backup in DIR into --home, which must contain no blocks. Existing settings are kept;\n" +
			"otherwise they are restored too. Backups contain no keys: first copy yours into keys/ under --home.\n\n" +
			"If storage.archive is set in the home or in the backup, later blocks are replayed from that archive.\n" +
			"The command refuses to continue if the archive cannot be read.\n\n" +
			"A restored validator pauses voting until four blocks are committed without it. If the chain cannot\n" +
			"continue without its vote, see `tally resume-votes --help`.\n\n" +
			"--check restores nothing and needs no keys. It reads every database, block and snapshot in the\n" +
			"backup, and compares the state with the root that the validators signed.",
		Example: "  tally restore --home /srv/tally /mnt/backup/tally\n  tally restore --check /mnt/backup/tally",
	}
	home := homeFlag(c)
	var o node.RestoreOptions
	check := c.Flags().Bool("check", false, "only verify the backup")
	c.Flags().BoolVar(&o.Previous, "previous", false, "use the generation before the latest backup")
	c.Flags().BoolVar(&o.IgnoreArchive, "ignore-archive", false, "do not look for later blocks in storage.archive")
	return running(c, func(c *cobra.Command, arguments []string) error {
		if err := notDirectory(arguments[0]); err != nil {
			return err
		}
		if *check {
			return checkBackup(c, arguments[0], o.Previous)
		}
		return restoreBackup(c, arguments[0], *home, o)
	})
}

func checkBackup(c *cobra.Command, dir string, previous bool) error {
	check := node.CheckBackup
	if previous {
		check = node.CheckPreviousBackup
	}
	signed, err := check(c.Context(), dir, backupProgress(c))
	if err != nil {
		return backupFailure(err, dir, previous)
	}
	return show(c, signed, "The backup is intact, and the validators have signed its state.\n"+joinedText(signed))
}

func restoreBackup(c *cobra.Command, dir, home string, o node.RestoreOptions) error {
	o.Node.Logger, _ = node.NewLeveledLogger(c.ErrOrStderr(), config.Default().Log)
	o.Node.Version = readBuild().Version
	restored, err := node.RestoreBackup(c.Context(), dir, home, o, backupProgress(c))
	switch {
	case restored == nil && c.Context().Err() != nil:
		return resumable(c, err)
	case errors.Is(err, node.ErrHasChain):
		return fails(exitConfig, err, "no data was changed: choose another --home, or move the contents of its data directory aside, "+
			"except priv_validator_*.json; to add later blocks from an archive, use `tally archive restore`")
	case errors.Is(err, node.ErrArchiveUnusable):
		return fails(exitFailed, err, "no data was restored; if the archive is lost or peers have the later blocks, rerun with --ignore-archive")
	case err != nil:
		return backupFailure(err, dir, o.Previous)
	}
	text := fmt.Sprintf("Restored the node in %s up to block %d.\n", home, restored.Height)
	if replaced := node.ReplacedDir(nodehome.Dir(home)); isDir(replaced) {
		text += fmt.Sprintf("Replaced files were moved to %s. Delete them once the node is healthy.\n", replaced)
	}
	text += "\nNext, when no other machine is running with its keys:\n\n"
	if _, err := nodehome.ReadIdentity(nodehome.Dir(home)); err != nil {
		text += fmt.Sprintf("  copy node_key.json and priv_validator_key.json into %s\n", nodehome.Dir(home).KeysDir())
	}
	return show(c, restored, text+fmt.Sprintf("  tally start --home %s\n\nA validator votes again once four blocks are committed without it.\n", shellWord(home)))
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// backupFailure adds advice to an error from reading the backup in dir.
func backupFailure(err error, dir string, previous bool) error {
	if errors.Is(err, backup.ErrNone) {
		return fails(exitConfig, err, "name the directory that was given to `tally backup`")
	}
	if !errors.Is(err, backup.ErrDamaged) {
		return fails(exitFailed, err, "")
	}
	hint := "use another copy, or run `tally backup` again if the node is healthy"
	if older, err := backup.OpenPrevious(dir); err == nil && !previous {
		hint = fmt.Sprintf("try the previous generation (block %d) with --previous, ", older.Height) + hint
	}
	return fails(exitFailed, err, hint)
}
