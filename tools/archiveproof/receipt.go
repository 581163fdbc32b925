// Package archiveproof proves a receipt from block archives, without a node.
package archiveproof

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/backend"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/replay"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ErrNotArchived means that no archived block includes a transaction.
var ErrNotArchived = errors.New("the transaction is not in the archive")

// ProveReceipt builds the full receipt proof of a transaction from archives, which must have all blocks from
// block 1 to the block after the transaction. Archives contain no results, so ProveReceipt replays the blocks
// up to the transaction. The `progress` callback receives each replayed height and the last available height.
func ProveReceipt(ctx context.Context, archives []*archive.Archive, tx crypto.Hash, progress func(now, last ledger.Height)) (*wire.FullReceiptProof, error) {
	var dirs []string
	for _, a := range archives {
		dirs = append(dirs, a.Dir)
	}
	r, err := replay.OpenArchives(dirs)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	s := &search{tx: tx, genesis: r.Genesis}
	for last := r.Last(); r.Height() < last && !s.final; {
		b, err := r.Next(ctx)
		if err == nil {
			err = s.add(b, r.Executed().Results)
		}
		if err != nil {
			return nil, err
		}
		progress(r.Height(), last)
	}
	switch {
	case s.final:
	case slices.ContainsFunc(archives, func(a *archive.Archive) bool { return a.Last() > r.Height() }):
		return nil, &replay.MissingError{Dirs: dirs, Height: r.Height() + 1}
	case s.found != nil:
		return nil, fmt.Errorf("the transaction is in block %d, and its proof needs the next block: extend the archive with `tally archive create`", r.Height())
	case s.proof == nil:
		return nil, fmt.Errorf("%w, which has blocks 1 to %d", ErrNotArchived, r.Height())
	}
	return s.proof, nil
}

// search looks for a transaction in consecutive blocks. Dishonest validators could include a
// transaction more than once. Like the receipt index, search uses the inclusion that spent the
// nonce, or else the first inclusion.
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

// add processes the next block and its results.
func (s *search) add(b *archive.Block, results []ledger.TxResult) error {
	if in := s.found; in != nil {
		receipt, err := backend.ProveExecuted(s.genesis.Network, in.block, in.results, in.index, signed(b))
		if err != nil {
			return err
		}
		s.proof = backend.FullProof(s.genesis.Text(), s.genesis.Founders(), slices.Clone(s.links), receipt)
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

// The `signed` function returns b's header, commit and validators, without keeping b's transactions in memory.
func signed(b *archive.Block) *types.LightBlock {
	header := b.Header
	return &types.LightBlock{SignedHeader: &types.SignedHeader{Header: &header, Commit: b.Commit}, ValidatorSet: b.Validators}
}
