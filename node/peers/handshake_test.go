package peers

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cometbft/cometbft/p2p"
)

// A running node of release 0.9.0 sends these in its handshake.
const (
	releasedChannels     = "\x40\x20\x21\x22\x23\x30\x38\x60\x61\x74\x73\x71\x70\x72"
	releasedAnnouncement = `{"version":"0.9.0","protocols":[1,2,3,4,5],"anyRound":true,"genesis":"ab"}`
)

// handshake is a peer that has just connected.
type handshake struct {
	p2p.Peer
	id, channels, announcement string
}

func (h handshake) ID() p2p.ID { return p2p.ID(h.id) }

func (h handshake) NodeInfo() p2p.NodeInfo {
	return p2p.DefaultNodeInfo{Channels: []byte(h.channels), Other: p2p.DefaultNodeInfoOther{RPCAddress: h.announcement}}
}

func TestPeerMustHaveEveryProtocolUnlessItIsJoining(t *testing.T) {
	type row struct {
		name, channels, announcement string
		accepted                     bool
	}
	rows := []row{
		{"a node", releasedChannels, releasedAnnouncement, true},
		{"a later release", releasedChannels + "\x75", `{"anyRound":true,"later":1}`, true},
		{"tally join", "\x60\x61\x40", "", true},
		{"no anyRound", releasedChannels, `{"version":"0.5.0","protocols":[1,2,3,4]}`, false},
		{"anyRound is false", releasedChannels, `{"anyRound":false}`, false},
		{"no announcement", releasedChannels, "", false},
		{"only CometBFT's channels", releasedChannels[:9], "tcp://127.0.0.1:26657", false},
		{"tally join's channels and votes", "\x60\x61\x40\x22", releasedAnnouncement, false},
	}
	for _, channel := range strings.Split(releasedChannels, "") {
		externalSigner := channel == "\x71"
		rows = append(rows, row{"a missing channel", strings.Replace(releasedChannels, channel, "", 1), releasedAnnouncement, externalSigner})
	}
	filter := newFilter([]string{lowID + "@a:1"}, ungoverned, caughtUp, slog.New(slog.DiscardHandler))
	for _, r := range rows {
		if err := filter.check(nil, handshake{id: lowID, channels: r.channels, announcement: r.announcement}); (err == nil) != r.accepted {
			t.Errorf("%s (%x): %v, want accepted=%t", r.name, r.channels, err, r.accepted)
		}
	}
}

func TestPeerThatMustUpgradeIsLoggedOnceHoweverOftenItDials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		filter := newFilter([]string{lowID + "@a:1"}, ungoverned, caughtUp, slog.New(slog.NewTextHandler(&log, nil)))
		for range 100 {
			if err := filter.check(nil, handshake{id: lowID, channels: releasedChannels}); err == nil {
				t.Fatal("the peer was accepted")
			}
		}
		if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, lowID) || !strings.Contains(text, "must upgrade") {
			t.Errorf("the log is %q", text)
		}
	})
}
