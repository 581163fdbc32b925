package signer

import (
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// CometBFT does not export the step numbers of its last-sign state, so check that this package's copies match.
func TestSigningStepNumbersMatchThoseOfCometBFT(t *testing.T) {
	file := privval.GenFilePV("", filepath.Join(t.TempDir(), "state.json"))
	check := func(want HRS, err error) {
		t.Helper()
		if got := RecordHRS(&file.LastSignState); err != nil || got != want {
			t.Errorf("CometBFT recorded step %d for the %s: %v", got.Step, want, err)
		}
	}
	proposal := &cmtproto.Proposal{Type: cmtproto.ProposalType, Height: 1}
	check(ProposalHRS(proposal), file.SignProposal(chainID, proposal))
	for _, kind := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType} {
		vote := &cmtproto.Vote{Type: kind, Height: 1}
		check(VoteHRS(vote), file.SignVote(chainID, vote))
	}
}
