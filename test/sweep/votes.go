package sweep

import (
	"bytes"
	"reflect"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// voteKind is a set of votes that honest validators sign at a height whose first round fails.
type voteKind struct {
	name   string
	typ    cmtproto.SignedMsgType
	forNil bool
	flag   cmtproto.BlockIDFlag // how a commit presents the votes
}

var (
	nilPrecommits = &voteKind{"nil-precommits", cmtproto.PrecommitType, true, cmtproto.BlockIDFlagCommit}
	precommits    = &voteKind{"precommits", cmtproto.PrecommitType, false, cmtproto.BlockIDFlagCommit}
	voteKinds     = []*voteKind{
		nilPrecommits, precommits,
		{"nil-precommits-as-nil", cmtproto.PrecommitType, true, cmtproto.BlockIDFlagNil},
		{"nil-prevotes", cmtproto.PrevoteType, true, cmtproto.BlockIDFlagCommit},
		{"prevotes", cmtproto.PrevoteType, false, cmtproto.BlockIDFlagCommit},
	}
)

func (m *Member) recordVote(v *cmtproto.Vote) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !bytes.Equal(v.ValidatorAddress, m.address) {
		m.votes[v.Height] = append(m.votes[v.Height], v)
	}
}

// honestVotes returns every honest validator's vote of one round by position, or nil if the member has no such set.
func (m *Member) honestVotes(height int64, kind *voteKind) map[int]*cmtproto.Vote {
	m.mu.Lock()
	defer m.mu.Unlock()
	rounds := map[int32]map[int]*cmtproto.Vote{}
	for _, v := range m.votes[height] {
		if v.Type != kind.typ || kind.forNil != (len(v.BlockID.Hash) == 0) {
			continue
		}
		if rounds[v.Round] == nil {
			rounds[v.Round] = map[int]*cmtproto.Vote{}
		}
		if rounds[v.Round][int(v.ValidatorIndex)] = v; len(rounds[v.Round]) == validatorCount-1 {
			return rounds[v.Round]
		}
	}
	return nil
}

// honestVote returns one validator's vote at the contested height.
func (m *Member) honestVote(kind *voteKind) cmtproto.Vote {
	return *m.honestVotes(m.contested, kind)[m.own^2]
}

// replaceVotes puts honest votes in place of a message's votes and commits. Two votes in evidence become two different votes
// of one honest validator.
func (m *Member) replaceVotes(message any, kind *voteKind) {
	visit(reflect.ValueOf(message), func(part any) {
		switch p := part.(type) {
		case *cmtproto.Vote:
			*p = m.honestVote(kind)
		case *cmtproto.DuplicateVoteEvidence:
			*p.VoteB, p.Timestamp = m.honestVote(precommits), m.blocks[m.contested].Time
		case *cmtproto.Commit:
			votes := m.honestVotes(p.Height, kind)
			if votes == nil {
				votes = m.honestVotes(m.contested, kind)
			}
			p.Signatures = make([]cmtproto.CommitSig, validatorCount)
			p.Signatures[m.own].BlockIdFlag = cmtproto.BlockIDFlagAbsent
			for i, v := range votes {
				p.Round, p.Signatures[i] = v.Round, commitSig(v, kind.flag)
			}
		}
	})
}

func commitSig(v *cmtproto.Vote, flag cmtproto.BlockIDFlag) cmtproto.CommitSig {
	return cmtproto.CommitSig{BlockIdFlag: flag, ValidatorAddress: v.ValidatorAddress, Timestamp: v.Timestamp, Signature: v.Signature}
}
