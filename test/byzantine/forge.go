package byzantine

import (
	"bytes"
	"time"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/crypto/tmhash"
	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
)

// This file creates the messages that random changes cannot, because they need the member's signature.

const lastConsensusChannel = consensus.VoteSetBitsChannel

// The actions that apply only to the member's blocks and to evidence.
const (
	ForgeBlock    Action = "forge block"
	ForgeEvidence Action = "forge evidence"
)

type round struct {
	height int64
	round  int32
}

// forgery is what the attack knows about consensus.
type forgery struct {
	blocks   map[int64]*cmtproto.Block // the first block that was proposed at each height, if it has one part
	latest   int64                     // the greatest height in blocks
	ownVote  *cmtproto.Vote
	variants map[round][]message // the forged proposal, parts and prevote that every peer gets
	prevoted map[round]bool      // the faulty node's own prevote has been sent
}

func newForgery() forgery {
	return forgery{blocks: map[int64]*cmtproto.Block{}, variants: map[round][]message{}, prevoted: map[round]bool{}}
}

func decodeConsensus(m message) *cmtcons.Message {
	var decoded cmtcons.Message
	if m.channel < consensus.StateChannel || m.channel > lastConsensusChannel || decoded.Unmarshal(m.data) != nil {
		return nil
	}
	return &decoded
}

func encode(channel byte, m proto.Message) message {
	if w, is := m.(p2p.Wrapper); is {
		m = w.Wrap()
	}
	data, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return message{channel, data}
}

func (a *Attack) isOwn(v *cmtproto.Vote) bool {
	return bytes.Equal(v.GetValidatorAddress(), a.member.Key.PubKey().Address())
}

// observe records blocks and the member's votes.
func (a *Attack) observe(m message) {
	decoded := decodeConsensus(m)
	if vote := decoded.GetVote().GetVote(); a.isOwn(vote) {
		a.ownVote = vote
	}
	if p := decoded.GetBlockPart(); p != nil && p.Part.Proof.Total == 1 && a.blocks[p.Height] == nil {
		if block := new(cmtproto.Block); block.Unmarshal(p.Part.Bytes) == nil {
			a.blocks[p.Height], a.latest = block, max(a.latest, p.Height)
		}
	}
}

func (a *Attack) sign(data []byte) []byte {
	signature, err := a.member.Key.Sign(data)
	if err != nil {
		panic(err)
	}
	return signature
}

func (a *Attack) signVote(v cmtproto.Vote) *cmtproto.Vote {
	v.Signature = a.sign(types.VoteSignBytes(a.member.ChainID, &v))
	return &v
}

// signAgain gives a mutated proposal a valid signature, and also a vote if the member equivocates.
func (a *Attack) signAgain(m message) (signed message) {
	signed = m
	defer func() { _ = recover() }() // the bytes to sign cannot be computed for some malformed messages
	switch decoded := decodeConsensus(m); {
	case decoded.GetProposal() != nil:
		p := decoded.GetProposal()
		p.Proposal.Signature = a.sign(types.ProposalSignBytes(a.member.ChainID, &p.Proposal))
		return encode(m.channel, p)
	case a.member.Equivocates && a.isOwn(decoded.GetVote().GetVote()):
		return encode(m.channel, &cmtcons.Vote{Vote: a.signVote(*decoded.GetVote().Vote)})
	}
	return m
}

// forge replaces the member's proposals with those of altered blocks. It returns m and false for other messages.
func (c *connection) forge(m message) (out []message, forged bool) {
	decoded := decodeConsensus(m)
	if p := decoded.GetProposal(); c.active && p != nil && p.Proposal.BlockID.PartSetHeader.Total == 1 && p.Proposal.PolRound < 0 &&
		c.member.Key.PubKey().VerifySignature(types.ProposalSignBytes(c.member.ChainID, &p.Proposal), p.Proposal.Signature) {
		c.held = &p.Proposal
		return nil, true
	}
	if p, held := decoded.GetBlockPart(), c.held; p != nil && held != nil && p.Height == held.Height && p.Round == held.Round {
		c.held = nil
		return c.variant(*held, p.Part.Bytes), true
	}
	if v := decoded.GetVote().GetVote(); c.isOwn(v) && v.Type == cmtproto.PrevoteType {
		at := round{v.Height, v.Round}
		if c.active && c.member.OnlyAlters != nil || c.variants[at] != nil {
			return nil, true // the forged prevote replaces it
		}
		c.prevoted[at] = true
	}
	return []message{m}, false
}

