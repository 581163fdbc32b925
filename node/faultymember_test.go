//go:build long

package node

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cometcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/tallystick/tallystick/node/comet/wal"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// unknownField encodes a protobuf field of the given size, with a number that the block schema does not define.
func unknownField(size int) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, 15, protowire.BytesType), make([]byte, size))
}

// blockOf returns a block that is valid except for its transactions.
func (f *faultyPeer) blockOf(txs types.Txs) *types.Block {
	block := f.validBlock()
	block.Data = types.Data{Txs: txs}
	block.DataHash = block.Data.Hash()
	return block
}

// withLastCommitRound encodes the block with a wrong LastCommit.Round, which does not change the block's hash.
func (f *faultyPeer) withLastCommitRound(block *types.Block) encodedBlock {
	block.LastCommit.Round++
	defer func() { block.LastCommit.Round-- }()
	return f.encode(block)
}

// doubleSigning returns evidence that a validator signed two precommits in a round of height 1.
func (f *faultyPeer) doubleSigning(key cometcrypto.PrivKey, round int32) *types.DuplicateVoteEvidence {
	first := f.nodes[0].engine.Chain.LoadBlockMeta(1)
	e, err := types.NewDuplicateVoteEvidence(f.signedVote(key, cmtproto.PrecommitType, 1, round, first.BlockID),
		f.signedVote(key, cmtproto.PrecommitType, 1, round, types.BlockID{}), first.Header.Time, f.round().Validators)
	f.must(err)
	return e
}

