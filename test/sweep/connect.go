package sweep

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	tmp2p "github.com/cometbft/cometbft/proto/tendermint/p2p"
	"github.com/cometbft/cometbft/version"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/peers/headers"
)

const (
	stateChannel     = 0x20
	dataChannel      = 0x21
	voteChannel      = 0x22
	voteBitsChannel  = 0x23
	gossipChannel    = 0x30
	evidenceChannel  = 0x38
	syncChannel      = 0x40
	snapshotChannel  = 0x60
	chunkChannel     = 0x61
	keepaliveChannel = 0x70
	signerChannel    = 0x71
	headersChannel   = 0x72
	historyChannel   = 0x73
	presenceChannel  = 0x74
)

var (
	// joinChannels are those of `tally join`. A peer that announces only these can still send on any channel.
	joinChannels = []byte{syncChannel, snapshotChannel, chunkChannel}
	allChannels  = append([]byte{
		keepaliveChannel, signerChannel, headersChannel, historyChannel, presenceChannel,
		stateChannel, dataChannel, voteChannel, voteBitsChannel, gossipChannel, evidenceChannel,
	}, joinChannels...)
)

// retryDelay is the pause between attempts to connect.
const retryDelay = 50 * time.Millisecond

func (m *Member) nodeInfo(key crypto.PrivKey, channels []byte) *tmp2p.DefaultNodeInfo {
	return &tmp2p.DefaultNodeInfo{
		ProtocolVersion: tmp2p.ProtocolVersion{P2P: version.P2PProtocol, Block: version.BlockProtocol, App: m.Genesis.ConsensusParams.Version.App},
		DefaultNodeID:   string(p2p.PubKeyToID(key.PubKey())), ListenAddr: "127.0.0.1:1", Network: m.Genesis.ChainID,
		Version: version.TMCoreSemVer, Channels: channels, Moniker: "faulty",
		Other: tmp2p.DefaultNodeInfoOther{RPCAddress: `{"anyRound":true}`},
	}
}

// nextKey rotates through the node keys other than the first, because a node refuses a key for a while after some faults.
func (m *Member) nextKey(address string) crypto.PrivKey {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dialled[address]++
	return m.NodeKeys[1+m.dialled[address]%(len(m.NodeKeys)-1)]
}

func dial(address string, key crypto.PrivKey, info *tmp2p.DefaultNodeInfo, handle handler) (*link, error) {
	raw, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	return newLink(raw, key, info, handle)
}

// connect dials until the node accepts a connection, and returns the height that the node reports.
func (m *Member) connect(ctx context.Context, address string, keys func(string) crypto.PrivKey, channels []byte, handle handler) (*link, int64, error) {
	for {
		key := keys(address)
		l, err := dial(address, key, m.nodeInfo(key, channels), handle)
		if err == nil {
			var status *bcproto.StatusResponse
			if status, err = receiveSync(ctx, l, (*bcproto.Message).GetStatusResponse); err == nil {
				return l, status.Height, nil
			}
			l.close()
		}
		if !awake.Sleep(ctx, retryDelay) {
			return nil, 0, fmt.Errorf("connect to %s (%v): %w", address, err, context.Cause(ctx))
		}
	}
}

// declineRequests answers requests for headers, commits and blocks like a node that has pruned them, so that the other node does
// not hold back the connection's messages.
func declineRequests(l *link, channel byte, data []byte) bool {
	var m bcproto.Message
	var h headers.Message
	switch {
	case channel == headersChannel && proto.Unmarshal(data, &h) == nil && !h.Answer:
		l.send(channel, &headers.Message{Below: h.Below, Answer: true})
	case channel == historyChannel && data[0] == kindRequest:
		l.send(channel, &historyResponse{Kind: kindResponse, Height: int64(binary.BigEndian.Uint64(data[1:]))})
	case channel == syncChannel && m.Unmarshal(data) == nil && m.GetBlockRequest() != nil:
		l.send(channel, &bcproto.NoBlockResponse{Height: m.GetBlockRequest().Height})
	default:
		return false
	}
	return true
}
