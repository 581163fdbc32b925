package validator

import (
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/amend"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// messageTypes has the type of message that each step signs.
var messageTypes = map[int8]cmtproto.SignedMsgType{
	signer.StepProposal: cmtproto.ProposalType, signer.StepPrevote: cmtproto.PrevoteType, signer.StepPrecommit: cmtproto.PrecommitType,
}

// consensus returns what the signer needs to apply the locking rule.
func (v *Validator) consensus() signer.Consensus {
	chain := v.engine.Chain
	return signer.Consensus{
		Chain: chain.BlockStore, Round: &v.engine.Consensus.RoundState,
		Validators: func(height int64) (*types.ValidatorSet, error) {
			return chaindb.LoadValidatorsFast(chain.States, height)
		},
	}
}

// signedAt gives consensus the signer's lock record for a height that it starts.
func (v *Validator) signedAt(height int64) amend.Signed {
	record := v.signer.StartHeight(height)
	last := record.Request
	signed := amend.Signed{Round: last.Round, Type: messageTypes[last.Step], BlockID: last.BlockID, Time: last.Time, Votes: record.Votes}
	if lock := record.Lock; lock != nil {
		signed.Lock = &amend.Lock{Round: lock.Round, ID: lock.ID, Parts: record.Parts}
	}
	return signed
}
