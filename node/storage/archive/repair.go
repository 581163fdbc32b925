package archive

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// confirmedFor is how long a verified file counts as intact if its size and modification time are unchanged. A
// range is pruned in many steps, and this avoids rereading the file at each step.
const confirmedFor = time.Minute

// confirmation identifies the file that Confirm verified most recently.
type confirmation struct {
	Range
	file os.FileInfo
	at   time.Time
}

// Confirm checks that blocks `first` to `last` are safe to prune: it rereads their archive files and compares those
// with the manifest and with the node's history. It repairs a missing or damaged file if the node still has every
// block in that file's range.
func (w *Writer) Confirm(first, last ledger.Height) error {
	a, err := w.open()
	if err != nil {
		return err
	}
	if first < a.First() || last > a.Last() {
		return fmt.Errorf("the archive %s has blocks %d to %d, but blocks %d to %d are needed", w.Dir, a.First(), a.Last(), first, last)
	}
	for _, r := range a.Ranges[a.rangeOf(first) : a.rangeOf(last)+1] {
		if err := w.compare(r.Last, r.Block); err != nil {
			return err
		}
		damage := w.readBack(a, r)
		if damage == nil {
			continue
		}
		if disk.Exhausted(damage) {
			return damage
		}
		err := w.locked(func(a *Archive) error {
			i := a.rangeOf(r.Last)
			if i == len(a.Ranges) || a.Ranges[i] != r {
				return damage // the archive was replaced in the meantime
			}
			return w.repair(a, i, damage)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readBack checks that the file of r contains exactly what r describes.
func (w *Writer) readBack(a *Archive, r Range) error {
	file, err := os.Stat(a.File(r))
	if c := w.confirmed; err == nil && c.Range == r && time.Since(c.at) < confirmedFor && unchanged(c.file, file) {
		return nil
	}
	s, err := a.scan(r, ClaimedID([]*Archive{a}, r.Last))
	if err != nil {
		return err
	}
	if s.Range != r {
		return fmt.Errorf("%s does not match the manifest: %s", a.File(r), repairAdvice)
	}
	w.confirmed = confirmation{r, file, time.Now()}
	return nil
}

// sweepFiles is the number of files whose existence Extend checks if the archive appears unchanged.
const sweepFiles = 1000

// sweep is a pass over all block files, which may take many calls of Extend.
type sweep struct {
	next     int   // the index of the next range
	count    int   // of the files that this pass could not repair
	first    error // describes the first of them
	previous error // the result of the previous pass
}

func (s *sweep) result() error {
	if s.count > 1 {
		return fmt.Errorf("%d files are missing or damaged; the first: %w", s.count, s.first)
	}
	return s.first
}

// repairFiles repairs missing block files: all of them if the archive has just been read, and otherwise those among the next
// sweepFiles. If `checksums` is true, it also repairs damaged files. If some files cannot be repaired, the `unrepaired`
// error describes the first and says how many there are.
func (w *Writer) repairFiles(a *Archive, checksums bool) (unrepaired, err error) {
	s, end := &w.cache.sweep, len(a.Ranges)
	if w.cache.checked {
		end = min(end, s.next+sweepFiles)
	}
	for s.next < end {
		began, r := time.Now(), a.Ranges[s.next]
		var damage error
		if checksums || stat(a.File(r)) == nil {
			damage = a.Check(r)
		}
		if disk.Exhausted(damage) {
			return nil, damage
		}
		if damage != nil {
			damage = w.repair(a, s.next, damage)
		}
		if damage != nil {
			if s.count++; s.count == 1 {
				s.first = damage
			}
		}
		s.next++
		if err := w.Step(time.Since(began)); err != nil {
			return nil, err
		}
	}
	if s.next == len(a.Ranges) {
		*s = sweep{previous: s.result()}
		w.cache.checked = true
	}
	return cmp.Or(s.previous, s.result()), nil
}

// repair rewrites the file of range i from the node's blocks, if they match the archived block hash.
func (w *Writer) repair(a *Archive, i int, damage error) error {
	r := a.Ranges[i]
	if int64(r.First) < w.Chain.Base() || w.Chain.LoadBlockCommit(int64(r.Last)) == nil {
		return fmt.Errorf("cannot repair the archive because the node does not have all of blocks %d to %d: %w", r.First, r.Last, damage)
	}
	if err := w.compare(r.Last, r.Block); err != nil {
		return err
	}
	if err := w.write(a, &r); err != nil {
		return errors.Join(damage, err)
	}
	if r != a.Ranges[i] { // the entry was damaged, or the last block was committed with other votes
		a.Ranges[i] = r
		if err := w.writeManifest(a); err != nil {
			return err
		}
	}
	w.notify(fmt.Sprintf("Repaired %s, which was missing or damaged, from the node's blocks.", a.File(r)))
	return w.readBack(a, r)
}

// writeGenesis writes genesis.json and a successor's state file, if they are missing or damaged.
func (w *Writer) writeGenesis(a *Archive) error {
	if text, err := textfile.Read(a.GenesisFile(), genesis.MaxBytes); err != nil || !bytes.Equal(text, w.Genesis) {
		if err := atomicfile.WriteFile(a.GenesisFile(), 0o640, w.Genesis); err != nil {
			return err
		}
	}
	if w.CopyStateFile == nil {
		return nil
	}
	return w.CopyStateFile(a.Dir)
}

// repairMetadata restores the genesis files. If the archive has just been read, it also removes temporary files, and brings
// a missing or outdated manifest up to date.
func (w *Writer) repairMetadata(a *Archive) error {
	if w.cache.checked {
		return w.writeGenesis(a)
	}
	if err := errors.Join(removeLeftovers(w.Dir), w.writeGenesis(a)); err != nil {
		return err
	}
	if a.Unlisted == 0 {
		return nil
	}
	return w.writeManifest(a)
}

// compare fails unless the node's block at height has the archived hash.
func (w *Writer) compare(height ledger.Height, archived crypto.Hash) error {
	var hash []byte
	if next := w.Chain.LoadBlockMeta(int64(height) + 1); next != nil { // the block itself may have been pruned
		hash = next.Header.LastBlockID.Hash
	} else if last := w.Chain.LoadBlockMeta(int64(height)); last != nil {
		hash = last.BlockID.Hash
	} else {
		return fmt.Errorf("the node has no block %d to compare with the archive %s", height+1, w.Dir)
	}
	if !bytes.Equal(hash, archived[:]) {
		return fmt.Errorf("the archive %s has a different block %d than the node, so they belong to different histories: "+
			"compare both blocks with another member's copy (`tally block show %[2]d`), and keep the archive until you know which is right", w.Dir, height)
	}
	return nil
}
