package peers

import (
	"log/slog"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/peers/keepalive"
)

// countingPeer is a connection that counts the messages sent on it.
type countingPeer struct {
	p2p.Peer
	values map[string]any
	sent   int
}

func (*countingPeer) ID() p2p.ID                    { return lowID }
func (p *countingPeer) Get(key string) any          { return p.values[key] }
func (p *countingPeer) Set(key string, value any)   { p.values[key] = value }
func (p *countingPeer) Send(p2p.Envelope) bool      { p.sent++; return true }
func (p *countingPeer) TrySend(e p2p.Envelope) bool { return p.Send(e) }

// echo is a reactor that sends every message back.
type echo struct{ p2p.BaseReactor }

func (*echo) Receive(e p2p.Envelope) { e.Src.Send(e) }

func TestOnlyAuthorisedPeersReceiveChainData(t *testing.T) {
	var id ledger.NodeID
	if err := id.UnmarshalText([]byte(lowID)); err != nil {
		t.Fatal(err)
	}
	isData := map[proto.Message]bool{
		&blocksync.Block{}: true, &cmtcons.BlockPart{}: true, &cmtcons.Proposal{}: true, &cmtcons.Vote{}: true,
		&cmtproto.EvidenceList{}: true, &ssproto.SnapshotsResponse{}: true, &ssproto.ChunkResponse{}: true,
		&bcproto.BlockRequest{}: false, &bcproto.StatusResponse{}: false, &cmtcons.NewRoundStep{}: false, &keepalive.Status{}: false,
	}
	for _, c := range []struct{ governed, listed bool }{{false, false}, {true, false}, {true, true}} {
		nodes := func() (map[ledger.NodeID]bool, bool, error) {
			return map[ledger.NodeID]bool{id: c.listed}, c.governed, nil
		}
		r := &restrictor{&echo{}, newFilter([]string{lowID + "@a:1"}, nodes, caughtUp, slog.New(slog.DiscardHandler))}
		for message, data := range isData {
			connection := &countingPeer{values: map[string]any{}}
			e := p2p.Envelope{Src: connection, ChannelID: consensus.DataChannel, Message: message}
			kept := r.InitPeer(r.InitPeer(connection))
			kept.Send(e)
			kept.TrySend(e)
			r.Receive(e)
			want := 3
			if data && c.governed && !c.listed {
				want = 0
			}
			if connection.sent != want {
				t.Errorf("%+v: %T was sent %d times, want %d", c, message, connection.sent, want)
			}
		}
	}
}

func TestDataRequestsFromUnregisteredPeersAreIgnored(t *testing.T) {
	nobody := func() (map[ledger.NodeID]bool, bool, error) { return nil, true, nil }
	r := &restrictor{&echo{}, newFilter([]string{lowID + "@a:1"}, nobody, caughtUp, slog.New(slog.DiscardHandler))}
	for message, want := range map[proto.Message]int{&bcproto.BlockRequest{}: 0, &bcproto.StatusRequest{}: 1} {
		connection := &countingPeer{values: map[string]any{}}
		r.InitPeer(connection)
		if r.Receive(p2p.Envelope{Src: connection, ChannelID: blocksync.Channel, Message: message}); connection.sent != want {
			t.Errorf("%T reached the reactor %d times, want %d", message, connection.sent, want)
		}
	}
}
