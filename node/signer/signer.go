package signer

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// ErrWithheld is why nothing is signed while the signer holds back. Consensus goes on
// without the vote. The operator is told of it once, not for each vote.
var ErrWithheld = errors.New("this validator holds its votes back")

const (
	// clockSlack is how much later than the start of this process a vote's time must be
	// to be another machine's: a vote takes its time from its block where that is ahead of
	// the clock, and a directory may have come from a machine with another clock.
	clockSlack = 5 * time.Second
	// listenFor is how long the first signature of a process waits: the votes of another
	// machine with the same key, on the height that is being decided, may be on their way.
	listenFor = 500 * time.Millisecond
)

// Chain is what the signer reads of the stored blocks.
type Chain interface {
	Height() int64
	LoadBlockCommit(height int64) *types.Commit
	LoadSeenCommit(height int64) *types.Commit
}

// Options are what a signer needs besides the file.
type Options struct {
	// ChainID is in all that is signed.
	ChainID string
	// HoldFile is where a hold is kept.
	HoldFile string
	// Lost: there was no record. Where the consensus log has no vote either, nobody knows
	// what was signed.
	Lost bool
	// Began is when this process began: what was cast before may come back.
	Began time.Time
	// Remote signs where the key is elsewhere (package node/remotesigner); nil where the file
	// has it. What it signed is in the file all the same.
	Remote types.PrivValidator
	Log    *slog.Logger
	// Stop is called when the node must not go on. It must not wait.
	Stop func(error)
}

// Signer is a validator's key with what it signed last. Its methods may be called from
// any goroutine.
type Signer struct {
	Options
	address  types.Address
	public   crypto.PubKey
	logDir   string // of the consensus log; set by ReadLog
	unlogged int64  // the height of the record, if the log knows nothing of it, or 0; set by ReadLog
	chain    Chain  // set by Open

	cast ownSignatures // what is known as our own

	listening atomic.Pointer[<-chan struct{}] // ends the wait before the first signature; nil once it is over

	mu      sync.Mutex      // held while the record is written, which takes as long as the disk
	file    *privval.FilePV // its record; mu
	hold    *VoteHold       // nil for none; mu
	foreign error           // another machine has the key; mu
	missed  *cmtproto.Vote  // the newest that the remote signer was not there for; nil for none; mu
}

var _ types.PrivValidator = (*Signer)(nil)

// New makes a signer over CometBFT's. ReadLog and Open must follow before consensus begins.
func New(file *privval.FilePV, o Options) *Signer {
	return &Signer{Options: o, file: file, address: file.Key.Address, public: file.Key.PubKey}
}

// ReadLog raises the record to the newest vote in the consensus log in dir, of a chain that is
// at height at least. It needs no chain, and comes before one is opened: who finds that
// damaged moves it away, and the log with it.
func (s *Signer) ReadLog(dir string, height int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logDir = dir
	logged, ended, err := newestInLog(dir, s.ChainID, s.file.Key.PubKey, height)
	if err != nil {
		return err
	}
	if last := s.file.LastSignState.Height; ended < last-1 && (logged == nil || logged.at.Height < last) {
		s.unlogged = last
	}
	if logged == nil {
		return nil
	}
	s.Lost = false
	if logged.at.Compare(RecordHRS(&s.file.LastSignState)) <= 0 {
		return nil
	}
	s.Log.Info("the record of what this validator signed last was older than its own log, and is raised", "last", logged.at.String())
	return s.raise(*logged)
}

// Open looks at the chain, after ReadLog. It must be called before consensus begins.
func (s *Signer) Open(chain Chain) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.chain = chain
	s.hold, err = readHold(s.HoldFile)
	if errors.Is(err, errDamaged) { // nobody knows for how long it was to hold back
		s.Log.Warn("this validator holds its votes back anew", "reason", err)
		s.Lost, err = true, nil
	}
	if err != nil {
		return err
	}
	s.Lost = s.Lost && s.hold == nil // a hold goes on from its own height
	if record := &s.file.LastSignState; record.Height > 0 {
		s.cast.set(signed{RecordHRS(record), record.Signature})
	}
	// A precommit binds the validator in the later rounds of its height, and the log alone has it.
	if s.unlogged > chain.Height() {
		s.holdFor(s.unlogged, fmt.Sprintf("it has signed at height %d, and the consensus WAL with those votes is lost", s.unlogged))
	}
	s.seeChain()
	return nil
}

// SeeChain judges our newest signature in the chain's commits. It must be called when
// blocks have been fetched, before consensus begins: a commit need not have our vote, so
// that a forgotten one may stand some blocks back, and peers need not know of it.
func (s *Signer) SeeChain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seeChain()
}

