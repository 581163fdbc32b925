package signer

import (
	"strings"
	"testing"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

func TestNoSignatureIsReleasedUnlessTheStateIsSaved(t *testing.T) {
	v := newValidator(t)
	v.StateFile = v.path("missing/state")
	for range 2 { // the second request would be served from the state in memory
		vote := &cmtproto.Vote{Type: cmtproto.PrevoteType, Height: 1}
		if err := v.SignVote(chainID, vote); err == nil || !strings.Contains(err.Error(), "write the last-sign state") || vote.Signature != nil {
			t.Errorf("error %v, signature %x", err, vote.Signature)
		}
	}
	if len(v.stops) != 1 {
		t.Errorf("the node was stopped with %v", v.stops)
	}
}
