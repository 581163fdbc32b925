package signer

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/setup/lastsign"
)

// ErrPaused means that the validator is deliberately not signing. Consensus continues without the vote.
// The cause is logged once, so callers need not log each occurrence.
var ErrPaused = errors.New("voting is paused")

const (
	// A vote is attributed to another machine only if its timestamp is more than clockSlack after the start
	// of this process. The slack is needed because a vote inherits its block's time if that time is ahead of
	// the clock, and the data may have come from a machine with a different clock.
	clockSlack = 5 * time.Second
	// listenFor delays the first signature of a process, so that votes from another machine with the same
	// key have time to arrive.
	listenFor = 500 * time.Millisecond
)

// Chain is the part of CometBFT's block store that the signer reads.
type Chain interface {
	Height() int64
	LoadBlockCommit(height int64) *types.Commit
	LoadSeenCommit(height int64) *types.Commit
}

// Options configure a Signer.
type Options struct {
	// ChainID is included in every signed message.
	ChainID string
	// StateFile stores the last-sign state.
	StateFile string
	// LockFile stores the LockRecord.
	LockFile string
	// PauseFile stores the VoteHold while voting is paused.
	PauseFile string
	// Lost means that the last-sign state was missing. Voting pauses unless the WAL contains a vote.
	Lost bool
	// KeyReplaced means that the last-sign state is empty, but was created for another key.
	KeyReplaced bool
	// Started is the start time of this process. Earlier votes are not attributed to another machine.
	Started time.Time
	// Remote is the remote signer, or nil if the key is local. The last-sign state is kept locally in both
	// cases.
	Remote types.PrivValidator
	Log    *slog.Logger
	// Stop is called when the node must shut down. It must not block.
	Stop func(error)
}

// Signer is a validator key with double-sign protection. It is safe for concurrent use.
type Signer struct {
	Options
	address    types.Address
	public     crypto.PubKey
	walHead    string // current file of the consensus WAL; set by ReadWAL
	unlogged   int64  // highest height at which the WAL may have lost a lock, or 0; set by ReadWAL
	walLost    bool   // the WAL ends before the last-sign state's height; set by ReadWAL
	walLags    bool   // the WAL lacks the last-sign state's message; set by ReadWAL
	walTrimmed bool   // the WAL's oldest files have been deleted; set by ReadWAL

	// Open sets these fields from its Consensus.
	chain      Chain
	validators func(height int64) (*types.ValidatorSet, error)
	round      *cstypes.RoundState

	external types.PrivValidator // CometBFT's client of a signer, or nil; set by External

	cast ownSignatures

	stale     atomic.Bool                     // the latest result of Stale
	lastVoted atomic.Int64                    // the latest result of LastVotedBlock
	listening atomic.Pointer[<-chan struct{}] // cancels the delay before the first signature; nil afterwards

	requesting sync.Mutex // held throughout each request for a signature; acquired before mu

	mu      sync.Mutex      // guards the fields below; held during disk writes
	file    *privval.FilePV // holds the key and the last-sign state; its methods are not used
	lock    lockState       // of the latest height at which a signature was requested
	view    roundView       // at the latest request of consensus
	latest  HRS             // the last signature of an external signer
	hold    *VoteHold       // nil unless voting is paused
	fatal   error           // why signing has stopped permanently, such as a duplicate key
	refused error           // why a last-sign state or the remote signer refused the latest vote, or nil
	synced  fs.FileInfo     // the WAL's current file when syncWALDir last synced, or nil

	retry      retryState
	failure    *remoteError // of the latest request to a remote or external signer, or nil
	firstAsked int64        // the height of this process's first such request, or 0
}

var _ types.PrivValidator = (*Signer)(nil)

// New takes the key and last-sign state of CometBFT's file signer. Call ReadWAL and then Open before consensus starts.
func New(file *privval.FilePV, o Options) *Signer {
	return &Signer{Options: o, file: file, address: file.Key.Address, public: file.Key.PubKey, retry: retryState{wake: make(chan struct{}, 1)}}
}

// ReadWAL advances the last-sign state to the latest vote in the consensus WAL, whose current file is `head`.
// The `height` argument is a lower bound on the chain's height. Call ReadWAL before opening the block store,
// because recovery from a corrupt store moves the WAL aside.
func (s *Signer) ReadWAL(head string, height int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.walHead = head
	own, err := readOwnHistory(head, s.ChainID, s.file.Key.PubKey, height)
	if err != nil {
		return err
	}
	logged := own.newest
	last := RecordHRS(&s.file.LastSignState)
	s.walLags = logged == nil || logged.at.Compare(last) < 0
	s.walTrimmed = own.trimmed
	overflowed := own.trimmed && own.ended == 0 // peers have filled the WAL within one height
	reachesLastHeight := own.ended >= last.Height-1 || logged != nil && logged.at.Height >= last.Height
	s.walLost = !overflowed && !reachesLastHeight
	precommit := last // the latest precommit that the validator may have signed at its last height
	if last.Step != StepPrecommit {
		precommit.Round, precommit.Step = last.Round-1, StepPrecommit
	}
	lacksPrecommit := precommit.Round >= 0 && (logged == nil || logged.at.Compare(precommit) < 0)
	// Without a gap, a precommit that the WAL lacks is what a power loss leaves, and was never sent.
	lostPrecommit := own.damage.gap && lacksPrecommit
	s.unlogged = own.damage.incomplete
	if s.walLost || lostPrecommit {
		s.unlogged = max(s.unlogged, last.Height)
	}
	if logged == nil {
		return nil
	}
	s.Lost = false
	if logged.at.Compare(last) <= 0 {
		return nil
	}
	s.Log.Info("the last-sign state was behind the consensus WAL; advancing it", "last", logged.at.String())
	return s.raise(*logged)
}

