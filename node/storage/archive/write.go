package archive

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/types"
	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

// Writer extends and repairs an archive with a node's blocks. It is not safe for concurrent use.
type Writer struct {
	Dir     string
	Chain   chainproof.Chain // the node's stores
	Network string
	Genesis []byte // the text of the network's genesis document
	// CopyStateFile, if set, copies a successor network's state file into a directory, unless it is already there.
	CopyStateFile func(dir string) error
	// MayStart allows the Writer to create an archive if Dir has none. Otherwise a missing archive is an error,
	// because Dir may be an empty mount point.
	MayStart bool
	// Step is called after each block is written and after each file is checked, with the duration of that write or
	// check. Step may block. An error from Step stops the writer; completed ranges are kept.
	Step func(took time.Duration) error
	// Notify, if set, receives a sentence for the operator when an archive is started or repaired.
	Notify func(event string)
	// RangeBlocks overrides the package's RangeBlocks constant in tests.
	RangeBlocks ledger.Height

	last      atomic.Uint64
	confirmed confirmation
	cache     cache
}

// ErrBusy means that another writer has locked the archive.
var ErrBusy = errors.New("another process is writing to the archive")

// Extend writes (seals) the complete ranges up to height `to`, and repairs missing files. The node must have
// the commit of that block. Extend returns the height up to which the node's blocks are listed, even if it also returns an
// error. Call Confirm before pruning those blocks. Extend is safe to run again after a crash at any point.
func (w *Writer) Extend(to ledger.Height) (ledger.Height, error) { return w.extend(to, false) }

// ExtendAll is like Extend, but also verifies the checksum of every file, and seals the remaining
// blocks as a shorter range. It leaves no file unlisted.
func (w *Writer) ExtendAll(to ledger.Height) (ledger.Height, error) {
	w.cache = cache{}
	return w.extend(to, true)
}

func (w *Writer) extend(to ledger.Height, all bool) (sealed ledger.Height, err error) {
	if err := w.startIfAllowed(); err != nil {
		return 0, err
	}
	err = w.locked(func(a *Archive) error {
		if to < 1 {
			return nil
		}
		first, err := w.next(a, to)
		if err != nil {
			return err
		}
		if err := w.repairMetadata(a); err != nil {
			return err
		}
		unrepaired, err := w.repairFiles(a, all) // an old gap must not keep new blocks out of the archive
		if err != nil {
			return err
		}
		sealed, err = w.seal(a, first, to, all)
		if a.Unlisted > 0 { // the loss of an unlisted file can go unnoticed, so the node must keep its blocks
			sealed = min(sealed, a.Ranges[len(a.Ranges)-a.Unlisted].First-1)
		}
		return errors.Join(unrepaired, err)
	})
	return sealed, err
}

// Last returns the archive's last height, as of the most recent read or write. Any goroutine may call it.
func (w *Writer) Last() ledger.Height { return ledger.Height(w.last.Load()) }

// end returns the last height of the complete range that contains height.
func (w *Writer) end(height ledger.Height) ledger.Height {
	blocks := cmp.Or(w.RangeBlocks, RangeBlocks)
	return (height + blocks - 1) / blocks * blocks
}

func (w *Writer) notify(event string) {
	if w.Notify != nil {
		w.Notify(event)
	}
}

// startIfAllowed creates an archive in Dir if none exists. If creating an archive is not allowed (see MayStart), it
// fails and writes nothing.
func (w *Writer) startIfAllowed() error {
	if exists, err := Exists(w.Dir); exists || err != nil {
		return err
	}
	a := &Archive{Manifest: Manifest{Format: Format, Network: w.Network, Genesis: sha256.Sum256(w.Genesis), Ranges: []Range{}}, Dir: w.Dir}
	text, err := textfile.Read(a.GenesisFile(), genesis.MaxBytes) // a 0.2.0 archive without blocks has only this file
	switch {
	case err == nil && !bytes.Equal(text, w.Genesis):
		return fmt.Errorf("%s differs from the node's genesis document: use another directory for the archive", a.GenesisFile())
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case err != nil && !w.MayStart:
		return Missing(w.Dir)
	}
	if err := atomicfile.MkdirAll(w.Dir, 0o750); err != nil {
		return err
	}
	return w.withLock(func() error {
		if exists, err := Exists(w.Dir); exists || err != nil { // another writer was faster
			return err
		}
		if err := w.writeGenesis(a); err != nil {
			return err
		}
		w.notify(fmt.Sprintf("Started a new archive in %s.", w.Dir))
		return errors.Join(w.writeManifest(a), atomicfile.SyncParent(w.Dir))
	})
}

