package successor

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/wal/waltest"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/validator/signer"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// homeWithWAL creates a node directory whose consensus write-ahead log contains the messages, and returns it as a Source.
func homeWithWAL(t *testing.T, messages ...consensus.Message) *Source {
	s := &Source{Path: t.TempDir()}
	w, err := consensus.NewWAL(nodehome.Dir(s.Path).ConsensusLogFile())
	must(t, err)
	must(t, w.Start())
	for _, m := range messages {
		message, err := consensus.MsgToProto(m)
		must(t, err)
		record, err := consensus.WALFromProto(&cmtcons.WALMessage{
			Sum: &cmtcons.WALMessage_MsgInfo{
				MsgInfo: &cmtcons.MsgInfo{Msg: *message.(p2p.Wrapper).Wrap().(*cmtcons.Message)},
			},
		})
		must(t, err)
		must(t, w.Write(record))
	}
	must(t, w.Stop())
	w.Wait()
	return s
}

func TestBlocksAfterTheLastStoredHeightAreFoundInWALs(t *testing.T) {
	set, keys := types.RandValidatorSet(4, 10)
	state := sm.State{ChainID: "old", LastBlockHeight: 7, Validators: set, NextValidators: set}
	block := types.MakeBlock(8, []types.Tx{make([]byte, types.BlockPartSizeBytes), {2}}, &types.Commit{}, nil)
	parts, err := block.MakePartSet(types.BlockPartSizeBytes)
	must(t, err)
	id := types.BlockID{Hash: make([]byte, 32), PartSetHeader: parts.Header()}
	vote := func(i int32, chainID string, height int64, kind cmtproto.SignedMsgType, id types.BlockID) consensus.Message {
		return &consensus.VoteMessage{Vote: types.MakeVoteNoError(t, keys[i], chainID, i, height, 0, kind, id, time.Now())}
	}
	precommit := func(i int32) consensus.Message { return vote(i, "old", 8, cmtproto.PrecommitType, id) }
	part := func(i int) consensus.Message { return &consensus.BlockPartMessage{Height: 8, Part: parts.GetPart(i)} }

	first := homeWithWAL(t, precommit(0), precommit(1), part(0), vote(2, "old", 8, cmtproto.PrevoteType, id), vote(2, "old", 7, cmtproto.PrecommitType, id),
		vote(3, "old", 8, cmtproto.PrecommitType, types.BlockID{}), vote(2, "forged", 8, cmtproto.PrecommitType, id))
	lost := &Source{Path: t.TempDir()}
	blocks, err := laterBlocks([]*Source{first, lost}, state)
	must(t, err)
	if len(blocks) != 1 || blocks[0].Height != 8 || blocks[0].Power != 20 || lastCommitted(nil, blocks) != 7 ||
		blocks[0].Transactions != nil || !first.HasVotes || lost.HasVotes {
		t.Fatalf("from one WAL: %+v", blocks)
	}
	blocks, err = laterBlocks([]*Source{first, homeWithWAL(t, precommit(1), precommit(2), part(1))}, state)
	must(t, err)
	want := []crypto.Hash{crypto.Keccak256(block.Txs[0]), crypto.Keccak256(block.Txs[1])}
	if len(blocks) != 1 || blocks[0].Power != 30 || !blocks[0].Decided || !slices.Equal(blocks[0].Transactions, want) {
		t.Errorf("from two WALs: %+v", blocks[0])
	}
	if lastCommitted(nil, blocks) != 8 {
		t.Error("the export would drop a committed block that the survivors have")
	}
}

func TestScanningAWALFloodedWithMessagesUsesLittleMemory(t *testing.T) {
	set, keys := types.RandValidatorSet(4, 10)
	parts := types.NewPartSetFromData(make([]byte, 2*types.BlockPartSizeBytes), types.BlockPartSizeBytes)
	id := types.BlockID{Hash: make([]byte, 32), PartSetHeader: parts.Header()}
	precommit := func(i, round int32) consensus.Message {
		return &consensus.VoteMessage{Vote: types.MakeVoteNoError(t, keys[i], "old", i, 8, round, cmtproto.PrecommitType, id, time.Now())}
	}
	flood := slices.Repeat([]consensus.Message{&consensus.BlockPartMessage{Height: 8, Part: parts.GetPart(0)}}, 512)
	for round := range int32(maxUnconfirmedBlocks + 10) {
		flood = append(flood, precommit(0, round+1))
	}
	source := homeWithWAL(t, append(flood, precommit(0, 0), precommit(1, 0), precommit(2, 0))...)
	waltest.LimitHeap(t, 16<<20, func() {
		blocks, err := laterBlocks([]*Source{source}, sm.State{ChainID: "old", LastBlockHeight: 7, Validators: set, NextValidators: set})
		if must(t, err); len(blocks) != maxUnconfirmedBlocks+1 || !blocks[0].Decided {
			t.Errorf("got %d blocks, or the first is not decided", len(blocks))
		}
	})
}

