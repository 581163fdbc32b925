package fork

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
)

// link is a fake peer connected to the Guard under test. It answers requests only when the test calls respond.
type link struct {
	p2p.Peer
	t      *testing.T
	guard  *Guard
	gate   p2p.Reactor
	remote *chain
	values sync.Map

	mu                             sync.Mutex
	stopped                        bool
	requests, delivered, previewed []proto.Message
}

func (l *link) ID() p2p.ID            { return peerID }
func (l *link) Set(key string, v any) { l.values.Store(key, v) }
func (l *link) Get(key string) any    { v, _ := l.values.Load(key); return v }

func (l *link) IsRunning() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.stopped
}

func (l *link) TrySend(e p2p.Envelope) bool {
	l.add(&l.requests, e.Message)
	return true
}

func (l *link) add(list *[]proto.Message, m proto.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*list = append(*list, m)
}

func (l *link) take(list *[]proto.Message) (taken []proto.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken, *list = *list, nil
	return taken
}

// grow replaces the local chain. Holding l.mu avoids a data race with the Guard's timers, which call IsRunning before they
// read the chain.
func (l *link) grow(local, to *chain) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*local = *to
}

type linkSwitch struct{ p2p.Switcher }

func (linkSwitch) StopPeerGracefully(p p2p.Peer) {
	l := p.(*link)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
}

// recorder is a reactor that records the messages that Gate lets through.
type recorder struct{ p2p.Reactor }

func (recorder) Receive(e p2p.Envelope) { l := e.Src.(*link); l.add(&l.delivered, e.Message) }

func connect(t *testing.T, g *Guard, remote *chain) *link {
	l := &link{t: t, guard: g, remote: remote}
	l.gate = Gate(recorder{}, func(e p2p.Envelope) { l.add(&l.previewed, e.Message) })
	g.SetSwitch(linkSwitch{})
	g.AddPeer(g.InitPeer(l))
	t.Cleanup(func() { linkSwitch{}.StopPeerGracefully(l) })
	return l
}

func (l *link) send(messages ...proto.Message) []proto.Message {
	for _, m := range messages {
		l.gate.Receive(p2p.Envelope{Src: l, Message: m})
	}
	return messages
}

func (l *link) status() proto.Message { return &bcproto.StatusResponse{Height: l.remote.Height()} }

// respond answers the outstanding requests.
func (l *link) respond() {
	for _, request := range l.take(&l.requests) {
		back := &link{}
		newGuard(l.t, l.remote).Receive(p2p.Envelope{Src: back, Message: recoded(l.t, request)})
		l.guard.Receive(p2p.Envelope{Src: l, Message: recoded(l.t, back.requests[0])})
	}
}

func recoded(t *testing.T, m proto.Message) proto.Message {
	encoded, err := proto.Marshal(m)
	must(t, err)
	decoded := proto.Clone(&message{})
	must(t, proto.Unmarshal(encoded, decoded))
	return decoded
}

func (l *link) expect(want ...proto.Message) {
	l.t.Helper()
	if got := l.take(&l.delivered); !slices.Equal(got, want) {
		l.t.Errorf("delivered %d messages, want %d in the order sent", len(got), len(want))
	}
}

