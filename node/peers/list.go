package peers

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/node/comet"
)

// List is the value of p2p.peers that is in effect. It omits the node itself, so that all nodes can use the same
// setting. It is safe for concurrent use.
type List struct {
	self p2p.ID

	mu       sync.Mutex       // guards the fields below; the slices are replaced, never modified
	entries  []string         // nodeID@host:port, sorted
	ever     []string         // every ID that has been listed, sorted
	changed  chan struct{}    // closed and replaced by Set
	failures map[string]error // of the latest dial, by entry
}

// NewList returns the list of the node `self`. The entries are a valid value of p2p.peers.
func NewList(self p2p.ID, entries []string) *List {
	l := &List{self: self, changed: make(chan struct{}), failures: map[string]error{}}
	l.Set(entries)
	return l
}

// Set replaces the entries.
func (l *List) Set(entries []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = slices.DeleteFunc(slices.Sorted(slices.Values(entries)), func(entry string) bool { return idOf(entry) == l.self })
	l.ever = slices.Compact(slices.Sorted(slices.Values(append(comet.PeerIDs(l.entries), l.ever...))))
	maps.DeleteFunc(l.failures, func(entry string, _ error) bool { return !slices.Contains(l.entries, entry) })
	close(l.changed)
	l.changed = make(chan struct{})
}

// IDs returns the listed node IDs, sorted.
func (l *List) IDs() []string {
	entries, _ := l.watch()
	return comet.PeerIDs(entries)
}

// EverListed is like IDs, but includes the IDs that Set has removed.
func (l *List) EverListed() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.ever)
}

// Peer is an entry of a List.
type Peer struct {
	ID, Address string
	Failure     error // of the latest dial; nil if none has failed since the peer was listed or last connected
}

// Peers returns the entries, sorted by node ID.
func (l *List) Peers() (peers []Peer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, entry := range l.entries {
		id, address, _ := strings.Cut(entry, "@")
		peers = append(peers, Peer{id, address, l.failures[entry]})
	}
	return peers
}

func (l *List) setFailure(entry string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures[entry] = err
}

func (l *List) has(id string) bool { return slices.Contains(l.IDs(), id) }

func (l *List) removed(id string) bool { return slices.Contains(l.EverListed(), id) && !l.has(id) }

// watch returns the entries, and a channel that is closed when they are replaced.
func (l *List) watch() ([]string, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.entries, l.changed
}

func idOf(entry string) p2p.ID {
	id, _, _ := strings.Cut(entry, "@")
	return p2p.ID(id)
}