// If every node has lost the latest blocks, a validator's last-sign state is the only evidence that they existed.
func TestExportReportsThatAValidatorSignedBeyondTheLastStoredBlock(t *testing.T) {
	for state, want := range map[string]ledger.Height{`"8", "step": 2`: 0, `"8", "step": 3`: 8, `"900", "step": 1`: 900, `"7", "step": 3`: 0} {
		s := homeWithWAL(t)
		must(t, os.WriteFile(nodehome.Dir(s.Path).ValidatorStateFile(), []byte(`{"round": 0, "height": `+state+`}`), 0o600))
		_, err := laterBlocks([]*Source{s}, sm.State{LastBlockHeight: 7})
		if must(t, err); s.SignedAt != want {
			t.Errorf("%s: got %d, want %d", state, s.SignedAt, want)
		}
	}
}

// Every node's stored chain ends at block 7, and the precommits for block 8 survive only in last-sign state files. Block
// 8 must count as committed once three of the four validators have such a precommit.
func TestBlockCountsAsCommittedIfLastSignFilesHoldAQuorumOfPrecommits(t *testing.T) {
	set, keys := types.RandValidatorSet(4, 10)
	state := sm.State{ChainID: "old", LastBlockHeight: 7, Validators: set, NextValidators: set}
	id := types.BlockID{Hash: make([]byte, 32), PartSetHeader: types.PartSetHeader{Total: 1, Hash: make([]byte, 32)}}
	restored := func(i int32, kind cmtproto.SignedMsgType, id types.BlockID) *Source {
		s, vote := homeWithWAL(t), types.MakeVoteNoError(t, keys[i], "old", i, 8, 1, kind, id, time.Now()).ToProto()
		must(t, lastsign.Save(nodehome.Dir(s.Path).ValidatorStateFile(), &privval.FilePVLastSignState{
			Height: 8, Round: 1, Step: signer.VoteHRS(vote).Step, Signature: vote.Signature, SignBytes: types.VoteSignBytes("old", vote),
		}))
		return s
	}
	sources := []*Source{restored(3, cmtproto.PrevoteType, id), restored(3, cmtproto.PrecommitType, types.BlockID{})}
	for i, want := range []ledger.Height{7, 7, 8} {
		sources = append(sources, restored(int32(i), cmtproto.PrecommitType, id))
		blocks, err := laterBlocks(sources, state)
		if must(t, err); len(blocks) != 1 || len(blocks[0].Validators) != i+1 || lastCommitted(sources, blocks) != want {
			t.Fatalf("with %d precommits: later blocks %+v, last committed block %d", i+1, blocks, lastCommitted(sources, blocks))
		}
	}
}

type chain struct{ *chaintest.Chain }

func (chain) ValidatorsSince(height int64) (int64, error) { return height, nil }

func archived(t *testing.T, seed uint64, height int64) *Source {
	w := &archive.Writer{
		Dir: filepath.Join(t.TempDir(), "archive"), Chain: chain{chaintest.New(t, rand.New(rand.NewPCG(seed, 1)), height+1)}, Network: chaintest.ID,
		Genesis: []byte("{}"), MayStart: true, Step: func(time.Duration) error { return nil },
	}
	_, err := w.ExtendAll(ledger.Height(height))
	must(t, err)
	a, err := archive.Open(w.Dir)
	must(t, err)
	return &Source{Path: w.Dir, Archive: true, First: a.First(), Height: a.Last(), archive: a}
}

func TestExportRejectsArchivesWithConflictingBlocks(t *testing.T) {
	p := predecessor{sources: []*Source{archived(t, 1, 5), archived(t, 2, 3)}}
	if err := p.compare(t.Context()); err == nil || !strings.Contains(err.Error(), "conflicting histories") {
		t.Errorf("got the error %v", err)
	}
}

func TestSuccessorExportRequiresEnoughDiskSpace(t *testing.T) {
	if err := checkSpace("dir", disk.Space{Free: 4 << 20, Reserve: 1 << 20}, 1<<20); err == nil ||
		!strings.Contains(err.Error(), "4.0 MiB free, and the export needs about 5.0 MiB") {
		t.Errorf("got the error %v", err)
	}
	must(t, checkSpace("dir", disk.Space{Free: 5 << 20, Reserve: 1 << 20}, 1<<20))
}

// A node that stopped early looks as final as one that ran until the chain halted.
func TestSourcesMustEndAtTheStatedLastBlock(t *testing.T) {
	p := predecessor{sources: []*Source{{Height: 7, Final: true}, {Height: 6, Archive: true}}}
	for stated, accepted := range map[ledger.Height]bool{0: false, 6: false, 7: true, 8: false} {
		if err := p.checkEnd(stated); (err == nil) != accepted {
			t.Errorf("with the last block %d: %v", stated, err)
		}
	}
}
