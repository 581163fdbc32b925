package signer

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cometbft/cometbft/crypto"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/wal"
)

// ownHistory is what the WAL shows about a validator.
type ownHistory struct {
	newest *signedVote // the latest message that the validator signed, or nil
	ended  int64       // the highest end-of-height marker
	// incomplete is the highest height at which damage precedes one of the validator's precommits. Consensus may be
	// unable to rebuild the validator's lock from the remaining records of that height.
	incomplete int64
}

// readOwnHistory searches the WAL for the messages that were signed with key. The search stops at a file that has a
// marker at or below height, because committed heights are never signed again.
func readOwnHistory(head, chainID string, key crypto.PubKey, height int64) (h ownHistory, err error) {
	files, err := wal.Files(head)
	if err != nil {
		return h, fmt.Errorf("read the consensus WAL: %w", err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return h, fmt.Errorf("read the consensus WAL: %w", err)
		}
		found := ownRecords{chainID: chainID, key: key, address: key.Address()}
		wal.Each(data, found.visit, func() { found.damaged = true })
		h = ownHistory{found.newest(), max(h.ended, found.ended), max(h.incomplete, found.incomplete)}
		if h.newest != nil || found.ended > 0 && found.ended <= height {
			break
		}
	}
	return h, nil
}

// VotesInWAL returns the votes of all validators in the WAL whose current file is `head`.
func VotesInWAL(head string) (votes []*cmtproto.Vote, err error) {
	files, err := wal.Files(head)
	for _, file := range files {
		data, failed := os.ReadFile(file)
		err = errors.Join(err, failed)
		wal.EachIntact(data, func(message *cmtcons.WALMessage) {
			if m := message.GetMsgInfo().GetMsg(); m.GetVote() != nil {
				votes = append(votes, m.GetVote().Vote)
			}
		})
	}
	return votes, err
}

// ownRecords collects the WAL messages that a key may have signed. Peers' messages are logged before
// validation, and bytes inside a torn record can look like a record themselves, so only a valid signature
// identifies a message as this validator's.
type ownRecords struct {
	chainID string
	key     crypto.PubKey
	address types.Address

	found      []signedVote
	ended      int64 // the highest end-of-height marker
	damaged    bool  // since the last marker
	incomplete int64 // see ownHistory
}

func (o *ownRecords) visit(message *cmtcons.WALMessage) {
	if end := message.GetEndHeight(); end != nil {
		o.ended, o.damaged = max(o.ended, end.Height), false
	}
	info := message.GetMsgInfo()
	if info == nil || info.PeerID != "" { // received from a peer
		return
	}
	if m := info.Msg.GetVote(); m != nil && m.Vote != nil && bytes.Equal(m.Vote.ValidatorAddress, o.address) {
		o.found = append(o.found, signedVote{signed{VoteHRS(m.Vote), m.Vote.Signature}, types.VoteSignBytes(o.chainID, m.Vote)})
		if vote := o.found[len(o.found)-1]; o.damaged && m.Vote.Type == cmtproto.PrecommitType && o.key.VerifySignature(vote.bytes, vote.signature) {
			o.incomplete = max(o.incomplete, m.Vote.Height)
		}
	}
	if m := info.Msg.GetProposal(); m != nil { // a proposal does not name its key, which may since have been rotated
		o.found = append(o.found, signedVote{signed{ProposalHRS(&m.Proposal), m.Proposal.Signature}, types.ProposalSignBytes(o.chainID, &m.Proposal)})
	}
}

// newest returns the latest message with a valid signature by the key, or nil.
func (o *ownRecords) newest() *signedVote {
	slices.SortStableFunc(o.found, func(a, b signedVote) int { return b.at.Compare(a.at) })
	for i := range o.found {
		if candidate := &o.found[i]; o.key.VerifySignature(candidate.bytes, candidate.signature) {
			return candidate
		}
	}
	return nil
}
