package remotesigner

import (
	"crypto"
	"crypto/ed25519"
	"errors"
	"fmt"
	"sync"
	"time"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/node/signer"
)

// Keeper signs with a key, once at each height, round and step. Its methods may be called from
// any goroutine.
type Keeper struct {
	key    crypto.Signer
	public ed25519.PublicKey
	file   string

	mu     sync.Mutex
	last   privval.FilePVLastSignState // what is on disk; mu
	failed error                       // the disk: nobody knows which record is there; mu
}

// NewKeeper signs with key, which is of Ed25519, after what last says was signed last, and
// keeps that in file. The key is asked for one signature at a time.
func NewKeeper(key crypto.Signer, file string, last privval.FilePVLastSignState) (*Keeper, error) {
	public, ok := key.Public().(ed25519.PublicKey)
	if !ok {
		return nil, fmt.Errorf("a validator's key is of Ed25519, and this is a %T", key.Public())
	}
	return &Keeper{key: key, public: public, file: file, last: last}, nil
}

// Public is the validator's key.
func (k *Keeper) Public() ed25519.PublicKey { return k.public }

// signed is the key's signature of a message. A key that fails once is used no more: a process
// that begins anew finds its module again, or says that it is gone. mu is held.
func (k *Keeper) signed(message []byte) ([]byte, error) {
	signature, err := k.key.Sign(nil, message, crypto.Hash(0))
	if err == nil && !ed25519.Verify(k.public, message, signature) {
		err = errors.New("its signature is not of the validator's key")
	}
	if err != nil {
		k.failed = fmt.Errorf("the key signs nothing: %w", err)
		return nil, k.failed
	}
	return signature, nil
}

// Last is the height of what was signed last.
func (k *Keeper) Last() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.last.Height
}

// Failed is why nothing is signed any more, or nil.
func (k *Keeper) Failed() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.failed
}

// Forbid has nothing signed up to a height and at it.
func (k *Keeper) Forbid(height int64) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	upTo := signedUp(height)
	if signer.RecordHRS(&upTo).Compare(signer.RecordHRS(&k.last)) <= 0 {
		return nil
	}
	return k.save(upTo)
}

// SignVote signs a vote, or gives it the signature and time that it got before.
func (k *Keeper) SignVote(chainID string, vote *cmtproto.Vote) error {
	switch {
	case vote == nil:
		return errors.New("there is no vote to sign")
	case len(vote.Extension) > 0:
		return errors.New("the vote has an extension, and this network has none")
	case vote.Type != cmtproto.PrevoteType && vote.Type != cmtproto.PrecommitType:
		return fmt.Errorf("a vote of type %d: want a prevote or a precommit", vote.Type)
	}
	if err := checkBlock(vote.Height, vote.Round, vote.BlockID); err != nil {
		return err
	}
	return k.sign(signer.VoteHRS(vote), types.VoteSignBytes(chainID, vote), &vote.Signature, &vote.Timestamp)
}

// SignProposal signs a proposal, or gives it the signature and time that it got before.
func (k *Keeper) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	if proposal == nil {
		return errors.New("there is no proposal to sign")
	}
	if err := checkBlock(proposal.Height, proposal.Round, proposal.BlockID); err != nil {
		return err
	}
	return k.sign(signer.ProposalHRS(proposal), types.ProposalSignBytes(chainID, proposal), &proposal.Signature, &proposal.Timestamp)
}

// checkBlock refuses what CometBFT would panic on.
func checkBlock(height int64, round int32, block cmtproto.BlockID) error {
	if height < 1 || round < 0 {
		return fmt.Errorf("there is no height %d, round %d", height, round)
	}
	if _, err := types.BlockIDFromProto(&block); err != nil {
		return fmt.Errorf("the ID of the block: %w", err)
	}
	return nil
}

// sign signs message, after what was signed last. At the same height, round and step it gives the
// signature that is there, with its time, or refuses. What it refuses it leaves as it was.
func (k *Keeper) sign(at signer.HRS, message []byte, signature *[]byte, when *time.Time) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failed != nil {
		return k.failed
	}
	last := signer.RecordHRS(&k.last)
	switch order := at.Compare(last); {
	case order < 0:
		return fmt.Errorf("it is asked for a %s, and has signed a %s already", at, last)
	case order == 0:
		return signer.SignAgain(&k.last, message, signature, when)
	}
	fresh, err := k.signed(message)
	if err != nil {
		return err
	}
	if err := k.save(privval.FilePVLastSignState{Height: at.Height, Round: at.Round, Step: at.Step, Signature: fresh, SignBytes: message}); err != nil {
		return err
	}
	*signature = fresh
	return nil
}

// save puts a record on disk, so that it survives a loss of power, and only then takes it for
// what was signed last. mu is held.
func (k *Keeper) save(last privval.FilePVLastSignState) error {
	if err := writeRecord(k.file, last); err != nil {
		k.failed = fmt.Errorf("keep what was signed: %w: nothing is signed until this process has started again", err)
		return k.failed
	}
	k.last = last
	return nil
}

// writeRecord writes a record in CometBFT's form.
func writeRecord(file string, last privval.FilePVLastSignState) error {
	data, err := cometjson.MarshalIndent(last, "", "  ")
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(file, 0o600, data)
}