// openHold loads any stored pause. The caller must hold mu.
func (s *Signer) openHold() (err error) {
	s.hold, err = ReadHold(s.PauseFile)
	if errors.Is(err, errDamaged) { // the height of the pause is unknown
		s.Log.Warn("voting is paused again, because the record of an earlier pause is damaged", "reason", err)
		s.Lost, err = true, nil
	}
	if err != nil {
		return err
	}
	// A pause that has begun keeps its height, unless it can end without quietHeights at the end of the chain.
	begun := s.hold != nil && !s.restored()
	mayEndEarly := begun && (s.hold.provisional() || s.hold.Kind == PauseBeforeFirstBlock)
	s.Lost = s.Lost && (!begun || mayEndEarly)
	return nil
}

// Open loads any stored pause and the lock, and checks the chain for unknown votes. An unknown vote is one that this
// validator's key signed but that this node has no record of. Call Open after ReadWAL.
func (s *Signer) Open(c Consensus) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.chain = c.Chain
	s.validators = c.Validators
	s.round = c.Round
	if err := s.openHold(); err != nil {
		return err
	}
	record := &s.file.LastSignState
	last := signedVote{signed{RecordHRS(record), record.Signature}, record.SignBytes}
	if record.Height > 0 {
		s.cast.set(last.signed)
	}
	lockLost, err := s.openLock(last)
	if err != nil {
		return err
	}
	// A remote signer can have received votes after a recorded proposal of round 0; see prepareForCrash.
	outdated := s.Remote != nil && s.lock.Request.Round == 0 && s.lock.Request.Step == StepProposal
	if s.lock.saved && s.lock.Request.Height == s.chain.Height()+1 && !outdated {
		s.walLost, s.unlogged = false, 0 // the lock record has all that the validator needs from the WAL
	}
	// If a pause already covers the last-sign state, that vote may have come from a peer, which still has its round.
	coveredByPause := s.hold != nil && !s.hold.provisional() && s.hold.Height >= record.Height
	lostInRestore := s.restored() && s.walLags
	votesLost := lostInRestore || s.walLost && !coveredByPause
	if votesLost || lockLost {
		s.unlogged = max(s.unlogged, record.Height)
	}
	if s.unlogged > s.chain.Height() {
		s.holdForLostLock(s.unlogged, fmt.Sprintf("it signed at height %d, but the consensus WAL with those votes is lost or damaged", s.unlogged))
		hasBlock := s.lock.saved && s.lock.Parts != nil // so resuming can only commit that block again
		pausedAtLastHeight := s.hold.Height == record.Height && !s.hold.overridden()
		if votesLost && pausedAtLastHeight && !hasBlock {
			s.hold.Precommitted = precommittedBlock(record)
			s.saveHold()
		}
	}
	s.seeChain()
	return nil
}

// SeeChain checks the validator's latest signature in the chain's commits. Call it between block sync and
// consensus. Not every commit includes every vote, so an unknown vote can be several blocks back, and
// peers may not report it.
func (s *Signer) SeeChain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seeChain()
}

// seeChain implements SeeChain, skipping commits below the last-sign state. The caller must hold mu.
func (s *Signer) seeChain() {
	s.checkOwnVote(newestIn(s.chain, s.address, s.file.LastSignState.Height-1))
}

// GetPubKey implements types.PrivValidator.
func (s *Signer) GetPubKey() (crypto.PubKey, error) { return s.public, nil }

// Listen delays the first signature by listenFor, or until the `quit` channel is closed.
func (s *Signer) Listen(quit <-chan struct{}) { s.listening.Store(&quit) }

func (s *Signer) listen() {
	quit := s.listening.Swap(nil)
	if quit == nil {
		return
	}
	select {
	case <-*quit:
	case <-time.After(listenFor):
	}
}

// SignVote implements types.PrivValidator.
func (s *Signer) SignVote(chainID string, vote *cmtproto.Vote) error {
	s.listen()
	s.requesting.Lock()
	defer s.requesting.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.viewRound()
	return s.castVote(chainID, vote)
}

