//go:build long

package headers

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// chain wraps chaintest.Chain with the methods needed to build chain proofs.
type chain struct{ *chaintest.Chain }

func (c chain) ValidatorsSince(height int64) (int64, error) {
	return chaindb.ValidatorsSince(c.States, height)
}

// joined holds the stores of a node that joined the network from a snapshot.
type joined struct {
	*cometstore.BlockStore
	sm.Store
	states  cometdb.DB
	options Options
}

func (j *joined) Base() int64  { return j.BlockStore.Base() }
func (j *joined) Close() error { return nil }

func (j *joined) ValidatorsSince(height int64) (int64, error) {
	return chaindb.ValidatorsSince(j.states, height)
}

// join returns the stores of a node that joined from a snapshot at height, and has only the latest `headers` headers.
func join(t *testing.T, c chain, height, headers int64) *joined {
	t.Helper()
	links := chainproof.Links(t.TempDir())
	proof, err := links.Build(c, height, headers)
	if err != nil {
		t.Fatal(err)
	}
	blocks, states := cometdb.NewMemDB(), cometdb.NewMemDB()
	if err := proof.Bootstrap(c.After[height], blocks, states); err != nil {
		t.Fatal(err)
	}
	j := &joined{BlockStore: cometstore.NewBlockStore(blocks), Store: sm.NewStore(states, sm.StoreOptions{}), states: states}
	older, err := links.Older(j, blocks, states)
	if err != nil {
		t.Fatal(err)
	}
	j.options = Options{State: j.Load, Save: older.Save, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	return j
}

// connect runs the reactors of a new node and of its peers.
func connect(t *testing.T, reactors ...p2p.Reactor) {
	t.Helper()
	c := cometconfig.DefaultP2PConfig()
	c.AllowDuplicateIP = true
	for _, sw := range p2p.MakeConnectedSwitches(c, len(reactors), func(i int, sw *p2p.Switch) *p2p.Switch {
		sw.SetLogger(log.NewNopLogger())
		sw.AddReactor("HEADERS", reactors[i])
		return sw
	}, p2p.Connect2Switches) {
		t.Cleanup(func() { _ = sw.Stop() })
	}
}

// allowLongestTimeout gives every peer the maximum response timeout, so that a slow test machine causes no retries.
func (r *Reactor) allowLongestTimeout() {
	r.Switch.Peers().ForEach(func(p p2p.Peer) { r.used[p.ID()] = maxResponseTimeout })
}

// observed wraps a Reactor, and calls the `before` hook ahead of each Receive.
type observed struct {
	*Reactor
	before func()
}

func (o observed) Receive(e p2p.Envelope) {
	o.before()
	o.Reactor.Receive(e)
}

// liar serves plausible but forged headers.
type liar struct{ chain }

func (l liar) LoadBlockMeta(height int64) *types.BlockMeta {
	meta := l.chain.LoadBlockMeta(height)
	meta.Header.Time = meta.Header.Time.Add(time.Second)
	return meta
}

// A node that joined from a snapshot fetches the older headers that it needs to verify double-signing evidence. This works
// even if one peer lacks the headers and another forges them.
func TestFetchGetsOldHeadersDespiteFaultyPeers(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	const top, known = 350, 10
	c := chain{chaintest.New(t, rand.New(rand.NewPCG(seed, 0)), top+2)}
	j, none := join(t, c, top, known), join(t, c, top, known)
	r := New(j)
	connect(t, r, New(liar{c}), New(none), New(c))

	pool, err := evidence.NewPool(cometdb.NewMemDB(), j.Store, j.BlockStore)
	if err != nil {
		t.Fatal(err)
	}
	const old = top - known
	if err := pool.CheckEvidence(types.EvidenceList{c.DoubleVote(t, old)}); err == nil {
		t.Fatal("there is a header already")
	}
	r.Fetch(t.Context(), j.options)
	for height := int64(1); height <= top; height++ {
		if err := pool.CheckEvidence(types.EvidenceList{c.DoubleVote(t, height)}); err != nil {
			t.Fatalf("a double vote at height %d: %v", height, err)
		}
		if height < top && chaindb.LoadSignedHeader(j, height) == nil {
			t.Fatalf("the votes for block %d are not there", height)
		}
	}
}

// A node fetches old block headers to verify evidence of double-signing. Such evidence expires, here after 200 blocks,
// so older headers are not fetched. An interrupted Fetch keeps the headers that it saved, and the next call fetches the
// rest.
func TestFetchResumesAfterInterruptionAndSkipsHeadersTooOldForEvidence(t *testing.T) {
	const top, known = 350, 10
	c := chain{chaintest.New(t, rand.New(rand.NewPCG(7, 7)), top+2)}
	j := join(t, c, top, known)
	r := New(j)
	connect(t, r, New(c))
	state := c.After[top]
	state.ConsensusParams.Evidence = types.EvidenceParams{MaxAgeNumBlocks: 200, MaxAgeDuration: time.Second}
	j.options.State = func() (sm.State, error) { return state, nil }

	ctx, interrupt := context.WithCancel(t.Context())
	save, saved := j.options.Save, 0
	j.options.Save = func(headers []*types.SignedHeader) error {
		saved += len(headers)
		interrupt()
		return save(headers)
	}
	r.Fetch(ctx, j.options)
	if now := chaindb.FirstHeader(j); now != top-known+1-maxHeaders {
		t.Errorf("after an interruption the first header is %d", now)
	}
	r.Fetch(t.Context(), j.options)
	if now := chaindb.FirstHeader(j); now != top-200 || saved != 200+1-known {
		t.Errorf("the first header is %d, and %d were fetched", now, saved)
	}
}

// A flood of unsolicited responses must not cause Fetch to miss the response to its own request.
func TestFetchIgnoresAFloodOfUnsolicitedResponses(t *testing.T) {
	const top, known = 350, 50
	c := chain{chaintest.New(t, rand.New(rand.NewPCG(7, 7)), top+2)}
	j := join(t, c, top, known)
	r := New(j)
	var asked atomic.Int64
	connect(t, r, observed{New(c), func() { asked.Add(1) }})
	r.allowLongestTimeout()
	ctx, end := context.WithCancel(t.Context())
	defer end()
	go func() {
		for other := mock.NewPeer(nil); ctx.Err() == nil; {
			r.Receive(p2p.Envelope{Src: other, ChannelID: Channel, Message: &Message{Answer: true}})
		}
	}()
	if r.Fetch(ctx, j.options); asked.Load() != 3 {
		t.Errorf("it has asked %d times for 300 headers", asked.Load())
	}
}

// pruned is a node whose lowest stored header is at height `first`. The test raises that height to simulate pruning.
type pruned struct {
	*joined
	first atomic.Int64
}

func (p *pruned) LoadBlockMeta(height int64) *types.BlockMeta {
	if height < p.first.Load() {
		return nil
	}
	return p.joined.LoadBlockMeta(height)
}

func TestFetchEndsIfAllPeersHavePrunedTheHeaders(t *testing.T) {
	const top, known = 50, 30
	c := chain{chaintest.New(t, rand.New(rand.NewPCG(7, 7)), top+2)}
	p := &pruned{joined: join(t, c, top, known)}
	r := New(p)
	connect(t, r, observed{New(p), func() { p.first.Store(max(p.first.Load()+1, top-known+2)) }})
	r.allowLongestTimeout()
	r.Fetch(t.Context(), p.options)
	if asked := p.first.Load() - (top - known + 1); asked != 1 {
		t.Errorf("it has asked %d times", asked)
	}
}

// wrongRounds is a chain whose commits all have a wrong round number.
type wrongRounds struct{ chain }

func (w wrongRounds) LoadBlockCommit(height int64) *types.Commit {
	commit := w.chain.LoadBlockCommit(height).Clone()
	commit.Round += 5
	return commit
}

// A faulty block or peer can supply a commit with a wrong round, height or block ID. Fetch must correct these fields, so
// that the signatures of the stored commit verify.
func TestFetchCorrectsWrongCommitMetadata(t *testing.T) {
	const top, known = 30, 5
	c := chain{chaintest.NewFaulty(t, rand.New(rand.NewPCG(7, 7)), top+2, map[int64]int64{10: 1500}, map[int64]chaintest.Fault{
		5:  {Round: 1, LastCommit: func(c *types.Commit) { c.Round++ }},
		6:  {Round: 1, LastCommit: func(c *types.Commit) { c.Height = 0 }},
		12: {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.Hash = make([]byte, 32) }},
		15: {Round: 1, LastCommit: func(c *types.Commit) { c.BlockID.PartSetHeader.Total++ }},
	})}
	for name, peer := range map[string]chaindb.HeaderStore{"honest peer": c, "faulty peer": wrongRounds{c}} {
		t.Run(name, func(t *testing.T) {
			j := join(t, c, top, known)
			r := New(j)
			connect(t, r, New(peer))
			r.allowLongestTimeout()
			if _, err := r.step(t.Context(), j.options); err != nil {
				t.Fatal(err)
			}
			for height := int64(1); height < top-1; height++ {
				set, err := j.LoadValidators(height)
				if err == nil {
					err = set.VerifyCommit(chaintest.ID, j.LoadBlockMeta(height).BlockID, height, j.LoadBlockCommit(height))
				}
				if err != nil {
					t.Errorf("commit %d: %v", height, err)
				}
			}
		})
	}
}
