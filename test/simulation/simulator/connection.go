//go:build long

package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/libs/service"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/validator/fork"
)

const (
	maxLatency = 8 * time.Millisecond
	// maxQueued ends a run in which a node sends without a pause, which would stop virtual time.
	maxQueued = 200_000
)

// emptyHistory is a faulty member's answer when a node compares histories. The node ignores a peer until it answers.
var emptyHistory = []byte{2, 0, 0, 0, 0, 0, 0, 0, 0}

// connection is a node's end of a link, and implements p2p.Peer. It delivers messages in order, except those that the
// censor withholds. As with TCP, messages are lost only if the connection ends.
type connection struct {
	service.BaseService
	owner         *process
	remote        *member
	other         *connection // nil if the adversary acts for the remote member
	info          p2p.DefaultNodeInfo
	reads         []byte // the channels that the remote member reads; sending fails on the others
	values        sync.Map
	received      atomic.Int64 // the number of messages
	wake          chan struct{}
	blockRequests chan int64 // for the faulty remote member; nil unless it serves blocks

	mu              sync.Mutex // guards the fields below
	queue, withheld []packet
	stalledUntil    time.Time
	delay           time.Duration // in addition to the random latency
}

type packet struct {
	channel byte
	message proto.Message
	due     time.Time
}

func newConnection(owner *process, remote *member) *connection {
	c := &connection{owner: owner, remote: remote, wake: make(chan struct{}, 1)}
	c.info = owner.engine.Switch().NodeInfo().(p2p.DefaultNodeInfo)
	c.info.DefaultNodeID, c.info.Channels = remote.id, slices.Sorted(maps.Keys(owner.reactors))
	c.reads = c.info.Channels
	c.BaseService = *service.NewBaseService(nil, remote.name, c)
	return c
}

func (c *connection) ID() p2p.ID                  { return c.remote.id }
func (c *connection) NodeInfo() p2p.NodeInfo      { return c.info }
func (c *connection) RemoteIP() net.IP            { return net.IPv4(127, 0, 0, 1) }
func (c *connection) RemoteAddr() net.Addr        { return &net.TCPAddr{IP: c.RemoteIP(), Port: 1} }
func (c *connection) SocketAddr() *p2p.NetAddress { return p2p.NewNetAddress(c.ID(), c.RemoteAddr()) }
func (c *connection) IsOutbound() bool            { return false }
func (c *connection) IsPersistent() bool          { return false }
func (c *connection) FlushStop()                  {}
func (c *connection) CloseConn() error            { return nil }
func (c *connection) SetRemovalFailed()           {}
func (c *connection) GetRemovalFailed() bool      { return false }
func (c *connection) TrySend(e p2p.Envelope) bool { return c.Send(e) }
func (c *connection) Set(key string, value any)   { c.values.Store(key, value) }

func (c *connection) Get(key string) any {
	value, _ := c.values.Load(key)
	return value
}

func (c *connection) Status() (s conn.ConnectionStatus) {
	if c.other == nil {
		c.received.Add(1) // the adversary keeps its connections alive
	}
	s.RecvMonitor.Bytes = c.received.Load() // the node only checks whether it changes
	return s
}

func (c *connection) Send(e p2p.Envelope) bool {
	if !c.IsRunning() || !slices.Contains(c.reads, e.ChannelID) {
		return false
	}
	switch {
	case c.owner.killed.Load():
	case c.other != nil:
		c.other.enqueue(e.ChannelID, e.Message)
	case e.ChannelID == fork.Channel:
		c.enqueueEncoded(fork.Channel, emptyHistory)
	default:
		c.recordBlockRequest(e.Message)
	}
	return true
}

func (c *connection) OnStart() error {
	go c.deliverAll()
	return nil
}

// enqueue queues a message for the owner. It encodes and decodes the message, so that nodes share no memory.
func (c *connection) enqueue(channel byte, m proto.Message) {
	if wrapper, ok := m.(p2p.Wrapper); ok {
		m = wrapper.Wrap()
	}
	c.enqueueEncoded(channel, must(proto.Marshal(m)))
}

func (c *connection) enqueueEncoded(channel byte, encoded []byte) {
	decoded := reflect.New(reflect.TypeOf(c.owner.messageTypes[channel]).Elem()).Interface().(proto.Message)
	check(proto.Unmarshal(encoded, decoded))
	if wrapped, ok := decoded.(p2p.Unwrapper); ok {
		decoded = must(wrapped.Unwrap())
	}
	c.update(func() {
		if len(c.queue) == maxQueued {
			panic(fmt.Sprintf("%s sends %T without a pause", c.remote.name, decoded))
		}
		c.queue = append(c.queue, packet{channel, decoded, time.Now().Add(c.delay + time.Millisecond + rand.N(maxLatency))})
	})
}

// stall delays all messages until d has passed. It replaces any earlier stall.
func (c *connection) stall(d time.Duration) {
	c.update(func() { c.stalledUntil = time.Now().Add(d) })
}

// retryWithheld offers the withheld messages to the censor again.
func (c *connection) retryWithheld() {
	c.update(func() { c.queue, c.withheld = append(c.withheld, c.queue...), nil })
}

func (c *connection) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *connection) deliverAll() {
	timer := time.NewTimer(time.Hour)
	for c.IsRunning() && !c.owner.killed.Load() {
		p, wait := c.next()
		if wait == 0 {
			c.deliver(p)
			continue
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-c.wake:
		case <-c.Quit():
		}
	}
}

// next returns a packet that is due, or else a time to wait.
func (c *connection) next() (packet, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.queue) > 0 {
		p := c.queue[0]
		if wait := max(time.Until(p.due), time.Until(c.stalledUntil)); wait > 0 {
			return packet{}, wait
		}
		c.queue = c.queue[1:]
		if c.other == nil || !c.owner.censor.withholds(c.owner, p.message) {
			return p, 0
		}
		c.withheld = append(c.withheld, p)
	}
	return packet{}, time.Hour
}

func (c *connection) deliver(p packet) {
	c.received.Add(1)
	c.noteReceived(p.message)
	if v, ok := p.message.(*cmtcons.Vote); ok {
		c.owner.checker.Received(c.owner.name, c.owner.roster.message(v.Vote))
	}
	c.owner.reactors[p.channel].Receive(p2p.Envelope{ChannelID: p.channel, Src: c, Message: p.message})
}
