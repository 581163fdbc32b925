package wal

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// entry is a generated vote, proposal or block part.
type entry struct {
	raw       []byte
	own, vote bool
	block     byte
}

func partsOf(block byte) *types.PartSet {
	return types.NewPartSetFromData([]byte{block}, types.BlockPartSizeBytes)
}

// newEntry returns a random WAL message. It uses number as the round and signature, to make the message unique.
func newEntry(t *testing.T, r *rand.Rand, number byte) entry {
	e := entry{own: r.IntN(5) == 0, vote: r.IntN(2) == 0, block: byte(r.IntN(5))}
	parts := partsOf(e.block)
	round := int32(number)
	signature := []byte{number}
	id := (&types.BlockID{Hash: parts.Hash(), PartSetHeader: parts.Header()}).ToProto()
	part, err := parts.GetPart(0).ToProto()
	must(t, err)
	var m p2p.Wrapper = &cmtcons.BlockPart{Height: 8, Round: round, Part: *part}
	if e.vote {
		kind := cmtproto.PrevoteType + cmtproto.SignedMsgType(r.IntN(2))
		m = &cmtcons.Vote{Vote: &cmtproto.Vote{Type: kind, Height: 8, Round: round, BlockID: id, ValidatorAddress: make([]byte, 20), Signature: signature}}
	} else if r.IntN(2) == 0 {
		m = &cmtcons.Proposal{Proposal: cmtproto.Proposal{Type: cmtproto.ProposalType, Height: 8, Round: round, BlockID: id, Signature: signature}}
	}
	info := &cmtcons.MsgInfo{Msg: *m.Wrap().(*cmtcons.Message), PeerID: map[bool]string{false: "peer"}[e.own]}
	e.raw, err = Encode(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: info}})
	must(t, err)
	return e
}

func TestWALCleanupKeepsOnlyTheNodesOwnMessagesAndTheirDependencies(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, head := rand.New(rand.NewPCG(seed, 0)), filepath.Join(t.TempDir(), "wal")
			earlier := slices.Concat(newEntry(t, r, 100).raw, encode(t, 7))
			files, rotation := [2][]byte{slices.Clone(earlier)}, 1+r.IntN(20)
			var entries []entry
			var last LastVote
			voted, unlogged := map[byte]bool{}, seed%2 == 1
			for i := range 20 {
				e, file := newEntry(t, r, byte(i)), min(1, i/rotation)
				entries, files[file] = append(entries, e), append(files[file], e.raw...)
				if e.own && e.vote {
					voted[e.block], last.Signature = true, []byte{byte(i)}
				}
			}
			if unlogged {
				voted[0], last = true, LastVote{[]byte{200}, cmtproto.PartSetHeader{Total: 1, Hash: partsOf(0).Hash()}}
			}
			must(t, os.WriteFile(head+".000", files[0], 0o600))
			must(t, os.WriteFile(head, files[1], 0o600))

			_, err := DiscardUnneeded(head, 7, last)
			must(t, err)
			kept, saved := slices.Concat(read(t, head+".000"), read(t, head)), read(t, filepath.Join(filepath.Dir(head), "discarded-8"))
			if !bytes.HasPrefix(kept, earlier) || len(withoutDamage(kept)) != len(kept) {
				t.Fatal("an earlier height has changed, or a record is damaged")
			}
			for i, e := range entries {
				beforeSignature := slices.ContainsFunc(entries[i+1:], func(later entry) bool { return later.own || unlogged })
				if want := e.own || beforeSignature && (e.vote || voted[e.block]); bytes.Contains(kept, e.raw) != want || bytes.Contains(saved, e.raw) == want {
					t.Errorf("record %d (own %t, vote %t): want kept=%t", i, e.own, e.vote, want)
				}
			}
			if again, err := DiscardUnneeded(head, 7, last); err != nil || again > 0 && !unlogged {
				t.Errorf("a second call discarded %d messages: %v", again, err)
			}
		})
	}
}

func TestDiscardLeavesADamagedWALUnchanged(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	head := filepath.Join(t.TempDir(), "wal")
	data := encode(t, 7)
	for i := range byte(20) {
		data = append(data, newEntry(t, r, i).raw...)
	}
	data[len(data)/2]++
	must(t, os.WriteFile(head, data, 0o600))
	if _, err := DiscardUnneeded(head, 7, LastVote{}); err == nil || !bytes.Equal(read(t, head), data) {
		t.Errorf("got error %v, or the WAL has changed", err)
	}
}