// advance moves synctest's fake clock forward by d, and waits until all goroutines are blocked.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// inFakeTime runs a subtest with synctest's clock.
func inFakeTime(t *testing.T, name string, test func(t *testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func TestPeerIsDisconnectedOnlyIfItsBlockHashDiffers(t *testing.T) {
	common := new(chain).extended(t, "common", 3)
	ours, other := common.extended(t, "ours", 6), common.extended(t, "other", 9)
	pruned, forged := other.extended(t, "", 9), common.extended(t, "forged", 6)
	pruned.base = 8
	adjacent := other.extended(t, "", 9)
	adjacent.base = 7 // the peer has pruned every block up to 6, the local height
	forged.commits[5].Signatures[0].Signature[0]++
	forged = forged.extended(t, "forged", 9)
	for name, c := range map[string]struct {
		remote           *chain
		diverged, stored int
	}{
		"same history, ahead":  {ours.extended(t, "ours", 9), 0, 0},
		"same history, behind": {common, 0, 0},
		"no blocks":            {new(chain), 0, 0},
		"no common height":     {pruned, 0, 0},
		"diverged, ahead":      {other, 1, 1},
		"diverged, behind":     {other.extended(t, "", 5), 1, 1},
		"diverged, adjacent":   {adjacent, 1, 1},
		"forged signatures":    {forged, 1, 0},
	} {
		inFakeTime(t, name, func(t *testing.T) {
			l := connect(t, newGuard(t, ours), c.remote)
			sent := l.send(other.vote(7, 0), other.vote(7, 1))
			l.expect()
			sent = append(sent, l.send(l.status())...)
			l.respond()
			sent = append(sent, l.send(other.vote(7, 2))...)
			advance(disconnectAfter)
			if c.diverged > c.stored {
				advance(searchTimeout) // lets the search for the first forked block time out
			}
			if c.diverged == 1 {
				sent = nil
			}
			l.expect(sent...)
			if l.IsRunning() != (c.diverged == 0) || len(l.take(&l.previewed)) > 0 {
				t.Errorf("connected: %t, or messages were previewed", l.IsRunning())
			}
			want := fmt.Sprintf("tallystick_conflicting_history=%d tallystick_diverged_peers=%d ", c.stored, c.diverged)
			if got := metrics(t, l.guard); got != want {
				t.Errorf("metrics %q, want %q", got, want)
			}
		})
	}
}

// The block hash does not cover LastCommit's height or block ID, so a faulty proposer can falsify them. Wrong values there
// must not be mistaken for a fork.
func TestWrongLastCommitMetadataIsNotTreatedAsAFork(t *testing.T) {
	for flaw, misstate := range map[string]func(*types.Commit){
		"block ID": func(c *types.Commit) { c.BlockID.Hash = make([]byte, 32) },
		"height":   func(c *types.Commit) { c.Height = 1 },
	} {
		faulty := new(chain).extended(t, "common", 6)
		parent := faulty.extended(t, "", 3)
		misstated := *faulty.commits[2]
		misstate(&misstated)
		faulty.blocks[3].LastCommit = &misstated
		pruned, headers := *faulty, *faulty
		pruned.base = 4
		headers.base, headers.headers = 6, 4
		for name, pair := range map[string][2]*chain{
			"local block": {faulty, parent}, "local first block": {&pruned, parent}, "local header": {&headers, parent},
			"peer's block": {parent, faulty}, "peer's first block": {parent, &pruned}, "peer's header": {parent, &headers},
		} {
			inFakeTime(t, flaw+"/"+name, func(t *testing.T) {
				l := connect(t, newGuard(t, pair[0]), pair[1])
				sent := l.send(l.status())
				l.respond()
				advance(disconnectAfter)
				l.expect(sent...)
				if !l.IsRunning() {
					t.Error("the peer was disconnected")
				}
				if commit := l.guard.commit(3); !l.guard.verify(commit) || commit.Height != 3 {
					t.Error("the local commit is invalid")
				}
			})
		}
	}
}

func TestForkIsDetectedOnAnExistingConnection(t *testing.T) {
	common := new(chain).extended(t, "common", 3)
	other := common.extended(t, "other", 9)
	pruned := other.extended(t, "", 9)
	pruned.base = 5
	for name, atFirst := range map[string]*chain{"ahead": other, "pruned": pruned, "syncs later": new(chain)} {
		inFakeTime(t, name, func(t *testing.T) {
			ours := common.extended(t, "", 3)
			l := connect(t, newGuard(t, ours), atFirst)
			sent := l.send(l.status())
			l.respond()
			l.remote = other
			l.grow(ours, common.extended(t, "ours", 5))
			l.expect(append(sent, l.send(&cmtcons.NewRoundStep{Height: 10})...)...)
			l.send(other.vote(6, 0))
			l.respond()
			l.expect()
			conflicts, err := ReadConflicts(l.guard.options.ConflictsDir)
			must(t, err)
			if len(conflicts) != 1 || conflicts[0].Peer != peerID ||
				!bytes.Equal(conflicts[0].PeerHash, other.blocks[4].Hash()) || !l.guard.verify(conflicts[0].PeerCommit) {
				t.Errorf("stored %v", conflicts)
			}
		})
	}
}

func TestNormalSyncCausesNoExtraForkCheckRequests(t *testing.T) {
	all := new(chain).extended(t, "common", 9)
	synctest.Test(t, func(t *testing.T) {
		ours := all.extended(t, "", 2)
		l := connect(t, newGuard(t, ours), all.extended(t, "", 6))
		sent := l.send(l.status())
		l.respond()
		l.expect(sent...)
		for h := int64(3); h <= 9; h++ {
			l.expect(l.send(&cmtcons.NewRoundStep{Height: max(h, 7)}, &cmtcons.BlockPart{Height: h}, all.vote(h, 0))...)
			l.grow(ours, all.extended(t, "", h))
		}
		if requests := l.take(&l.requests); len(requests) > 0 {
			t.Errorf("sent %v", requests)
		}
	})
}

func TestQueuedMessagesAreDeliveredIfTheForkCheckGetsNoReply(t *testing.T) {
	ours := new(chain).extended(t, "ours", 3)
	inFakeTime(t, "timeout", func(t *testing.T) {
		l := connect(t, newGuard(t, ours), ours)
		sent := l.send(ours.vote(3, 0))
		advance(previewAfter)
		sent = append(sent, l.send(ours.vote(3, 1))...)
		if got := l.take(&l.previewed); !slices.Equal(got, sent) {
			t.Errorf("previewed %d of %d messages", len(got), len(sent))
		}
		l.expect()
		advance(responseTimeout)
		l.expect(append(sent, l.send(ours.vote(3, 2))...)...)
	})
	inFakeTime(t, "full queue", func(t *testing.T) {
		l := connect(t, newGuard(t, ours), ours)
		part := &cmtcons.BlockPart{Height: 4, Part: cmtproto.Part{Bytes: make([]byte, 1<<20)}}
		l.expect(l.send(slices.Repeat([]proto.Message{part}, maxQueuedBytes>>20)...)...)
	})
}

func TestPollingDetectsAForkAndBansThePeerTemporarily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		common := new(chain).extended(t, "common", 3)
		ours := common.extended(t, "", 3)
		g := newGuard(t, ours)
		l := connect(t, g, common)
		l.respond()
		l.remote = common.extended(t, "other", 4)
		l.grow(ours, common.extended(t, "ours", 4))
		advance(pollEvery)
		l.respond()
		if !g.Refuses(string(peerID)) {
			t.Error("the diverged peer may reconnect at once")
		}
		advance(refuseFor)
		if l.IsRunning() || g.Refuses(string(peerID)) {
			t.Error("the peer is still connected, or can never reconnect")
		}
		connect(t, g, ours).respond()
		if got := metrics(t, g); got != "tallystick_conflicting_history=1 tallystick_diverged_peers=0 " {
			t.Error(got)
		}
	})
}

