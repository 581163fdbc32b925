package peers

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"

	"github.com/tallystick/tallystick/node/comet/blocksync"
)

// closedPeer is a connection to node "a" that has ended.
type closedPeer struct {
	p2p.Peer
	received     int64
	queuedBlocks int
}

func (closedPeer) ID() p2p.ID { return "a" }

func (p closedPeer) Status() (s conn.ConnectionStatus) {
	s.RecvMonitor.Bytes, s.Channels = p.received, []conn.ChannelStatus{{ID: blocksync.Channel, SendQueueSize: p.queuedBlocks}}
	return s
}

func TestPeerThatReconnectsTooOftenIsRefusedTemporarilyToLimitMemory(t *testing.T) {
	for name, c := range map[string]struct {
		peer         closedPeer
		refusedAfter int // number of closed connections after which the peer is refused
	}{
		"idle":             {closedPeer{}, 97},
		"busy for hours":   {closedPeer{received: 1 << 40}, 2},
		"a large message":  {closedPeer{received: 16 << 20}, 3},
		"unread responses": {closedPeer{queuedBlocks: 5}, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := NewFilter(FilterOptions{
				Peers: NewList("", []string{"a@host:1", "b@host:2"}), Nodes: ungoverned, CatchingUp: caughtUp,
				Diverged: func(string) bool { return false }, Log: slog.New(slog.DiscardHandler),
			})
			closed := 0
			for ; closed < 1000 && f.refusalOf("a") == ""; closed++ {
				f.Reactor().RemovePeer(c.peer, nil)
			}
			if closed != c.refusedAfter || f.refusalOf("b") != "" {
				t.Errorf("%s: the node was refused after %d connections, and another node with %q", name, closed, f.refusalOf("b"))
			}
			if time.Sleep(releasedAfter + time.Second); f.refusalOf("a") != "" {
				t.Errorf("%s: the node is still refused", name)
			}
		})
	}
}
