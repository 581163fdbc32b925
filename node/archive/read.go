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
	"os"

	"github.com/cometbft/cometbft/libs/protoio"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/chainproof"
)

// maxMessageBytes is more than the largest block takes.
const maxMessageBytes = types.MaxBlockSizeBytes + 1<<20

// Block is a block with the votes for it.
type Block struct {
	*types.Block
	Validators *types.ValidatorSet // of its height
	Commit     *types.Commit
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
			return errors.New("its content is not the one that the manifest names")
		}
		return nil
	})
}

// read lets use read the file of a range, without its compression.
func (a *Archive) read(r Range, use func(io.Reader) error) error {
	file, err := os.Open(a.File(r))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing: %s", a.File(r), again)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	unpacked, err := gzip.NewReader(bufio.NewReaderSize(file, 1<<20))
	if err == nil {
		err = use(unpacked)
	}
	if _, is := errors.AsType[*fs.PathError](err); err == nil || is { // of the disk, not of what is on it
		return err
	}
	return fmt.Errorf("%s is cut short or changed (%w): %s", a.File(r), err, again)
}

// again says how to repair a block file.
const again = "copy it again from another copy of the archive, or run `tally archive create` for this directory on a node that has its blocks"

// Blocks reads the blocks of a range, ascending. Check has found the file in order.
func (a *Archive) Blocks(r Range, use func(*Block) error) error {
	var failed error
	err := a.read(r, func(from io.Reader) error {
		return readBlocks(bufio.NewReader(from), r, func(b *Block) error {
			failed = use(b)
			return failed
		})
	})
	if failed != nil {
		return failed // which is not the file's fault
	}
	return err
}

func readBlocks(from io.Reader, r Range, use func(*Block) error) error {
	messages := protoio.NewDelimitedReader(from, maxMessageBytes)
	set, err := readValidators(messages)
	if err != nil {
		return err
	}
	var before *Block
	for height := r.First; height <= r.Last; height++ {
		block, err := chainproof.ReadMessage(messages, &cmtproto.Block{}, types.BlockFromProto)
		if err != nil || ledger.Height(block.Height) != height {
			return errors.Join(fmt.Errorf("there is no valid block %d where it should be", height), unexpected(err))
		}
		if before != nil {
			before.Commit = block.LastCommit
			if err := use(before); err != nil {
				return err
			}
		}
		before = &Block{Block: block, Validators: set}
		if !bytes.Equal(block.ValidatorsHash, block.NextValidatorsHash) {
			if set, err = readValidators(messages); err != nil {
				return err
			}
		}
	}
	if before.Commit, err = chainproof.ReadMessage(messages, &cmtproto.Commit{}, types.CommitFromProto); err != nil {
		return fmt.Errorf("the votes for block %d: %w", r.Last, unexpected(err))
	}
	if _, err := from.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		return errors.Join(fmt.Errorf("there is more after block %d", r.Last), err)
	}
	return use(before)
}

func readValidators(messages protoio.Reader) (*types.ValidatorSet, error) {
	set, err := chainproof.ReadMessage(messages, &cmtproto.ValidatorSet{}, types.ValidatorSetFromProto)
	if err != nil {
		return nil, fmt.Errorf("validators: %w", unexpected(err))
	}
	return set, nil
}

// unexpected is err where the file must go on.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// Find finds a range with a block, whose file is in order, in one of some archives. The archive is
// nil where none has the block.
func Find(archives []*Archive, height ledger.Height) (*Archive, Range, error) {
	var damaged error
	for _, a := range archives {
		for _, r := range a.Ranges {
			if height < r.First || r.Last < height {
				continue
			}
			err := a.Check(r)
			if err == nil {
				return a, r, nil
			}
			damaged = errors.Join(damaged, err)
		}
	}
	return nil, Range{}, damaged
}
