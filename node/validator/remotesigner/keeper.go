package remotesigner

import (
	"crypto"
	"crypto/ed25519"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// Keeper signs at most one message per height, round and step. It is safe for concurrent use.
type Keeper struct {
	key    crypto.Signer
	public ed25519.PublicKey
	file   string

	mu     sync.Mutex
	last   privval.FilePVLastSignState // as stored on disk; guarded by mu
	failed error                       // a key or disk failure, after which nothing is signed; guarded by mu
}

// NewKeeper returns a keeper for an Ed25519 key. The keeper starts from the given last-sign state, saves each
// new state to file, and never uses the key concurrently.
func NewKeeper(key crypto.Signer, file string, last privval.FilePVLastSignState) (*Keeper, error) {
	public, ok := key.Public().(ed25519.PublicKey)
	if !ok {
		return nil, fmt.Errorf("a validator's key must be an Ed25519 key, not a %T", key.Public())
	}
	return &Keeper{key: key, public: public, file: file, last: last}, nil
}

// Public returns the validator's public key.
func (k *Keeper) Public() ed25519.PublicKey { return k.public }

// signed signs a message and verifies the signature. Any failure is permanent, because only a restart
// reconnects to an HSM. The caller must hold mu.
func (k *Keeper) signed(message []byte) ([]byte, error) {
	signature, err := k.key.Sign(nil, message, crypto.Hash(0))
	if err == nil && !ed25519.Verify(k.public, message, signature) {
		err = errors.New("the signature does not match the validator's public key")
	}
	if err != nil {
		k.failed = fmt.Errorf("cannot sign with the key: %w", err)
		return nil, k.failed
	}
	return signature, nil
}

// Last returns the height of the last-sign state.
func (k *Keeper) Last() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.last.Height
}

// Failed returns the error that stopped the keeper from signing, or nil.
func (k *Keeper) Failed() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.failed
}

// Forbid prevents signing at or below a height.
func (k *Keeper) Forbid(height int64) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	upTo := signedUpToState(height)
	if signer.RecordHRS(&upTo).Compare(signer.RecordHRS(&k.last)) <= 0 {
		return nil
	}
	return k.save(upTo)
}

// SignVote signs a vote. A repeated vote gets its original signature and timestamp.
func (k *Keeper) SignVote(chainID string, vote *cmtproto.Vote) error {
	switch {
	case vote == nil:
		return errors.New("the request has no vote")
	case len(vote.Extension) > 0:
		return errors.New("vote extensions are not supported")
	case vote.Type != cmtproto.PrevoteType && vote.Type != cmtproto.PrecommitType:
		return fmt.Errorf("invalid vote type %d: want a prevote or a precommit", vote.Type)
	}
	if err := checkBlock(vote.Height, vote.Round, vote.BlockID); err != nil {
		return err
	}
	return k.sign(signer.VoteHRS(vote), types.VoteSignBytes(chainID, vote), &vote.Signature, &vote.Timestamp)
}

// SignProposal signs a proposal. A repeated proposal gets its original signature and timestamp.
func (k *Keeper) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	if proposal == nil {
		return errors.New("the request has no proposal")
	}
	if err := checkBlock(proposal.Height, proposal.Round, proposal.BlockID); err != nil {
		return err
	}
	return k.sign(signer.ProposalHRS(proposal), types.ProposalSignBytes(chainID, proposal), &proposal.Signature, &proposal.Timestamp)
}

// checkBlock rejects values that would make CometBFT panic.
func checkBlock(height int64, round int32, block cmtproto.BlockID) error {
	if height < 1 || round < 0 {
		return fmt.Errorf("invalid height %d or round %d", height, round)
	}
	if _, err := types.BlockIDFromProto(&block); err != nil {
		return fmt.Errorf("invalid block ID: %w", err)
	}
	return nil
}

// sign signs a message that is later than the last-sign state. If the message has the same height, round and
// step as that state, sign either returns the stored signature and timestamp or fails. On failure, *signature
// and *when are unchanged.
func (k *Keeper) sign(at signer.HRS, message []byte, signature *[]byte, when *time.Time) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failed != nil {
		return k.failed
	}
	last := signer.RecordHRS(&k.last)
	switch order := at.Compare(last); {
	case order < 0:
		return fmt.Errorf("cannot sign a %s: this key has already signed a later %s", at, last)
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

// save syncs a last-sign state to disk, and only then updates k.last. The caller must hold mu.
func (k *Keeper) save(last privval.FilePVLastSignState) error {
	if err := nodehome.WriteCometJSON(k.file, last); err != nil {
		k.failed = fmt.Errorf("save the last-sign state: %w; fix the cause and restart the signer", err)
		return k.failed
	}
	k.last = last
	return nil
}
