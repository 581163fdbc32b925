package chainproof

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// Chain is the part of a node's stores that is needed to build a proof.
type Chain interface {
	Base() int64
	LoadBlock(height int64) *types.Block
	LoadBlockMeta(height int64) *types.BlockMeta
	// LoadBlockCommit returns a block's commit as included in the next block. That commit is the same on every
	// node.
	LoadBlockCommit(height int64) *types.Commit
	LoadValidators(height int64) (*types.ValidatorSet, error)
	// ValidatorsSince returns a height from which the validator set has been unchanged up to the given height.
	ValidatorsSince(height int64) (int64, error)
}

// Links is a directory with one file per link. A link is the signed header of the last block before a
// validator set change. Links are never pruned.
type Links string

// Build returns the proof for a height, containing the given number of headers (see HeadersFor). The chain must
// have at least two blocks above that height.
func (l Links) Build(c Chain, height, headers int64) (*Proof, error) {
	if err := l.Extend(c, height); err != nil {
		return nil, err
	}
	p := &Proof{Block: c.LoadBlock(height)}
	if p.Block == nil {
		return nil, fmt.Errorf("cannot prove block %d: the block is missing", height)
	}
	signed, err := l.read(height)
	if err != nil {
		return nil, err
	}
	for _, link := range signed { // earlier releases stored links without correcting them
		correct(c, link.SignedHeader, link.ValidatorSet)
	}
	next, err := signedBlock(c, height+1)
	if err != nil {
		return nil, err
	}
	p.Signed = append(signed, next)
	if p.After, err = Validators(c, height+2); err != nil {
		return nil, err
	}
	for h := height; h > 0 && h > height-headers; h-- {
		header := chaindb.LoadSignedHeader(c, h)
		if header == nil {
			return nil, fmt.Errorf("cannot prove block %d: header %d is missing", height, h)
		}
		correct(c, header, p.validators(h))
		p.Headers = append(p.Headers, header)
	}
	return p, nil
}

// The `extending` mutex serializes calls to Extend, because concurrent calls could write the same links.
var extending sync.Mutex

// Extend stores any missing links up to a height. The block above that height must exist. Call Extend before
// pruning blocks.
func (l Links) Extend(c Chain, height int64) error {
	extending.Lock()
	defer extending.Unlock()
	kept, err := l.heights()
	if err != nil {
		return err
	}
	least := c.Base()
	if len(kept) > 0 {
		least = max(least, kept[len(kept)-1]+1)
	}
	var missing []int64
	for h := height + 1; ; {
		since, err := c.ValidatorsSince(h)
		if err != nil {
			return fmt.Errorf("find the last validator set change before block %d: %w", h, err)
		}
		if h = since - 1; h < least {
			break
		}
		if meta := c.LoadBlockMeta(h); meta == nil {
			return fmt.Errorf("block %d, which changes the validator set, is missing", h)
		} else if !bytes.Equal(meta.Header.ValidatorsHash, meta.Header.NextValidatorsHash) {
			missing = append(missing, h)
		}
	}
	for _, h := range slices.Backward(missing) { // ascending, so that a crash leaves no gap
		link, err := signedBlock(c, h)
		if err == nil {
			err = l.keepFullest(c, link)
		}
		if err == nil {
			err = l.Keep(link)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// KeepAll stores the links that p contains. It is for a node that lacks the blocks to build those links.
func (l Links) KeepAll(p *Proof) error {
	for _, link := range p.Signed[:len(p.Signed)-1] {
		if err := l.Keep(link); err != nil {
			return err
		}
	}
	return nil
}

// Keep stores a link.
func (l Links) Keep(link *types.LightBlock) error { return l.write(l.file(link.Height), link) }

func (l Links) write(file string, signed *types.LightBlock) error {
	message, err := signed.ToProto()
	if err != nil {
		return fmt.Errorf("store signed block %d: %w", signed.Height, err)
	}
	data, err := message.Marshal()
	if err != nil {
		return fmt.Errorf("store signed block %d: %w", signed.Height, err)
	}
	if err := atomicfile.MkdirAll(string(l), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteFile(file, 0o600, data)
}

func (l Links) file(height int64) string {
	return filepath.Join(string(l), fmt.Sprintf("%019d", height))
}

// heights returns the heights of the stored links, in ascending order.
func (l Links) heights() ([]int64, error) {
	entries, err := os.ReadDir(string(l))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var out []int64
	for _, e := range entries {
		var height int64
		if _, err := fmt.Sscanf(e.Name(), "%d", &height); err == nil && l.file(height) == filepath.Join(string(l), e.Name()) {
			out = append(out, height)
		}
	}
	return out, nil
}

// read reads the links up to a height.
func (l Links) read(height int64) ([]*types.LightBlock, error) {
	heights, err := l.heights()
	if err != nil {
		return nil, err
	}
	var out []*types.LightBlock
	for _, h := range heights {
		if h > height {
			break
		}
		link, err := readSigned(l.file(h))
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", l.file(h), err)
		}
		out = append(out, link)
	}
	return out, nil
}

func readSigned(file string) (*types.LightBlock, error) {
	data, err := textfile.Read(file, textfile.MaxBytes)
	if err != nil {
		return nil, err
	}
	var message cmtproto.LightBlock
	if err := message.Unmarshal(data); err != nil {
		return nil, err
	}
	return types.LightBlockFromProto(&message)
}

func signedBlock(c Chain, height int64) (*types.LightBlock, error) {
	header := chaindb.LoadSignedHeader(c, height)
	if header == nil {
		return nil, fmt.Errorf("block %d or its commit is missing", height)
	}
	set, err := Validators(c, height)
	if err != nil {
		return nil, err
	}
	correct(c, header, set)
	return &types.LightBlock{SignedHeader: header, ValidatorSet: set}, nil
}

// Validators returns the validator set at a height, with its proposer priorities reset.
func Validators(c Chain, height int64) (*types.ValidatorSet, error) {
	set, err := c.LoadValidators(height)
	if err != nil {
		return nil, fmt.Errorf("read the validators of block %d: %w", height, err)
	}
	return types.NewValidatorSet(members(set)), nil
}
