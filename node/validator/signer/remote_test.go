package signer

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// forgetful is a remote signer that keeps no last-sign state, and may be offline.
type forgetful struct {
	t     *testing.T
	key   crypto.PrivKey
	away  bool
	asked int
}

func (f *forgetful) GetPubKey() (crypto.PubKey, error) { return f.key.PubKey(), nil }

// fresh returns a signer with an empty last-sign state.
func (f *forgetful) fresh() (*privval.FilePV, error) {
	if f.away {
		return nil, fmt.Errorf("%w: as it was told", ErrUnreachable)
	}
	f.asked++
	dir := f.t.TempDir()
	return privval.NewFilePV(f.key, filepath.Join(dir, "key"), filepath.Join(dir, "state")), nil
}

func (f *forgetful) SignVote(chainID string, vote *cmtproto.Vote) error {
	file, err := f.fresh()
	if err != nil {
		return err
	}
	return file.SignVote(chainID, vote)
}

func (f *forgetful) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	file, err := f.fresh()
	if err != nil {
		return err
	}
	return file.SignProposal(chainID, proposal)
}

// The node prevents double-signing across restarts, even if its remote signer keeps no state.
func TestStatelessRemoteSignerCannotDoubleSign(t *testing.T) {
	v := newValidator(t)
	f := &forgetful{t: t, key: v.key}
	v.Remote = f
	first, err := v.vote(precommit, 5, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if again, err := v.vote(precommit, 5, 0, 2); err == nil {
			t.Errorf("a second vote is signed: %v after %v", again, first)
		}
		asked := f.asked
		if _, err := v.vote(precommit, 4, 0, 2); err == nil || f.asked != asked {
			t.Errorf("the signer is asked for an earlier vote: %v", err)
		}
		proposal := types.NewProposal(5, 0, -1, block(1)).ToProto()
		if err := v.SignProposal(chainID, proposal); err == nil || f.asked != asked {
			t.Errorf("the signer is asked for an earlier proposal: %v", err)
		}
		v.start()
		v.Remote = f
		// After a crash that lost the signed vote, consensus requests it again with a later time.
		if again, err := v.vote(precommit, 5, 0, 1); err != nil || !bytes.Equal(again.Signature, first.Signature) || !again.Timestamp.Equal(first.Timestamp) {
			t.Errorf("the same vote after a restart: %v, %v; want %v", again, err, first)
		}
	}
	if _, err := v.vote(precommit, 6, 0, 1); err != nil {
		t.Error(err)
	}
}

// The latest vote that was missed while the signer was offline is signed when it reconnects.
func TestMissedVoteIsSignedWhenTheSignerReconnects(t *testing.T) {
	v := newValidator(t)
	f := &forgetful{t: t, key: v.key, away: true}
	v.Remote = f
	if late := v.signMissed(); late != nil {
		t.Errorf("there is a vote that nobody asked for: %v", late)
	}
	for _, kind := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, precommit} {
		if _, err := v.vote(kind, 5, 1, 1); !errors.Is(err, ErrPaused) || !errors.Is(err, ErrUnreachable) {
			t.Errorf("a vote without a signer: %v", err)
		}
	}
	f.away = false
	late := v.signMissed()
	if late == nil || late.Type != precommit || late.Height != 5 || late.Round != 1 || late.Verify(chainID, v.key.PubKey()) != nil {
		t.Fatalf("the late vote is %v", late)
	}
	if again := v.signMissed(); again != nil {
		t.Errorf("it is late twice: %v", again)
	}
	f.away = true
	if _, err := v.vote(precommit, 6, 0, 1); err == nil {
		t.Fatal("it is signed")
	}
	f.away = false
	if _, err := v.vote(precommit, 7, 0, 1); err != nil {
		t.Fatal(err)
	}
	if late := v.signMissed(); late != nil {
		t.Errorf("a vote is cast after a later one: %v", late)
	}
}