// castVote signs a vote unless voting is paused, and schedules any retry. The caller must hold `requesting` and mu.
func (s *Signer) castVote(chainID string, vote *cmtproto.Vote) (err error) {
	defer func(asked cmtproto.Vote) { s.retry.note(asked, err) }(*vote)
	at := VoteHRS(vote)
	if err := s.checkMaySign(at); err != nil {
		return err
	}
	if err := s.signVote(chainID, vote); err != nil {
		if s.hold != nil && !s.hold.provisional() {
			if s.hold.Waiting < at.Height {
				s.waitsAt(at.Height)
			}
			return fmt.Errorf("%w: %w", ErrPaused, err)
		}
		return err
	}
	s.cast.add(signed{at, vote.Signature}) // recorded before any peer can send the vote back
	return nil
}

// SignProposal implements types.PrivValidator.
func (s *Signer) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	s.listen()
	s.requesting.Lock()
	defer s.requesting.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkMaySign(ProposalHRS(proposal)); err != nil {
		return err
	}
	s.viewRound()
	return s.signProposal(chainID, proposal)
}

// checkMaySign returns the reason why signing at an HRS is forbidden, or nil. The caller must hold mu.
func (s *Signer) checkMaySign(at HRS) error {
	if s.fatal != nil {
		return s.fatal
	}
	s.beginRestoredPause(at.Height)
	if s.Lost {
		s.Lost = false
		s.holdFor(at.Height-1, "its last-sign state is lost")
	}
	// Even a repeated vote must record the height for Resume, because a halted chain may request no other vote.
	err := s.checkHold(at.Height)
	if errors.Is(err, ErrPaused) && s.external == nil && at == RecordHRS(&s.file.LastSignState) {
		return nil // signOnce returns the stored signature or refuses
	}
	return err
}

// See checks whether a vote from a peer or a commit was signed with this validator's key but is unknown to
// this node.
func (s *Signer) See(vote *types.Vote) {
	if vote == nil || !bytes.Equal(vote.ValidatorAddress, s.address) {
		return
	}
	if s.cast.knows(VoteHRS(vote.ToProto()), vote.Signature) || vote.Verify(s.ChainID, s.public) != nil {
		return // the common case avoids mu, so that disk writes do not delay the peer's messages
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checkOwnVote(vote)
}

// checkOwnVote handles a vote with this validator's signature, and ignores a nil vote. An unknown vote pauses
// voting. If the vote was cast after this process started, it also stops the node. The caller must hold mu.
func (s *Signer) checkOwnVote(vote *types.Vote) {
	if vote == nil || s.fatal != nil {
		return
	}
	at := VoteHRS(vote.ToProto())
	if s.cast.knows(at, vote.Signature) {
		return
	}
	s.pauseForUnknownVote(vote, at)
	// A future timestamp comes from a wrong clock, and is no evidence of another machine.
	if vote.Timestamp.After(s.Started.Add(clockSlack)) && vote.Timestamp.Before(time.Now().Add(clockSlack)) {
		s.fatal = fmt.Errorf("another machine is signing with this validator's key: it cast a %s, at %s; "+
			"make sure that only one of the two machines runs, and restart that node", at, vote.Timestamp.UTC().Format(time.RFC3339))
		s.Stop(s.fatal)
	}
}

// pauseForUnknownVote pauses voting and then advances the last-sign state to the vote. In the opposite
// order, a crash could leave the vote recorded without the pause. The caller must hold mu.
func (s *Signer) pauseForUnknownVote(vote *types.Vote, at HRS) {
	s.holdFor(at.Height, fmt.Sprintf("its data is stale: the network has its %s, but this node has no record of that vote", at))
	if at.Compare(RecordHRS(&s.file.LastSignState)) > 0 {
		own := signedVote{signed{at, vote.Signature}, types.VoteSignBytes(s.ChainID, vote.ToProto())}
		err := s.keepUnanswered(at)
		if err == nil {
			err = s.raise(own)
		}
		if err != nil {
			s.fatal = err
			s.Stop(err)
			return
		}
		s.cast.set(own.signed)
		s.adopt(own)
	}
}

// SeeCommits calls See for this validator's votes in the commits at heights [from, to].
func (s *Signer) SeeCommits(from, to int64) {
	for height := from; height <= to; height++ {
		s.See(s.ownIn(s.chain.LoadBlockCommit(height)))
	}
}

// raise saves a signature as the last-sign state. The caller must hold mu.
func (s *Signer) raise(to signedVote) error {
	record := &s.file.LastSignState
	record.Height = to.at.Height
	record.Round = to.at.Round
	record.Step = to.at.Step
	record.Signature, record.SignBytes = to.signature, to.bytes
	if err := s.syncWALDir(); err != nil {
		return err
	}
	return lastsign.Save(s.StateFile, record)
}

// signedVote is a signature and its sign bytes.
type signedVote struct {
	signed
	bytes []byte
}

// ownIn returns this validator's vote in a commit, or nil.
func (s *Signer) ownIn(commit *types.Commit) *types.Vote { return VoteIn(commit, s.address) }

// VoteIn returns a validator's vote in a commit, or nil.
func VoteIn(commit *types.Commit, address types.Address) *types.Vote {
	if commit == nil {
		return nil
	}
	for i, c := range commit.Signatures {
		if c.BlockIDFlag != types.BlockIDFlagAbsent && bytes.Equal(c.ValidatorAddress, address) {
			return commit.GetVote(int32(i))
		}
	}
	return nil
}
