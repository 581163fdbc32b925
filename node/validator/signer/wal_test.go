package signer

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/crypto/merkle"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtcrypto "github.com/cometbft/cometbft/proto/tendermint/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/wal"
)

// writes appends messages to the validator's consensus log as CometBFT does.
func (v *validator) writes(messages ...consensus.WALMessage) {
	v.t.Helper()
	log, err := consensus.NewWAL(v.path("cs.wal/wal"))
	if err != nil {
		v.t.Fatal(err)
	}
	if err := log.Start(); err != nil {
		v.t.Fatal(err)
	}
	for _, m := range messages {
		if err := log.WriteSync(m); err != nil {
			v.t.Fatal(err)
		}
	}
	if err := log.Stop(); err != nil {
		v.t.Fatal(err)
	}
	log.Wait()
}

// ends writes an end-of-height marker to the WAL.
func (v *validator) ends(height int64) { v.appends(consensus.EndHeightMessage{Height: height}) }

// appends is like writes, but avoids the goroutine that CometBFT's WAL leaks.
func (v *validator) appends(m consensus.WALMessage) {
	v.t.Helper()
	if err := os.MkdirAll(v.path("cs.wal"), 0o700); err != nil {
		v.t.Fatal(err)
	}
	log, err := os.OpenFile(v.path("cs.wal/wal"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		err = consensus.NewWALEncoder(log).Encode(&consensus.TimedWALMessage{Msg: m})
	}
	if err = errors.Join(err, log.Close()); err != nil {
		v.t.Fatal(err)
	}
}

// message returns a WAL message from a peer, or from the node itself.
func message(t *testing.T, m cmtcons.Message, peer string) consensus.WALMessage {
	t.Helper()
	out, err := consensus.WALFromProto(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: &cmtcons.MsgInfo{Msg: m, PeerID: peer}}})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (v *validator) logged(vote *types.Vote, peer string) consensus.WALMessage {
	v.t.Helper()
	return message(v.t, cmtcons.Message{Sum: &cmtcons.Message_Vote{Vote: &cmtcons.Vote{Vote: vote.ToProto()}}}, peer)
}

// If the WAL has a newer vote of this validator than the last-sign state, the state is updated from it. Voting does not
// pause.
func TestStaleLastSignStateIsUpdatedFromVotesInTheWAL(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	old := v.record()
	first, last := v.must(prevote, 20, 0, 1), v.must(precommit, 20, 0, 1)
	v.writes(v.logged(first, ""), v.logged(last, ""), v.logged(v.elsewhere(precommit, 30, 0, 1, v.began), "peer"))
	for _, lost := range []bool{false, true} {
		v.lost = lost
		v.forget(old)
		v.See(last)
		v.See(first)
		if again := v.must(precommit, 20, 0, 1); !bytes.Equal(again.Signature, last.Signature) || !again.Timestamp.Equal(last.Timestamp) {
			t.Error("the same vote is another one")
		}
		if _, err := v.vote(precommit, 20, 0, 2); err == nil {
			t.Error("it signed another block at the same place")
		}
		if _, err := v.vote(prevote, 20, 0, 2); err == nil {
			t.Error("it signed before what it has signed")
		}
		v.forbids(20, 1, 2)
		v.must(prevote, 20, 1, 1)
	}
	if len(v.stops) > 0 || v.hold != nil {
		t.Errorf("it stops with %v, or holds back: %+v", v.stops, v.hold)
	}
}

// A proposal in the WAL also advances the last-sign state, if this key signed it.
func TestOwnProposalInTheWALAdvancesTheLastSignState(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	old := v.record()
	for height, key := range map[int64]*validator{20: v, 30: newValidator(t)} {
		p := types.NewProposal(height, 0, -1, block(1))
		encoded := p.ToProto()
		if err := key.SignProposal(chainID, encoded); err != nil {
			t.Fatal(err)
		}
		v.writes(message(t, cmtcons.Message{Sum: &cmtcons.Message_Proposal{Proposal: &cmtcons.Proposal{Proposal: *encoded}}}, ""))
	}
	// The newest proposal is from another key, as after a rotation, so its height is ignored.
	v.forget(old)
	if _, err := v.vote(prevote, 19, 0, 1); err == nil {
		t.Error("it voted before what it has proposed")
	}
	v.must(prevote, 21, 0, 1)

	v.writes(v.logged(v.must(prevote, 40, 0, 1), ""))
	p := types.NewProposal(41, 0, -1, block(1)).ToProto()
	if err := v.SignProposal(chainID, p); err != nil {
		t.Fatal(err)
	}
	v.writes(message(t, cmtcons.Message{Sum: &cmtcons.Message_Proposal{Proposal: &cmtcons.Proposal{Proposal: *p}}}, ""))
	v.forget(old)
	other := types.NewProposal(41, 0, -1, block(2)).ToProto()
	if err := v.SignProposal(chainID, other); err == nil {
		t.Error("it proposed another block at the same place")
	}
	v.must(prevote, 41, 0, 1)
}

