// Package headers backfills the old block headers that a node needs to verify evidence of double signing.
//
// A node that starts from a snapshot has only the preceding thousand headers, but evidence can be weeks
// older, and a node that cannot verify a block's evidence votes against it. The node therefore fetches the remaining
// headers from its peers in the background, in descending order. Each header contains the hashes of its
// parent and of the parent's votes, and a vote's signature shows the commit's round, so no peer is trusted.
// The backfill ends at the height where evidence expires, and resumes after a restart.
package headers

import (
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// Channel carries header requests and responses.
const Channel byte = 0x72

const (
	// maxHeaders is the maximum number of headers in a response.
	maxHeaders = 100
	// A response ends once it reaches responseBytes. maxMessageBytes leaves space for its last header.
	responseBytes   = 256 << 10
	maxMessageBytes = 512 << 10
)

// Reactor serves peers' requests, and passes their responses to Fetch.
type Reactor struct {
	p2p.BaseReactor
	blocks  chaindb.HeaderStore
	pending atomic.Pointer[request] // the outstanding request, or nil

	// Fetch owns these fields.
	first  int64                    // the lowest stored header at the previous step; initially 0
	used   map[p2p.ID]time.Duration // the time spent awaiting and storing each peer's responses
	banned map[p2p.ID]bool          // peers that sent invalid headers
}

// request is an outstanding request to a peer.
type request struct {
	peer   p2p.ID
	below  int64
	answer chan *Message // capacity 1
}

// New returns a reactor that serves headers from the given store.
func New(blocks chaindb.HeaderStore) *Reactor {
	r := &Reactor{blocks: blocks, used: map[p2p.ID]time.Duration{}, banned: map[p2p.ID]bool{}}
	r.BaseReactor = *p2p.NewBaseReactor("Headers", r)
	return r
}

func (*Reactor) GetChannels() []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{{
		ID: Channel, Priority: 1, SendQueueCapacity: 1, RecvMessageCapacity: maxMessageBytes, MessageType: &Message{},
	}}
}

// FilterMsgBytes implements p2p.MsgBytesFilter. It disconnects a peer whose message is too expensive to decode.
func (*Reactor) FilterMsgBytes(_ byte, _ p2p.Peer, message []byte) error {
	return screen.CheckSignedHeaders(message, headersField)
}

func (r *Reactor) Receive(e p2p.Envelope) {
	m, ours := e.Message.(*Message)
	switch {
	case !ours:
	case m.Answer:
		if q := r.pending.Load(); q != nil && q.peer == e.Src.ID() && q.below == m.Below { // unsolicited responses are ignored
			reactor.TrySend(q.answer, m) // a duplicate response is dropped
		}
	default:
		e.Src.TrySend(p2p.Envelope{ChannelID: Channel, Message: &Message{Below: m.Below, Answer: true, Headers: r.below(m.Below)}})
	}
}

// The `below` method returns as many headers below a height as fit in one response, in descending order.
func (r *Reactor) below(height int64) (headers []*cmtproto.SignedHeader) {
	for bytes := 0; len(headers) < maxHeaders && bytes < responseBytes; {
		height--
		header := chaindb.LoadSignedHeader(r.blocks, height)
		if header == nil {
			break
		}
		message := header.ToProto()
		headers, bytes = append(headers, message), bytes+message.Size()
	}
	return headers
}
