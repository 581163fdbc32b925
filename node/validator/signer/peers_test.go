package signer

import (
	"bytes"
	"errors"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/node/comet/wal"
)

// read decodes a message as a connection does.
func read(in []byte) (*Message, error) {
	m, _ := proto.Clone(&Message{}).(*Message)
	return m, proto.Unmarshal(in, m)
}

func someVote(t testing.TB) *types.Vote {
	return &types.Vote{
		Type: precommit, Height: 7, Round: 1, BlockID: block(1), ValidatorAddress: bytes.Repeat([]byte{2}, 20),
		ValidatorIndex: 3, Timestamp: time.Unix(1, 2).UTC(), Signature: bytes.Repeat([]byte{4}, 64),
	}
}

func TestVoteQueriesAndAnswersRoundTripAndMalformedOnesAreRejected(t *testing.T) {
	vote := someVote(t)
	large := *vote
	large.Extension = make([]byte, maxMessageBytes)
	for name, test := range map[string]struct {
		m    *Message
		vote *types.Vote
	}{
		"ask":       {newAsk(vote.ValidatorAddress), nil},
		"none":      {newAnswer(nil), nil},
		"vote":      {newAnswer(vote), vote},
		"too large": {newAnswer(&large), nil},
	} {
		sent, err := proto.Marshal(test.m)
		if err != nil {
			t.Fatal(err)
		}
		got, err := read(sent)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got.kind != test.m.kind || !bytes.Equal(got.address, test.m.address) || (got.vote == nil) != (test.vote == nil) {
			t.Errorf("%s: came back as %+v", name, got)
		}
		if got.vote != nil && !bytes.Equal(got.vote.Signature, vote.Signature) {
			t.Errorf("%s: came back with another vote", name)
		}
	}
	good := newAnswer(vote).bytes
	for name, in := range map[string][]byte{
		"nothing": {}, "kind 0": {0}, "kind 3": {3}, "short address": append([]byte{kindAsk}, make([]byte, 19)...),
		"long address": append([]byte{kindAsk}, make([]byte, 21)...), "cut off": good[:len(good)-1],
		"unknown field": append(bytes.Clone(good), 0xf8, 0x7f, 1), "no vote": {kindAnswer, 8, 1},
		"too long": make([]byte, maxMessageBytes+1),
	} {
		if _, err := read(in); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

// FuzzPeerMessage checks that decoding never panics, and accepts only the canonical encoding.
func FuzzPeerMessage(tf *testing.F) {
	f := fuzztest.New(tf)
	vote := someVote(tf)
	f.Add(newAsk(vote.ValidatorAddress).bytes)
	f.Add(newAnswer(nil).bytes)
	f.Add(newAnswer(vote).bytes)
	f.Fuzz(func(t *testing.T, in []byte) {
		m, err := read(in)
		if err != nil {
			return
		}
		again := newAnswer(m.vote)
		if m.kind == kindAsk {
			again = newAsk(m.address)
		}
		if !bytes.Equal(again.bytes, in) {
			t.Errorf("%x is read, and written as %x", in, again.bytes)
		}
	})
}

// FuzzLog checks that reading the consensus WAL never panics.
func FuzzLog(tf *testing.F) {
	f := fuzztest.New(tf)
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 1, 0})
	f.Fuzz(func(t *testing.T, in []byte) {
		o := ownRecords{}
		file := filepath.Join(t.TempDir(), "wal")
		if err := errors.Join(os.WriteFile(file, in, 0o600), wal.Scan(file, func(m *cmtcons.WALMessage, _ bool) { o.visit(m) }, nil)); err != nil {
			t.Fatal(err)
		}
		// Bypasses the checksum, which the fuzzer cannot guess.
		if timed := new(cmtcons.TimedWALMessage); timed.Unmarshal(in) == nil {
			o.visit(timed.Msg)
		}
	})
}

