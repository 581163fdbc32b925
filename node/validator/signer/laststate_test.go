package signer

import (
	"strings"
	"testing"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

func TestNoSignatureIsReleasedUnlessTheStateIsSaved(t *testing.T) {
	v := newValidator(t)
	v.StateFile = v.path("missing/state")
	for range 2 { // a retry must not return the unsaved signature from memory
		vote := &cmtproto.Vote{Type: cmtproto.PrevoteType, Height: 1}
		if err := v.SignVote(chainID, vote); err == nil || !strings.Contains(err.Error(), "write the last-sign state") || vote.Signature != nil {
			t.Errorf("error %v, signature %x", err, vote.Signature)
		}
	}
	if len(v.stops) != 1 {
		t.Errorf("the node was stopped with %v", v.stops)
	}
}
