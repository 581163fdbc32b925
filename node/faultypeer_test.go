//go:build long

package node

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cometbft/cometbft/blocksync"
	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cometcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/libs/bits"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/statesync"
	"github.com/cometbft/cometbft/types"
	"github.com/cometbft/cometbft/version"
	"github.com/cosmos/gogoproto/proto"
	gogotypes "github.com/cosmos/gogoproto/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/presence"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/internal/reactor"
	"github.com/tallystick/tallystick/node/peers/headers"
	"github.com/tallystick/tallystick/node/peers/keepalive"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/fork"
)

// faultyPeer simulates validators 1 to 3 of a network in which only validator 0 is a real node. It connects over the peer
// protocol with member 1's node key, and can send faulty proposals and a quorum of votes for them. The node's propose and
// prevote timeouts are an hour, so the test controls the order of events.
type faultyPeer struct {
	*testnet
	keys map[string]cometcrypto.PrivKey // by consensus address
	peer p2p.Peer
	// sent holds the part set hashes of the blocks already sent to the node. A block is sent again only if the node
	// requests it.
	sent      sync.Map
	requested atomic.Bool // the node has requested a block on the block sync channel
	// serve, if set, answers the node's block requests to the given member. It returns nil to send no response.
	serve func(member int, height int64) proto.Message
	// announcement, if set, replaces the abilities that the handshake announces.
	announcement string
}

func newFaultyPeer(t *testing.T) *faultyPeer {
	f := newStoppedFaultyPeer(t)
	f.connect()
	return f
}

func newStoppedFaultyPeer(t *testing.T) *faultyPeer {
	return newStoppedFaultyPeerAt(t, ledger.Protocol)
}

func newStoppedFaultyPeerAt(t *testing.T, protocol uint64) *faultyPeer {
	t.Parallel()
	f := &faultyPeer{testnet: newTestnetAt(t, 4, protocol), keys: map[string]cometcrypto.PrivKey{}}
	f.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.Explorer.Listen, c.P2P.Peers = "", nil
		c.Consensus.TimeoutPrecommit, c.Consensus.TimeoutPrecommitDelta = 10*time.Millisecond, time.Millisecond
		c.Comet = map[string]any{"consensus": map[string]any{"timeout_propose": "1h", "timeout_prevote": "1h"}}
	}
	for i := 1; i < 4; i++ {
		key, err := nodehome.ReadValidatorKey(f.files.Home(i))
		f.must(err)
		f.keys[string(key.Address)] = key.PrivKey
	}
	return f
}

func (f *faultyPeer) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// peerReactor is the simulated peer's p2p reactor. It ignores all messages except requests for blocks and histories.
type peerReactor struct {
	p2p.BaseReactor
	f          *faultyPeer
	member     int
	validators [][]byte // the consensus addresses, including those of real nodes
}

func (r *peerReactor) Receive(e p2p.Envelope) {
	switch m := e.Message.(type) {
	case *cmtcons.NewValidBlock:
		var has bits.BitArray
		if has.FromProto(m.BlockParts); !has.IsFull() { // the node lacks some parts, so the block must be sent again
			r.f.sent.Delete(string(m.BlockPartSetHeader.Hash))
		}
	case *rawMessage:
		if e.ChannelID == fork.Channel { // the node holds back the peer's messages until it has this response
			e.Src.Send(p2p.Envelope{ChannelID: fork.Channel, Message: &rawMessage{data: []byte{2, 0, 0, 0, 0, 0, 0, 0, 0}}})
		}
	case *bcproto.BlockRequest:
		r.f.requested.Store(true)
		if r.f.serve != nil {
			if response := r.f.serve(r.member, m.Height); response != nil {
				e.Src.Send(p2p.Envelope{ChannelID: e.ChannelID, Message: response})
			}
		}
	}
}

// AddPeer reports that every validator is reachable, so that the node waits for each proposal and keeps gossiping.
// Repeating the report keeps the connection alive.
func (r *peerReactor) AddPeer(p p2p.Peer) {
	const format, hops = 1, 2
	report := []byte{format}
	for _, address := range slices.SortedFunc(slices.Values(r.validators), bytes.Compare) {
		report = append(append(report, address...), hops)
	}
	go func() {
		for tick := time.Tick(200 * time.Millisecond); p.IsRunning(); <-tick {
			p.TrySend(p2p.Envelope{ChannelID: presence.Channel, Message: &gogotypes.BytesValue{Value: report}})
		}
	}()
}

