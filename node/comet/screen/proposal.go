package screen

import (
	"context"
	"errors"
	"fmt"

	abcicli "github.com/cometbft/cometbft/abci/client"
	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/proxy"
	"github.com/cometbft/cometbft/types"
)

// Client wraps the application's client creator, so that a proposed block is checked before the application sees it.
func (s *Screen) Client(c proxy.ClientCreator) proxy.ClientCreator { return clientCreator{c, s} }

type clientCreator struct {
	proxy.ClientCreator
	screen *Screen
}

// NewABCIClient implements proxy.ClientCreator.
func (c clientCreator) NewABCIClient() (abcicli.Client, error) {
	inner, err := c.ClientCreator.NewABCIClient()
	if err != nil {
		return nil, err
	}
	return client{inner, c.screen}, nil
}

type client struct {
	abcicli.Client
	screen *Screen
}

// ProcessProposal implements abcicli.Client. Only the consensus goroutine calls it, and the request is for the
// round's ProposalBlock.
func (c client) ProcessProposal(ctx context.Context, req *abci.RequestProcessProposal) (*abci.ResponseProcessProposal, error) {
	s := c.screen
	if block, parts := s.round.ProposalBlock, s.round.ProposalBlockParts.Header(); !hasMajority(s.round.Votes, parts) {
		if err := errors.Join(
			checkEncoding(block, parts),
			s.checkLastCommit(block),
			s.checkTime(block.Time, block.LastCommit),
			s.checkBlockEvidence(block),
		); err != nil {
			s.blameProposer(s.round, err)
			return &abci.ResponseProcessProposal{Status: abci.ResponseProcessProposal_REJECT}, nil
		}
	}
	return c.Client.ProcessProposal(ctx, req)
}

// checkEncoding requires the canonical encoding. A block's ID includes the hash of its parts, and block sync, archives
// and audits compute that hash by encoding the block again.
func checkEncoding(block *types.Block, received types.PartSetHeader) error {
	parts, err := block.MakePartSet(types.BlockPartSizeBytes)
	if err != nil {
		return fmt.Errorf("the proposed block cannot be encoded: %w", err)
	}
	if !parts.HasHeader(received) {
		return errors.New("the proposed block's encoding is not canonical")
	}
	return nil
}

// checkLastCommit verifies the last commit's height, round and block ID, which the header's hash omits. CometBFT skips
// its own validation if it has validated a block with the same hash, which is possible from the second round.
func (s *Screen) checkLastCommit(block *types.Block) error {
	switch commit := block.LastCommit; {
	case block.Height == s.o.Genesis.InitialHeight:
		if commit.Height != 0 || commit.Round != 0 || !commit.BlockID.IsZero() {
			return errors.New("the first block's last commit is not empty")
		}
	case s.round.Round > 0:
		if err := s.round.LastValidators.VerifyCommit(block.ChainID, block.LastBlockID, block.Height-1, commit); err != nil {
			return fmt.Errorf("the proposed block's last commit is invalid: %w", err)
		}
	}
	return nil
}

func (s *Screen) checkBlockEvidence(block *types.Block) error {
	list, err := block.Evidence.ToProto()
	for i := 0; err == nil && i < len(list.Evidence); i++ {
		err = s.checkEvidence(&list.Evidence[i])
	}
	return err
}
