//go:build long

package network

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/rpc/wire"
)

// try runs a tally command, and returns its standard output. The command may fail, but must not crash or hang. If no
// node is running, try then checks that the command destroyed no block's last copy.
func (s *installation) try(arguments ...string) (out []byte, ok bool) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), stallTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, Build(s.t), append(arguments, "--json")...)
	var problems bytes.Buffer
	cmd.Env, cmd.Stderr = append(cleanEnvironment(), "HOME="+s.safe), &problems
	out, err := cmd.Output()
	s.commands++
	line := strings.NewReplacer(s.volumes+"/", "", s.home(), "HOME").Replace("tally " + strings.Join(arguments, " "))
	s.t.Logf("%s: exit %d %s", line, cmd.ProcessState.ExitCode(), lastLines(problems.String(), 1))
	if code := cmd.ProcessState.ExitCode(); code < 0 || code == 2 {
		s.t.Fatalf("%s: %v\n%s", line, err, &problems)
	}
	if !s.Running(soleValidator) && !s.Running(readReplica) {
		s.audit(line)
	}
	return out, err == nil
}

func (s *installation) mustTry(arguments ...string) []byte {
	s.t.Helper()
	out, ok := s.try(arguments...)
	if !ok {
		s.t.Fatal("the command failed")
	}
	return out
}

// recover follows docs/RECOVERY.md, using only the commands' output to choose each step. The nightly backup and
// archive jobs randomly run between steps, as if the operator forgot to disable them. It returns false if no usable
// backup or archive is left.
func (s *installation) recover() bool {
	forgottenJob := func() {
		if s.random.IntN(3) == 0 {
			s.runJobs()
		}
	}
	s.prepareRecovery()
	forgottenJob()
	source, backedUp := s.latestBackup()
	archived := s.verifyArchive()
	if source == nil && archived == 0 {
		return false
	}
	forgottenJob()
	if source != nil {
		restore := append([]string{"restore", "--home", s.home()}, source...)
		if _, ok := s.try(restore...); !ok {
			archived = 0 // the archive is damaged, or its blocks conflict with the backup's
			s.moveDataAside()
			s.mustTry(append(restore, "--ignore-archive")...)
		}
		forgottenJob()
	}
	if archived > 0 {
		if _, ok := s.try("archive", "restore", "--home", s.home(), s.archive); !ok && !s.mayFork {
			s.t.Fatal("a verified archive of the same history was not restored")
		} else if !ok {
			archived = 0
		}
		forgottenJob()
	}
	if archived == 0 {
		s.useNewArchive()
	}
	s.resume(max(backedUp, archived))
	s.reconnect()
	return true
}

// prepareRecovery mounts the volumes, puts the keys back and moves the data aside.
func (s *installation) prepareRecovery() {
	for _, dir := range []string{s.backup, s.archive} {
		if _, err := os.Stat(dir + unmounted); err == nil {
			s.check(errors.Join(os.Rename(dir, dir+".mountpoint"), os.Rename(dir+unmounted, dir)))
		}
	}
	s.check(os.RemoveAll(s.Home(soleValidator).KeysDir()))
	copyDir(s.Network, filepath.Join(s.safe, "keys"), s.Home(soleValidator).KeysDir())
	s.try("backup", "--new", "--home", s.home(), filepath.Join(s.volumes, "validator-copy"))
	s.moveDataAside()
}

// moveDataAside keeps only priv_validator_*.json in the data directory.
func (s *installation) moveDataAside() {
	data := s.Home(soleValidator).DataDir()
	aside, err := os.MkdirTemp(s.volumes, "aside")
	s.check(errors.Join(err, os.MkdirAll(data, 0o700)))
	entries, err := os.ReadDir(data)
	s.check(err)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "priv_validator_") {
			s.check(os.Rename(filepath.Join(data, e.Name()), filepath.Join(aside, e.Name())))
		}
	}
}

// latestBackup finds the intact backup with the most blocks. It returns that backup's `tally restore`
// arguments and last height.
func (s *installation) latestBackup() (source []string, height int64) {
	replica := filepath.Join(s.volumes, "replica-copy")
	s.try("backup", "--new", "--home", string(s.Home(readReplica)), replica)
	for _, candidate := range [][]string{{s.backup}, {s.backup, "--previous"}, {replica}, {filepath.Join(s.volumes, "validator-copy")}} {
		if _, sound := s.try(append([]string{"restore", "--check"}, candidate...)...); !sound {
			continue
		}
		last, err := s.inspectBackup(candidate[0], len(candidate) > 1)
		if err != nil {
			s.t.Fatalf("the check passed a damaged backup: %v", err)
		}
		if last > height {
			source, height = candidate, last
		}
	}
	return source, height
}

