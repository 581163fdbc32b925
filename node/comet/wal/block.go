package wal

import (
	"crypto/sha256"
	"io"
	"slices"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// blockPart returns the block part in a message, or nil.
func blockPart(m *cmtcons.WALMessage) *cmtcons.BlockPart {
	message := m.GetMsgInfo().GetMsg()
	return message.GetBlockPart()
}

// EndsWithBlock reports whether the WAL has a part of a block at the given height, and no end of a later height.
func EndsWithBlock(head string, height int64) (bool, error) {
	found, later := false, false
	files, err := Files(head)
	for i := 0; err == nil && !found && i < len(files); i++ {
		err = Scan(files[i], func(m *cmtcons.WALMessage, nested bool) {
			found = found || blockPart(m) != nil && blockPart(m).Height == height
			later = later || !nested && m.GetEndHeight().GetHeight() > height
		}, nil)
	}
	return found && !later, err
}

// Block returns the parts of a block, or nil if one is missing. Consensus may have the WAL open. The search does not
// stop at a marker, because release 0.5.0 appends one to a WAL that has overflowed.
func Block(head string, height int64, header types.PartSetHeader) (*types.PartSet, error) {
	if header.Total == 0 || header.Total > types.MaxBlockPartsCount {
		return nil, nil
	}
	s, err := openSnapshot(head)
	if err != nil {
		return nil, err
	}
	defer s.close()
	parts := types.NewPartSetFromHeader(header)
	for _, f := range slices.Backward(s) {
		r := reader{file: f}
		for rec := range r.all {
			if p := blockPart(decode(rec.raw)); rec.intact && p.GetHeight() == height {
				addPart(parts, p)
			}
			if parts.IsComplete() {
				return parts, nil
			}
		}
		if r.err != nil {
			return nil, r.err
		}
	}
	return nil, nil
}

func addPart(parts *types.PartSet, p *cmtcons.BlockPart) {
	if p == nil {
		return
	}
	if part, err := types.PartFromProto(&p.Part); err == nil {
		_, _ = parts.AddPart(part) // fails for the parts of other blocks
	}
}

// partSetID is a types.PartSetHeader that can be a map key.
type partSetID struct {
	total int64
	hash  string
}

// partSetOf returns the set that a part's proof leads to, or false if the part is invalid.
func partSetOf(p *cmtcons.BlockPart) (id partSetID, valid bool) {
	part, err := types.PartFromProto(&p.Part)
	if err != nil {
		return partSetID{}, false
	}
	// CometBFT does not export this computation (RFC 6962), but Verify checks the result.
	root := part.Proof.LeafHash
	index := part.Proof.Index
	last := part.Proof.Total - 1
	for _, aunt := range part.Proof.Aunts {
		for index == last && index > 0 && index%2 == 0 { // the node has no sibling at this level
			index, last = index/2, last/2
		}
		left, right := root, aunt
		if index%2 == 1 {
			left, right = aunt, root
		}
		sum := sha256.Sum256(slices.Concat([]byte{1}, left, right))
		root = sum[:]
		index = index / 2
		last = last / 2
	}
	return partSetID{part.Proof.Total, string(root)}, part.Proof.Verify(root, part.Bytes) == nil
}

// EachBlock calls `visit` for each header whose parts are all in the given files, with the header's index. The files
// may belong to several WALs. It scans them once, and then holds one block in memory at a time.
func EachBlock(paths []string, headers []types.PartSetHeader, visit func(int, *types.PartSet)) error {
	s, err := openFiles(paths)
	if err != nil {
		return err
	}
	defer s.close()
	located, err := s.locateParts(headers)
	if err != nil {
		return err
	}
	for i, header := range headers {
		records := located[partSetID{int64(header.Total), string(header.Hash)}]
		if len(records) == 0 || len(records) != int(header.Total) {
			continue
		}
		parts := types.NewPartSetFromHeader(header)
		for _, section := range records {
			raw := make([]byte, section.Size())
			if _, err := section.ReadAt(raw, 0); err != nil {
				return err
			}
			addPart(parts, blockPart(decode(raw)))
		}
		if parts.IsComplete() {
			visit(i, parts)
		}
	}
	return nil
}

// locateParts finds a record for each part of the given blocks, by block and part index.
func (s snapshot) locateParts(headers []types.PartSetHeader) (map[partSetID]map[uint32]*io.SectionReader, error) {
	located := map[partSetID]map[uint32]*io.SectionReader{}
	for _, header := range headers {
		if header.Total <= types.MaxBlockPartsCount {
			located[partSetID{int64(header.Total), string(header.Hash)}] = map[uint32]*io.SectionReader{}
		}
	}
	for _, f := range s {
		err := f.scan(func(rec record, _ bool) {
			if p := blockPart(decode(rec.raw)); p != nil {
				if id, valid := partSetOf(p); valid && located[id] != nil {
					located[id][p.Part.Index] = io.NewSectionReader(f, rec.offset, int64(len(rec.raw)))
				}
			}
		}, nil)
		if err != nil {
			return nil, err
		}
	}
	return located, nil
}
