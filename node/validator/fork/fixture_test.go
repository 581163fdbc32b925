package fork

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/tmhash"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
	"github.com/prometheus/client_golang/prometheus"
)

const (
	chainID = "fork-test"
	peerID  = p2p.ID("00112233445566778899aabbccddeeff00112233")
)

var validators, keys = types.RandValidatorSet(4, 10)

// chain is an in-memory sequence of blocks and their signed commits. Index 0 is height 1.
type chain struct {
	base    int64 // blocks below it are pruned
	headers int64 // the number of pruned blocks whose headers and commits are kept
	blocks  []*types.Block
	commits []*types.Commit
}

// extended returns a copy of c with new blocks up to height. Different names produce different blocks, and thus forks.
func (c *chain) extended(t testing.TB, name string, height int64) *chain {
	t.Helper()
	kept := min(height, c.Height())
	out := &chain{blocks: c.blocks[:kept:kept], commits: c.commits[:kept:kept]}
	for h := kept + 1; h <= height; h++ {
		parent := &types.Commit{}
		if h > 1 {
			parent = out.commits[h-2]
		}
		block := types.MakeBlock(h, []types.Tx{fmt.Append(nil, name, h)}, parent, nil)
		block.ChainID, block.LastBlockID = chainID, parent.BlockID
		block.ValidatorsHash, block.ProposerAddress = validators.Hash(), validators.Validators[0].Address
		id := types.BlockID{Hash: block.Hash(), PartSetHeader: types.PartSetHeader{Total: 1, Hash: tmhash.Sum(block.Hash())}}
		commit, err := types.MakeExtCommit(id, h, 0, types.NewVoteSet(chainID, h, 0, cmtproto.PrecommitType, validators), keys, time.Now(), false)
		must(t, err)
		out.blocks, out.commits = append(out.blocks, block), append(out.commits, commit.ToCommit())
	}
	return out
}

func (c *chain) Height() int64 { return int64(len(c.blocks)) }

func (c *chain) vote(height int64, index int32) proto.Message {
	return &cmtcons.Vote{Vote: c.commits[height-1].GetVote(index).ToProto()}
}

func (c *chain) LoadBlock(height int64) *types.Block {
	if height < c.base || height > c.Height() {
		return nil
	}
	return c.blocks[height-1]
}

func (c *chain) LoadBlockMeta(height int64) *types.BlockMeta {
	if height < c.base-c.headers || height > c.Height() {
		return nil
	}
	return &types.BlockMeta{Header: c.blocks[height-1].Header}
}

func (c *chain) LoadBlockCommit(height int64) *types.Commit {
	if height < c.base-c.headers || height >= c.Height() {
		return nil
	}
	return c.blocks[height].LastCommit
}

func (c *chain) LoadSeenCommit(height int64) *types.Commit {
	if height < c.base || height > c.Height() {
		return nil
	}
	return c.commits[height-1]
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newGuard(t *testing.T, blocks Blocks) *Guard {
	return New(Options{
		ChainID: chainID, Blocks: blocks, ConflictsDir: filepath.Join(t.TempDir(), "conflicts"),
		Validators: func(int64) (*types.ValidatorSet, error) { return validators.Copy(), nil },
		Owner:      func(string) string { return "Bank B" }, Log: slog.New(slog.DiscardHandler),
	})
}

// metrics returns the guard's gauges as text.
func metrics(t *testing.T, g *Guard) string {
	t.Helper()
	registry := prometheus.NewRegistry()
	g.Register(registry)
	families, err := registry.Gather()
	must(t, err)
	text := ""
	for _, f := range families {
		text += fmt.Sprintf("%s=%v ", f.GetName(), f.Metric[0].Gauge.GetValue())
	}
	return text
}
