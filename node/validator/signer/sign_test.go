package signer

import (
	"bytes"
	"strings"
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

func TestUnencodableMessagesAreRefused(t *testing.T) {
	v := newValidator(t)
	v.must(prevote, 1, 0, 1)
	before := v.record()
	for name, spoil := range map[string]func(*cmtproto.Vote){
		"a late time":        func(m *cmtproto.Vote) { m.Timestamp = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC) },
		"an early time":      func(m *cmtproto.Vote) { m.Timestamp = time.Time{}.Add(-1) },
		"a short hash":       func(m *cmtproto.Vote) { m.BlockID.Hash = []byte{1} },
		"a short parts hash": func(m *cmtproto.Vote) { m.BlockID.PartSetHeader.Hash = []byte{1} },
	} {
		for round := range int32(2) { // round 0 repeats an earlier signing request, and round 1 is new
			vote := v.ask(prevote, 1, round, 1).ToProto()
			spoil(vote)
			proposal := &cmtproto.Proposal{Height: 1, Round: round, BlockID: vote.BlockID, Timestamp: vote.Timestamp}
			for _, err := range []error{v.SignVote(chainID, vote), v.SignProposal(chainID, proposal), newValidator(t).External(types.NewMockPV()).SignVote(chainID, vote)} {
				if err == nil || !strings.Contains(err.Error(), "cannot be encoded") {
					t.Errorf("%s in round %d: got %v", name, round, err)
				}
			}
		}
	}
	if !bytes.Equal(v.record(), before) {
		t.Error("a refused message changed the last-sign state")
	}
	v.must(prevote, 1, 1, 1)
}
