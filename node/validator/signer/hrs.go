package signer

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cosmos/gogoproto/proto"
)

// These are the signing steps of a round, in order, with the values that CometBFT's privval uses.
const (
	StepProposal  = 1
	StepPrevote   = 2
	StepPrecommit = 3
)

// HRS is a height, round and step. A key signs at most one value per HRS.
type HRS struct {
	Height int64 `json:"height"`
	Round  int32 `json:"round"`
	Step   int8  `json:"step"`
}

// Compare returns -1, 0 or +1 if p is before, equal to or after q.
func (p HRS) Compare(q HRS) int {
	return cmp.Or(cmp.Compare(p.Height, q.Height), cmp.Compare(p.Round, q.Round), cmp.Compare(p.Step, q.Step))
}

func (p HRS) String() string {
	step := map[int8]string{StepProposal: "proposal", StepPrevote: "prevote", StepPrecommit: "precommit"}[p.Step]
	return fmt.Sprintf("%s at height %d, round %d", step, p.Height, p.Round)
}

// VoteHRS returns the HRS of a vote.
func VoteHRS(v *cmtproto.Vote) HRS {
	if v.Type == cmtproto.PrecommitType {
		return HRS{v.Height, v.Round, StepPrecommit}
	}
	return HRS{v.Height, v.Round, StepPrevote}
}

// ProposalHRS returns the HRS of a proposal.
func ProposalHRS(p *cmtproto.Proposal) HRS { return HRS{p.Height, p.Round, StepProposal} }

// RecordHRS returns the HRS of a last-sign state.
func RecordHRS(r *privval.FilePVLastSignState) HRS { return HRS{r.Height, r.Round, r.Step} }

// precommittedBlock returns the hash of the block that a last-sign state precommits, or "" for any other message.
func precommittedBlock(r *privval.FilePVLastSignState) string {
	var v cmtproto.CanonicalVote
	if r.Step != StepPrecommit || protoio.UnmarshalDelimited(r.SignBytes, &v) != nil || v.BlockID == nil {
		return ""
	}
	return fmt.Sprintf("%#x", v.BlockID.Hash)
}

// SignAgain handles a repeated signing request, whose HRS equals that of the last-sign state r. It returns
// the stored signature and timestamp. It fails if message differs from the signed message in anything but its
// timestamp.
func SignAgain(r *privval.FilePVLastSignState, message []byte, signature *[]byte, when *time.Time) error {
	conflict := fmt.Errorf("this key has already signed a different %s", RecordHRS(r))
	if len(r.Signature) == 0 {
		return conflict
	}
	at, signed, err := splitTime(r.Step, r.SignBytes)
	if err != nil {
		return fmt.Errorf("%w: its last-sign state is damaged: %w", conflict, err)
	}
	if _, asked, err := splitTime(r.Step, message); err != nil || !bytes.Equal(signed, asked) {
		return conflict
	}
	*signature, *when = bytes.Clone(r.Signature), at
	return nil
}

// splitTime separates the timestamp from the rest of a proposal's or vote's sign bytes.
func splitTime(step int8, message []byte) (at time.Time, rest []byte, err error) {
	if step == StepProposal {
		var p cmtproto.CanonicalProposal
		if err := protoio.UnmarshalDelimited(message, &p); err != nil {
			return at, nil, err
		}
		at, p.Timestamp = p.Timestamp, time.Unix(0, 0).UTC()
		rest, err = proto.Marshal(&p)
		return at, rest, err
	}
	var v cmtproto.CanonicalVote
	if err := protoio.UnmarshalDelimited(message, &v); err != nil {
		return at, nil, err
	}
	at, v.Timestamp = v.Timestamp, time.Unix(0, 0).UTC()
	rest, err = proto.Marshal(&v)
	return at, rest, err
}