func (w *Writer) withLock(work func() error) error {
	lock := flock.New(filepath.Join(w.Dir, "lock"), flock.SetPermissions(0o640))
	locked, err := lock.TryLock()
	if err != nil {
		return fmt.Errorf("lock the archive %s: %w", w.Dir, err)
	}
	if !locked {
		return fmt.Errorf("%w: %s", ErrBusy, w.Dir)
	}
	defer lock.Close() // also if reading the node's blocks panics
	return work()
}

// The `locked` method calls `work` with the archive while no other writer can change it.
func (w *Writer) locked(work func(*Archive) error) error {
	return w.withLock(func() error {
		a, err := w.open()
		if err != nil {
			return err
		}
		return work(a)
	})
}

// open opens the archive, which must belong to the node's network.
func (w *Writer) open() (*Archive, error) {
	a, err := w.cache.load(w.Dir)
	switch {
	case errors.Is(err, ErrNone):
		return nil, Missing(w.Dir)
	case err != nil:
		return nil, err
	case a.Network != w.Network:
		return nil, fmt.Errorf("the archive %s belongs to network %q, but the node belongs to %q: use another directory", w.Dir, a.Network, w.Network)
	case a.Genesis != sha256.Sum256(w.Genesis):
		return nil, fmt.Errorf("the archive %s began with a different genesis document than the node: use another directory", w.Dir)
	}
	w.last.Store(uint64(a.Last()))
	return a, nil
}

// next returns the height after the last range that ends at or below height `to`. It first checks that the
// archive and the node have the same block at their highest common height.
func (w *Writer) next(a *Archive, to ledger.Height) (ledger.Height, error) {
	base := ledger.Height(w.Chain.Base())
	switch {
	case len(a.Ranges) == 0:
		return base, nil
	case a.First() > base:
		return 0, fmt.Errorf("the archive %s begins with block %d, but the node's blocks start earlier, at %d: use another directory", w.Dir, a.First(), base)
	case a.Last()+1 < base:
		return 0, fmt.Errorf("the archive %s ends with block %d, but the node's first block is %d: extend it from a node that has the blocks in between, "+
			`or use another directory (see "Closing a gap" in docs/operate/archives.md)`, w.Dir, a.Last(), base)
	}
	common := min(to, a.Last())
	if common < a.First() {
		return a.First(), nil
	}
	hash, err := a.hashAt(common)
	if err == nil {
		err = w.compare(common, hash)
	}
	if err != nil || common == a.Last() {
		return common + 1, err
	}
	return a.Ranges[a.rangeOf(common+1)].First, nil // the archive is ahead of the node
}

// seal writes the ranges that start at height `first` or later. It returns the last sealed height, even with an
// error.
func (w *Writer) seal(a *Archive, first, to ledger.Height, all bool) (ledger.Height, error) {
	for first > a.Last() && first <= to {
		r := Range{First: first, Last: min(w.end(first), to)}
		if r.Last < w.end(first) && !all {
			break
		}
		if err := w.write(a, &r); err != nil {
			return first - 1, err
		}
		a.Ranges = append(a.Ranges, r)
		a.Unlisted++
		if a.Outdated() || all && r.Last == to {
			if err := w.writeManifest(a); err != nil {
				return first - 1, err
			}
		}
		w.last.Store(uint64(r.Last))
		first = r.Last + 1
	}
	return first - 1, nil
}

// writeManifest replaces the manifest. The block files that the new manifest lists must already exist.
func (w *Writer) writeManifest(a *Archive) error {
	if err := w.replace(a, filepath.Join(w.Dir, manifestName), a.encode); err != nil {
		return err
	}
	a.Unlisted = 0
	return nil
}

