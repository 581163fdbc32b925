package archive

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"

	"github.com/cometbft/cometbft/libs/protoio"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

// maxMessageBytes exceeds the size of the largest block.
const maxMessageBytes = types.MaxBlockSizeBytes + 1<<20

// Block is a block with its validators and commit.
type Block struct {
	*types.Block
	Validators *types.ValidatorSet // at the block's height
	Commit     *types.Commit
	// Stored identifies the bytes from which the block was decoded. It is zero unless the source keeps the original
	// encoding, which only a node's block store does.
	Stored types.PartSetHeader
	// ClaimedID is the block's unverified ID according to the next header or a block store, or zero. It is needed if Commit
	// misstates the ID of a NonCanonical block.
	ClaimedID types.BlockID
}

// Check compares the file of a range with the manifest.
func (a *Archive) Check(r Range) error {
	return a.read(r, func(from io.Reader) error {
		hash := sha256.New()
		n, err := io.Copy(hash, io.LimitReader(from, r.Bytes+1))
		if err != nil {
			return err
		}
		if got := crypto.Hash(hash.Sum(nil)); n != r.Bytes || got != r.SHA256 {
			return errors.New("its checksum does not match the manifest")
		}
		return nil
	})
}

// read passes the uncompressed content of a range's file to the `use` callback.
func (a *Archive) read(r Range, use func(io.Reader) error) error {
	file, err := os.Open(a.File(r))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing: %s", a.File(r), repairAdvice)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	unpacked, err := gzip.NewReader(bufio.NewReaderSize(file, 64<<10))
	if err == nil {
		err = use(unpacked)
	}
	if _, is := errors.AsType[*fs.PathError](err); err == nil || is { // an I/O error does not imply corrupt content
		return err
	}
	return fmt.Errorf("%s is truncated or corrupt (%w): %s", a.File(r), err, repairAdvice)
}

// repairAdvice tells the operator what to do about a missing or damaged block file.
const repairAdvice = "copy it again from another copy of the archive, or run `tally archive create` for this directory on a node that has its blocks"

// Blocks reads the blocks of a range in ascending order. The caller must Check the range first.
func (a *Archive) Blocks(r Range, use func(*Block) error) error {
	return a.blocks(r, ClaimedID([]*Archive{a}, r.Last), use)
}

// The `blocks` method is like Blocks, with the given ClaimedID for the range's last block.
func (a *Archive) blocks(r Range, lastID types.BlockID, use func(*Block) error) error {
	var failed error
	err := a.read(r, func(from io.Reader) error {
		return readBlocks(bufio.NewReader(from), r, lastID, func(b *Block) error {
			failed = use(b)
			return failed
		})
	})
	if failed != nil {
		return failed // the file is not at fault
	}
	return err
}

// ClaimedID returns the ID of the block at height according to the next block's header, or zero if no archive can supply
// that header. It verifies nothing, because the ID is useful only if it matches the votes.
func ClaimedID(archives []*Archive, height ledger.Height) (id types.BlockID) {
	for _, a := range archives {
		if next, found := a.Containing(height + 1); found && id.IsZero() {
			id = a.claimedIDIn(next, height)
		}
	}
	return id
}

// claimedIDIn is like ClaimedID, for one file. Damage to that file is reported when its own blocks are read.
func (a *Archive) claimedIDIn(next Range, height ledger.Height) (id types.BlockID) {
	_ = a.blocks(next, types.BlockID{}, func(b *Block) error {
		if ledger.Height(b.Height) <= height {
			return nil
		}
		id = b.LastBlockID
		return errStopped
	})
	return id
}

// errStopped ends the reading of a file early.
var errStopped = errors.New("iteration stopped")

func readBlocks(from io.Reader, r Range, lastID types.BlockID, use func(*Block) error) error {
	messages := protoio.NewDelimitedReader(from, maxMessageBytes)
	set, err := readValidators(messages)
	if err != nil {
		return err
	}
	var previous *Block
	for height := r.First; height <= r.Last; height++ {
		block, err := chainproof.ReadMessage(messages, &cmtproto.Block{}, types.BlockFromProto)
		if err != nil || ledger.Height(block.Height) != height {
			return errors.Join(fmt.Errorf("block %d is missing or invalid", height), chainproof.UnexpectedEOF(err))
		}
		if previous != nil {
			previous.Commit, previous.ClaimedID = block.LastCommit, block.LastBlockID
			if err := use(previous); err != nil {
				return err
			}
		}
		previous = &Block{Block: block, Validators: set}
		if !bytes.Equal(block.ValidatorsHash, block.NextValidatorsHash) {
			if set, err = readValidators(messages); err != nil {
				return err
			}
		}
	}
	if previous.Commit, err = chainproof.ReadMessage(messages, &cmtproto.Commit{}, types.CommitFromProto); err != nil {
		return fmt.Errorf("commit of block %d: %w", r.Last, chainproof.UnexpectedEOF(err))
	}
	if _, err := from.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		return errors.Join(fmt.Errorf("unexpected data after block %d", r.Last), err)
	}
	previous.ClaimedID = lastID
	return use(previous)
}

func readValidators(messages protoio.Reader) (*types.ValidatorSet, error) {
	set, err := chainproof.ReadMessage(messages, &cmtproto.ValidatorSet{}, types.ValidatorSetFromProto)
	if err != nil {
		return nil, fmt.Errorf("validators: %w", chainproof.UnexpectedEOF(err))
	}
	return set, nil
}

// Find returns an intact range that contains height, and that range's archive. The archive is nil if there is
// no such range; the error then describes any damaged copies.
func Find(archives []*Archive, height ledger.Height) (*Archive, Range, error) {
	var damaged error
	for _, a := range archives {
		if r, found := a.Containing(height); found {
			err := a.Check(r)
			if err == nil {
				return a, r, nil
			}
			damaged = errors.Join(damaged, err)
		}
	}
	return nil, Range{}, damaged
}

// Archived is a block with the archive and the range from which it was read.
type Archived struct {
	*Block
	Archive *Archive
	Range   Range
}

// Walk yields consecutive blocks, starting at height `from`. Each comes from the first archive whose file matches its
// manifest. The sequence ends with an error if every copy of a block is damaged, and without one at the first height
// that no archive has. Walk does not verify links or signatures; see Follower.
func Walk(archives []*Archive, from ledger.Height) iter.Seq2[Archived, error] {
	return func(yield func(Archived, error) bool) {
		for next := from; ; {
			a, r, err := Find(archives, next)
			if a != nil {
				err = a.blocks(r, ClaimedID(archives, r.Last), func(b *Block) error {
					if ledger.Height(b.Height) >= next && !yield(Archived{b, a, r}, nil) {
						return errStopped
					}
					return nil
				})
			}
			if err != nil && err != errStopped {
				yield(Archived{}, err)
			}
			if err != nil || a == nil {
				return
			}
			next = r.Last + 1
		}
	}
}