// seeChain is SeeChain. Below the record nothing is looked at. mu is held.
func (s *Signer) seeChain() {
	s.checkOwnVote(newestIn(s.chain, s.address, s.file.LastSignState.Height-1))
}

// GetPubKey implements types.PrivValidator.
func (s *Signer) GetPubKey() (crypto.PubKey, error) { return s.public, nil }

// Listen has the first signature wait for what peers are still saying, or until quit is closed.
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
	s.mu.Lock()
	defer s.mu.Unlock()
	at := VoteHRS(vote)
	if err := s.checkMaySign(at); err != nil {
		return err
	}
	if err := s.signVote(chainID, vote); err != nil {
		if s.hold != nil {
			if s.hold.Waiting < at.Height {
				s.waitsAt(at.Height)
			}
			return fmt.Errorf("%w: %w", ErrWithheld, err)
		}
		return err
	}
	s.cast.add(signed{at, vote.Signature}) // nobody else has it yet
	return nil
}

// SignProposal implements types.PrivValidator.
func (s *Signer) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	s.listen()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkMaySign(ProposalHRS(proposal)); err != nil {
		return err
	}
	return s.signProposal(chainID, proposal)
}

// checkMaySign is why nothing may be signed at a height, round and step, or nil. mu is held.
func (s *Signer) checkMaySign(at HRS) error {
	if s.foreign != nil {
		return s.foreign
	}
	if at == RecordHRS(&s.file.LastSignState) {
		return nil // the file gives the old signature again, or refuses
	}
	if s.Lost {
		s.Lost = false
		s.holdFor(at.Height-1, "the record of what it signed last is lost")
	}
	return s.checkHold(at.Height)
}

// See judges a vote that has come from elsewhere.
func (s *Signer) See(vote *types.Vote) {
	if vote == nil || !bytes.Equal(vote.ValidatorAddress, s.address) {
		return
	}
	if s.cast.knows(VoteHRS(vote.ToProto()), vote.Signature) || vote.Verify(s.ChainID, s.public) != nil {
		return // the usual ends without waiting for the disk, since behind it stand a peer's messages
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checkOwnVote(vote)
}

// checkOwnVote decides what a vote with our signature means that did not come from this process:
// another machine, or something forgotten. nil is no vote. mu is held.
func (s *Signer) checkOwnVote(vote *types.Vote) {
	if vote == nil || s.foreign != nil {
		return
	}
	at := VoteHRS(vote.ToProto())
	if s.cast.knows(at, vote.Signature) {
		return
	}
	s.forgot(vote, at)
	// A time that is still to come is that of a clock which was wrong, and tells nothing.
	if vote.Timestamp.After(s.Began.Add(clockSlack)) && vote.Timestamp.Before(time.Now().Add(clockSlack)) {
		s.foreign = fmt.Errorf("another machine signs with this validator's key: it cast a %s, at %s, which this node did not; "+
			"let one of the two run and no other, and start it again", at, vote.Timestamp.UTC().Format(time.RFC3339))
		s.Stop(s.foreign)
	}
}

// forgot holds back for a vote that this node knew nothing of, and raises the record to it:
// in this order, since a raised record makes the vote a known one after a restart. mu is held.
func (s *Signer) forgot(vote *types.Vote, at HRS) {
	s.holdFor(at.Height, fmt.Sprintf("the network has its %s, of which its own data know nothing: they are of an earlier time", at))
	if at.Compare(RecordHRS(&s.file.LastSignState)) > 0 {
		one := signed{at, vote.Signature}
		if err := s.raise(signedVote{one, types.VoteSignBytes(s.ChainID, vote.ToProto())}); err != nil {
			s.foreign = err
			s.Stop(err)
			return
		}
		s.cast.set(one)
	}
}

// SeeCommits judges our signatures in the blocks' commits of two heights and those between.
func (s *Signer) SeeCommits(from, to int64) {
	for height := from; height <= to; height++ {
		s.See(s.ownIn(s.chain.LoadBlockCommit(height)))
	}
}

// raise writes what was signed last into the record. mu is held.
func (s *Signer) raise(to signedVote) (err error) {
	defer func() { // the file's own code panics where it cannot write
		if r := recover(); r != nil {
			err = fmt.Errorf("write what the validator signed last: %v", r)
		}
	}()
	record := &s.file.LastSignState
	record.Height, record.Round, record.Step = to.at.Height, to.at.Round, to.at.Step
	record.Signature, record.SignBytes = to.signature, to.bytes
	record.Save()
	return nil
}

// signedVote is a signature with what was signed.
type signedVote struct {
	signed
	bytes []byte
}

// ownIn is our vote in a commit, or nil.
func (s *Signer) ownIn(commit *types.Commit) *types.Vote { return VoteIn(commit, s.address) }

// VoteIn is a validator's vote in a commit, or nil.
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
