package signer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cometbft/cometbft/crypto"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/comet/wal"
)

// ownHistory is what the WAL shows about a validator.
type ownHistory struct {
	newest  *signedVote // the latest message that the validator signed, or nil
	ended   int64       // the highest end-of-height marker
	trimmed bool        // older files have been deleted
	damage  walDamage
}

// readOwnHistory searches the WAL for the messages that were signed with key. The search stops at a file that has a
// marker at or below height, because committed heights are never signed again.
func readOwnHistory(head, chainID string, key crypto.PubKey, height int64) (h ownHistory, err error) {
	files, err := wal.Files(head)
	if err == nil {
		h.trimmed, err = wal.Trimmed(head)
	}
	if err != nil {
		return h, fmt.Errorf("read the consensus WAL: %w", err)
	}
	own, damaged := ownRecords{chainID: chainID, key: key, address: key.Address()}, false
	for i, file := range files {
		found := own
		if err := wal.Scan(file, func(m *cmtcons.WALMessage, _ bool) { found.visit(m) }, func() { damaged = true }); err != nil {
			return h, fmt.Errorf("read the consensus WAL: %w", err)
		}
		h.newest, h.ended = cmp.Or(h.newest, found.newest()), max(h.ended, found.ended)
		if found.ended > 0 && (h.newest != nil || found.ended <= height) {
			files = files[:i+1]
			break
		}
	}
	if damaged {
		h.damage, err = readDamage(files, own)
	}
	return h, err
}

// syncWALDir syncs the WAL's directory if CometBFT may have started a new file. A power loss could otherwise remove
// that file, which has the messages that the next signature is based on. The caller must hold mu.
func (s *Signer) syncWALDir() error {
	head, err := os.Stat(s.walHead)
	// After a long time, a new file can have the inode number of a deleted one.
	if err == nil && os.SameFile(head, s.synced) && head.ModTime().Sub(s.synced.ModTime()) < time.Minute {
		return nil
	}
	if err := atomicfile.SyncDir(filepath.Dir(s.walHead)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("sync the consensus WAL: %w", err)
	}
	s.synced = head
	return nil
}

// VotesInWAL returns the votes of all validators in the WAL whose current file is `head`.
func VotesInWAL(head string) (votes []*cmtproto.Vote, err error) {
	files, err := wal.Files(head)
	for _, file := range files {
		err = errors.Join(err, wal.Scan(file, func(message *cmtcons.WALMessage, _ bool) {
			if m := message.GetMsgInfo().GetMsg(); m.GetVote() != nil {
				votes = append(votes, m.GetVote().Vote)
			}
		}, nil))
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

	found []signedVote
	ended int64 // the highest end-of-height marker
}

func (o *ownRecords) visit(message *cmtcons.WALMessage) {
	o.ended = max(o.ended, message.GetEndHeight().GetHeight())
	if candidate := o.candidate(message); candidate != nil {
		o.found = append(o.found, *candidate)
	}
}

// candidate returns a record's vote or proposal if the key may have signed it, or nil. It does not verify the signature.
func (o *ownRecords) candidate(message *cmtcons.WALMessage) *signedVote {
	info := message.GetMsgInfo()
	if info == nil || info.PeerID != "" { // received from a peer
		return nil
	}
	if v := info.Msg.GetVote().GetVote(); v != nil && bytes.Equal(v.ValidatorAddress, o.address) && wellFormed(v.BlockID) {
		return &signedVote{signed{VoteHRS(v), v.Signature}, types.VoteSignBytes(o.chainID, v)}
	}
	if m := info.Msg.GetProposal(); m != nil && wellFormed(m.Proposal.BlockID) { // a proposal does not name its key, which may since have been rotated
		return &signedVote{signed{ProposalHRS(&m.Proposal), m.Proposal.Signature}, types.ProposalSignBytes(o.chainID, &m.Proposal)}
	}
	return nil
}

// wellFormed reports whether CometBFT can compute the sign bytes of a message with the block ID, without a panic.
func wellFormed(id cmtproto.BlockID) bool {
	_, err := types.BlockIDFromProto(&id)
	return err == nil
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
