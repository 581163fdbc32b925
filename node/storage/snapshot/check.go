package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/storage/disk"
)

const (
	// verifiedName is the file, in a node's directory of snapshots, that lists those known to match their roots. Each line is
	// the hash of a manifest, which covers both the root and the chunks. Losing a line only repeats a check.
	verifiedName = "verified"
	// damagedPrefix is added to the name of a snapshot that contradicts its root, so that no tool lists it.
	damagedPrefix = "damaged-"
	// The delay before a failed check is repeated doubles between these limits.
	minRecheck, maxRecheck = time.Minute, time.Hour
)

// ErrDamaged means that a snapshot's chunks are unreadable, or contradict its manifest or its root.
var ErrDamaged = errors.New("the snapshot is damaged")

// Check verifies one of a node's own snapshots: its chunks against the manifest and, unless RecordVerified has been called,
// its state against the root. It calls `pause` regularly, and stops if that fails. Any error other than ErrDamaged says
// nothing about the snapshot.
func (s *Snapshot) Check(pause func() error) error {
	for i := range s.Chunks() {
		if err := s.checkChunk(i); err != nil {
			if disk.Exhausted(err) || errors.Is(err, fs.ErrPermission) {
				return err
			}
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if err := pause(); err != nil {
			return err
		}
	}
	dir := filepath.Dir(s.Dir)
	if bytes.Contains(readVerified(dir), s.verifiedLine()) {
		return nil
	}
	// The node stops if it reaches its reserve, so leave it as much space as the scratch files take.
	if space, known := disk.SpaceOf(dir); known && space.Spare() < 2*s.Keys*store.LeafBytes {
		return fmt.Errorf("verifying snapshot %s needs %s of free disk space: free some space", s.Dir, humanize.IBytes(space.Reserve+2*s.Keys*store.LeafBytes))
	}
	var stopped error
	err := s.provenState(dir, func() error { stopped = pause(); return stopped }, func(_, _ []byte) error { return nil })
	if err == nil {
		s.RecordVerified(dir)
	} else if _, local := errors.AsType[*fs.PathError](err); !local && stopped == nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// RecordVerified records in a node's directory of snapshots that the state of s matches its root. It ignores errors and
// concurrent calls, which at worst repeat a check.
func (s *Snapshot) RecordVerified(dir string) {
	all, _ := List(dir)
	before := readVerified(dir)
	var text []byte
	for _, other := range all {
		if line := other.verifiedLine(); other.Hash == s.Hash || bytes.Contains(before, line) {
			text = append(text, line...)
		}
	}
	_ = atomicfile.WriteFile(filepath.Join(dir, verifiedName), 0o600, text)
}

func (s *Snapshot) verifiedLine() []byte { return fmt.Appendf(nil, "%x\n", s.Hash[:]) }

func readVerified(dir string) []byte {
	text, _ := textfile.Read(filepath.Join(dir, verifiedName), textfile.MaxBytes) // without it, every root is recomputed
	return text
}

// verified returns the snapshots that this process has taken or checked, in ascending order.
func (k *Keeper) verified() []*Snapshot {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(k.all), func(s *Snapshot) bool { return k.unverified[s] })
}

// runChecks checks the snapshots that NewKeeper found, until none is unverified or ctx ends.
func (k *Keeper) runChecks(ctx context.Context) {
	for delay := minRecheck; !k.checkAll(ctx) && awake.Sleep(ctx, delay); {
		delay = min(2*delay, maxRecheck)
	}
}

// checkAll checks each unverified snapshot once, and reports whether none remains. It starts with the newest, which joining
// nodes prefer.
func (k *Keeper) checkAll(ctx context.Context) (done bool) {
	since := time.Now()
	pause := func() error {
		awake.Sleep(ctx, k.rest*time.Since(since))
		since = time.Now()
		return ctx.Err()
	}
	for _, s := range slices.Backward(k.All()) {
		if slices.Contains(k.verified(), s) {
			continue
		}
		err := s.Check(pause)
		if ctx.Err() != nil {
			return false
		}
		k.checked(s, err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.unverified) == 0
}

// checked acts on the result of a check. A snapshot with a damaged chunk stays in place, because the read may succeed later
// and the scrubber reports it. One with the wrong state looks intact to backups and exports, so it is moved aside.
func (k *Keeper) checked(s *Snapshot, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil || !k.unverified[s] { // the snapshot may have become obsolete during the check
		delete(k.unverified, s)
		return
	}
	if _, wrong := errors.AsType[wrongRootError](err); wrong {
		aside := filepath.Join(k.Dir, damagedPrefix+DirectoryName(s.Height))
		moveErr := atomicfile.Rename(s.Dir, aside)
		if moveErr == nil {
			k.drop(s)
			k.Log.Error("a snapshot does not match its state root, and was moved aside", "err", err,
				"advice", "check the disk, run `tally snapshot create`, then delete "+aside)
			return
		}
		err = errors.Join(err, moveErr)
	}
	k.Log.Warn("cannot verify a snapshot; peers and pruning do not use it until a later check succeeds", "directory", s.Dir, "err", err)
}