// A partially written WAL record does not hide later records. Older WAL files are read if the newer files have no vote.
func TestVotesAreFoundAfterATruncatedWALRecord(t *testing.T) {
	v := newValidator(t)
	old := v.record()
	v.writes(v.logged(v.must(prevote, 20, 0, 1), ""))
	file := v.path("cs.wal/wal")
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, torn := range map[string][]byte{"cut": whole[:len(whole)-5], "zeros": append(bytes.Clone(whole), make([]byte, 4096)...)} {
		if err := os.WriteFile(file, torn, 0o600); err != nil {
			t.Fatal(err)
		}
		v.writes(v.logged(v.elsewhere(prevote, 21, 0, 1, v.began), ""))
		v.forget(old)
		if _, err := v.vote(prevote, 21, 0, 2); err == nil {
			t.Errorf("%s: the vote behind it is not found", name)
		}
	}
	if err := os.Rename(file, file+".000"); err != nil {
		t.Fatal(err)
	}
	v.writes(consensus.EndHeightMessage{Height: 20}) // the chain has lost this block
	v.forget(old)
	if _, err := v.vote(prevote, 21, 0, 2); err == nil {
		t.Error("the vote in the older file is not found")
	}
	if files, err := wal.Files(file); err != nil || len(files) != 2 || files[0] != file {
		t.Errorf("the log's files are %v, %v", files, err)
	}
}

// WAL damage at the current height pauses voting, because replay may no longer restore the block that the validator is
// locked on. Damage at an earlier height is harmless.
func TestVotingPausesIfTheWALIsDamagedAtTheCurrentHeight(t *testing.T) {
	for damaged, paused := range map[int64]bool{18: false, 19: true} {
		v := newValidator(t)
		v.bare = true
		for height := int64(18); height <= 19; height++ {
			v.ends(height)
			if data, err := os.ReadFile(v.path("cs.wal/wal")); height == damaged {
				data[len(data)-1] ^= 1
				if err := errors.Join(err, os.WriteFile(v.path("cs.wal/wal"), data, 0o600)); err != nil {
					t.Fatal(err)
				}
			}
		}
		v.writes(v.logged(v.must(precommit, 20, 0, 1), ""))
		v.start()
		if _, err := v.vote(prevote, 20, 1, 2); errors.Is(err, ErrPaused) != paused {
			t.Errorf("with damage to the marker of height %d: %v", damaged, err)
		}
	}
}

// A peer can embed a forged WAL record in a block part. If the enclosing record is truncated, a scan of the WAL finds the
// forged record. The signer must not accept it as its own vote.
func TestForgedWALRecordInABlockPartIsIgnored(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	forger := newValidator(t)
	forged := forger.must(precommit, 1<<40, 0, 1)
	forged.ValidatorAddress = v.key.PubKey().Address()
	forger.writes(forger.logged(forged, ""))
	record, err := os.ReadFile(forger.path("cs.wal/wal"))
	if err != nil {
		t.Fatal(err)
	}
	payload := append(append(make([]byte, 100), record...), make([]byte, 20_000)...)
	part := cmtproto.Part{Bytes: payload, Proof: cmtcrypto.Proof{Total: 1, LeafHash: merkle.HashFromByteSlices([][]byte{payload})}}
	v.writes(message(t, cmtcons.Message{Sum: &cmtcons.Message_BlockPart{BlockPart: &cmtcons.BlockPart{Height: 11, Part: part}}}, "peer"))
	file := v.path("cs.wal/wal")
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, whole[:len(whole)-1000], 0o600); err != nil {
		t.Fatal(err)
	}
	seen := false
	v.check(wal.Scan(file, func(found *cmtcons.WALMessage, _ bool) {
		m := found.GetMsgInfo().GetMsg()
		seen = seen || bytes.Equal(m.GetVote().GetVote().GetSignature(), forged.Signature)
	}, nil))
	if !seen {
		t.Fatal("the forged record is not found at all")
	}
	v.start()
	v.must(prevote, 11, 0, 1)
}

// A WAL record with a malformed block ID or vote type must be skipped. Computing its sign bytes would panic at every
// startup.
func TestForgedRecordWithMalformedBlockIDIsIgnored(t *testing.T) {
	key := newValidator(t).key.PubKey()
	own, id := ownRecords{chainID: chainID, key: key, address: key.Address()}, cmtproto.BlockID{Hash: []byte{1}}
	for _, m := range []cmtcons.Message{
		{Sum: &cmtcons.Message_Vote{Vote: &cmtcons.Vote{Vote: &cmtproto.Vote{Type: precommit, BlockID: id, ValidatorAddress: key.Address()}}}},
		{Sum: &cmtcons.Message_Vote{Vote: &cmtcons.Vote{Vote: &cmtproto.Vote{Type: 7, ValidatorAddress: key.Address()}}}},
		{Sum: &cmtcons.Message_Proposal{Proposal: &cmtcons.Proposal{Proposal: cmtproto.Proposal{BlockID: id}}}},
	} {
		own.visit(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: &cmtcons.MsgInfo{Msg: m}}})
	}
	if newest := own.newest(); newest != nil {
		t.Errorf("found %v", newest)
	}
}
