package archive

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/chainproof"
)

// Writer extends an archive with the blocks of a node. One goroutine uses it.
type Writer struct {
	Dir     string           // of the archive, which the first range makes
	Chain   chainproof.Chain // the node's stores
	Network string
	Genesis []byte // the text of the network's genesis document
	// Step is called after each block, with how long it took, and may wait. An error ends the
	// writing; ranges that are sealed stay.
	Step func(took time.Duration) error
	// RangeBlocks is for tests; 0: the constant.
	RangeBlocks ledger.Height

	sealed ledger.Height // what Extend returned last
}

// ErrBusy: another writer extends the archive.
var ErrBusy = errors.New("the archive is being extended already")

// Extend seals the finished ranges up to a height, above which the node must have a block. It
// returns up to which height the archive has every block that the node has, synced to the disk,
// even with an error: those may be removed from the node. It costs nothing where no further range
// is finished. Killed at any moment, it is called again.
func (w *Writer) Extend(to ledger.Height) (ledger.Height, error) { return w.extend(to, false) }

// ExtendAll is Extend, and seals the rest up to the height as a shorter range.
func (w *Writer) ExtendAll(to ledger.Height) (ledger.Height, error) { return w.extend(to, true) }

func (w *Writer) extend(to ledger.Height, all bool) (sealed ledger.Height, err error) {
	if to < 1 {
		return 0, nil
	}
	if w.RangeBlocks == 0 {
		w.RangeBlocks = RangeBlocks
	}
	if w.sealed > 0 && w.end(w.sealed+1) > to && !all {
		return w.sealed, nil
	}
	if err := os.MkdirAll(w.Dir, 0o750); err != nil {
		return 0, err
	}
	w.sealed = 0
	lock := flock.New(filepath.Join(w.Dir, "lock"), flock.SetPermissions(0o640))
	locked, err := lock.TryLock()
	if err != nil {
		return 0, fmt.Errorf("lock the archive %s: %w", w.Dir, err)
	}
	if !locked {
		return 0, fmt.Errorf("%w: %s", ErrBusy, w.Dir)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	a, err := w.open()
	if err != nil {
		return 0, err
	}
	first, err := w.next(a, to)
	if err != nil {
		return 0, err
	}
	w.sealed, err = w.seal(a, first, to, all)
	return w.sealed, err
}

// end is the height at which the range ends that has a block.
func (w *Writer) end(height ledger.Height) ledger.Height {
	return (height + w.RangeBlocks - 1) / w.RangeBlocks * w.RangeBlocks
}

// open opens the archive, or begins one.
func (w *Writer) open() (*Archive, error) {
	a, err := Open(w.Dir)
	if errors.Is(err, ErrNone) {
		a = &Archive{Manifest{Format: Format, Network: w.Network, Genesis: sha256.Sum256(w.Genesis), Ranges: []Range{}}, w.Dir}
		there, err := os.ReadFile(a.GenesisFile())
		if errors.Is(err, fs.ErrNotExist) {
			return a, atomicfile.WriteFile(a.GenesisFile(), 0o640, w.Genesis)
		}
		if err == nil && !bytes.Equal(there, w.Genesis) {
			err = fmt.Errorf("%s is another one than the node's: use another directory for the archive", a.GenesisFile())
		}
		return a, err
	}
	if err == nil && a.Network != w.Network {
		err = fmt.Errorf("the archive %s is of the network %q, and the node of %q: use another directory", w.Dir, a.Network, w.Network)
	}
	return a, err
}

// next is the first height that the archive has not, of those up to a height. What it has must
// be of the node's chain.
func (w *Writer) next(a *Archive, to ledger.Height) (ledger.Height, error) {
	base := ledger.Height(w.Chain.Base())
	if len(a.Ranges) == 0 {
		return base, nil
	}
	next, last := a.First(), crypto.Hash{}
	for _, r := range a.Ranges {
		if r.Last <= to { // another node may have sealed more
			next, last = r.Last+1, r.Block
		}
	}
	meta := w.Chain.LoadBlockMeta(int64(next))
	switch {
	case a.First() > base:
		return 0, fmt.Errorf("the archive %s begins with block %d, and the node has older ones, from %d: use another directory", w.Dir, a.First(), base)
	case next < base:
		return 0, fmt.Errorf("the archive %s ends with block %d, and the node has none before %d: have a node extend it that has those between, "+
			"or use another directory", w.Dir, next-1, base)
	case next > a.First() && (meta == nil || !bytes.Equal(meta.Header.LastBlockID.Hash, last[:])):
		return 0, fmt.Errorf("the archive %s has another block %d than the node: use another directory", w.Dir, next-1)
	}
	return next, nil
}

// seal writes the ranges from first on, and returns the last height that is sealed, with an
// error too.
func (w *Writer) seal(a *Archive, first, to ledger.Height, all bool) (ledger.Height, error) {
	for first > a.Last() && first <= to { // else the rest of the archive is above to
		r := Range{First: first, Last: min(w.end(first), to)}
		if r.Last < w.end(first) && !all {
			break
		}
		err := w.write(a, &r)
		if err == nil {
			a.Ranges = append(a.Ranges, r)
			err = w.name(a)
		}
		if err != nil {
			return first - 1, err
		}
		first = r.Last + 1
	}
	return first - 1, nil
}

// name writes the manifest, after the files that it names.
func (w *Writer) name(a *Archive) error {
	text, err := a.text()
	if err == nil {
		err = atomicfile.WriteFile(filepath.Join(w.Dir, manifestName), 0o640, text)
	}
	return err
}

// write writes the file of a range, and completes r.
func (w *Writer) write(a *Archive, r *Range) error {
	hash, bytes := sha256.New(), size(0)
	err := atomicfile.Write(a.File(*r), 0o640, func(file io.Writer) error {
		packed := gzip.NewWriter(file)
		if err := w.blocks(protoio.NewDelimitedWriter(io.MultiWriter(packed, hash, &bytes)), r); err != nil {
			return err
		}
		return packed.Close()
	})
	r.Bytes, r.SHA256 = int64(bytes), crypto.Hash(hash.Sum(nil))
	return err
}

// size counts the bytes that pass.
type size int64

func (s *size) Write(p []byte) (int, error) {
	*s += size(len(p))
	return len(p), nil
}

// blocks writes the messages of a range.
func (w *Writer) blocks(messages protoio.Writer, r *Range) (err error) {
	defer func() { // CometBFT panics where a store is damaged
		if p := recover(); p != nil {
			err = fmt.Errorf("archive blocks %d to %d: the node's own copy is damaged: %v", r.First, r.Last, p)
		}
	}()
	if err := w.validators(messages, r.First); err != nil {
		return err
	}
	for height := r.First; height <= r.Last; height++ {
		began := time.Now()
		block := w.Chain.LoadBlock(int64(height))
		if block == nil {
			return fmt.Errorf("archive block %d: the node has it not", height)
		}
		message, err := block.ToProto()
		if err == nil {
			_, err = messages.WriteMsg(message)
		}
		if err == nil && !bytes.Equal(block.ValidatorsHash, block.NextValidatorsHash) {
			err = w.validators(messages, height+1)
		}
		if err == nil {
			err = w.Step(time.Since(began))
		}
		if err != nil {
			return fmt.Errorf("archive block %d: %w", height, err)
		}
		copy(r.Block[:], block.Hash())
		r.Time = ledger.UnixTime(block.Time.Unix())
	}
	commit := w.Chain.LoadBlockCommit(int64(r.Last))
	if commit == nil {
		return fmt.Errorf("archive block %d: the node has not the one after it, with the votes", r.Last)
	}
	_, err = messages.WriteMsg(commit.ToProto())
	return err
}

func (w *Writer) validators(messages protoio.Writer, height ledger.Height) error {
	set, err := chainproof.Validators(w.Chain, int64(height))
	if err != nil {
		return err
	}
	message, err := set.ToProto()
	if err == nil {
		_, err = messages.WriteMsg(message)
	}
	return err
}