// verifyArchive returns the archive's last block, or 0 if it is damaged or lacks block 1.
func (s *installation) verifyArchive() int64 {
	out, sound := s.try("archive", "verify", "--genesis", s.Home(soleValidator).GenesisFile(), s.archive)
	if !sound {
		return 0
	}
	var verified struct{ First, Last int64 }
	s.check(json.Unmarshal(out, &verified))
	found := blockSet{}
	if err := found.addArchive(s.archive); err != nil || found.top() != verified.Last ||
		verified.Last > 0 && int64(len(found)) != verified.Last-verified.First+1 {
		s.t.Fatalf("the check passed blocks %d to %d, but the archive has %d blocks up to %d: %v", verified.First, verified.Last, len(found), found.top(), err)
	}
	if verified.First > 1 {
		return 0
	}
	return verified.Last
}

// useNewArchive keeps the old archive and configures a new one.
func (s *installation) useNewArchive() {
	s.archive = filepath.Join(s.volumes, "new-archive")
	c, err := config.Load(s.Home(soleValidator).ConfigFile())
	c.Storage.Archive = s.archive
	s.check(errors.Join(err, config.Write(s.Home(soleValidator).ConfigFile(), c)))
	s.try("archive", "create", "--home", s.home(), s.archive) // it fails after writing the archive, if later blocks are known
}

// resume starts the restored validator, which must have all blocks up to height `want`, and must pause voting. It then
// stops the validator and runs `tally resume-votes`.
func (s *installation) resume(want int64) {
	restored := blockSet{}
	s.check(restored.addDatabase(s.Home(soleValidator).DataDir()))
	if restored.top() < want {
		s.t.Fatalf("restored %d blocks, but a sound copy has %d", restored.top(), want)
	}
	// The last-sign state may be ahead of the restored blocks. Move it aside, as "Continuing without lost blocks" in
	// docs/RECOVERY.md says.
	states, err := filepath.Glob(filepath.Join(s.Home(soleValidator).DataDir(), "priv_validator_*.json"))
	for _, file := range states {
		err = errors.Join(err, os.Rename(file, filepath.Join(s.safe, filepath.Base(file))))
	}
	s.check(err)
	next := restored.top() + 1
	s.Start(soleValidator)
	s.Until(fmt.Sprint("voting is paused at height ", next), func() error {
		if status, _ := s.RPC(soleValidator).Status(s.t.Context()); strings.Contains(status.Reason, "committed blocks are missing") {
			s.Kill(soleValidator) // without peers, it exits
		}
		if !s.Running(soleValidator) { // a lost or damaged copy had later blocks
			s.mustTry("resume-votes", "--home", s.home(), "--height", fmt.Sprint(next), "--abandon-blocks")
			s.Start(soleValidator)
		}
		var hold struct{ Waiting int64 }
		data, err := os.ReadFile(s.Home(soleValidator).ValidatorPauseFile())
		if err == nil && (json.Unmarshal(data, &hold) != nil || hold.Waiting != next) {
			err = fmt.Errorf("it has %s", data)
		}
		return err
	})
	s.Stop(soleValidator)
	s.audit("starting the restored validator")
	s.mayFork = s.mayFork || s.blocks.top() >= next
	s.mustTry("resume-votes", "--home", s.home(), "--height", fmt.Sprint(next))
}

// reconnect restarts both nodes and runs the nightly jobs. Payments and backups must work again on the validator, even
// if the replica still has blocks that the recovery discarded.
func (s *installation) reconnect() {
	s.Start(soleValidator)
	s.pay(2)
	s.Start(readReplica)
	s.waitStatus(readReplica, 0, "the replica answers", func(wire.Status) error { return nil })
	s.pay(3)
	s.runJobs()
	s.pay(1)
	s.Stop(soleValidator)
	s.Kill(readReplica)
	s.audit("resuming operation")
	fresh := filepath.Join(s.volumes, "new-backup")
	s.mustTry("backup", "--new", "--home", s.home(), fresh)
	s.mustTry("restore", "--check", fresh)
}

// filesUnder lists the regular files below dir, in order.
func (s *installation) filesUnder(dir string) (files []string) {
	s.check(filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			files = append(files, path)
		}
		return err
	}))
	return slices.Sorted(slices.Values(files))
}