// blocked is a reactor whose queue is full, like consensus after it has halted for an upgrade.
type blocked struct {
	p2p.Reactor
	entered, release chan struct{}
}

func (b blocked) Receive(p2p.Envelope) {
	close(b.entered)
	<-b.release
}

// CometBFT's switch can deliver a peer's messages before it calls AddPeer. If AddPeer waited for such a delivery, it would
// block the only goroutine that accepts connections.
func TestAddPeerDoesNotWaitForABlockedReactor(t *testing.T) {
	g, l := newGuard(t, new(chain)), &link{stopped: true}
	reactor := blocked{entered: make(chan struct{}), release: make(chan struct{})}
	defer close(reactor.release)
	l.gate = Gate(reactor, nil)
	g.InitPeer(l)
	go l.send(&cmtcons.NewRoundStep{Height: 1})
	<-reactor.entered
	added := make(chan struct{})
	go func() {
		g.AddPeer(l)
		close(added)
	}()
	select {
	case <-added:
	case <-time.After(10 * time.Second):
		t.Fatal("AddPeer is blocked")
	}
}

func TestForkCheckEncodingIsStableAndMalformedMessagesAreRejected(t *testing.T) {
	encoded, err := (&message{kind: kindRequest, height: 200}).Marshal()
	if got := fmt.Sprintf("%x", encoded); err != nil || got != "0100000000000000c8" {
		t.Errorf("encoded %s, %v", got, err)
	}
	const seven = "\x00\x00\x00\x00\x00\x00\x00"
	for in, valid := range map[string]bool{
		"": false, "\x01": false, "\x01" + seven + "\x00": false, "\x01" + seven + "\x01x": false, "\x02\x80" + seven: false,
		"\x02" + seven + "\x01\xff": false, "\x02" + seven + "\x01\x08\x01": false, "\x02" + seven + "\x00": true, "\x03future": true,
	} {
		if err := new(message).Unmarshal([]byte(in)); (err == nil) != valid {
			t.Errorf("%x: %v", in, err)
		}
	}
}

func TestSizeOfAQueuedMessageIncludesItsSliceHeaders(t *testing.T) {
	const aunts, sliceHeader = 100_000, 24
	part := &cmtcons.BlockPart{}
	part.Part.Proof.Aunts = make([][]byte, aunts)
	if got := queuedBytes(part); got < aunts*sliceHeader {
		t.Errorf("a part with %d empty hashes counts as %d bytes", aunts, got)
	}
}
