package sweep

import (
	"bytes"
	"reflect"
	"slices"
	"time"

	"github.com/cometbft/cometbft/crypto/merkle"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtbits "github.com/cometbft/cometbft/proto/tendermint/libs/bits"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
)

// seal recomputes the fields that depend on others: hashes, sizes, the block's time and the member's signatures. After each
// step, it calls `restore` to undo any change to the field under test.
func (m *Member) seal(message any, restore func()) {
	visit(reflect.ValueOf(message), func(part any) {
		for _, step := range m.sealingSteps(part) {
			attempt(step)
			restore()
		}
	})
}

// attempt skips the rest of a step that panics, because a malformed message may have no hash or no bytes to sign.
func attempt(step func()) {
	defer func() { _ = recover() }()
	step()
}

func (m *Member) sealingSteps(part any) []func() {
	switch p := part.(type) {
	case *cmtproto.Vote:
		return []func(){func() { m.signVote(p) }}
	case *cmtproto.Proposal:
		return []func(){func() { p.Signature = must(m.Key.Sign(types.ProposalSignBytes(m.Genesis.ChainID, p))) }}
	case *cmtproto.Commit:
		return []func(){func() { m.signCommit(p) }}
	case *cmtproto.Block:
		return []func(){
			func() { p.Header.DataHash = types.ToTxs(p.Data.Txs).Hash() },
			func() { p.Header.EvidenceHash = evidenceHash(p.Evidence) },
			func() { p.Header.LastCommitHash = uncheckedCommit(p.LastCommit).Hash() },
			func() { p.Header.Time = m.medianTime(uncheckedCommit(p.LastCommit)) },
		}
	case *cmtproto.SignedHeader:
		return []func(){func() { p.Commit.BlockID.Hash = headerHash(p.Header) }, func() { m.signCommit(p.Commit) }}
	case *cmtproto.LightBlock:
		return append([]func(){func() { p.SignedHeader.Header.ValidatorsHash = validatorsHash(p.ValidatorSet) }}, m.sealingSteps(p.SignedHeader)...)
	case *cmtbits.BitArray:
		return []func(){func() { p.Elems = make([]uint64, (min(p.Bits, maxLength)+63)/64) }}
	case *cmtcons.NewValidBlock:
		return []func(){func() { p.BlockPartSetHeader.Total = uint32(p.BlockParts.Bits) }}
	}
	return nil
}

func (m *Member) medianTime(c *types.Commit) time.Time {
	if m.state.Version.Consensus.App < ledger.ProtocolGrowthLimit {
		return must(sm.MedianTimeLegacy(c, m.state.LastValidators))
	}
	return must(sm.MedianTime(c, m.state.LastValidators))
}

// signVote leaves the signature of another validator unchanged.
func (m *Member) signVote(v *cmtproto.Vote) {
	if bytes.Equal(v.ValidatorAddress, m.address) {
		v.Signature = must(m.Key.Sign(types.VoteSignBytes(m.Genesis.ChainID, v)))
	}
}

func (m *Member) signCommit(c *cmtproto.Commit) {
	for i, s := range c.Signatures[:min(len(c.Signatures), 2*validatorCount)] {
		v := cmtproto.Vote{
			Type:             cmtproto.PrecommitType,
			Height:           c.Height,
			Round:            c.Round,
			Timestamp:        s.Timestamp,
			ValidatorAddress: s.ValidatorAddress,
			Signature:        s.Signature,
		}
		if s.BlockIdFlag == cmtproto.BlockIDFlagCommit {
			v.BlockID = c.BlockID
		}
		m.signVote(&v)
		c.Signatures[i].Signature = v.Signature
	}
}

// ownSignature returns the member's unsigned entry for a commit.
func (m *Member) ownSignature(at time.Time) cmtproto.CommitSig {
	return cmtproto.CommitSig{BlockIdFlag: cmtproto.BlockIDFlagCommit, ValidatorAddress: m.address, Timestamp: at}
}

func uncheckedCommit(c *cmtproto.Commit) *types.Commit {
	out := &types.Commit{Height: c.Height, Round: c.Round, Signatures: make([]types.CommitSig, len(c.Signatures))}
	for i, s := range c.Signatures {
		_ = out.Signatures[i].FromProto(s) // it copies before it validates
	}
	return out
}

// headerHash returns a well-formed hash even if the header has none.
func headerHash(h *cmtproto.Header) []byte {
	header, _ := types.HeaderFromProto(h) // it copies before it validates
	if hash := header.Hash(); hash != nil {
		return hash
	}
	return otherBlock(1).Hash
}

func evidenceHash(list cmtproto.EvidenceList) []byte {
	var pieces types.EvidenceList
	for e := range slices.Values(list.Evidence) {
		piece, _ := types.EvidenceFromProto(&e) // it copies before it validates
		pieces = append(pieces, piece)
	}
	return pieces.Hash()
}

func validatorsHash(set *cmtproto.ValidatorSet) []byte {
	var leaves [][]byte
	for _, v := range set.Validators {
		leaves = append(leaves, marshal(&cmtproto.SimpleValidator{PubKey: &v.PubKey, VotingPower: v.VotingPower}))
	}
	return merkle.HashFromByteSlices(leaves)
}
