package fork

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/node/comet/wal"
)

// CleanWAL lets a node start even if its consensus WAL contains a block of another history. The `head` argument
// is the WAL's current file, which consensus must not have open.
//
// CleanWAL looks for a block at the next height whose parent is not the node's latest block, and for which
// more than two thirds of the voting power voted. It stores the evidence, and then removes the votes for that
// block that came from peers. The node can never have been locked on such a block, and the node's own WAL
// records are kept, so double-sign protection is unaffected. An interrupted call can be repeated.
func (g *Guard) CleanWAL(head string) error {
	parent := g.commit(g.options.Blocks.Height())
	if parent == nil {
		return nil
	}
	files, err := readWAL(head, parent.Height)
	if err != nil {
		return fmt.Errorf("read the consensus WAL: %w", err)
	}
	for _, block := range foreignBlocks(files, parent) {
		validators, err := g.options.Validators(parent.Height + 1)
		if err != nil {
			return fmt.Errorf("check the consensus WAL: %w", err)
		}
		peer, votes := block.quorum(files, g.options.ChainID, validators)
		if votes == nil {
			continue
		}
		c := Conflict{
			Peer: peer, Detected: time.Now().UTC(), Height: parent.Height, LocalHash: parent.BlockID.Hash,
			PeerHash: block.header.LastBlockID.Hash, LocalCommit: parent, PeerChild: &block.header, PeerVotes: votes,
		}
		if err := SaveConflict(g.options.ConflictsDir, c); err != nil {
			return fmt.Errorf("store evidence of a conflicting history: %w", err)
		}
		if err := block.removeVotes(files); err != nil {
			return fmt.Errorf("remove a conflicting history from the consensus WAL: %w", err)
		}
		g.options.Log.Error("the validators have signed two conflicting histories; the votes for the history that this node does not have were removed from the consensus WAL; "+runbook,
			"conflict", c.String(), "evidence", g.options.ConflictsDir)
	}
	return nil
}

// walFile is one file of the WAL. Checksums are ignored, because only signatures are trusted.
type walFile struct {
	path    string
	records []wal.Record
}

// fromPeer returns the record's consensus message and its sender, if a peer sent it.
func fromPeer(r wal.Record) (*cmtcons.Message, p2p.ID) {
	if info := r.Message.GetMsgInfo(); info != nil && info.PeerID != "" {
		return &info.Msg, p2p.ID(info.PeerID)
	}
	return nil, ""
}

// readWAL reads the WAL's files, newest first. It stops after the first file that contains the end-of-height
// marker of a committed height.
func readWAL(head string, committed int64) ([]*walFile, error) {
	paths, err := wal.Files(head)
	if err != nil {
		return nil, err
	}
	var files []*walFile
	for _, path := range paths {
		data, err := wal.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		file := &walFile{path, wal.Split(data)}
		files = append(files, file)
		if slices.ContainsFunc(file.records, func(r wal.Record) bool {
			end := r.Message.GetEndHeight()
			return end != nil && 0 < end.Height && end.Height <= committed // each new head may begin with height 0
		}) {
			break
		}
	}
	return files, nil
}

// foreignBlock is a block whose parent is not in this node's history.
type foreignBlock struct {
	header types.Header
	hash   []byte // of header
}

// foreignBlocks finds the blocks at the height after the `parent` commit whose parent is not the block in that
// commit.
func foreignBlocks(files []*walFile, parent *types.Commit) map[string]foreignBlock {
	blocks := map[string]foreignBlock{}
	for _, file := range files {
		for _, r := range file.records {
			m, _ := fromPeer(r)
			part := m.GetBlockPart()
			if part == nil || part.Height != parent.Height+1 || part.Part.Index != 0 {
				continue
			}
			header, ok := leadingHeader(part.Part.Bytes)
			if ok && header.Height == part.Height && !bytes.Equal(header.LastBlockID.Hash, parent.BlockID.Hash) {
				hash := header.Hash()
				blocks[string(hash)] = foreignBlock{header, hash}
			}
		}
	}
	return blocks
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

// voteIn returns the record's vote and its sender, if it is a peer's vote for the block.
func (b foreignBlock) voteIn(r wal.Record) (*types.Vote, p2p.ID) {
	m, peer := fromPeer(r)
	encoded := m.GetVote().GetVote()
	if encoded == nil || encoded.Height != b.header.Height || !bytes.Equal(encoded.BlockID.Hash, b.hash) {
		return nil, ""
	}
	vote, err := types.VoteFromProto(encoded)
	if err != nil || vote.ValidateBasic() != nil {
		return nil, ""
	}
	return vote, peer
}

// quorum finds valid votes for the block that have the same round and type and represent more than two thirds
// of the voting power. It returns the peer that sent the last of these votes, and the votes. The votes are
// nil if there is no such quorum.
func (b foreignBlock) quorum(files []*walFile, chainID string, validators *types.ValidatorSet) (p2p.ID, []*types.Vote) {
	type step struct {
		round int32
		kind  cmtproto.SignedMsgType
	}
	sets, votes := map[step]*types.VoteSet{}, map[step][]*types.Vote{}
	for _, file := range files {
		for _, r := range file.records {
			vote, peer := b.voteIn(r)
			if vote == nil {
				continue
			}
			s := step{vote.Round, vote.Type}
			if sets[s] == nil {
				sets[s] = types.NewVoteSet(chainID, vote.Height, vote.Round, vote.Type, validators)
			}
			if added, _ := sets[s].AddVote(vote); added { // an invalid vote does not count
				votes[s] = append(votes[s], vote)
			}
			if sets[s].HasTwoThirdsMajority() {
				return peer, votes[s]
			}
		}
	}
	return "", nil
}

// removeVotes rewrites the files that contain peers' votes for the block.
func (b foreignBlock) removeVotes(files []*walFile) error {
	for _, file := range files {
		before := len(file.records)
		file.records = slices.DeleteFunc(file.records, func(r wal.Record) bool {
			vote, _ := b.voteIn(r)
			return vote != nil
		})
		if len(file.records) == before {
			continue
		}
		var data []byte
		for _, r := range file.records {
			data = append(data, r.Raw...)
		}
		if err := atomicfile.WriteFile(file.path, 0o600, data); err != nil {
			return err
		}
	}
	return nil
}
