package amend

import (
	"bytes"
	"fmt"
	"io"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/wal"
)

// CometBFT derives its round, step and lock from a replay of the WAL. The WAL can lack the input that led to them: it
// omits peers' claims of a majority, and drops its oldest file when it is full. Consensus therefore starts from what
// the signer knows, and the replay only adds to that. Votes take the ordinary path, so they start the ordinary timers.

// Signed is what a validator did at a height before it restarted. The zero value means that it signed nothing.
type Signed struct {
	// Round and Type are those of the latest signature. Type is 0 if consensus must start in round 0 instead.
	Round int32
	Type  cmtproto.SignedMsgType
	// BlockID and Time complete that message, if it is a vote.
	BlockID types.BlockID
	Time    time.Time
	// Lock is nil if the validator has precommitted no block.
	Lock *Lock
	// Votes are the votes behind the round and the lock, in order of their rounds.
	Votes []*types.Vote
}

// Lock is a validator's latest precommit for a block.
type Lock struct {
	Round int32
	ID    types.BlockID
	Parts *types.PartSet // nil if the block is lost, or if Signed.Votes release the lock
}

// RestoreFrom sets the function that consensus calls at the start of each height.
func (c *Consensus) RestoreFrom(signed func(height int64) Signed) { c.signed = signed }

// SkipWAL makes consensus start without the WAL's records, which are outdated after block sync.
func (c *Consensus) SkipWAL() { c.skipWAL = true }

// restore moves consensus to the validator's last signature, and returns the records to replay from there.
func (c *Consensus) restore(committed int64) (io.ReadCloser, error) {
	signed := c.signed(c.round.Height)
	c.exclusively(func() { c.startHeight(signed) })
	kept, err := signed.records(c.round.Height)
	if err != nil || c.skipWAL {
		return io.NopCloser(kept), err
	}
	logged, err := wal.Replay(c.o.WALFile, committed, c.admitLogged)
	if err != nil {
		c.state.Logger.Error("cannot replay the consensus WAL; continuing from the last signature", "err", err)
		return io.NopCloser(kept), nil
	}
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(kept, logged), logged}, nil
}

// admitLogged runs before consensus replays a record, and reports whether it may. The WAL can have a timeout of a round
// without the votes that opened the round. Consensus would take that round's number without starting it.
func (c *Consensus) admitLogged(record *cmtcons.WALMessage) bool {
	message := record.GetMsgInfo().GetMsg()
	c.ExpectVote(message.GetVote().GetVote())
	return record.GetTimeoutInfo().GetRound() <= c.round.Round
}

func (c *Consensus) restoreStep(signed Signed) {
	switch signed.Type {
	case cmtproto.ProposalType:
		c.round.Step = cstypes.RoundStepNewRound // see Signed.records
	case cmtproto.PrevoteType:
		c.round.Step = cstypes.RoundStepPrevote
	case cmtproto.PrecommitType:
		c.round.Step = cstypes.RoundStepPrecommit
	default:
		return
	}
	c.setRound(signed.Round)
	c.timeouts.publishValidators()
	c.announceStep()
}

// restoreLock omits a block that is invalid, which a corrected release can find after a rollback. Consensus would vote
// for a locked block without validating it. The signer then refuses every prevote until the lock is released.
func (c *Consensus) restoreLock(lock *Lock) {
	if c.restored = lock; lock == nil {
		return
	}
	rs := c.round
	// The precommit replaces a peer's claim of that majority, so that a faulty validator's second prevote counts again.
	trackRound(rs.Votes, lock.Round)
	_ = rs.Votes.SetPeerMaj23(lock.Round, cmtproto.PrevoteType, "", lock.ID) // fails only for a second claim
	if lock.Parts == nil {
		return
	}
	block, err := decodeBlock(lock.Parts)
	if err == nil {
		err = c.o.Validate(c.committedState(), block)
	}
	if err != nil {
		c.state.Logger.Error("this validator has precommitted a block that is now invalid, and cannot prevote until its lock is released; "+
			`see "Invalid locked block" in docs/recover/troubleshooting.md`, "height", rs.Height, "round", lock.Round, "err", err)
		c.restored = nil
		return
	}
	rs.LockedRound = lock.Round
	rs.LockedBlock = block
	rs.LockedBlockParts = lock.Parts
}