// replace writes a file, unless the archive's volume has disappeared since the archive was opened.
func (w *Writer) replace(a *Archive, path string, content func(io.Writer) error) error {
	if _, err := os.Stat(a.GenesisFile()); errors.Is(err, fs.ErrNotExist) {
		w.cache.manifest = nil
		return Missing(w.Dir)
	}
	return w.cache.ownWrite(path, func() error { return atomicfile.Write(path, 0o640, content) })
}

// write writes the file of a range, and sets the fields of r other than First and Last.
func (w *Writer) write(a *Archive, r *Range) error {
	hash, length := sha256.New(), byteCounter(0)
	err := w.replace(a, a.File(*r), func(file io.Writer) error {
		packed := gzip.NewWriter(file)
		if err := w.blocks(protoio.NewDelimitedWriter(io.MultiWriter(packed, hash, &length)), r); err != nil {
			return err
		}
		return packed.Close()
	})
	r.Bytes, r.SHA256 = int64(length), crypto.Hash(hash.Sum(nil))
	return err
}

// removeLeftovers deletes the temporary files of killed writers. The archive must be locked.
func removeLeftovers(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		name, temporary := strings.CutSuffix(entry.Name(), ".new") // as written by 0.2.0
		if _, ours := parseFileName(name); temporary && ours && entry.Type().IsRegular() {
			err = errors.Join(err, os.Remove(filepath.Join(dir, entry.Name())))
		}
	}
	return errors.Join(err, atomicfile.RemoveTemporary(dir))
}

// byteCounter counts the bytes written to it.
type byteCounter int64

func (s *byteCounter) Write(p []byte) (int, error) {
	*s += byteCounter(len(p))
	return len(p), nil
}

// The `blocks` method writes a range's blocks, validator sets and last commit as protobuf messages.
func (w *Writer) blocks(messages protoio.Writer, r *Range) (err error) {
	defer pebbledb.Recover(&err, "cannot archive blocks %d to %d: the node's own copy cannot be read", r.First, r.Last)
	next, err := w.validators(messages, r.First)
	if err != nil {
		return err
	}
	var id types.BlockID // of the latest block, like voters
	var voters *types.ValidatorSet
	for height := r.First; height <= r.Last; height++ {
		began := time.Now()
		block := w.Chain.LoadBlock(int64(height))
		if block == nil {
			return fmt.Errorf("cannot archive block %d: the node does not have it", height)
		}
		meta := w.Chain.LoadBlockMeta(int64(height))
		if meta == nil || !bytes.Equal(meta.BlockID.Hash, block.Hash()) {
			return fmt.Errorf("cannot archive block %d: the node's own copy is damaged", height)
		}
		id, voters = meta.BlockID, next
		message, err := block.ToProto()
		if err == nil {
			_, err = messages.WriteMsg(message)
		}
		if err == nil && !bytes.Equal(block.ValidatorsHash, block.NextValidatorsHash) {
			next, err = w.validators(messages, height+1)
		}
		if err == nil {
			err = w.Step(time.Since(began))
		}
		if err != nil {
			return fmt.Errorf("cannot archive block %d: %w", height, err)
		}
		copy(r.Block[:], block.Hash())
		r.Time = ledger.UnixTime(block.Time.Unix())
	}
	commit := w.Chain.LoadBlockCommit(int64(r.Last))
	if commit == nil {
		return fmt.Errorf("cannot archive block %d: the node does not have the next block, which contains the votes for this block", r.Last)
	}
	// If the next block misstates the commit, it is corrected, so that the file can be verified without that block.
	commit = cmp.Or(chainproof.CommitFor(w.Network, voters, id, int64(r.Last), commit), commit)
	_, err = messages.WriteMsg(commit.ToProto())
	return err
}

// validators writes and returns the validators of a block.
func (w *Writer) validators(messages protoio.Writer, height ledger.Height) (*types.ValidatorSet, error) {
	set, err := chainproof.Validators(w.Chain, int64(height))
	if err != nil {
		return nil, err
	}
	message, err := set.ToProto()
	if err == nil {
		_, err = messages.WriteMsg(message)
	}
	return set, err
}
