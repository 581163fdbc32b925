package proof

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/proto/tendermint/version"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Signer is a validator and its vote.
type Signer struct {
	PublicKey [ed25519.PubKeySize]byte
	Address   [20]byte // derived from the key; identifies the validator in blocks
	Power     uint64
	Vote      string // "signed", "nil" (for no block) or "missing"
}

// headerOf converts and validates a header. The result's hash is never empty.
func headerOf(name string, w *wire.ProofHeader) (*types.Header, error) {
	at, err := timeOf(w.Time)
	if err != nil {
		return nil, fmt.Errorf("%s.time: %w", name, err)
	}
	if w.Height > math.MaxInt64-1 {
		return nil, fmt.Errorf("%s.height: %d is out of range", name, w.Height)
	}
	h := &types.Header{
		Version: version.Consensus{Block: w.BlockVersion, App: w.AppVersion}, ChainID: w.ChainID, Height: int64(w.Height), Time: at,
		LastBlockID:    types.BlockID{Hash: unlessEmpty(w.LastBlockID.Hash), PartSetHeader: partsOf(w.LastBlockID.Parts)},
		LastCommitHash: unlessEmpty(w.LastCommitHash), DataHash: unlessEmpty(w.DataHash), ValidatorsHash: unlessEmpty(w.ValidatorsHash),
		NextValidatorsHash: unlessEmpty(w.NextValidatorsHash), ConsensusHash: unlessEmpty(w.ConsensusHash), AppHash: unlessEmpty(w.AppHash),
		LastResultsHash: unlessEmpty(w.LastResultsHash), EvidenceHash: unlessEmpty(w.EvidenceHash), ProposerAddress: unlessEmpty(w.ProposerAddress),
	}
	if err := h.ValidateBasic(); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(h.Hash()) != sha256.Size {
		return nil, fmt.Errorf("%s has no hash: validatorsHash is empty", name)
	}
	return h, nil
}

// directlyFollows reports whether next is the block after header, with the validators that header announces.
func directlyFollows(next, header *types.Header) bool {
	consecutive := next.ChainID == header.ChainID && next.Height == header.Height+1
	return consecutive && bytes.Equal(next.LastBlockID.Hash, header.Hash()) && bytes.Equal(header.NextValidatorsHash, next.ValidatorsHash)
}

// unlessEmpty converts an empty slice to nil, as CometBFT represents it.
func unlessEmpty(b wire.Bytes) []byte {
	if len(b) == 0 {
		return nil
	}
	return b
}

func partsOf(w wire.ProofParts) types.PartSetHeader {
	return types.PartSetHeader{Total: w.Total, Hash: unlessEmpty(w.Hash)}
}

// timeOf parses a time in its canonical form. It rejects times that CometBFT cannot encode, because the encoder
// panics on them. All other times are accepted, because a valid vote can contain any of them.
func timeOf(text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || t.UTC().Format(time.RFC3339Nano) != text || t.Year() < 1 {
		return time.Time{}, fmt.Errorf("%.64q is not a canonical UTC time such as 2026-03-01T08:00:00.5Z", text)
	}
	return t.UTC(), nil
}

// commit checks that the given validators are the set that the header names, and that they signed the header.
func (out *Proven) commit(c wire.ProofCommit, validators []wire.ProofValidator, header *types.Header) error {
	set, err := out.validators(validators)
	if err != nil {
		return err
	}
	if hash := set.Hash(); !bytes.Equal(hash, header.ValidatorsHash) {
		return fmt.Errorf("the validator set has the hash %x, but the header specifies %x", hash, []byte(header.ValidatorsHash))
	}
	if c.Round > math.MaxInt32 {
		return fmt.Errorf("commit.round: %d is out of range", c.Round)
	}
	commit := &types.Commit{
		Height: header.Height, Round: int32(c.Round), Signatures: make([]types.CommitSig, len(validators)),
		BlockID: types.BlockID{Hash: header.Hash(), PartSetHeader: partsOf(c.Parts)},
	}
	for i, v := range validators {
		if commit.Signatures[i], err = signatureOf(v, set.Validators[i].Address); err != nil {
			return fmt.Errorf("validators[%d]: %w", i, err)
		}
		if v.Vote == "signed" {
			out.Signed += v.Power
		}
	}
	if err := errors.Join(commit.BlockID.ValidateBasic(), commit.ValidateBasic()); err != nil { // both are needed to exclude inputs that make CometBFT panic
		return fmt.Errorf("commit: %w", err)
	}
	if err := types.VerifyCommit(header.ChainID, set, commit.BlockID, header.Height, commit); err != nil {
		return fmt.Errorf("cannot verify the signatures of block %d: %w", header.Height, err)
	}
	out.ValidatorsHash = crypto.Hash(header.ValidatorsHash)
	return nil
}

// signatureOf converts a validator's vote to CometBFT's representation.
func signatureOf(v wire.ProofValidator, address types.Address) (types.CommitSig, error) {
	flag := map[string]types.BlockIDFlag{"signed": types.BlockIDFlagCommit, "nil": types.BlockIDFlagNil, "missing": types.BlockIDFlagAbsent}[v.Vote]
	switch flag {
	case 0:
		return types.CommitSig{}, fmt.Errorf("%.16q is not a valid vote", v.Vote)
	case types.BlockIDFlagAbsent:
		if v.Time != "" || len(v.Signature) > 0 {
			return types.CommitSig{}, errors.New("a missing vote has a time or a signature")
		}
		return types.NewCommitSigAbsent(), nil
	}
	at, err := timeOf(v.Time)
	if err == nil && len(v.Signature) != ed25519.SignatureSize {
		err = fmt.Errorf("the signature has %d bytes, expected %d", len(v.Signature), ed25519.SignatureSize)
	}
	return types.CommitSig{BlockIDFlag: flag, ValidatorAddress: address, Timestamp: at, Signature: v.Signature}, err
}

// validators converts and validates the untrusted validator set. CometBFT
// panics on an invalid set.
func (out *Proven) validators(list []wire.ProofValidator) (*types.ValidatorSet, error) {
	if len(list) == 0 || len(list) > maxValidators {
		return nil, fmt.Errorf("%d validators: want 1 to %d", len(list), maxValidators)
	}
	set := &types.ValidatorSet{}
	seen := map[Signer]bool{}
	for i, v := range list {
		if len(v.PublicKey) != ed25519.PubKeySize {
			return nil, fmt.Errorf("validators[%d].publicKey: %d bytes, not %d", i, len(v.PublicKey), ed25519.PubKeySize)
		}
		key := ed25519.PubKey(v.PublicKey)
		s := Signer{PublicKey: [ed25519.PubKeySize]byte(key), Address: [20]byte(key.Address())}
		if seen[s] {
			return nil, fmt.Errorf("validators[%d]: duplicate public key", i)
		}
		seen[s] = true
		if v.Power == 0 || v.Power > uint64(types.MaxTotalVotingPower) {
			return nil, fmt.Errorf("validators[%d].power: %d is out of range", i, v.Power)
		}
		if out.Power += v.Power; out.Power > uint64(types.MaxTotalVotingPower) {
			return nil, fmt.Errorf("validators[%d].power: the total voting power exceeds %d", i, types.MaxTotalVotingPower)
		}
		s.Power, s.Vote = v.Power, v.Vote
		out.Signers = append(out.Signers, s)
		set.Validators = append(set.Validators, types.NewValidator(key, int64(v.Power)))
	}
	return set, nil
}