func decodeBlock(parts *types.PartSet) (*types.Block, error) {
	encoded, _ := io.ReadAll(parts.GetReader()) // reading from memory cannot fail
	var message cmtproto.Block
	if err := message.Unmarshal(encoded); err != nil {
		return nil, err
	}
	return types.BlockFromProto(&message)
}

// repeatVote casts the latest vote again, because the node may have stopped before it signed, logged or sent that vote.
func (c *Consensus) repeatVote(signed Signed) {
	if types.IsVoteTypeValid(signed.Type) {
		c.cast(signed.Type, signed.BlockID, signed.Time)
	}
}

// prevoteLostBlock casts the prevote of a validator that has kept its lock but lost the block, and reports whether it
// did. Consensus cannot hold a lock without its block, and the signer would refuse any other prevote.
func (c *Consensus) prevoteLostBlock() bool {
	if c.restored == nil || c.round.LockedRound >= c.restored.Round {
		return false
	}
	c.cast(cmtproto.PrevoteType, c.restored.ID, time.Now().UTC())
	return true
}

// cast signs a vote in the current round, and queues it as consensus queues its own votes.
func (c *Consensus) cast(kind cmtproto.SignedMsgType, id types.BlockID, at time.Time) {
	rs := c.round
	signer, address := c.signer()
	index, _ := rs.Validators.GetByAddress(address)
	if index < 0 {
		return
	}
	vote := &types.Vote{Type: kind, Height: rs.Height, Round: rs.Round, BlockID: id, Timestamp: at, ValidatorAddress: address, ValidatorIndex: index}
	if _, err := types.SignAndCheckVote(vote, signer, c.o.ChainID, false); err != nil {
		c.state.Logger.Error("failed signing vote", "height", rs.Height, "round", rs.Round, "err", err)
		return
	}
	go c.state.AddVote(vote, "") // it never fails, but waits if the queue that this goroutine empties is full
}

// queueRecorded gives running consensus the input that Signed.records gives a replay.
func (c *Consensus) queueRecorded(signed Signed) {
	if signed.Type == cmtproto.ProposalType {
		c.schedule(timeout{Height: c.round.Height, Round: signed.Round, Step: cstypes.RoundStepNewRound})
	}
	if len(signed.Votes) > 0 {
		go func() {
			for _, vote := range signed.Votes {
				_, _ = c.state.AddVote(vote, "") // never fails
			}
		}()
	}
}

// records encodes the votes as WAL records. After a proposal, it adds the timeout that enters the propose step, in which
// consensus starts its timer and repeats the proposal if it still has the same block.
func (s Signed) records(height int64) (io.Reader, error) {
	var messages []*cmtcons.WALMessage
	for _, vote := range s.Votes {
		info := &cmtcons.MsgInfo{Msg: cmtcons.Message{Sum: &cmtcons.Message_Vote{Vote: &cmtcons.Vote{Vote: vote.ToProto()}}}}
		messages = append(messages, &cmtcons.WALMessage{Sum: &cmtcons.WALMessage_MsgInfo{MsgInfo: info}})
	}
	if s.Type == cmtproto.ProposalType {
		info := &cmtcons.TimeoutInfo{Height: height, Round: s.Round, Step: uint32(cstypes.RoundStepNewRound)}
		messages = append(messages, &cmtcons.WALMessage{Sum: &cmtcons.WALMessage_TimeoutInfo{TimeoutInfo: info}})
	}
	var records bytes.Buffer
	for _, m := range messages {
		record, err := wal.Encode(m)
		if err != nil {
			return nil, fmt.Errorf("replay the lock record: %w", err)
		}
		records.Write(record)
	}
	return &records, nil
}
