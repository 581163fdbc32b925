package sweep

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	tmp2p "github.com/cometbft/cometbft/proto/tendermint/p2p"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"
	gogotypes "github.com/cosmos/gogoproto/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/peers/headers"
	"github.com/tallystick/tallystick/node/peers/keepalive"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// serviceSubjects are the messages that a running validator receives outside consensus.
func serviceSubjects() []*subject {
	on := func(channel byte, name string) subject { return subject{name: name, channel: channel} }
	return []*subject{
		plain(on(gossipChannel, "gossip-transactions"), func(d *delivery) *gossipMessage {
			return &gossipMessage{Kind: kindTxs, Txs: [][]byte{d.transfer(gossipPayer)}}
		}),
		plain(on(gossipChannel, "gossip-have"), func(d *delivery) *gossipMessage { return d.hashList(kindHave) }),
		plain(on(gossipChannel, "gossip-want"), func(d *delivery) *gossipMessage { return d.hashList(kindWant) }),
		plain(on(gossipChannel, "gossip-greeting"), func(*delivery) *gossipMessage { return &gossipMessage{Kind: kindGreet} }),

		plain(on(syncChannel, "sync-message"), func(d *delivery) *bcproto.Message { return d.status().Wrap().(*bcproto.Message) }),
		plain(on(syncChannel, "status-request"), func(*delivery) *bcproto.StatusRequest { return &bcproto.StatusRequest{} }),
		plain(on(syncChannel, "status"), (*delivery).status),
		plain(subject{name: "joining-status", channel: syncChannel, joining: true}, (*delivery).status),
		plain(on(syncChannel, "block-request"), func(d *delivery) *bcproto.BlockRequest { return &bcproto.BlockRequest{Height: d.height() - 1} }),
		plain(on(headersChannel, "headers-request"), func(d *delivery) *headers.Message { return &headers.Message{Below: d.contested} }),

		plain(on(snapshotChannel, "snapshot-message"), func(*delivery) *ssproto.Message { return new(ssproto.SnapshotsRequest).Wrap().(*ssproto.Message) }),
		plain(on(snapshotChannel, "snapshots-request"), func(*delivery) *ssproto.SnapshotsRequest { return &ssproto.SnapshotsRequest{} }),
		plain(on(snapshotChannel, "unrequested-offer"), func(d *delivery) *ssproto.SnapshotsResponse { return offerOf(d.Snapshot.Manifest) }),
		inTurn[ssproto.ChunkRequest]("chunk-request", chunkChannel, false, func(d *delivery) { // only one validator has the snapshot
			d.send(chunkChannel, changed(d, &ssproto.ChunkRequest{Height: uint64(d.Snapshot.Height), Format: snapshot.Format}))
			d.proposeValidBlock()
		}),
		plain(on(chunkChannel, "unrequested-chunk"), func(d *delivery) *ssproto.ChunkResponse {
			return &ssproto.ChunkResponse{Height: uint64(d.Snapshot.Height), Format: snapshot.Format, Chunk: []byte{1}}
		}),

		plain(on(keepaliveChannel, "keepalive"), (*delivery).keepalive),
		scripted[keepalive.Status](subject{name: "keepalive-of-many-nodes", route: Turn, channel: keepaliveChannel}, (*delivery).outnumber),
		plain(on(presenceChannel, "presence-message"), func(*delivery) *gogotypes.BytesValue { return &gogotypes.BytesValue{Value: []byte{1}} }),
		plain(on(presenceChannel, "presence"), func(d *delivery) *presenceReport { return &presenceReport{1, []presenceEntry{{Address: d.address}}} }),
		plain(on(signerChannel, "latest-vote-request"), func(d *delivery) *voteRequest { return &voteRequest{kindRequest, d.address} }),
		scripted[voteResponse](subject{name: "latest-vote", route: Peer, channel: signerChannel, answers: true}, (*delivery).answerLatestVote),
	}
}

func (d *delivery) hashList(kind byte) *gossipMessage {
	hash := crypto.Keccak256(d.Transfer(steadyPayer, d.paid-1))
	return &gossipMessage{Kind: kind, Hashes: [][]byte{hash[:]}}
}

func (d *delivery) status() *bcproto.StatusResponse {
	return &bcproto.StatusResponse{Base: 1, Height: d.state.LastBlockHeight}
}

