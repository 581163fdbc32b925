package peers

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// ungoverned implements FilterOptions.Nodes for a network that has no members.
func ungoverned() (map[ledger.NodeID]bool, bool, error) { return nil, false, nil }

func caughtUp() bool { return false }

// The filter accepts the node IDs that members have registered on the ledger. It accepts other configured peers only while
// the node is catching up, because its copy of the ledger may then be stale.
func TestPeerFilterAcceptsNodesRegisteredByMembers(t *testing.T) {
	var member ledger.NodeID
	if err := member.UnmarshalText([]byte(highID)); err != nil {
		t.Fatal(err)
	}
	behind, failing := true, error(nil)
	nodes := func() (map[ledger.NodeID]bool, bool, error) {
		return map[ledger.NodeID]bool{member: true}, true, failing
	}
	filter := newFilter([]string{lowID + "@a:1"}, nodes, func() bool { return behind }, slog.New(slog.DiscardHandler))
	check := func(when, id string, in bool) {
		t.Helper()
		if why := filter.refusalOf(id); (why == "") != in {
			t.Errorf("%s, node %s: %q; let in should be %v", when, id, why, in)
		}
	}
	check("behind", highID, true)
	check("behind", lowID, true)
	check("behind", selfID, false)
	for _, c := range []struct {
		syncing, served, dropped bool
		id                       string
	}{
		{id: lowID, syncing: true},
		{id: lowID, syncing: true, served: true, dropped: true},
		{id: highID, syncing: true},
		{id: highID, dropped: true},
	} {
		behind = c.syncing
		if got := filter.banned(map[string]bool{c.id: c.served}); (len(got) > 0) != c.dropped {
			t.Errorf("%+v: to be disconnected: %v", c, got)
		}
	}
	behind = false
	check("caught up", highID, true)
	check("caught up", lowID, false)
	check("caught up", "", false)
	if got := filter.banned(map[string]bool{highID: true, lowID: false, selfID: true}); len(got) != 2 || got[lowID] == "" || got[selfID] == "" {
		t.Errorf("to be disconnected: %v", got)
	}
	failing = errors.New("disk on fire")
	check("without a disk", highID, false)
	if got := filter.banned(map[string]bool{highID: true, lowID: true}); len(got) != 0 {
		t.Errorf("without a disk %v are disconnected", got)
	}
}

func TestReplacementNodeIsAcceptedWhileItsOldIDIsRegistered(t *testing.T) {
	var old ledger.NodeID
	if err := old.UnmarshalText([]byte(highID)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ listed, halted bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		f := NewFilter(FilterOptions{
			Peers: NewList("", []string{lowID + "@a:1", selfID + "@b:1"}), Replaced: []string{highID + "=" + lowID},
			Nodes:      func() (map[ledger.NodeID]bool, bool, error) { return map[ledger.NodeID]bool{old: c.listed}, true, nil },
			CatchingUp: func() bool { return c.halted }, Syncing: caughtUp, Diverged: func(string) bool { return false },
		})
		if why := f.refusalOf(lowID); (why == "") != (c.listed || c.halted) {
			t.Errorf("%+v: the reason for rejecting the new ID is %q", c, why)
		}
		if stays := len(f.banned(map[string]bool{lowID: true})) == 0; stays != c.listed || f.serves(lowID) != c.listed {
			t.Errorf("%+v: the new ID stays connected: %t, and is served: %t", c, stays, f.serves(lowID))
		}
		if f.serves(selfID) {
			t.Errorf("%+v: another unlisted peer is served", c)
		}
	}
}

func TestPeerFilterLetsInConfiguredPeers(t *testing.T) {
	var log strings.Builder
	filter := newFilter([]string{lowID + "@a:1", highID + "@b:2"}, ungoverned, caughtUp, slog.New(slog.NewTextHandler(&log, nil)))
	for id, in := range map[string]bool{lowID: true, highID: true, selfID: false, "ABCDEF" + lowID[6:]: false, "": false} {
		for _, peer := range []handshake{{id: id, channels: releasedChannels, announcement: releasedAnnouncement}, {id: id, channels: "\x60\x61\x40"}} {
			if err := filter.check(nil, peer); (err == nil) != in {
				t.Errorf("%+v: %v; let in should be %v", peer, err, in)
			}
		}
	}
	if !strings.Contains(log.String(), selfID) {
		t.Error("a stranger that was turned away is not in the log")
	}
}

// A rejected peer is logged once, and the filter remembers a limited number of rejected IDs.
func TestPeerFilterLogsARejectedPeerOnce(t *testing.T) {
	var log strings.Builder
	filter := newFilter(nil, ungoverned, caughtUp, slog.New(slog.NewTextHandler(&log, nil)))
	for range 1000 {
		filter.logRefused(lowID, "a stranger")
	}
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("one stranger made %d lines", n)
	}
	for i := range 10 * maxLogged {
		filter.logRefused(fmt.Sprint(i), "a stranger")
	}
	if len(filter.logged) > maxLogged {
		t.Errorf("%d strangers are remembered", len(filter.logged))
	}
}

func TestRejectedPeersCannotFloodTheLogByChangingTheirNodeIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		filter := newFilter([]string{lowID + "@127.0.0.1:1"}, ungoverned, caughtUp, slog.New(slog.NewTextHandler(&log, nil)))
		for range 2 {
			for i := range 10 * maxLogged {
				filter.logRefused(fmt.Sprint(i), "a stranger")
			}
			filter.logRefused(lowID, "a configured peer")
			if n := strings.Count(log.String(), "\n"); n != maxLogged+1 {
				t.Errorf("logged %d lines, want %d", n, maxLogged+1)
			}
			log.Reset()
			<-time.After(logAgainAfter)
		}
	})
}

func newFilter(peers []string, nodes func() (map[ledger.NodeID]bool, bool, error), catchingUp func() bool, log *slog.Logger) *Filter {
	return NewFilter(FilterOptions{
		Peers:      NewList("", peers),
		Nodes:      nodes,
		CatchingUp: catchingUp,
		Syncing:    catchingUp,
		Diverged:   func(string) bool { return false },
		Log:        log,
	})
}

func TestFilterFollowsTheListOnANetworkWithoutMembers(t *testing.T) {
	f := newFilter([]string{lowID + "@a:1"}, ungoverned, caughtUp, slog.New(slog.DiscardHandler))
	f.o.Peers.Set([]string{highID + "@b:1"})
	if got := f.banned(map[string]bool{lowID: true, highID: true}); len(got) != 1 || got[lowID] == "" {
		t.Errorf("to be disconnected: %v", got)
	}
}
