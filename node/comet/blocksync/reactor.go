// Package blocksync fetches the blocks that a node lacks, and serves blocks to its peers. The first sync runs before
// consensus (sync.go), and later blocks are passed to running consensus (follow.go). The package replaces
// CometBFT's reactor, and uses the same channel and messages.
//
// CometBFT's reactor decodes and keeps any number of bytes before it verifies them, and disconnects two peers when one
// has sent a false block. This reactor keeps blocks encoded, within a budget (pool.go). Block H+1 contains the commit
// for block H, which can be verified first and covers every byte of block H. Each failure therefore has one sender, and a
// block is decoded only after it has been verified (verify.go).
package blocksync

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	cometsync "github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/internal/reactor"
)

const (
	// Channel is the ID of the block sync channel.
	Channel = cometsync.BlocksyncChannel

	// queuedMessages limits the blocks that are in memory for a peer that requests them and does not read them.
	queuedMessages = 4
	// minMessageLimit allows for blocks of heights at which maxBlockBytes was greater than it is now.
	minMessageLimit = 16 << 20
	// queuedTasks exceeds the requests that two honest nodes can have outstanding with each other.
	queuedTasks = 256
	tasksKey    = "tallystick.blocksync"
)

// EndRule reports whether block sync ends in a state. `caughtUp` means that peers are connected, and supply no further
// blocks. `idle` is the time since the start or the latest block.
type EndRule func(state sm.State, caughtUp bool, idle time.Duration) bool

// Options are the inputs of a Reactor.
type Options struct {
	Blocks sm.BlockStore
	// Executor validates blocks alongside consensus, so it must not read the round state.
	Executor *sm.BlockExecutor
	// State is the state after the latest stored block.
	State sm.State
	// Needed is called at the start, and reports whether consensus waits for a first sync.
	Needed func() bool
	Ends   EndRule
	// Done starts consensus.
	Done      func(state sm.State, skipWAL bool)
	Consensus Consensus
	Batch     Batch
	// HaveThird reports whether the members that list the given nodes have more than a third of the voting power.
	HaveThird func(nodes []p2p.ID) bool
	// MaxBlockSize bounds the encoded size of the next block. BlockSizeCeiling bounds that of any block.
	MaxBlockSize     func() int64
	BlockSizeCeiling int64
	// Fail stops the node, if a block cannot be read, stored or executed.
	Fail func(error)
	// Explain, if set, returns the cause of a committed block's rejection, or nil if it is unknown.
	Explain func(height int64, reason string) error
	// Blame reports a node's fault.
	Blame   func(node p2p.ID, fault error)
	Metrics *cometsync.Metrics
	Log     *slog.Logger
}

// Reactor is the block sync reactor.
type Reactor struct {
	p2p.BaseReactor
	o Options

	wake     chan struct{} // signals that the pool has changed
	stop     chan struct{}
	stopOnce sync.Once
	syncing  sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	pool    *pool
	channel p2p.ChannelDescriptor
}

// New returns a reactor that has not started.
func New(o Options) *Reactor {
	r := &Reactor{o: o, wake: make(chan struct{}, 1), stop: make(chan struct{})}
	r.pool = newPool(max(o.State.LastBlockHeight+1, o.State.InitialHeight), o.MaxBlockSize)
	r.channel = p2p.ChannelDescriptor{ID: Channel, Priority: 5, SendQueueCapacity: queuedMessages, MessageType: &Message{}}
	r.allow(max(minMessageLimit, o.MaxBlockSize()))
	r.BaseReactor = *p2p.NewBaseReactor("BlockSync", r)
	return r
}

// GetChannels implements p2p.Reactor.
func (r *Reactor) GetChannels() []*p2p.ChannelDescriptor { return []*p2p.ChannelDescriptor{&r.channel} }

// allow raises the size of the largest message that later connections receive. A larger message ends its connection.
// CometBFT copies the limit for each new connection without a lock. That race is harmless, because the copy gets either
// the old or the new value of the word.
//
//go:norace
func (r *Reactor) allow(size int64) {
	if int(size) > r.channel.RecvMessageCapacity {
		r.channel.RecvMessageCapacity = int(size)
	}
}

// OnStart implements service.Service.
func (r *Reactor) OnStart() error {
	needed := r.o.Needed()
	r.syncing.Go(func() { r.sync(needed) })
	return nil
}

// OnStop implements service.Service.
func (r *Reactor) OnStop() { r.StopFetching() }

