//go:build long

package node

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/blocksync"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// flaw is a log handler that simulates a bug in consensus. It panics on any log line that contains all of texts, so the
// panic recurs when the WAL is replayed.
type flaw struct {
	slog.Handler
	texts *atomic.Pointer[[]string]
}

func (n *testnet) installFlaw() flaw {
	f := flaw{n.log.Handler(), new(atomic.Pointer[[]string])}
	n.log = slog.New(f)
	return f
}

func (f flaw) panicAt(texts ...string)                { f.texts.Store(&texts) }
func (f flaw) repair()                                { f.texts.Store(nil) }
func (flaw) Enabled(context.Context, slog.Level) bool { return true }
func (f flaw) WithAttrs(a []slog.Attr) slog.Handler   { return flaw{f.Handler.WithAttrs(a), f.texts} }

func (f flaw) Handle(ctx context.Context, r slog.Record) error {
	line := r.Message
	for a := range r.Attrs {
		line += " " + a.String()
	}
	if texts := f.texts.Load(); texts != nil && !slices.ContainsFunc(*texts, func(text string) bool { return !strings.Contains(line, text) }) {
		panic("simulated flaw")
	}
	return f.Handler.Handle(ctx, r)
}

// wantExit waits until a node fails, checks its error, and stops it.
func (n *testnet) wantExit(i int, texts ...string) {
	n.t.Helper()
	n.until("the node fails", func() bool { return n.nodes[i].failureOr(nil) != nil })
	for _, text := range texts {
		if err := n.nodes[i].Wait(); !strings.Contains(err.Error(), text) {
			n.t.Fatalf("validator %d failed with %q, want %q", i, err, text)
		}
	}
	n.stop(i)
}

// wantNoDoubleVotes checks that the WALs of the stopped validators contain no conflicting votes.
func (n *testnet) wantNoDoubleVotes() {
	blocks := map[string][]byte{}
	for i := range n.nodes {
		votes, err := signer.VotesInWAL(n.files.Home(i).ConsensusLogFile())
		if err != nil {
			n.t.Fatal(err)
		}
		for _, v := range votes {
			at := fmt.Sprintf("the %s of %X", signer.VoteHRS(v), v.ValidatorAddress)
			if hash, seen := blocks[at]; seen && !bytes.Equal(hash, v.BlockID.Hash) {
				n.t.Errorf("%s was signed twice", at)
			}
			blocks[at] = v.BlockID.Hash
		}
	}
}

func flawAt(rs *cstypes.RoundState, proposer string) string {
	return fmt.Sprintf("consensus stopped at height %d, round %d, proposer %q: simulated flaw", rs.Height, rs.Round, proposer)
}

// failReplay restarts the node after a consensus panic. It checks that the WAL replay panics too, and that the node
// discards messages and exits. See "Consensus panic" in docs/recover/troubleshooting.md.
func (f *faultyPeer) failReplay(rs *cstypes.RoundState, proposer string) {
	f.t.Helper()
	f.start(0)
	f.peer = f.dial(1)
	f.send(blocksync.BlocksyncChannel, &bcproto.StatusResponse{})
	f.wantExit(0, flawAt(rs, proposer), "were discarded")
}

func TestConsensusLockSurvivesAPanic(t *testing.T) {
	f := newStoppedFaultyPeer(t)
	bug := f.installFlaw()
	f.connect()
	f.commitValidBlock()
	f.takeTurn()
	first, locked := f.round().Round, f.encode(f.validBlock())
	f.propose(locked)
	f.prevote()
	f.vote(cmtproto.PrevoteType, locked.id)
	f.awaitPrecommit(first)
	f.failRound()
	f.takeTurn()

	rs := f.round()
	proposer := f.proposingMember()
	fatal := f.encode(f.blockOf(types.Txs{{1}}))
	bug.panicAt("received complete proposal block", fatal.id.Hash.String())
	for range 2 { // the faulty proposer sends its block again after the node has recovered
		f.propose(fatal)
		f.wantExit(0, flawAt(rs, proposer), "troubleshooting.md")
		f.failReplay(rs, proposer)
		f.connect()
		f.awaitPrecommit(first)
		for round := first; round < rs.Round; round++ { // peers repeat the votes that the node lacks
			f.voteIn(round, cmtproto.PrecommitType, types.BlockID{})
			f.await("the node returns to the round", func(now *cstypes.RoundState) bool { return now.Round > round })
		}
	}
	f.propose(f.encode(f.validBlock()))
	if id := f.prevote(); !id.Equals(locked.id) {
		t.Fatalf("the node prevoted %s, but had precommitted %s", id, locked.id)
	}
	f.decide(locked)
	f.stop()
	f.wantNoDoubleVotes()
}