// validators returns the private keys of the simulated validators, in the order of the validator set.
func (f *faultyPeer) validators() (keys []cometcrypto.PrivKey) {
	for _, v := range f.round().Validators.Validators {
		if key := f.keys[string(v.Address)]; key != nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// evidenceAlterations change the fields of evidence that no signature covers. VoteB is the vote for a block.
var evidenceAlterations = map[string]func(*types.DuplicateVoteEvidence){
	"an extension": func(e *types.DuplicateVoteEvidence) {
		e.VoteB.Extension, e.VoteB.ExtensionSignature = make([]byte, 100<<10), []byte{1}
	},
	"an extension signature": func(e *types.DuplicateVoteEvidence) { e.VoteB.ExtensionSignature = []byte{1} },
	"a wrong first index":    func(e *types.DuplicateVoteEvidence) { e.VoteA.ValidatorIndex++ },
	"a wrong second index":   func(e *types.DuplicateVoteEvidence) { e.VoteB.ValidatorIndex += 1000 },
}

// proposedEvidence advances rounds until the node is the proposer, and returns the evidence in its proposal.
func (f *faultyPeer) proposedEvidence() types.EvidenceList {
	f.t.Helper()
	return f.ownBlock().Evidence.Evidence
}

func (f *faultyPeer) sendEvidence(e types.Evidence) {
	f.t.Helper()
	message, err := types.EvidenceToProto(e)
	f.must(err)
	f.send(evidence.EvidenceChannel, &cmtproto.EvidenceList{Evidence: []cmtproto.Evidence{*message}})
}

// wantRejected proposes a block, and checks that the node prevotes nil and counts a fault against the proposer.
func (f *faultyPeer) wantRejected(what string, b encodedBlock) {
	f.t.Helper()
	member := f.proposingMember()
	before := f.faults()[member]
	f.propose(b)
	if id := f.prevote(); !id.IsZero() {
		f.t.Fatalf("the node prevoted for a block with %s", what)
	}
	if counts := f.faults(); counts[member] != before+1 {
		f.t.Fatalf("after a block of %s with %s, the node counted the faults %v", member, what, counts)
	}
}

func TestBlocksWithUnsignedBytesAreRejected(t *testing.T) {
	f := newFaultyPeer(t)
	reject := func(what string, block func() encodedBlock) {
		t.Helper()
		f.takeTurn()
		f.wantRejected(what, block())
		f.failRound()
	}
	reject("an unknown field", func() encodedBlock { return f.encode(f.validBlock(), unknownField(1)...) })
	// The two extra bytes encode a second, empty Data field.
	reject("a repeated field", func() encodedBlock { return f.encode(f.validBlock(), 0x12, 0) })
	reject("a last commit at height 1", func() encodedBlock { return f.withLastCommitRound(f.validBlock()) })
	f.commitValidBlock()

	for name, alter := range evidenceAlterations {
		e := f.doubleSigning(f.validators()[0], 0)
		alter(e)
		reject("evidence with "+name, func() encodedBlock { return f.encode(f.validBlock(e)) })
	}
	if pooled := f.proposedEvidence(); len(pooled) > 0 {
		t.Errorf("the node proposes %d pieces of evidence from rejected blocks", len(pooled))
	}
	f.commitValidBlock()
}

func TestBlockIsRejectedIfProposedAgainWithAnInvalidLastCommit(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	for f.proposer(0) == nil || f.proposer(1) == nil { // CometBFT caches only the first valid block of a height
		f.commitValidBlock()
	}
	block := f.validBlock()
	f.propose(f.encode(block))
	if id := f.prevote(); !block.HashesTo(id.Hash) {
		t.Fatal("the node rejected the valid block")
	}
	f.failRound()
	f.wantRejected("another round in its last commit", f.withLastCommitRound(block))
	f.failRound()
	f.commitValidBlock()
}

// Earlier releases vote for padded blocks and altered evidence. Once such a block has a quorum, the node must accept it
// or it would halt.
func TestFaultyBlocksAreAcceptedOnceTwoThirdsVoteForThem(t *testing.T) {
	f := newFaultyPeer(t)
	f.takeTurn()
	padded := f.encode(f.validBlock(), unknownField(1)...)
	f.wantRejected("an unknown field", padded)
	f.vote(cmtproto.PrevoteType, padded.id)
	f.await("the node locks", func(rs *cstypes.RoundState) bool { return rs.LockedBlock != nil })
	f.decide(padded)

	f.takeTurn()
	large := f.encode(f.validBlock(), unknownField(8<<20)...)
	f.vote(cmtproto.PrevoteType, large.id)
	f.await("the node expects the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlockParts != nil })
	f.sendParts(large)
	f.await("the node has the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlock != nil })
	f.decide(large)

	f.takeTurn()
	e := f.doubleSigning(f.validators()[0], 0)
	e.VoteA.ValidatorIndex++
	altered := f.encode(f.validBlock(e))
	f.vote(cmtproto.PrevoteType, altered.id)
	f.await("the node expects the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlockParts != nil })
	f.propose(altered)
	if id := f.prevote(); !id.Equals(altered.id) {
		t.Fatal("the node prevoted against a block that has a majority")
	}
	f.decide(altered)
}

// proposeLate proposes a different encoding of a block that already has a prevote quorum. It checks that the node does
// not lock on that encoding.
func (f *faultyPeer) proposeLate(variant encodedBlock) {
	f.t.Helper()
	if f.proposer(0) != nil { // nil means that the real node is the proposer
		f.propose(variant)
		f.drain()
	}
	rs := f.round()
	f.send(consensus.VoteChannel, &cmtcons.Vote{
		Vote: f.signedVote(f.validators()[0], cmtproto.PrecommitType, rs.Height, rs.Round+1, types.BlockID{}).ToProto(),
	})
	f.await("the node has processed the parts", func(now *cstypes.RoundState) bool { return !now.Votes.Precommits(rs.Round + 1).BitArray().IsEmpty() })
	if f.round().LockedBlock != nil {
		f.t.Fatal("the node is locked on its variant")
	}
}

// A faulty proposer sends the node one encoding of a block, while the other validators commit another with the same hash.
// The node must fetch and store the committed encoding.
func TestNodeStoresTheCommittedEncodingOfABlockWithTwoEncodings(t *testing.T) {
	locks := func(f *faultyPeer, b encodedBlock) {
		f.propose(b)
		f.vote(cmtproto.PrevoteType, b.id)
		f.await("the node locks", func(rs *cstypes.RoundState) bool { return rs.LockedBlock != nil })
		f.failRound()
	}
	for name, prepare := range map[string]func(f *faultyPeer, given, chosen encodedBlock){
		"before the precommits": func(f *faultyPeer, given, _ encodedBlock) {
			f.propose(given)
			f.prevote()
		},
		"before the prevotes": func(f *faultyPeer, given, chosen encodedBlock) {
			f.propose(given)
			f.prevote()
			f.vote(cmtproto.PrevoteType, chosen.id)
			f.await("the node precommits", func(rs *cstypes.RoundState) bool { return rs.ProposalBlockParts.HasHeader(chosen.id.PartSetHeader) })
			if rs := f.round(); rs.LockedBlock != nil || rs.ValidBlock != nil {
				f.t.Fatal("the node keeps its variant as the locked or valid block")
			}
		},
		"after prevotes from a later round": func(f *faultyPeer, given, chosen encodedBlock) {
			round := f.round().Round + 1
			f.voteIn(round, cmtproto.PrevoteType, chosen.id)
			f.await("the node skips a round", func(rs *cstypes.RoundState) bool { return rs.Round == round })
			f.proposeLate(given)
		},
		"locked, before prevotes from a later round": func(f *faultyPeer, given, chosen encodedBlock) {
			locks(f, given)
			round := f.round().Round + 1
			f.voteIn(round, cmtproto.PrevoteType, chosen.id)
			f.await("the node skips a round", func(rs *cstypes.RoundState) bool { return rs.Round == round })
			f.proposeLate(given)
		},
		"locked in an earlier round": func(f *faultyPeer, given, _ encodedBlock) { locks(f, given) },
		"locked, before the prevotes": func(f *faultyPeer, given, chosen encodedBlock) {
			locks(f, given)
			f.vote(cmtproto.PrevoteType, chosen.id)
			f.await("the node expects the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlockParts.HasHeader(chosen.id.PartSetHeader) })
			if f.round().LockedBlock != nil {
				f.t.Fatal("the node is still locked on its variant")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFaultyPeer(t)
			f.commitValidBlock()
			for f.proposer(0) == nil || f.proposer(1) == nil {
				f.failRound()
			}
			block := f.validBlock()
			given, chosen := f.encode(block), f.encode(block, unknownField(1)...)
			prepare(f, given, chosen)
			f.decide(chosen)
			f.commitValidBlock()
		})
	}
}

func (f *faultyPeer) walBytes() (total int64) {
	files, err := wal.Files(f.files.Home(0).ConsensusLogFile())
	f.must(err)
	for _, file := range files {
		info, err := os.Stat(file)
		f.must(err)
		total += info.Size()
	}
	return total
}

func TestOversizedMessagesDoNotReachTheWAL(t *testing.T) {
	f := newFaultyPeer(t)
	f.takeTurn()
	member, valid := f.proposingMember(), f.encode(f.validBlock())
	f.propose(f.encode(f.validBlock(), unknownField(8<<20)...))
	f.await("the node handles the proposal", func(rs *cstypes.RoundState) bool { return rs.Proposal != nil || len(f.faults()) > 0 })
	f.wantBlamed(member)

	vote := f.signedVote(f.validators()[0], cmtproto.PrecommitType, 1, f.round().Round, valid.id)
	vote.Extension, vote.ExtensionSignature = make([]byte, 900<<10), []byte{1}
	f.send(consensus.VoteChannel, &cmtcons.Vote{Vote: vote.ToProto()})
	f.drain()
	f.commitValidBlock()
	if size := f.walBytes(); size > 100<<10 {
		t.Errorf("the WAL has %d bytes", size)
	}
}

func TestProposalWithTooManyEmptyTransactionsIsRejectedBeforeDecoding(t *testing.T) {
	f := newFaultyPeer(t)
	f.takeTurn()
	f.propose(f.encode(f.blockOf(make(types.Txs, 100_000))))
	f.await("the node handles the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlock != nil || len(f.faults()) > 0 })
	if f.round().ProposalBlock != nil {
		t.Fatal("the node decoded the block")
	}
	f.wantBlamed(f.proposingMember())
	f.failRound()
	f.commitValidBlock()
}

// restartWithProposal stops the node, adds a proposal and votes to its WAL as an earlier release would, and starts it again.
func (f *faultyPeer) restartWithProposal(b encodedBlock, votes ...*types.Vote) {
	rs, own := f.round(), f.nodes[0].engine.PubKey.Address()
	messages := []consensus.Message{&consensus.ProposalMessage{Proposal: f.proposal(b, -1)}}
	for i := range int(b.parts.Total()) {
		messages = append(messages, &consensus.BlockPartMessage{Height: rs.Height, Round: rs.Round, Part: b.parts.GetPart(i)})
	}
	for _, vote := range votes {
		messages = append(messages, &consensus.VoteMessage{Vote: vote})
	}
	f.stop(0)
	log, err := consensus.NewWAL(f.files.Home(0).ConsensusLogFile())
	f.must(err)
	f.must(log.Start())
	for _, m := range messages {
		encoded, err := consensus.MsgToProto(m)
		f.must(err)
		info := &cmtcons.MsgInfo{Msg: *encoded.(p2p.Wrapper).Wrap().(*cmtcons.Message), PeerID: "peer"}
		if v, ok := m.(*consensus.VoteMessage); ok && bytes.Equal(v.Vote.ValidatorAddress, own) {
			info.PeerID = ""
		}
		record, err := consensus.WALFromProto(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: info}})
		f.must(err)
		f.must(log.Write(record))
	}
	f.must(log.Stop())
	log.Wait()
	f.connect()
}

func TestNodeStartsWithOversizedProposalInItsWAL(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	f.takeTurn()
	member := f.proposingMember()
	f.restartWithProposal(f.encode(f.validBlock(), unknownField(8<<20)...))
	f.await("the node replays the proposal", func(rs *cstypes.RoundState) bool { return rs.ProposalBlock != nil || len(f.faults()) > 0 })
	f.failRound()
	f.wantBlamed(member)
	f.commitValidBlock()
}

func TestUpgradedNodeKeepsItsLockOnAnOversizedBlock(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	f.takeTurn()
	own, err := nodehome.ReadValidatorKey(f.files.Home(0))
	f.must(err)
	rs, b := f.round(), f.encode(f.validBlock(), unknownField(8<<20)...)
	var votes []*types.Vote
	for _, key := range []cometcrypto.PrivKey{own.PrivKey, f.validators()[0], f.validators()[1]} {
		votes = append(votes, f.signedVote(key, cmtproto.PrevoteType, rs.Height, rs.Round, b.id))
	}
	f.restartWithProposal(b, append(votes, f.signedVote(own.PrivKey, cmtproto.PrecommitType, rs.Height, rs.Round, b.id))...)
	f.await("the node replays its precommit", func(now *cstypes.RoundState) bool {
		return now.Round == rs.Round && now.Votes.Precommits(rs.Round).GetByAddress(own.Address) != nil
	})
	if !f.round().LockedBlock.HashesTo(b.id.Hash) {
		t.Fatal("the node has lost its lock")
	}
}

// Validators on earlier releases can lock on an oversized block. If they propose it again with a prevote quorum, the node
// must vote for it.
func TestOversizedBlockIsAcceptedWhenProposedAgain(t *testing.T) {
	f := newFaultyPeer(t)
	for f.proposer(0) == nil || f.proposer(1) == nil || f.proposer(2) == nil {
		f.failRound()
	}
	first, b := f.round().Round, f.encode(f.validBlock(), unknownField(8<<20)...)
	proposeAgain := func() {
		f.failRound()
		f.send(consensus.DataChannel, &cmtcons.Proposal{Proposal: *f.proposal(b, first).ToProto()})
		f.sendParts(b)
		f.drain()
	}
	proposeAgain() // the node has not seen the prevote quorum yet
	f.voteIn(first, cmtproto.PrevoteType, b.id)
	proposeAgain()
	if id := f.prevote(); !id.Equals(b.id) {
		t.Fatal("the node prevoted against a block that has a majority")
	}
	if counts := f.faults(); len(counts) > 0 {
		t.Errorf("the node blames honest proposers: %v", counts)
	}
}

func TestRejectedBlockIsFetchedAgainIfAQuorumCommitsIt(t *testing.T) {
	f := newFaultyPeer(t)
	f.takeTurn()
	b := f.encode(f.validBlock(), bytes.Repeat([]byte{0x12, 0}, 100_000)...) // repeats the empty data field
	f.propose(b)
	f.await("the node handles the block", func(rs *cstypes.RoundState) bool { return rs.ProposalBlock != nil || len(f.faults()) > 0 })
	f.decide(b)
}

func TestAlteredEvidenceFromAPeerIsIgnored(t *testing.T) {
	f := newFaultyPeer(t)
	f.commitValidBlock()
	signer, other := f.validators()[0], f.validators()[1]
	for _, alter := range evidenceAlterations {
		e := f.doubleSigning(signer, 0)
		alter(e)
		f.sendEvidence(e)
	}
	var want types.EvidenceList
	for round := range int32(6) {
		e := f.doubleSigning(signer, round)
		if f.sendEvidence(e); round < 4 { // the pool keeps at most four pieces of evidence per validator
			want = append(want, e)
		}
	}
	last := f.doubleSigning(other, 0)
	f.sendEvidence(last)
	want = append(want, last)

	var proposed types.EvidenceList
	for turn := 0; !proposed.Has(last); turn++ {
		if proposed = f.proposedEvidence(); turn == 100 {
			t.Fatal("the node does not propose the genuine evidence")
		}
	}
	if len(proposed) != len(want) || slices.ContainsFunc(want, func(e types.Evidence) bool { return !proposed.Has(e) }) {
		t.Errorf("the node proposes the evidence\n%v\nwant\n%v", proposed, want)
	}
	f.wantBlamed(peerMember)
}
