package fork

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/wal"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// CleanWAL lets a node start even if its consensus WAL contains a block of another history. The `head` argument
// is the WAL's current file, which consensus must not have open.
//
// CleanWAL looks for a block at the next height whose parent is not the node's latest block, and for which
// more than two thirds of the voting power voted. It stores the evidence, and then removes the votes for that
// block that came from peers, first from the lock record and then from the WAL.
// The node can never have been locked on such a block, and the node's own WAL
// records are kept, so double-sign protection is unaffected. An interrupted call can be repeated.
func (g *Guard) CleanWAL(head string) error {
	parent := g.commit(g.options.Blocks.Height())
	if parent == nil {
		return nil
	}
	files, suspect, err := recentFiles(head, parent)
	if err != nil {
		return fmt.Errorf("read the consensus WAL: %w", err)
	}
	if !suspect {
		return nil
	}
	validators, err := g.options.Validators(parent.Height + 1)
	if err != nil {
		return fmt.Errorf("check the consensus WAL: %w", err)
	}
	search := quorumSearch{files, g.options.ChainID, parent, validators}
	blocks, err := search.foreignBlocks()
	if err != nil {
		return fmt.Errorf("read the consensus WAL: %w", err)
	}
	for _, block := range blocks {
		peer, votes, err := search.votes(block.quorum)
		if err != nil {
			return fmt.Errorf("read the consensus WAL: %w", err)
		}
		c := Conflict{
			Peer: peer, Detected: time.Now().UTC(), Height: parent.Height, LocalHash: parent.BlockID.Hash,
			PeerHash: block.header.LastBlockID.Hash, LocalCommit: parent, PeerChild: &block.header, PeerVotes: votes,
		}
		if err := SaveConflict(g.options.ConflictsDir, c); err != nil {
			return fmt.Errorf("store evidence of a conflicting history: %w", err)
		}
		if err := signer.DiscardRecordedVotes(g.options.LockFile, block.header.Hash()); err != nil {
			return err
		}
		if err := block.removeVotes(files); err != nil {
			return fmt.Errorf("remove a conflicting history from the consensus WAL: %w", err)
		}
		g.options.Log.Error("the validators have signed two conflicting histories; "+
			"the votes for the history that this node does not have were removed from the consensus WAL; "+runbook,
			"conflict", c.String(), "evidence", g.options.ConflictsDir)
	}
	return nil
}

// walFiles are paths of WAL files, newest first. Checksums are ignored, because only signatures are trusted.
type walFiles []string

func (files walFiles) each(visit func(*cmtcons.WALMessage)) error {
	for _, path := range files {
		if err := wal.ScanUnchecked(path, visit); err != nil {
			return err
		}
	}
	return nil
}

// recentFiles lists the WAL's files down to the first that contains the end-of-height marker of a committed height.
// It also reports whether they contain the header of a foreign block, which may be forged.
func recentFiles(head string, parent *types.Commit) (files walFiles, suspect bool, err error) {
	paths, err := wal.Files(head)
	for i, ended := 0, false; err == nil && !ended && i < len(paths); i++ {
		err = wal.ScanUnchecked(paths[i], func(m *cmtcons.WALMessage) {
			end := m.GetEndHeight().GetHeight()
			ended = ended || 0 < end && end <= parent.Height // each new head may begin with height 0
			if !suspect {
				_, suspect = foreignHeader(m, parent)
			}
		})
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		} else {
			files = append(files, paths[i])
		}
	}
	return files, suspect, err
}

// fromPeer returns the record's consensus message and its sender, if a peer sent it.
func fromPeer(record *cmtcons.WALMessage) (*cmtcons.Message, p2p.ID) {
	if info := record.GetMsgInfo(); info != nil && info.PeerID != "" {
		return &info.Msg, p2p.ID(info.PeerID)
	}
	return nil, ""
}

// foreignBlock is a block whose parent is not in this node's history.
type foreignBlock struct {
	header types.Header
	quorum ballot
}

// foreignHeader returns the header in a peer's block part, if the block is at the height after the `parent` commit and
// its parent is not the block in that commit.
func foreignHeader(record *cmtcons.WALMessage, parent *types.Commit) (types.Header, bool) {
	m, _ := fromPeer(record)
	part := m.GetBlockPart()
	if part == nil || part.Height != parent.Height+1 || part.Part.Index != 0 {
		return types.Header{}, false
	}
	header, ok := leadingHeader(part.Part.Bytes)
	return header, ok && header.Height == part.Height && !bytes.Equal(header.LastBlockID.Hash, parent.BlockID.Hash)
}

// leadingHeader decodes the header with which the first part of an encoded block begins.
func leadingHeader(part []byte) (types.Header, bool) {
	const headerTag = 1<<3 | 2 // protobuf field 1, length-delimited
	if len(part) == 0 || part[0] != headerTag {
		return types.Header{}, false
	}
	length, n := binary.Uvarint(part[1:])
	var encoded cmtproto.Header
	if n <= 0 || length > uint64(len(part)-1-n) || encoded.Unmarshal(part[1+n:][:length]) != nil {
		return types.Header{}, false
	}
	header, err := types.HeaderFromProto(&encoded)
	return header, err == nil && len(header.ValidatorsHash) > 0 // Header.Hash requires a validators hash
}

// peerVote returns the record's vote and its sender, if it is a peer's vote for a block at the given height.
func peerVote(record *cmtcons.WALMessage, height int64) (*types.Vote, p2p.ID) {
	m, peer := fromPeer(record)
	encoded := m.GetVote().GetVote()
	if encoded == nil || encoded.Height != height || len(encoded.BlockID.Hash) == 0 {
		return nil, ""
	}
	vote, err := types.VoteFromProto(encoded)
	if err != nil || vote.ValidateBasic() != nil {
		return nil, ""
	}
	return vote, peer
}

// removeVotes rewrites the files that contain peers' votes for the block.
func (b foreignBlock) removeVotes(files walFiles) error {
	for _, path := range files {
		err := wal.Remove(path, func(m *cmtcons.WALMessage) bool {
			vote, _ := peerVote(m, b.header.Height)
			return vote != nil && string(vote.BlockID.Hash) == b.quorum.hash
		})
		if err != nil {
			return err
		}
	}
	return nil
}
