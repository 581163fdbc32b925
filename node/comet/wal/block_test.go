package wal

import (
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

func partRecord(t *testing.T, parts *types.PartSet, index int) []byte {
	part, err := parts.GetPart(index).ToProto()
	must(t, err)
	info := &cmtcons.MsgInfo{Msg: *(&cmtcons.BlockPart{Height: 8, Part: *part}).Wrap().(*cmtcons.Message), PeerID: "peer"}
	raw, err := Encode(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: info}})
	must(t, err)
	return raw
}

func largeBlock(parts int) *types.PartSet {
	data := make([]byte, parts*int(types.BlockPartSizeBytes))
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return types.NewPartSetFromData(data, types.BlockPartSizeBytes)
}

func TestBlockIsAssembledFromPartsBeforeEndHeightMarker(t *testing.T) {
	parts := largeBlock(2)
	head := write(t, slices.Concat(partRecord(t, partsOf(1), 0), partRecord(t, parts, 1), encode(t, 7)))
	if got, err := Block(head, 8, parts.Header()); err != nil || got != nil {
		t.Errorf("with a missing part: got %v: %v", got, err)
	}
	must(t, os.WriteFile(head+".003", partRecord(t, parts, 0), 0o600))
	if got, err := Block(head, 8, parts.Header()); err != nil || got == nil || !got.IsComplete() {
		t.Errorf("got %v: %v", got, err)
	}
}

func TestPartSetHeaderComputedFromABlockPartMatchesCometBFT(t *testing.T) {
	for total := 1; total <= 17; total++ {
		parts := largeBlock(total)
		for i := range total {
			part := blockPart(decode(partRecord(t, parts, i)))
			if id, valid := partSetOf(part); !valid || id != (partSetID{int64(total), string(parts.Hash())}) {
				t.Errorf("part %d of %d is not recognized", i, total)
			}
			part.Part.Bytes[0]++
			if _, valid := partSetOf(part); valid {
				t.Errorf("part %d of %d is valid after a change", i, total)
			}
		}
	}
}

// Damage to its newest log can shorten the block store, whose last block must then not pass for the end of the chain.
func TestWALDoesNotEndWithABlockIfALaterHeightHasEnded(t *testing.T) {
	for ended, want := range map[int64]bool{8: true, 9: false} {
		head := write(t, encode(t, ended))
		must(t, os.WriteFile(head+".003", partRecord(t, partsOf(1), 0), 0o600))
		if got, err := EndsWithBlock(head, 8); got != want || err != nil {
			t.Errorf("after height %d: got %t, %v", ended, got, err)
		}
	}
}
