package fork

import (
	"cmp"
	"errors"
	"fmt"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/validator/signer"
)

// ErrBlocksMissing reports that a node lacks blocks that are known to have been committed.
var ErrBlocksMissing = errors.New("committed blocks are missing")

// Floor is a height that is known to be committed although the node lacks that block. Signing at or below
// that height could fork the chain. The zero value forbids nothing.
type Floor struct {
	Height int64
	// Reason wraps ErrBlocksMissing and includes the remedy.
	Reason error
}

// LostData returns the floor of a node that has a Marker but no blocks. The floor covers only block 1. For
// later blocks, package signer provides the protection: it pauses voting when it finds the validator's own
// signatures in the chain.
func LostData(m Marker) Floor {
	return Floor{1, fmt.Errorf("%w: this node has run before (see %s), but its data directory has no blocks, and it will not start a new history; "+
		"mount the data volume, or recover the blocks from peers, with `tally restore` or with `tally archive restore`; to start over instead, %s",
		ErrBlocksMissing, m.file, lossRunbook)}
}

// With returns a floor that also covers another. It keeps f's reason, if f has one.
func (f Floor) With(other Floor) Floor {
	return Floor{max(f.Height, other.Height), cmp.Or(f.Reason, other.Reason)}
}

// Check returns the reason why nothing may be signed at a height, or nil.
func (f Floor) Check(height int64) error {
	if height > f.Height {
		return nil
	}
	return f.Reason
}

// Restrict wraps a validator so that it signs nothing at or below the floor.
func (f Floor) Restrict(v types.PrivValidator) types.PrivValidator { return restricted{v, f} }

type restricted struct {
	types.PrivValidator
	floor Floor
}

// SignVote implements types.PrivValidator.
func (r restricted) SignVote(chainID string, vote *cmtproto.Vote) error {
	if err := r.floor.Check(vote.Height); err != nil {
		return fmt.Errorf("%w: %w", signer.ErrPaused, err)
	}
	return r.PrivValidator.SignVote(chainID, vote)
}

// SignProposal implements types.PrivValidator.
func (r restricted) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	if err := r.floor.Check(proposal.Height); err != nil {
		return fmt.Errorf("%w: %w", signer.ErrPaused, err)
	}
	return r.PrivValidator.SignProposal(chainID, proposal)
}