// link is a fake peer that records the messages sent to it. If `lacksChannel` is set, it rejects them.
type link struct {
	*mock.Peer
	lacksChannel bool

	mu   sync.Mutex
	sent []*Message // guarded by mu
}

func newLink() *link { return &link{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1))} }

// TrySend implements p2p.Peer.
func (l *link) TrySend(e p2p.Envelope) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.lacksChannel {
		l.sent = append(l.sent, e.Message.(*Message))
	}
	return !l.lacksChannel
}

// At startup, a validator asks its peers for its own latest vote. Wait allows responseTimeout for the answers, and skips
// peers without the channel. If the validator cannot commit blocks alone, Wait also blocks until a peer connects.
func TestValidatorWaitsForPeerAnswersUntilTheTimeout(t *testing.T) {
	for name, test := range map[string]struct {
		commitsAlone bool
		peers        func(*Peers)
		want         time.Duration
	}{
		"nobody":     {true, func(*Peers) {}, responseTimeout},
		"no channel": {false, func(r *Peers) { l := newLink(); l.lacksChannel = true; r.AddPeer(l) }, 0},
		"answered":   {false, func(r *Peers) { l := newLink(); r.AddPeer(l); r.Receive(p2p.Envelope{Src: l, Message: newAnswer(nil)}) }, 0},
		"silent":     {false, func(r *Peers) { r.AddPeer(newLink()) }, responseTimeout},
		"gone":       {true, func(r *Peers) { l := newLink(); r.AddPeer(l); r.RemovePeer(l, nil) }, responseTimeout},
		"first peer": {false, func(r *Peers) { go func() { time.Sleep(time.Hour); r.AddPeer(newLink()) }() }, time.Hour + responseTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewPeers(nil, func(*types.Vote) {}, nil)
				test.peers(r)
				began := time.Now()
				if !r.Wait(test.commitsAlone, nil) {
					t.Error("it says that the node stops")
				}
				if took := time.Since(began); took != test.want {
					t.Errorf("it waits %s, want %s", took, test.want)
				}
			})
		})
	}
	quit := make(chan struct{})
	close(quit)
	if NewPeers(nil, nil, nil).Wait(false, quit) {
		t.Error("a node that stops begins to vote")
	}
}

// Repeated and unsolicited answers are ignored.
func TestOnlyOneAnswerPerPeerIsAccepted(t *testing.T) {
	heard := 0
	r := NewPeers(nil, func(*types.Vote) { heard++ }, nil)
	l := newLink()
	answer := p2p.Envelope{Src: l, Message: newAnswer(someVote(t))}
	r.Receive(answer)
	r.AddPeer(l)
	r.Receive(answer)
	r.Receive(answer)
	if heard != 1 {
		t.Errorf("%d answers are heard", heard)
	}
}

func TestRepeatedQueryFromAPeerIsAnsweredOnlyOnce(t *testing.T) {
	vote := someVote(t)
	r := NewPeers(nil, nil, func(a types.Address) *types.Vote {
		if bytes.Equal(a, vote.ValidatorAddress) {
			return vote
		}
		return nil
	})
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	var links []*link
	for _, address := range [][]byte{vote.ValidatorAddress, make([]byte, 20)} {
		l := newLink()
		links = append(links, l)
		for range 3 {
			r.Receive(p2p.Envelope{Src: l, Message: newAsk(address)})
		}
	}
	for sent := 0; sent < len(links); time.Sleep(time.Millisecond) {
		sent = 0
		for _, l := range links {
			l.mu.Lock()
			sent += len(l.sent)
			l.mu.Unlock()
		}
	}
	if err := r.Stop(); err != nil {
		t.Fatal(err)
	}
	if a, b := links[0].sent, links[1].sent; len(a) != 1 || a[0].vote != vote || len(b) != 1 || b[0].vote != nil {
		t.Errorf("they are told %v and %v", a, b)
	}
}
