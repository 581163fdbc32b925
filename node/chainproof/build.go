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

	"github.com/tallystick/tallystick/config/atomicfile"
)

// Chain is what of a node's stores a proof is made from.
type Chain interface {
	Base() int64
	LoadBlock(height int64) *types.Block
	LoadBlockMeta(height int64) *types.BlockMeta
	// LoadBlockCommit is the commit of a block that stands in the one after it, and so is the
	// same on every node.
	LoadBlockCommit(height int64) *types.Commit
	LoadValidators(height int64) (*types.ValidatorSet, error)
	// ValidatorsSince is a height since which the validators of another have been the same.
	ValidatorsSince(height int64) (int64, error)
}

// Links are the signed blocks that lead from one set of validators to the next. They are kept
// in a directory, a file each, and outlast the blocks.
type Links string

// Build makes the proof of a height above which there are two blocks already, with some headers
// (HeadersFor).
func (l Links) Build(c Chain, height, headers int64) (*Proof, error) {
	if err := l.Extend(c, height); err != nil {
		return nil, err
	}
	p := &Proof{Block: c.LoadBlock(height)}
	if p.Block == nil {
		return nil, fmt.Errorf("prove block %d: it is not there", height)
	}
	signed, err := l.read(height)
	if err != nil {
		return nil, err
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
		header := signedHeader(c, h)
		if header == nil {
			return nil, fmt.Errorf("prove block %d: header %d is not there", height, h)
		}
		p.Headers = append(p.Headers, header)
	}
	return p, nil
}

// extending is held while links are looked for and written: several may want the same at once.
var extending sync.Mutex

// Extend keeps the links up to a height that are not kept yet. The block above it must be
// there. Before blocks are removed, their links must be kept.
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
			return fmt.Errorf("find who validated before block %d: %w", h, err)
		}
		if h = since - 1; h < least {
			break
		}
		if meta := c.LoadBlockMeta(h); meta == nil {
			return fmt.Errorf("block %d is not there, which led to other validators", h)
		} else if !bytes.Equal(meta.Header.ValidatorsHash, meta.Header.NextValidatorsHash) {
			missing = append(missing, h)
		}
	}
	for _, h := range slices.Backward(missing) { // ascending: what is kept has no gap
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

// KeepAll keeps the links that a proof has. It is for a node that has not the blocks.
func (l Links) KeepAll(p *Proof) error {
	for _, link := range p.Signed[:len(p.Signed)-1] {
		if err := l.Keep(link); err != nil {
			return err
		}
	}
	return nil
}

// Keep writes a link.
func (l Links) Keep(link *types.LightBlock) error { return l.write(l.file(link.Height), link) }

func (l Links) write(file string, signed *types.LightBlock) error {
	message, err := signed.ToProto()
	if err != nil {
		return fmt.Errorf("keep signed block %d: %w", signed.Height, err)
	}
	data, err := message.Marshal()
	if err != nil {
		return fmt.Errorf("keep signed block %d: %w", signed.Height, err)
	}
	if err := os.MkdirAll(string(l), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteFile(file, 0o600, data)
}

func (l Links) file(height int64) string {
	return filepath.Join(string(l), fmt.Sprintf("%019d", height))
}

// heights are those of the links that are kept, ascending.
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
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var message cmtproto.LightBlock
	if err := message.Unmarshal(data); err != nil {
		return nil, err
	}
	return types.LightBlockFromProto(&message)
}

func signedHeader(c Chain, height int64) *types.SignedHeader {
	meta, commit := c.LoadBlockMeta(height), c.LoadBlockCommit(height)
	if meta == nil || commit == nil {
		return nil
	}
	return &types.SignedHeader{Header: &meta.Header, Commit: commit}
}

func signedBlock(c Chain, height int64) (*types.LightBlock, error) {
	header := signedHeader(c, height)
	if header == nil {
		return nil, fmt.Errorf("block %d is not there, or not the one after it", height)
	}
	set, err := Validators(c, height)
	return &types.LightBlock{SignedHeader: header, ValidatorSet: set}, err
}

// Validators are those of a height, without the priorities that a node happens to have.
func Validators(c Chain, height int64) (*types.ValidatorSet, error) {
	set, err := c.LoadValidators(height)
	if err != nil {
		return nil, fmt.Errorf("read the validators of block %d: %w", height, err)
	}
	return types.NewValidatorSet(members(set)), nil
}