// rawMessage is a message that the simulated peer does not decode.
type rawMessage struct {
	reactor.Custom
	data []byte
}

func (m *rawMessage) Reset()                   { m.data = nil }
func (m *rawMessage) String() string           { return fmt.Sprintf("%x", m.data) }
func (m *rawMessage) Marshal() ([]byte, error) { return m.data, nil }
func (m *rawMessage) Unmarshal([]byte) error   { return nil }

func (*peerReactor) GetChannels() (channels []*p2p.ChannelDescriptor) {
	for id, message := range map[byte]proto.Message{
		consensus.StateChannel: &cmtcons.Message{}, consensus.DataChannel: &cmtcons.Message{}, consensus.VoteChannel: &cmtcons.Message{},
		evidence.EvidenceChannel: &cmtproto.EvidenceList{}, blocksync.BlocksyncChannel: &bcproto.Message{},
		consensus.VoteSetBitsChannel: &rawMessage{}, mempool.MempoolChannel: &rawMessage{},
		statesync.SnapshotChannel: &rawMessage{}, statesync.ChunkChannel: &rawMessage{},
		keepalive.Channel: &rawMessage{}, headers.Channel: &rawMessage{}, fork.Channel: &rawMessage{}, presence.Channel: &rawMessage{},
	} {
		channels = append(channels, &p2p.ChannelDescriptor{ID: id, Priority: 1, SendQueueCapacity: 1000, MessageType: message})
	}
	return channels
}

// connect starts the node, connects to it, and waits until it has left block sync.
func (f *faultyPeer) connect() {
	f.t.Helper()
	node := f.start(0)
	f.peer = f.dial(1)
	f.send(blocksync.BlocksyncChannel, &bcproto.StatusResponse{})
	f.until("consensus starts", func() bool { return !node.engine.Syncing() && f.round().Step > cstypes.RoundStepNewHeight })
}

// dial connects to node 0, using the given member's node key.
func (f *faultyPeer) dial(member int) p2p.Peer {
	f.t.Helper()
	return f.dialNode(0, member)
}

// dialNode is like dial, for any running node.
func (f *faultyPeer) dialNode(target, member int) p2p.Peer {
	f.t.Helper()
	node := f.nodes[target]
	key, err := nodehome.ReadNodeKey(f.files.Home(member))
	f.must(err)
	info := p2p.DefaultNodeInfo{
		ProtocolVersion: p2p.NewProtocolVersion(version.P2PProtocol, version.BlockProtocol, ledger.Protocol),
		DefaultNodeID:   key.ID(), ListenAddr: f.configuration(member).P2P.Listen, Network: node.Network().ID, Moniker: "faulty",
		Other: p2p.DefaultNodeInfoOther{RPCAddress: cmp.Or(f.announcement, `{"anyRound":true}`)},
	}
	r := &peerReactor{f: f, member: member}
	for _, v := range node.data.Genesis.Founders().Validators {
		r.validators = append(r.validators, v.Address)
	}
	r.BaseReactor = *p2p.NewBaseReactor("Faulty", r)
	for _, channel := range r.GetChannels() {
		info.Channels = append(info.Channels, channel.ID)
	}
	settings := cometconfig.DefaultP2PConfig()
	settings.MaxPacketMsgPayloadSize = 64 << 10
	settings.SendRate = 1 << 30
	settings.FlushThrottleTimeout = time.Millisecond
	sw := p2p.NewSwitch(settings, p2p.NewMultiplexTransport(info, *key, p2p.MConnConfig(settings)))
	sw.SetNodeInfo(info)
	sw.SetNodeKey(key)
	sw.AddReactor("FAULTY", r)
	f.must(sw.Start())
	f.t.Cleanup(func() { f.must(sw.Stop()) })
	address, err := p2p.NewNetAddressString(node.ID() + "@" + f.configuration(target).P2P.Listen)
	f.must(err)
	f.until("the peer connects", func() bool { return sw.DialPeerWithAddress(address) == nil })
	return sw.Peers().Get(address.ID)
}

func (f *faultyPeer) send(channel byte, message proto.Message) {
	f.t.Helper()
	if !f.peer.Send(p2p.Envelope{ChannelID: channel, Message: message}) {
		f.t.Fatalf("cannot send %T: the node has disconnected", message)
	}
}

