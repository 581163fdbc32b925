package signer

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

func TestCometBFTReadsEverySavedState(t *testing.T) {
	dir := t.TempDir()
	key, path := filepath.Join(dir, "key"), filepath.Join(dir, "state")
	privval.NewFilePV(ed25519.GenPrivKey(), key, path).Save()
	for i, c := range []struct {
		name      string
		before    func() error
		signBytes int
		inPlace   bool
	}{
		{name: "a file that CometBFT wrote", signBytes: 120},
		{name: "the usual case", signBytes: 130, inPlace: true},
		{name: "a shorter state", signBytes: 30, inPlace: true},
		{name: "a state larger than a sector", signBytes: sectorBytes},
		{name: "after a large state", signBytes: 120},
		{name: "a deleted file", signBytes: 120, before: func() error { return os.Remove(path) }},
	} {
		old, err := os.Open(path) // an open file's inode cannot be reused
		if err == nil && c.before != nil {
			err = c.before()
		}
		want := privval.FilePVLastSignState{Height: int64(i + 1), Round: 2, Step: StepPrevote, Signature: make([]byte, 64), SignBytes: bytes.Repeat([]byte{7}, c.signBytes)}
		if err == nil {
			err = saveLastSignState(path, &want)
		}
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		got := privval.LoadFilePV(key, path).LastSignState
		if RecordHRS(&got) != RecordHRS(&want) || !bytes.Equal(got.SignBytes, want.SignBytes) || !bytes.Equal(got.Signature, want.Signature) {
			t.Errorf("%s: read %+v, want %+v", c.name, got, want)
		}
		before, _ := old.Stat()
		if after, _ := os.Stat(path); os.SameFile(before, after) != c.inPlace || after.Mode().Perm() != 0o600 {
			t.Errorf("%s: overwritten in place: %t, want %t; mode %s", c.name, !c.inPlace, c.inPlace, after.Mode())
		}
		old.Close()
	}
}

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
