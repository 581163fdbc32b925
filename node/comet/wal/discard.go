package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// LastVote is the vote in a validator's last-sign state. It is zero if that state is not a vote at the current height.
type LastVote struct {
	Signature []byte
	Parts     cmtproto.PartSetHeader // zero in a vote for no block
}

// DiscardUnneeded removes the input that the validator's signatures do not depend on from the records that Replay
// selects, and returns how many peer messages it removed. Consensus must not have the WAL open.
//
//   - Peers' proposals and block parts are removed, unless the validator voted for their block.
//   - Peers' messages and timeouts after the validator's latest message are removed, as a power loss could do. If the
//     validator has signed a vote that it has not logged, a replay must reach that vote again, so only the last
//     peer message is removed.
//
// The validator's own messages remain, with the votes and blocks that they are based on, so it keeps its lock. The first
// call for a height saves the removed records as discarded-HEIGHT in the WAL's directory. Files are replaced atomically,
// newest first, so an interrupted call leaves a valid WAL and can be repeated. The call fails if one of the records is
// damaged, because that record may be the validator's own.
func DiscardUnneeded(head string, committed int64, last LastVote) (messages int, err error) {
	s, err := openSnapshot(head)
	if err != nil {
		return 0, err
	}
	defer s.close()
	readers, err := s.replayRange(head, committed)
	if err != nil {
		return 0, err
	}
	plan, err := planDiscard(readers, last)
	if err != nil {
		return 0, err
	}
	if messages, err = plan.copyUnneeded(io.Discard); err != nil || messages == 0 {
		return 0, err
	}
	saved := filepath.Join(filepath.Dir(head), fmt.Sprint("discarded-", committed+1))
	if _, err = os.Lstat(saved); errors.Is(err, fs.ErrNotExist) {
		err = atomicfile.Write(saved, 0o600, func(to io.Writer) error {
			_, err := plan.copyUnneeded(to)
			return err
		})
	}
	for i := len(readers) - 1; err == nil && i >= 0; i-- {
		err = readers[i].file.remove(func(rec record) bool { return plan.unneeded(i, rec) })
	}
	return messages, err
}

// position is an offset in one of a discardPlan's files.
type position struct {
	file   int
	offset int64
}

func (p position) before(q position) bool {
	return p.file < q.file || p.file == q.file && p.offset < q.offset
}

// discardPlan selects the records that DiscardUnneeded removes.
type discardPlan struct {
	readers []reader        // each pass reads from copies
	voted   map[string]bool // the part set hashes in the validator's votes
	tail    position        // no signature depends on the records from here on
}

func planDiscard(readers []reader, last LastVote) (*discardPlan, error) {
	p := &discardPlan{readers: readers, voted: map[string]bool{string(last.Parts.Hash): true}}
	logged, lastFromPeer := len(last.Signature) == 0, position{}
	for i, r := range readers {
		for rec := range r.all {
			if !rec.intact {
				return nil, fmt.Errorf("%s has a damaged record", r.file.Name())
			}
			m := decode(rec.raw)
			if info := m.GetMsgInfo(); info.GetPeerID() != "" {
				lastFromPeer = position{i, rec.offset}
			} else if info != nil {
				p.tail = position{i, r.offset}
			}
			if vote := ownVote(m); vote != nil {
				p.voted[string(vote.BlockID.PartSetHeader.Hash)] = true
				logged = logged || bytes.Equal(vote.Signature, last.Signature)
			}
		}
		if r.err != nil {
			return nil, r.err
		}
	}
	if !logged && p.tail.before(lastFromPeer) {
		p.tail = lastFromPeer
	}
	return p, nil
}

func (p *discardPlan) unneeded(file int, rec record) bool {
	if rec.offset < p.readers[file].offset {
		return false
	}
	if !(position{file, rec.offset}).before(p.tail) {
		return rec.marker() == nil
	}
	info := decode(rec.raw).GetMsgInfo()
	return info.GetPeerID() != "" && p.isOfOtherBlock(&info.Msg)
}

// isOfOtherBlock reports whether a message is a proposal or a part of a block that the validator has not voted for.
func (p *discardPlan) isOfOtherBlock(m *cmtcons.Message) bool {
	if proposal := m.GetProposal(); proposal != nil {
		return !p.voted[string(proposal.Proposal.BlockID.PartSetHeader.Hash)]
	}
	if part := m.GetBlockPart(); part != nil {
		id, valid := partSetOf(part)
		return !valid || !p.voted[id.hash]
	}
	return false
}

// copyUnneeded writes the unneeded records, and returns how many of them are peer messages.
func (p *discardPlan) copyUnneeded(to io.Writer) (messages int, err error) {
	for i := 0; err == nil && i < len(p.readers); i++ {
		_, err = copyRecords(to, p.readers[i], func(rec record) bool {
			unneeded := p.unneeded(i, rec)
			if unneeded && decode(rec.raw).GetMsgInfo() != nil {
				messages++
			}
			return unneeded
		})
	}
	return messages, err
}