// drain waits until the queued messages are sent, so that later messages on other channels cannot overtake them.
func (f *faultyPeer) drain() {
	f.until("the messages are sent", func() bool {
		return !slices.ContainsFunc(f.peer.Status().Channels, func(c conn.ChannelStatus) bool { return c.SendQueueSize > 0 })
	})
}

func (f *faultyPeer) round() *cstypes.RoundState { return f.nodes[0].engine.Consensus.GetRoundState() }

// await waits until the node's round state satisfies reached. It fails immediately if consensus panics.
func (f *faultyPeer) await(what string, reached func(*cstypes.RoundState) bool) {
	f.t.Helper()
	f.until(what, func() bool {
		if text := f.nodes[0].engine.Panic(); text != "" {
			f.t.Fatalf("consensus panicked before %s: %s", what, text)
		}
		return reached(f.round())
	})
}

// proposer returns the key of the proposer of a later round, or nil if that is the real validator.
func (f *faultyPeer) proposer(roundsAhead int32) cometcrypto.PrivKey {
	set := f.round().Validators
	for range roundsAhead {
		set = set.CopyIncrementProposerPriority(1)
	}
	return f.keys[string(set.GetProposer().Address)]
}

// takeTurn advances rounds until a simulated validator is the proposer.
func (f *faultyPeer) takeTurn() {
	f.t.Helper()
	for f.proposer(0) == nil {
		f.failRound()
	}
}

// failRound ends the current round without a block.
func (f *faultyPeer) failRound() {
	f.t.Helper()
	round := f.round().Round
	f.vote(cmtproto.PrecommitType, types.BlockID{})
	f.await("the next round starts", func(rs *cstypes.RoundState) bool { return rs.Round > round })
}

// signedVote returns a vote signed with the key of a simulated validator.
func (f *faultyPeer) signedVote(key cometcrypto.PrivKey, kind cmtproto.SignedMsgType, height int64, round int32, id types.BlockID) *types.Vote {
	index, _ := f.round().Validators.GetByAddress(key.PubKey().Address())
	vote := &types.Vote{
		Type:             kind,
		Height:           height,
		Round:            round,
		BlockID:          id,
		Timestamp:        time.Now().UTC(),
		ValidatorAddress: key.PubKey().Address(),
		ValidatorIndex:   index,
	}
	var err error
	vote.Signature, err = key.Sign(types.VoteSignBytes(f.nodes[0].Network().ID, vote.ToProto()))
	f.must(err)
	return vote
}

// vote sends a vote from each of the three simulated validators in the current round.
func (f *faultyPeer) vote(kind cmtproto.SignedMsgType, id types.BlockID) {
	f.t.Helper()
	f.voteIn(f.round().Round, kind, id)
}

func (f *faultyPeer) voteIn(round int32, kind cmtproto.SignedMsgType, id types.BlockID) {
	f.t.Helper()
	height := f.round().Height
	for _, key := range f.keys {
		f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: f.signedVote(key, kind, height, round, id).ToProto()})
	}
}

// encodedBlock is a serialized block, split into parts, with the resulting block ID.
type encodedBlock struct {
	id    types.BlockID
	parts *types.PartSet
}

// validBlock returns a block for the current height with the given evidence and no transactions. Its timestamp follows
// the rule of the latest protocol version.
func (f *faultyPeer) validBlock(pieces ...types.Evidence) *types.Block {
	rs, commit := f.round(), &types.Commit{}
	if rs.Height > 1 {
		commit = rs.LastCommit.MakeExtendedCommit(types.ABCIParams{}).ToCommit()
	}
	block, err := f.nodes[0].engine.Consensus.GetState().MakeBlock(rs.Height, nil, commit, pieces, rs.Validators.GetProposer().Address)
	f.must(err)
	return block
}

// encode returns the canonical encoding of a block, followed by the suffix.
func (f *faultyPeer) encode(block *types.Block, suffix ...byte) encodedBlock {
	hash := block.Hash()
	message, err := block.ToProto()
	f.must(err)
	data, err := message.Marshal()
	f.must(err)
	parts := types.NewPartSetFromData(append(data, suffix...), types.BlockPartSizeBytes)
	return encodedBlock{types.BlockID{Hash: hash, PartSetHeader: parts.Header()}, parts}
}