func (d *delivery) keepalive() *keepalive.Status {
	return &keepalive.Status{Height: uint64(d.state.LastBlockHeight), Time: time.Now().UnixMilli()}
}

// outnumber reports one status from more nodes than the honest members have.
func (d *delivery) outnumber() error {
	for range validatorCount {
		if err := d.open(d.target); err != nil {
			return err
		}
	}
	d.send(stateChannel, d.roundStep())
	d.send(keepaliveChannel, changed(d, d.keepalive()))
	d.proposeValidBlock()
	return nil
}

// answerLatestVote answers a validator with one of its own votes.
func (d *delivery) answerLatestVote() error {
	request, err := d.links[0].receive(d.ctx, signerChannel)
	if err != nil {
		return err
	}
	index, _ := d.founders.GetByAddress(request[1:])
	vote := *d.honestVotes(d.contested, precommits)[int(index)]
	d.send(signerChannel, changed(d, &voteResponse{kindResponse, &vote}))
	return nil
}

// historySubjects are the messages with which a validator compares its history with a peer's.
func historySubjects() []*subject {
	return []*subject{
		plain(subject{name: "history-request", channel: historyChannel}, func(d *delivery) *historyRequest {
			return &historyRequest{kindRequest, d.height() - 1}
		}),
		scripted[historyResponse](subject{name: "history", route: Peer, channel: historyChannel, answers: true}, (*delivery).answerHistory),
	}
}

func (d *delivery) blockResponse(height int64) *bcproto.BlockResponse {
	return &bcproto.BlockResponse{Block: must(d.blocks[height].ToProto())}
}

func (d *delivery) answerHistory() error {
	if _, err := d.links[0].receive(d.ctx, historyChannel); err != nil {
		return err
	}
	d.answered.Store(true)
	commit := d.signedHeader(d.contested).Commit
	commit.Signatures[d.own] = d.ownSignature(time.Now())
	d.send(historyChannel, changed(d, &historyResponse{kindResponse, d.contested, commit}))
	d.send(historyChannel, &historyResponse{Kind: kindResponse}) // ends the comparison if the case was ignored
	return nil
}

// connectionSubjects are the handshake, and a packet with a consensus message on each channel.
func connectionSubjects() []*subject {
	all := []*subject{
		scripted[tmp2p.DefaultNodeInfo](subject{name: "handshake", route: Peer, dials: true}, func(d *delivery) error {
			return d.shakeHands(func(info *tmp2p.DefaultNodeInfo) { changed(d, info) })
		}),
		scripted[comet.Release](subject{name: "release", route: Peer, dials: true}, func(d *delivery) error {
			release := must(json.Marshal(struct {
				*comet.Release
				AnyRound bool `json:"anyRound"`
			}{changed(d, &comet.Release{Version: "0.8.0", Protocols: []uint64{1, 2}}), true}))
			return d.shakeHands(func(info *tmp2p.DefaultNodeInfo) { info.Other.RPCAddress = string(release) })
		}),
	}
	for _, channel := range allChannels {
		all = append(all, scripted[tmp2p.PacketMsg](subject{name: fmt.Sprintf("packet-%x", channel), route: Peer, refused: true}, func(d *delivery) error {
			p := changed(d, &tmp2p.PacketMsg{ChannelID: int32(channel), EOF: true, Data: marshal(d.roundStep())})
			d.links[0].write(appendPacket(nil, p))
			return nil
		}))
	}
	return all
}

// shakeHands connects with a changed handshake. It first finds a key that the validator accepts.
func (d *delivery) shakeHands(change func(*tmp2p.DefaultNodeInfo)) error {
	probe, _, err := d.connect(d.ctx, d.target, d.nextKey, allChannels, declineRequests)
	if err != nil {
		return err
	}
	probe.send(0xff, &gossipMessage{}) // the validator closes a connection that uses an unknown channel
	<-probe.closed
	time.Sleep(retryDelay) // and then removes the peer
	info := d.nodeInfo(probe.key, allChannels)
	change(info)
	l, err := dial(d.target, probe.key, info, declineRequests)
	if err != nil {
		return errMissed
	}
	if !slices.Contains(info.Channels, syncChannel) { // the validator cannot confirm, but reads in order
		l.send(0xff, &gossipMessage{})
	}
	if d.links = append(d.links, l); d.IsControl() {
		return l.confirm(d.ctx)
	}
	return nil
}
