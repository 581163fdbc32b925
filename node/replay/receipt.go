package replay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/backend"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ErrNotArchived means that no archived block includes a transaction.
var ErrNotArchived = errors.New("the transaction is not in the archive")

// ProveReceipt builds the full receipt proof of a transaction from archives, which must have all
// blocks from 1 to the one after the transaction's. Archives contain no results, so it replays
// the blocks up to the transaction. progress receives each height, and the last available one.
func ProveReceipt(ctx context.Context, archives []*archive.Archive, tx crypto.Hash, progress func(now, last ledger.Height)) (*wire.FullReceiptProof, error) {
	r := &run{archives: archives}
	for _, a := range archives {
		r.dirs = append(r.dirs, a.Dir)
	}
	defer r.close()
	if err := r.begin(); err != nil {
		return nil, err
	}
	s := &search{tx: tx, genesis: r.genesis}
	for last := r.last(); r.top < last && !s.final; {
		b, err := r.advance(ctx)
		if err == nil {
			err = s.add(b, r.state.Last().Results)
		}
		if err != nil {
			return nil, err
		}
		progress(r.top, last)
	}
	switch {
	case s.final:
	case slices.ContainsFunc(archives, func(a *archive.Archive) bool { return a.Last() > r.top }):
		return nil, r.lacks(r.top + 1)
	case s.found != nil:
		return nil, fmt.Errorf("the transaction is in block %d, and its proof needs the next block: extend the archive with `tally archive create`", r.top)
	case s.proof == nil:
		return nil, fmt.Errorf("%w, which has blocks 1 to %d", ErrNotArchived, r.top)
	}
	return s.proof, nil
}

// search looks for a transaction in consecutive blocks. Dishonest validators could include one
// repeatedly; as in the receipt index, the inclusion that spent its nonce counts, or else the first.
type search struct {
	tx      crypto.Hash
	genesis *genesis.Document
	links   []*types.LightBlock // the blocks so far that change the validator set
	found   *inclusion          // in the previous block, and not yet proved
	proof   *wire.FullReceiptProof
	final   bool // no later block can change proof
}

type inclusion struct {
	block   *types.Block
	results []ledger.TxResult
	index   int
}

// add takes the next block and its results.
func (s *search) add(b *archive.Block, results []ledger.TxResult) error {
	if in := s.found; in != nil {
		founders, err := s.genesis.Founders()
		if err != nil {
			return err
		}
		receipt, err := backend.ProveExecuted(s.genesis.Network, in.block, in.results, in.index, signed(b))
		if err != nil {
			return err
		}
		s.proof = backend.FullProof(s.genesis.Text(), founders, slices.Clone(s.links), receipt)
		s.found, s.final = nil, in.results[in.index].Code.SpendsNonce()
	}
	if !bytes.Equal(b.ValidatorsHash, b.NextValidatorsHash) {
		s.links = append(s.links, signed(b))
	}
	for i, raw := range b.Txs {
		if first := s.proof == nil && s.found == nil; crypto.Keccak256(raw) == s.tx && (first || results[i].Code.SpendsNonce()) {
			s.found = &inclusion{b.Block, results, i}
		}
	}
	return nil
}

// signed returns b's header and votes, and no reference to its transactions.
func signed(b *archive.Block) *types.LightBlock {
	header := b.Header
	return &types.LightBlock{SignedHeader: &types.SignedHeader{Header: &header, Commit: b.Commit}, ValidatorSet: b.Validators}
}