// variant returns the messages that propose an altered block. Usually every peer gets the same block, with a prevote for it.
func (a *Attack) variant(p cmtproto.Proposal, block []byte) (out []message) {
	at := round{p.Height, p.Round}
	shared := a.member.OnlyAlters != nil || a.random.IntN(3) > 0
	if shared && a.variants[at] != nil {
		return a.variants[at]
	}
	a.deeds[Deed{Kind{Channel: consensus.DataChannel}, ForgeBlock}]++
	block = a.alterBlock(block, p.Height)
	parts := types.NewPartSetFromData(block, types.BlockPartSizeBytes)
	id := types.BlockID{Hash: p.BlockID.Hash, PartSetHeader: parts.Header()}
	var decoded cmtproto.Block
	if len(block) < 1<<20 && decoded.Unmarshal(block) == nil {
		if header, err := types.HeaderFromProto(&decoded.Header); err == nil && header.Hash() != nil {
			id.Hash = header.Hash()
		}
	}
	p.BlockID = id.ToProto()
	p.Signature = a.sign(types.ProposalSignBytes(a.member.ChainID, &p))
	out = append(out, encode(consensus.DataChannel, &cmtcons.Proposal{Proposal: p}))
	for i := range int(parts.Total()) {
		part, _ := parts.GetPart(i).ToProto() // the part is not nil
		out = append(out, encode(consensus.DataChannel, &cmtcons.BlockPart{Height: p.Height, Round: p.Round, Part: *part}))
	}
	if a.ownVote != nil && (shared && !a.prevoted[at] || a.member.Equivocates) {
		out = append(out, encode(consensus.VoteChannel, &cmtcons.Vote{Vote: a.vote(cmtproto.PrevoteType, at, p.BlockID)}))
	}
	if shared {
		a.variants[at] = out
	}
	return out
}

func (a *Attack) vote(kind cmtproto.SignedMsgType, at round, id cmtproto.BlockID) *cmtproto.Vote {
	v := *a.ownVote
	v.Type = kind
	v.Height = at.height
	v.Round = at.round
	v.BlockID = id
	v.Timestamp = time.Now().UTC()
	return a.signVote(v)
}

// PadBlock returns a copy of an encoded block with an unknown field.
func PadBlock(block []byte) []byte {
	const unknownField = 15
	return append(bytes.Clone(block), bytesField(unknownField, []byte{0})...)
}

// alterBlock returns a changed copy of a block, or of the first block that was proposed at its height.
func (a *Attack) alterBlock(block []byte, height int64) []byte {
	const dataField = 2
	if a.member.OnlyAlters != nil {
		return a.member.OnlyAlters(block)
	}
	switch choice, first := a.random.IntN(10), a.blocks[height]; {
	case choice <= 1:
		return PadBlock(block)
	case choice <= 3 && first.GetLastCommit() != nil:
		altered, commit := *first, *first.LastCommit
		commit.Round++
		altered.LastCommit = &commit
		return encode(0, &altered).data
	case choice == 4: // empty transactions, which may also exceed the limit on parts
		return append(bytes.Clone(block), bytesField(dataField, bytes.Repeat(bytesField(1, nil), (1+a.random.IntN(4))<<20))...)
	case choice == 5:
		return pad(a.random, block)
	case choice <= 7:
		return append(mutate(a.random, block), bytesField(dataField, nil)...) // a block must not be empty
	}
	return block
}

// alteredEvidence returns evidence against the member itself, with a change that no signature covers.
func (a *Attack) alteredEvidence() []message {
	height := a.latest - 2
	block := a.blocks[height]
	if a.ownVote == nil || block == nil {
		return nil
	}
	a.deeds[Deed{Kind{Channel: evidence.EvidenceChannel}, ForgeEvidence}]++
	at, hash := round{height, 100 + a.random.Int32N(100)}, tmhash.Sum(nil)
	e := &cmtproto.DuplicateVoteEvidence{
		VoteA:            a.vote(cmtproto.PrecommitType, at, cmtproto.BlockID{}),
		VoteB:            a.vote(cmtproto.PrecommitType, at, cmtproto.BlockID{Hash: hash, PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: hash}}),
		TotalVotingPower: a.member.TotalPower, ValidatorPower: a.member.Power, Timestamp: block.Header.Time,
	}
	if a.random.IntN(2) == 0 {
		e.VoteB.ValidatorIndex += 1 + a.random.Int32N(1000)
	} else {
		e.VoteB.Extension, e.VoteB.ExtensionSignature = make([]byte, 1<<a.random.IntN(20)), []byte{1}
	}
	list := &cmtproto.EvidenceList{Evidence: []cmtproto.Evidence{{Sum: &cmtproto.Evidence_DuplicateVoteEvidence{DuplicateVoteEvidence: e}}}}
	return []message{encode(evidence.EvidenceChannel, list)}
}
