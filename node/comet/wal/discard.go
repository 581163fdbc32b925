package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config/atomicfile"
)

// LastVote is the vote in a validator's last-sign state. It is zero if that state is not a vote at the current height.
type LastVote struct {
	Signature []byte
	Parts     cmtproto.PartSetHeader // zero in a vote for no block
}

// DiscardUnneeded removes the input that the validator's signatures do not depend on from the records after the marker
// of the committed height, and returns how many peer messages it removed. Consensus must not have the WAL open.
//
//   - Peers' proposals and block parts are removed, unless the validator voted for their block.
//   - Peers' messages and timeouts after the validator's latest message are removed, as a power loss could do. If the
//     validator has signed a vote that it has not logged, a replay must reach that vote again, so only the last
//     peer message is removed.
//
// The validator's own messages remain, with the votes and blocks that they are based on, so it keeps its lock. The first
// call for a height saves the removed records as discarded-HEIGHT in the WAL's directory. Files are replaced atomically,
// newest first, so an interrupted call leaves a valid WAL and can be repeated.
func DiscardUnneeded(head string, committed int64, last LastVote) (messages int, err error) {
	files, records, err := readHeight(head, committed)
	if err != nil {
		return 0, err
	}
	var discarded []byte
	for _, r := range unneeded(records, last) {
		if r.Message.GetMsgInfo() != nil {
			messages++
		}
		discarded, *r = append(discarded, r.Raw...), Record{}
	}
	if messages == 0 {
		return 0, nil
	}
	if err := addProposeTimeouts(records); err != nil {
		return 0, err
	}
	saved := filepath.Join(filepath.Dir(head), fmt.Sprint("discarded-", committed+1))
	if _, err = os.Lstat(saved); errors.Is(err, fs.ErrNotExist) {
		err = atomicfile.WriteFile(saved, 0o600, discarded)
	}
	for i := 0; err == nil && i < len(files); i++ {
		err = files[i].write()
	}
	return messages, err
}

type splitFile struct {
	path    string
	records []Record
}

func (f splitFile) write() error {
	var data []byte
	for _, r := range f.records {
		data = append(data, r.Raw...)
	}
	return atomicfile.WriteFile(f.path, 0o600, data)
}

// readHeight returns the records after the marker of a committed height in their order, and their files, newest first.
// It fails if one of those records is damaged, because that may be the validator's own.
func readHeight(head string, committed int64) (files []splitFile, records []*Record, err error) {
	paths, err := Files(head)
	if err != nil {
		return nil, nil, err
	}
	for _, path := range paths {
		data, err := ReadFile(path)
		if err != nil {
			return nil, nil, err
		}
		all := Split(data)
		files = append(files, splitFile{path, all})
		marker := slices.IndexFunc(all, func(r Record) bool {
			return r.Message.GetEndHeight() != nil && r.Message.GetEndHeight().Height == committed
		})
		for i := len(all) - 1; i > marker; i-- {
			if _, intact := firstRecord(all[i].Raw); !intact && len(all[i].Raw) > 0 {
				return nil, nil, fmt.Errorf("%s has a damaged record", path)
			}
			records = append(records, &all[i])
		}
		if marker >= 0 {
			slices.Reverse(records)
			return files, records, nil
		}
	}
	return nil, nil, nil // consensus replays nothing
}

// unneeded selects the records that DiscardUnneeded removes.
func unneeded(records []*Record, last LastVote) (selected []*Record) {
	voted, logged := []cmtproto.PartSetHeader{last.Parts}, len(last.Signature) == 0
	tail, lastFromPeer := 0, 0
	for i, r := range records {
		if info := r.Message.GetMsgInfo(); info.GetPeerID() != "" {
			lastFromPeer = i
		} else if info != nil {
			tail = i + 1
		}
		if vote := ownVote(r.Message); vote != nil {
			voted, logged = append(voted, vote.BlockID.PartSetHeader), logged || bytes.Equal(vote.Signature, last.Signature)
		}
	}
	if !logged {
		tail = max(tail, lastFromPeer)
	}
	for i, r := range records {
		info := r.Message.GetMsgInfo()
		if i >= tail && r.Message.GetEndHeight() == nil || info.GetPeerID() != "" && isOfOtherBlock(&info.Msg, voted) {
			selected = append(selected, r)
		}
	}
	return selected
}

// isOfOtherBlock reports whether a message is a proposal or a part that belongs to none of the given blocks.
func isOfOtherBlock(m *cmtcons.Message, blocks []cmtproto.PartSetHeader) bool {
	if p := m.GetProposal(); p != nil {
		return !slices.ContainsFunc(blocks, func(b cmtproto.PartSetHeader) bool {
			return bytes.Equal(b.Hash, p.Proposal.BlockID.PartSetHeader.Hash)
		})
	}
	if p := m.GetBlockPart(); p != nil {
		part, err := types.PartFromProto(&p.Part)
		return err != nil || !slices.ContainsFunc(blocks, func(b cmtproto.PartSetHeader) bool {
			return part.Proof.Verify(b.Hash, part.Bytes) == nil
		})
	}
	return false
}

// addProposeTimeouts puts the round's timeout for a proposal before each of the validator's prevotes. A replay then
// reaches the prevote step even without the block that the validator rejected. Otherwise it ignores the timeout.
func addProposeTimeouts(records []*Record) error {
	var latest cmtcons.TimeoutInfo
	for _, r := range records {
		if t := r.Message.GetTimeoutInfo(); t != nil {
			latest = *t
		}
		vote := ownVote(r.Message)
		timeout := cmtcons.TimeoutInfo{Height: vote.GetHeight(), Round: vote.GetRound(), Step: uint32(cstypes.RoundStepPropose)}
		if vote.GetType() != cmtproto.PrevoteType || timeout == latest {
			continue
		}
		encoded, err := encodeRecord(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_TimeoutInfo{TimeoutInfo: &timeout}})
		if err != nil {
			return err
		}
		r.Raw = append(encoded, r.Raw...)
	}
	return nil
}

func encodeRecord(m *cmtcons.WALMessage) ([]byte, error) {
	var record bytes.Buffer
	message, err := consensus.WALFromProto(m)
	if err == nil {
		err = consensus.NewWALEncoder(&record).Encode(&consensus.TimedWALMessage{Msg: message})
	}
	return record.Bytes(), err
}
