package fork

import (
	"bytes"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet/blocksync"
)

const (
	connectionKey = "tallystick.fork"
	// pollEvery is the interval between background comparisons of block hashes, which delay no messages.
	pollEvery = 5 * time.Second
	// responseTimeout is how long queued messages wait for the peer's response.
	responseTimeout = 10 * time.Second
	// previewAfter is how long messages are queued before they are passed to Gate's preview function. It is
	// shorter than the half second for which a starting validator listens before its first signature.
	previewAfter = 400 * time.Millisecond
	// disconnectAfter gives a diverged peer time to finish comparing histories, so that both nodes log the
	// conflict. The peer's messages are discarded meanwhile.
	disconnectAfter = 500 * time.Millisecond
	// searchTimeout replaces disconnectAfter while a request for evidence is outstanding.
	searchTimeout = 2 * time.Second
	// maxQueuedBytes bounds one connection's queue, by the most that its messages can take when decoded. That is
	// decodedPerByte times their size, except for the content of a block. A message counts as at least minQueuedBytes.
	maxQueuedBytes = 8 << 20
	minQueuedBytes = 1 << 10
	decodedPerByte = 12
)

// connection is the state of the history comparison with one connected peer.
type connection struct {
	guard *Guard
	peer  p2p.Peer

	// mu guards the fields below. It is held while messages are delivered, which keeps
	// them in order.
	mu       sync.Mutex
	compared bool // the first comparison is complete
	diverged bool

	disconnect *time.Timer // set once the peer has diverged
	searched   int64       // the height that continueSearch has requested, or 0

	announced bool           // the peer has announced its height, so the latest field is set
	latest    int64          // the latest block that the peer has announced
	target    int64          // up to this height, the peer has blocks that it did not commit together with this node
	checked   int64          // the height up to which the histories were compared, as far as both have them
	precommit *cmtproto.Vote // the latest precommit that the peer relayed from one of its commits

	request *request // outstanding; nil if there is none
	queue   queue
}

// request is a comparison in progress.
type request struct {
	height  int64 // the local height when it began
	overdue bool  // messages are delivered without waiting for the response
}

// queue holds the messages that wait until block hashes have been compared with the peer.
type queue struct {
	messages  []delivery
	bytes     int
	previewed bool // previewAfter has passed
	timer     *time.Timer
}

func connectionOf(p p2p.Peer) *connection { return p.Get(connectionKey).(*connection) }

// The `after` method runs f with c.mu held once the delay has passed, if the peer is still connected. As in
// CometBFT's receive routine, a panic caused by a peer's message ends only the connection.
func (c *connection) after(delay time.Duration, f func()) *time.Timer {
	return time.AfterFunc(delay, func() {
		defer func() {
			if r := recover(); r != nil {
				c.guard.Switch.StopPeerForError(c.peer, r)
			}
		}()
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.peer.IsRunning() && !c.diverged {
			f()
		}
	})
}

// start begins comparing histories with a peer that has just connected.
func (c *connection) start() {
	c.after(pollEvery, c.poll)
	// If the lock is already held, a message has arrived, and its handler starts comparing histories. Do not
	// wait for the lock: delivering that message can block indefinitely, and the switch accepts no peer until
	// start returns.
	if !c.mu.TryLock() {
		return
	}
	defer c.mu.Unlock()
	if !c.compared {
		c.ask()
	}
}

func (c *connection) poll() {
	c.ask()
	c.after(pollEvery, c.poll)
}

// ask requests the peer's block hash for comparison, unless a request is already outstanding.
func (c *connection) ask() {
	if c.request != nil || c.diverged {
		return
	}
	r := &request{height: c.guard.options.Blocks.Height()}
	c.request = r
	if r.height == 0 {
		c.complete()
		return
	}
	c.peer.TrySend(p2p.Envelope{ChannelID: Channel, Message: &message{kind: kindRequest, height: r.height}})
	c.after(responseTimeout, func() {
		if c.request == r {
			c.giveUp()
		}
	})
}

// giveUp stops waiting for the response to the outstanding request. Until that response arrives, the peer's
// messages are delivered without being queued.
func (c *connection) giveUp() {
	c.request.overdue = true
	c.flush()
}

func (c *connection) receiveResponse(m *message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.searched > 0 {
		c.receiveSearched(m.commit)
	}
	if c.request == nil || c.diverged {
		return
	}
	c.announce(m.height)
	if m.commit == nil || !c.differs(m.commit.Height, m.commit.BlockID.Hash, m.commit) {
		c.complete()
	}
}

// differs compares the peer's block hash at a height with the local hash, and disconnects the peer if the
// hashes differ. It does nothing if this node lacks that block. The `commit` argument is the peer's proof, and may be nil.
func (c *connection) differs(height int64, hash []byte, commit *types.Commit) bool {
	if !c.reportDifference(height, hash, commit) {
		return false
	}
	c.diverged, c.queue = true, queue{}
	c.disconnect = time.AfterFunc(disconnectAfter, func() {
		if c.peer.IsRunning() {
			c.guard.Switch.StopPeerGracefully(c.peer)
		}
	})
	c.continueSearch()
	return true
}

