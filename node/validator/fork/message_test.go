package fork

import (
	"bytes"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

func TestCommitWithTooManyEmptySignaturesIsRejected(t *testing.T) {
	in := append([]byte{kindResponse, 0, 0, 0, 0, 0, 0, 0, 1}, bytes.Repeat([]byte{4<<3 | 2, 0}, maxMessageBytes/2-prefixBytes)...)
	if err := new(message).Unmarshal(in); err == nil || !strings.Contains(err.Error(), "list items") {
		t.Errorf("got %v, want an error about the number of items", err)
	}
}

// FuzzMessage checks that decoding never panics, and that encoding preserves an accepted message.
func FuzzMessage(tf *testing.F) {
	f := fuzztest.New(tf)
	hash := make([]byte, 32)
	commit := &types.Commit{
		Height: 7, BlockID: types.BlockID{Hash: hash, PartSetHeader: types.PartSetHeader{Total: 1, Hash: hash}},
		Signatures: []types.CommitSig{types.NewCommitSigAbsent(), {BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: hash[:20], Signature: hash}},
	}
	for _, m := range []*message{{kind: kindRequest, height: 7}, {kind: kindResponse}, {kind: kindResponse, height: 9, commit: commit}} {
		seed, err := m.Marshal()
		if err != nil {
			tf.Fatal(err)
		}
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		var m message
		if m.Unmarshal(in) != nil {
			return
		}
		if again := recoded(t, &m).(*message); again.kind != m.kind || again.height != m.height || !bytes.Equal(again.commit.Hash(), m.commit.Hash()) {
			t.Errorf("%x decodes to %v, and then to %v", in, &m, again)
		}
	})
}
