package fork

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet/wal/waltest"
)

// record encodes a consensus message as a WAL record. `from` is the sending peer, or "" for the node's own message.
func record(t *testing.T, from p2p.ID, m proto.Message) []byte {
	info := &cmtcons.MsgInfo{Msg: *m.(p2p.Wrapper).Wrap().(*cmtcons.Message), PeerID: string(from)}
	data, err := (&cmtcons.TimedWALMessage{Msg: &cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: info}}}).Marshal()
	must(t, err)
	prefix := binary.BigEndian.AppendUint32(nil, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
	return append(binary.BigEndian.AppendUint32(prefix, uint32(len(data))), data...)
}

func firstPart(t *testing.T, block *types.Block) proto.Message {
	parts, err := block.MakePartSet(types.BlockPartSizeBytes)
	must(t, err)
	part, err := parts.GetPart(0).ToProto()
	must(t, err)
	return &cmtcons.BlockPart{Height: block.Height, Part: *part}
}

func TestVotesAreRemovedFromTheWALOnlyIfTheyCommitAForkedBlock(t *testing.T) {
	common := new(chain).extended(t, "common", 2)
	ours, other := common.extended(t, "ours", 3), common.extended(t, "other", 4)
	next := ours.extended(t, "ours", 4)
	forged := other.vote(4, 2).(*cmtcons.Vote)
	forged.Vote.Signature = make([]byte, 64)
	for name, c := range map[string]struct {
		history *chain
		third   proto.Message
		removed bool
	}{
		"foreign block":    {other, other.vote(4, 2), true},
		"next block":       {next, next.vote(4, 2), false},
		"repeated vote":    {other, other.vote(4, 1), false},
		"forged signature": {other, forged, false},
	} {
		t.Run(name, func(t *testing.T) {
			// The votes are split between two WAL files, and the newer file ends with a partially written record.
			own, unrelated := record(t, "", c.history.vote(4, 3)), record(t, peerID, ours.vote(3, 0))
			part, torn := record(t, peerID, firstPart(t, c.history.blocks[3])), own[:20]
			head := filepath.Join(t.TempDir(), "wal")
			files := map[string][]byte{
				head + ".000": slices.Concat(record(t, peerID, c.history.vote(4, 0)), own, record(t, peerID, c.history.vote(4, 1))),
				head:          slices.Concat(unrelated, record(t, peerID, c.third), part, torn),
			}
			for path, data := range files {
				must(t, os.WriteFile(path, data, 0o600))
			}
			g := newGuard(t, ours)
			must(t, g.CleanWAL(head))
			must(t, g.CleanWAL(head))
			if c.removed {
				files = map[string][]byte{head + ".000": own, head: slices.Concat(unrelated, part, torn)}
			}
			for path, want := range files {
				if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%s has %d bytes, want %d: %v", path, len(got), len(want), err)
				}
			}
			conflicts, err := ReadConflicts(g.options.ConflictsDir)
			must(t, err)
			if (len(conflicts) == 1) != c.removed {
				t.Fatalf("stored %v", conflicts)
			}
			if c.removed && (len(conflicts[0].PeerVotes) != 3 || !bytes.Equal(conflicts[0].PeerChild.Hash(), other.blocks[3].Hash())) {
				t.Errorf("incomplete evidence: %#v", conflicts[0])
			}
		})
	}
}

// This package relies on CometBFT's unexported WAL record format and file naming, so test it against a WAL that CometBFT
// wrote.
func TestForkCheckCanReadAWALWrittenByCometBFT(t *testing.T) {
	head := filepath.Join(t.TempDir(), "wal")
	wal, err := consensus.NewWAL(head)
	must(t, err)
	must(t, wal.Start())
	must(t, wal.WriteSync(consensus.EndHeightMessage{Height: 1}))
	wal.Group().RotateFile()
	must(t, wal.WriteSync(consensus.EndHeightMessage{Height: 2}))
	must(t, wal.Stop())
	wal.Wait()

	files, _, err := recentFiles(head, &types.Commit{Height: 1})
	must(t, err)
	var heights []int64
	must(t, files.each(func(m *cmtcons.WALMessage) { heights = append(heights, m.GetEndHeight().GetHeight()) }))
	if want := []int64{2, 0, 1}; !slices.Equal(heights, want) {
		t.Errorf("got the markers %v, want %v", heights, want)
	}
}

func TestRemovingVotesForAForkedBlockFromALargeWALNeedsLittleMemory(t *testing.T) {
	common := new(chain).extended(t, "common", 2)
	ours, other := common.extended(t, "ours", 3), common.extended(t, "other", 4)
	var data []byte
	for i := range int32(15_000) { // distinct forged headers, and forged votes of distinct rounds
		header, vote := other.blocks[3].Header.ToProto(), other.vote(4, 0).(*cmtcons.Vote)
		header.Version.App += uint64(i)
		vote.Vote.Round, vote.Vote.ValidatorIndex = i+1, 1
		block, err := (&cmtproto.Block{Header: *header}).Marshal()
		must(t, err)
		data = append(data, record(t, peerID, &cmtcons.BlockPart{Height: 4, Part: cmtproto.Part{Bytes: block}})...)
		data = append(data, record(t, peerID, vote)...)
	}
	for i := range int32(3) {
		data = append(data, record(t, peerID, other.vote(4, i))...)
	}
	head, g := filepath.Join(t.TempDir(), "wal"), newGuard(t, ours)
	must(t, os.WriteFile(head, data, 0o600))
	waltest.LimitHeap(t, 16<<20, func() { must(t, g.CleanWAL(head)) })
	if conflicts, err := ReadConflicts(g.options.ConflictsDir); err != nil || len(conflicts) != 1 {
		t.Errorf("stored %v: %v", conflicts, err)
	}
}

func TestQuorumIsFoundEvenIfOneValidatorFloodsTheWAL(t *testing.T) {
	set, keys := types.RandValidatorSet(4, 10)
	id := types.BlockID{Hash: make([]byte, 32), PartSetHeader: types.PartSetHeader{Total: 1, Hash: make([]byte, 32)}}
	var data []byte
	vote := func(i, round int32) {
		v := types.MakeVoteNoError(t, keys[i], "chain", i, 4, round, cmtproto.PrevoteType, id, time.Now())
		data = append(data, record(t, peerID, &cmtcons.Vote{Vote: v.ToProto()})...)
	}
	for round := range int32(maxBallotsPerValidator) {
		vote(0, round)
	}
	for i := range int32(3) {
		vote(i, maxBallotsPerValidator)
	}
	head := filepath.Join(t.TempDir(), "wal")
	must(t, os.WriteFile(head, data, 0o600))
	quorums, err := quorumSearch{walFiles{head}, "chain", &types.Commit{Height: 3}, set}.quorums()
	if err != nil || quorums[string(id.Hash)].round != maxBallotsPerValidator {
		t.Errorf("got the quorums %v: %v", quorums, err)
	}
}