// reportDifference is like differs, but leaves the connection unchanged.
func (c *connection) reportDifference(height int64, hash []byte, commit *types.Commit) bool {
	local := c.guard.commit(height)
	if local == nil || bytes.Equal(local.BlockID.Hash, hash) {
		return false
	}
	c.guard.report(Conflict{
		Peer: c.peer.ID(), Detected: time.Now().UTC(), Height: height,
		LocalHash: local.BlockID.Hash, PeerHash: hash, LocalCommit: local, PeerCommit: commit,
	})
	return true
}

// complete ends a history comparison that found no difference.
func (c *connection) complete() {
	c.guard.forget(c.peer.ID(), c.announced && c.latest <= c.request.height)
	c.compared, c.checked = true, max(c.checked, c.request.height)
	c.request = nil
	c.flush()
}

// receive handles a message for a gated reactor.
func (c *connection) receive(d delivery) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.diverged {
		return
	}
	switch m := d.Message.(type) {
	case *cmtcons.NewRoundStep:
		c.announce(m.Height - 1)
	case *bcproto.StatusResponse:
		c.announce(m.Height)
	}
	// A fetched block is checked against its parent, so it need not wait for the comparison that a queued vote needs.
	_, fetched := d.Message.(*blocksync.Block)
	if (fetched || len(c.queue.messages) == 0) && c.admits(d.Message) {
		d.deliver()
		return
	}
	c.enqueue(d)
	c.ask()
	if c.queue.bytes > maxQueuedBytes {
		c.giveUp()
	}
}

// announce notes the peer's latest block. A peer that skips heights, or is more than one
// block ahead, may have obtained its blocks from another history.
func (c *connection) announce(height int64) {
	if height > c.latest {
		if height > c.latest+1 || height > c.guard.options.Blocks.Height()+1 {
			c.target, c.checked = height, min(c.checked, c.latest)
		}
		c.latest = height
	}
	c.announced = true
}

// admits reports whether a message can be delivered without first comparing block hashes with the peer.
func (c *connection) admits(m proto.Message) bool {
	switch {
	case c.request != nil && c.request.overdue:
		return true
	case !c.compared:
		return false
	case c.checked >= c.target:
		return true
	}
	parent := min(consensusHeight(m)-1, c.guard.options.Blocks.Height())
	if parent > c.checked && !c.relayedCommit(parent) {
		return false
	}
	c.checked = max(c.checked, parent)
	if m, is := m.(*cmtcons.Vote); is {
		c.notePrecommit(m.Vote)
	}
	return true
}

// notePrecommit remembers a precommit for a height that the peer has committed. CometBFT takes such
// precommits from the peer's stored commit, so they identify the peer's block at that height.
func (c *connection) notePrecommit(v *cmtproto.Vote) {
	if v.GetType() == cmtproto.PrecommitType && len(v.BlockID.Hash) > 0 && v.Height <= c.latest && v.Height >= c.precommit.GetHeight() {
		c.precommit = v
	}
}

// relayedCommit reports whether the peer's precommits already show that the peer has the same block as this
// node at a height. A node that catches up therefore needs no extra round trip per block.
func (c *connection) relayedCommit(height int64) bool {
	if c.precommit.GetHeight() != height {
		return false
	}
	local := c.guard.commit(height)
	return local != nil && bytes.Equal(local.BlockID.Hash, c.precommit.BlockID.Hash)
}

// consensusHeight returns the height of a proposal, block part or vote, and otherwise 0.
func consensusHeight(m proto.Message) int64 {
	switch m := m.(type) {
	case *cmtcons.Proposal:
		return m.Proposal.Height
	case *cmtcons.BlockPart:
		return m.Height
	case *cmtcons.Vote:
		return m.Vote.GetHeight()
	}
	return 0
}

func (c *connection) enqueue(d delivery) {
	q := &c.queue
	q.messages = append(q.messages, d)
	q.bytes += queuedBytes(d.Message)
	if q.previewed {
		d.preview()
	} else if q.timer == nil {
		q.timer = c.after(previewAfter, c.previewQueue)
	}
}

func queuedBytes(m proto.Message) int {
	content := 0
	switch m := m.(type) {
	case *blocksync.Block:
		return max(m.Size(), minQueuedBytes)
	case *cmtcons.BlockPart:
		content = len(m.Part.Bytes)
	}
	return max(content+decodedPerByte*(proto.Size(m)-content), minQueuedBytes)
}

func (c *connection) previewQueue() {
	c.queue.previewed = len(c.queue.messages) > 0
	for _, d := range c.queue.messages {
		d.preview()
	}
}

// flush delivers queued messages in order, and stops at the first message that must wait for a new
// comparison of this node's block hash with the peer's.
func (c *connection) flush() {
	q := &c.queue
	for len(q.messages) > 0 {
		d := q.messages[0]
		if !c.admits(d.Message) {
			c.ask()
			return
		}
		q.messages = q.messages[1:]
		q.bytes -= queuedBytes(d.Message)
		d.deliver()
	}
	if q.timer != nil {
		q.timer.Stop()
	}
	*q = queue{}
}
