package signer

import (
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/wal"
)

// loggedLock is what the WAL shows about the validator's precommits between two signatures of one height.
//
// CometBFT deletes the oldest file first, so the WAL has everything between any two of its records. The marker of the
// previous height does not prove that the WAL has the start of the height, because the node appends a missing marker.
type loggedLock struct {
	signer      *Signer
	own         ownRecords
	known, last HRS // the two signatures
	// opening collects the votes of the last signature's round, by type, if that signature is a proposal. A node that
	// skips to its own turn signs the proposal before it logs any step of the round.
	opening map[cmtproto.SignedMsgType]*types.VoteSet

	precommit Request // the latest own precommit for a block, or zero
	hasStart  bool    // no deleted file can have had a later one
	hasEnd    bool    // the WAL reaches the round of the last signature, so it is not an old copy
	logged    HRS     // the latest message that this node logged as its own
	relayed   HRS     // the validator's latest vote that came from a peer
}

// complete reports whether the WAL must have any precommit that was sent. A vote is logged before it is sent, so a
// vote that only a peer had shows that another node was signing.
func (l *loggedLock) complete() bool {
	return l.hasStart && l.hasEnd && l.relayed.Compare(l.logged) <= 0
}

// readLoggedLock reads the WAL's files, newest first, until it has found the start.
func (s *Signer) readLoggedLock(last, known HRS) (*loggedLock, error) {
	l := &loggedLock{
		signer: s, own: ownRecords{chainID: s.ChainID, key: s.public, address: s.public.Address()},
		known: known, last: last, hasEnd: last.Round == 0,
	}
	if validators, err := s.validators(last.Height); err == nil && last.Step == StepProposal { // a distant height has no set yet
		l.opening = map[cmtproto.SignedMsgType]*types.VoteSet{}
		for _, kind := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType} {
			l.opening[kind] = types.NewVoteSet(s.ChainID, last.Height, last.Round, kind, validators)
		}
	}
	files, err := wal.Files(s.walHead)
	for i := 0; err == nil && !l.hasStart && i < len(files); i++ {
		err = wal.Scan(files[i], l.visit, nil)
	}
	walMissing := len(files) == 0 && last.Height != 1 // a new node has no WAL yet
	l.hasStart = l.hasStart || !s.walTrimmed && !walMissing
	return l, err
}

func (l *loggedLock) visit(m *cmtcons.WALMessage, nested bool) {
	if nested {
		return
	}
	height := l.last.Height
	step := m.GetEventDataRoundState()
	timeout := m.GetTimeoutInfo()
	ended, message := m.GetEndHeight().GetHeight(), m.GetMsgInfo().GetMsg()
	switch own, vote := l.own.candidate(m), message.GetVote().GetVote(); {
	case 0 < ended && ended < height-1, 0 < step.GetHeight() && step.Height < height:
		l.hasStart = true
	case step.GetHeight() == height:
		l.reach(step.Round)
	case timeout.GetHeight() == height && timeout.Step == uint32(cstypes.RoundStepPrecommitWait):
		l.reach(timeout.Round + 1)
	case own != nil && own.at.Height == height:
		l.addOwn(*own)
	case vote.GetHeight() == height:
		l.addRelayed(vote)
	}
}

// reach records that the WAL has every vote that the validator sent before a round.
func (l *loggedLock) reach(round int32) { l.hasEnd = l.hasEnd || round >= l.last.Round }

func (l *loggedLock) addOwn(m signedVote) {
	r, ok := l.signer.requestOf(m)
	if !ok {
		return
	}
	if r.lockAfter(nil) != nil && r.Compare(l.precommit.HRS) > 0 {
		l.precommit, l.hasStart = r, true
	}
	if r.Compare(l.logged) > 0 {
		l.logged = r.HRS
	}
	l.hasStart = l.hasStart || r.Compare(l.known) <= 0
	if l.reach(r.Round); r.Step == StepPrecommit {
		l.reach(r.Round + 1)
	}
}

func (l *loggedLock) addRelayed(message *cmtproto.Vote) {
	vote, err := types.VoteFromProto(message)
	if err != nil || vote.ValidateBasic() != nil {
		return
	}
	if set := l.opening[vote.Type]; set != nil && !l.hasEnd {
		_, _ = set.AddVote(vote) // an invalid vote, or one of another round, does not count
		l.hasEnd = set.HasTwoThirdsAny()
	}
	if at := VoteHRS(message); at.Compare(l.relayed) > 0 && vote.Verify(l.own.chainID, l.own.key) == nil {
		l.relayed = at
	}
}