// proposal returns a proposal for b, signed by the current proposer. polRound is the round in which b got a prevote
// quorum, or -1.
func (f *faultyPeer) proposal(b encodedBlock, polRound int32) *types.Proposal {
	rs := f.round()
	proposal := types.NewProposal(rs.Height, rs.Round, polRound, b.id)
	var err error
	proposal.Signature, err = f.proposer(0).Sign(types.ProposalSignBytes(f.nodes[0].Network().ID, proposal.ToProto()))
	f.must(err)
	return proposal
}

func (f *faultyPeer) propose(b encodedBlock) {
	f.t.Helper()
	f.send(consensus.DataChannel, &cmtcons.Proposal{Proposal: *f.proposal(b, -1).ToProto()})
	f.sendParts(b)
}

func (f *faultyPeer) sendParts(b encodedBlock) {
	f.t.Helper()
	rs := f.round()
	f.sent.Store(string(b.parts.Hash()), true)
	for i := range int(b.parts.Total()) {
		part, err := b.parts.GetPart(i).ToProto()
		f.must(err)
		f.send(consensus.DataChannel, &cmtcons.BlockPart{Height: rs.Height, Round: rs.Round, Part: *part})
	}
}

// prevote waits for the node's prevote in the current round.
func (f *faultyPeer) prevote() types.BlockID {
	f.t.Helper()
	var vote *types.Vote
	f.await("the node prevotes", func(rs *cstypes.RoundState) bool {
		vote = rs.Votes.Prevotes(rs.Round).GetByAddress(f.nodes[0].engine.PubKey.Address())
		return vote != nil
	})
	return vote.BlockID
}

// decide precommits a block, supplies it if the node lacks it, and checks that the node stores exactly that block.
func (f *faultyPeer) decide(b encodedBlock) {
	f.t.Helper()
	height := f.round().Height
	f.vote(cmtproto.PrecommitType, b.id)
	f.await("the node commits", func(rs *cstypes.RoundState) bool {
		if _, sent := f.sent.Load(string(b.parts.Hash())); !sent && rs.Height == height && rs.Step == cstypes.RoundStepCommit {
			f.sendParts(b)
		}
		return rs.Height > height && rs.Step > cstypes.RoundStepNewHeight
	})
	chain := f.nodes[0].engine.Chain
	if stored := chain.LoadBlockMeta(height).BlockID; !stored.Equals(b.id) {
		f.t.Fatalf("the node stored block %s, want %s", stored, b.id)
	}
	if height > 1 && !bytes.Equal(f.marshal(chain.LoadBlockCommit(height-1).ToProto()), f.marshal(chain.LoadBlock(height).LastCommit.ToProto())) {
		f.t.Fatal("the node stored another last commit than the one in the block")
	}
}

func (f *faultyPeer) marshal(m proto.Message) []byte {
	data, err := proto.Marshal(m)
	f.must(err)
	return data
}

// commitValidBlock shows that the node still prevotes for a valid block and commits it.
func (f *faultyPeer) commitValidBlock() {
	f.t.Helper()
	f.takeTurn()
	b := f.encode(f.validBlock())
	f.propose(b)
	if got := f.prevote(); !got.Equals(b.id) {
		f.t.Fatalf("the node prevoted %s for the valid block %s", got, b.id)
	}
	f.decide(b)
}

// faults returns the node's count of rejected messages, by member.
func (f *faultyPeer) faults() map[string]float64 { return f.faultsAt(0) }

func (f *faultyPeer) faultsAt(node int) map[string]float64 {
	families, err := f.nodes[node].registry.Gather()
	f.must(err)
	counts := map[string]float64{}
	for _, family := range families {
		if family.GetName() == "tallystick_node_peer_faults_total" {
			for _, m := range family.Metric {
				counts[m.Label[0].GetValue()] = m.Counter.GetValue()
			}
		}
	}
	return counts
}

// peerMember is the member whose node key the peer uses.
const peerMember = "Devnet 2"

// proposingMember returns the name of the current proposer's member.
func (f *faultyPeer) proposingMember() string {
	for i, identity := range f.files.Identities {
		if bytes.Equal(identity.ConsensusKey, f.proposer(0).PubKey().Bytes()) {
			return fmt.Sprint("Devnet ", i+1)
		}
	}
	panic("the proposer is not a member")
}

// wantBlamed checks that the node's peer fault metric counts faults for the given member and for no other.
func (f *faultyPeer) wantBlamed(member string) {
	f.t.Helper()
	if counts := f.faults(); len(counts) != 1 || counts[member] == 0 {
		f.t.Fatalf("the node counted the faults %v, want only faults of %s", counts, member)
	}
}