// StopFetching waits for the block that is being executed. It must be called before consensus is stopped, which panics if
// it is ingesting a block.
func (r *Reactor) StopFetching() {
	r.stopOnce.Do(func() { close(r.stop) })
	r.syncing.Wait()
}

// task creates a message when the connection can take it, so that pending responses use no memory.
type task func() proto.Message

// InitPeer implements p2p.Reactor.
func (r *Reactor) InitPeer(p p2p.Peer) p2p.Peer {
	p.Set(tasksKey, make(chan task, queuedTasks))
	enqueue(p, r.status)
	return p
}

// AddPeer implements p2p.Reactor.
func (r *Reactor) AddPeer(p p2p.Peer) { go r.send(p) }

// RemovePeer implements p2p.Reactor. The peer may have sent a block that needs a limit which the members have since raised.
func (r *Reactor) RemovePeer(p p2p.Peer, _ any) {
	r.update(func() {
		r.pool.disconnect(p)
		r.allow(r.o.MaxBlockSize())
	})
}

// enqueue adds a task for a peer, unless the peer already has too many.
func enqueue(p p2p.Peer, t task) bool { return reactor.TrySend(p.Get(tasksKey).(chan task), t) }

// send runs a peer's tasks until it disconnects.
func (r *Reactor) send(p p2p.Peer) {
	defer func() { // the block store panics if it is corrupt or closed
		if reason := recover(); reason != nil {
			r.Switch.StopPeerForError(p, reason)
		}
	}()
	for tasks := p.Get(tasksKey).(chan task); ; {
		select {
		case t := <-tasks:
			for e := (p2p.Envelope{ChannelID: Channel, Message: t()}); p.IsRunning() && !p.Send(e); {
				time.Sleep(time.Second) // Send also fails at once if the peer lacks the channel
			}
		case <-p.Quit():
			return
		}
	}
}

// Receive implements p2p.Reactor.
func (r *Reactor) Receive(e p2p.Envelope) {
	if err := r.receive(e.Src, e.Message); err != nil {
		r.o.Blame(e.Src.ID(), err)
		r.Switch.StopPeerForError(e.Src, err)
	}
}

func (r *Reactor) receive(from p2p.Peer, message proto.Message) error {
	if block, is := message.(*Block); is {
		return r.receiveBlock(from, block)
	}
	if err := cometsync.ValidateMsg(message); err != nil {
		return err
	}
	switch m := message.(type) {
	case *bcproto.StatusRequest:
		enqueue(from, r.status)
	case *bcproto.BlockRequest:
		enqueue(from, func() proto.Message { return r.block(m.Height) })
	case *bcproto.StatusResponse:
		r.update(func() { r.pool.claim(from, m.Base, m.Height, time.Now()) })
	case *bcproto.NoBlockResponse:
		r.update(func() { r.pool.lacks(from, m.Height) })
	}
	return nil
}

func (r *Reactor) receiveBlock(from p2p.Peer, b *Block) error {
	head, err := b.Head()
	if err != nil {
		return err
	}
	requested := false
	r.update(func() {
		if requested = r.pool.add(from, head.Header.Height, b, time.Now()); requested {
			r.pool.noteCommit(from, head.LastCommit)
		}
	})
	if !requested && from.IsRunning() { // a disconnection cancels the requests
		return errors.New("the peer sent a block that was not requested")
	}
	return nil
}

// update changes the pool, and wakes the goroutine that uses it.
func (r *Reactor) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	r.notify()
}

func (r *Reactor) notify() { reactor.TrySend(r.wake, struct{}{}) }

func (r *Reactor) status() proto.Message {
	return &bcproto.StatusResponse{Base: r.o.Blocks.Base(), Height: r.o.Blocks.Height()}
}

// block returns the response to a request for a block. It has the bytes that were committed, even if they are not canonical.
func (r *Reactor) block(height int64) proto.Message {
	meta := r.o.Blocks.LoadBlockMeta(height)
	if meta == nil {
		return &bcproto.NoBlockResponse{Height: height}
	}
	var encoded []byte
	for i := range int(meta.BlockID.PartSetHeader.Total) {
		part := r.o.Blocks.LoadBlockPart(height, i)
		if part == nil { // the block has been pruned
			return &bcproto.NoBlockResponse{Height: height}
		}
		encoded = append(encoded, part.Bytes...)
	}
	return &Block{Encoded: encoded}
}