// The node has already prevoted when a block in its WAL starts to cause a panic. After discarding that block, it must
// resume at the prevote step without voting twice.
func TestRestartAfterAPanicContinuesTheRound(t *testing.T) {
	f := newStoppedFaultyPeer(t)
	bug := f.installFlaw()
	f.connect()
	f.takeTurn()
	rs := f.round()
	proposer := f.proposingMember()
	valid := f.encode(f.validBlock())
	fatal := f.encode(f.blockOf(types.Txs{{1}}))
	f.propose(fatal)
	f.prevote()
	f.stop()
	bug.panicAt("received complete proposal block", fatal.id.Hash.String())
	f.failReplay(rs, proposer)

	f.connect()
	f.await("the node returns to its step", func(now *cstypes.RoundState) bool {
		return now.Round == rs.Round && now.Step == cstypes.RoundStepPrevote
	})
	f.propose(valid)
	f.vote(cmtproto.PrevoteType, types.BlockID{})
	f.awaitPrecommit(rs.Round)
	f.failRound()
	f.commitValidBlock()
	f.stop()
	f.wantNoDoubleVotes()
}

// One proposal makes all three honest validators panic. All three must recover, because the faulty validator stays
// offline.
func TestAllValidatorsRestartAfterAPanic(t *testing.T) {
	t.Parallel()
	const faulty = 3
	n := newTestnet(t, 4)
	patience := "1h" // propose timeout, long enough for every validator to receive the faulty block
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Explorer.Listen = ""
		c.Comet = map[string]any{"consensus": map[string]any{"timeout_propose": patience}}
	}
	var attacking atomic.Bool
	n.application = func(i int) (o app.Options) {
		if i == faulty {
			o.Propose = func(*abci.RequestPrepareProposal) [][]byte { return map[bool][][]byte{true: {{1}}}[attacking.Load()] }
		}
		return o
	}
	n.start(faulty) // started before the panic is injected, so that it survives to send its block
	n.installFlaw().panicAt("state machine rejected a proposed block")
	for i := range faulty {
		n.start(i)
	}
	for i := range n.nodes {
		n.reach(i, 4) // by height 4, every validator knows that the others are online
	}
	attacking.Store(true)
	for i := range faulty {
		n.wantExit(i, `proposer "Devnet 4": simulated flaw`)
	}
	n.stop()
	for i := range faulty {
		n.start(i)
	}
	for i := range faulty {
		n.until("the replay fails", func() bool { return n.nodes[i].failureOr(nil) != nil })
	}
	for i := range faulty {
		n.wantExit(i, `proposer "Devnet 4": simulated flaw`, "were discarded")
	}
	patience = "1s"
	for i := range faulty {
		n.start(i)
	}
	n.reach(0, n.nodes[0].Height()+1)
	n.agree(n.commit(0, 0))
	n.stop()
	n.wantNoDoubleVotes()
}

// A sole validator panics on a block that it proposed itself. That block cannot be discarded from the WAL, so Start keeps
// failing until the bug is fixed.
func TestPanicOnOwnProposalLeavesWALIntact(t *testing.T) {
	t.Parallel()
	const place = `consensus stopped at height 2, round 0, proposer "Devnet 1": simulated flaw`
	n := newTestnet(t, 1)
	bug := n.installFlaw()
	bug.panicAt("finalizing commit of block", "height=2 ")
	n.start(0)
	n.wantExit(0, place)
	for range 2 {
		node, err := New(n.configuration(0), string(n.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: n.log})
		noErrors(t, err)
		n.nodes[0] = node
		errorContains(t, node.Start(t.Context()), place+"; the replay of the consensus WAL failed, and no message can be discarded")
		n.stop()
	}
	bug.repair()
	n.startAll()
	n.commit(0, 0)
	n.stop()
	n.wantNoDoubleVotes()
}
