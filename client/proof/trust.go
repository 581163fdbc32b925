package proof

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Trust is what the caller knows about a network from an independent source.
// Verify requires Validators or ValidatorsHash, because anyone can sign a proof
// on a private network with the same name. The other fields are optional.
type Trust struct {
	// Network is the network's identity, or nil if unknown.
	Network *ledger.Network
	// Validators are the validators that the caller trusts, such as the founding
	// ones. More than a third of their voting power must have signed, unless
	// ValidatorsHash is set and matches.
	Validators []Validator
	// ValidatorsHash is CometBFT's hash of the set that must have signed, or
	// zero. Never take it from the proof.
	ValidatorsHash crypto.Hash
	// GenesisHash is the SHA-256 of the document passed to Genesis, and otherwise
	// zero.
	GenesisHash [sha256.Size]byte
	// Predecessor is the network that Network continues, or nil. It only improves
	// errors: a successor's genesis never verifies a proof of its predecessor.
	Predecessor *ledger.Predecessor
	// Assets are the assets that the genesis document defines, by address. A
	// successor's document defines only its settlement asset.
	Assets map[crypto.Address]Asset
}

// Asset holds the properties of an asset that never change.
type Asset struct {
	Symbol   string
	Decimals uint8
}

// Validator is a validator's public key and voting power.
type Validator struct {
	PublicKey [ed25519.PubKeySize]byte
	Power     uint64
}

// Trusted describes how the signers relate to the validators that the caller
// trusts.
type Trusted struct {
	// Set is true if the validator set's hash equals Trust.ValidatorsHash.
	Set bool
	// Same is true if the validators and their powers equal Trust.Validators.
	Same bool
	// Power is the total voting power of Trust.Validators, and Signed is the part
	// that signed. Both use the powers in Trust.Validators.
	Power, Signed uint64
	// Followed reports that VerifyFull traced the validators back to the founding
	// ones, with each change signed by the previous set. Links is the number of
	// links verified.
	Followed bool
	Links    int
}

// ErrNotTrusted means that nothing connects the proof's signers with the
// validators that the caller trusts. The wrapping error gives details.
var ErrNotTrusted = errors.New("not signed by trusted validators")

// ErrPredecessor means that a proof belongs to a network before the trusted one, and
// must be verified against that network's genesis. The wrapping error gives details.
var ErrPredecessor = errors.New("the proof is for an earlier network")

// CheckLineage returns ErrPredecessor if a proof names a network that the trusted
// network continues. It does not verify the proof.
func (t *Trust) CheckLineage(p *wire.ReceiptProof) error {
	old, id := t.Predecessor, p.Header.ChainID
	switch {
	case old == nil || !slices.ContainsFunc(old.Lineage(), func(ids ledger.NetworkIDs) bool { return ids.NetworkID == id }):
		return nil
	case id != old.NetworkID:
		return fmt.Errorf("%w, %q", ErrPredecessor, id)
	}
	err := fmt.Errorf("%w, %q, whose genesis hash is %x", ErrPredecessor, id, old.GenesisHash[:])
	if p.Header.Height > old.Height {
		err = fmt.Errorf("%w; the successor continues it from block %d, so its balances do not include the proof's block %d", err, old.Height, p.Header.Height)
	}
	return err
}

// checkSigners compares the signers with the validators that the caller trusts.
func (t *Trust) checkSigners(out *Proven) error {
	if err := t.sameNetwork(out); err != nil {
		return err
	}
	if t.ValidatorsHash != (crypto.Hash{}) {
		if t.ValidatorsHash != out.ValidatorsHash {
			return fmt.Errorf("%w: the signing validator set has the hash %s, not %s", ErrNotTrusted, out.ValidatorsHash, t.ValidatorsHash)
		}
		out.Trusted.Set = true
	}
	if len(t.Validators) == 0 {
		return nil
	}
	power := map[[ed25519.PubKeySize]byte]uint64{}
	for _, v := range t.Validators {
		power[v.PublicKey] = v.Power
		out.Trusted.Power += v.Power
	}
	same := len(t.Validators) == len(out.Signers)
	for _, s := range out.Signers {
		same = same && power[s.PublicKey] == s.Power
		if s.Vote == "signed" {
			out.Trusted.Signed += power[s.PublicKey]
		}
	}
	out.Trusted.Same = same
	if !out.Trusted.Set && out.Trusted.Signed <= out.Trusted.Power/3 {
		return fmt.Errorf("%w: only %d of the trusted validators' %d voting power signed, but more than a third is required",
			ErrNotTrusted, out.Trusted.Signed, out.Trusted.Power)
	}
	return nil
}

// sameNetwork checks that the proof is for the trusted network, if one is set.
func (t *Trust) sameNetwork(out *Proven) error {
	switch {
	case t.Network == nil:
	case t.Network.ID != out.NetworkID:
		return fmt.Errorf("the proof is for network %q, not %q", out.NetworkID, t.Network.ID)
	case out.Tx != nil:
		tx, _ := ledger.Decode(t.Network, out.Raw)
		if tx.RecoverSigners(); tx.BodyHash != out.BodyHash {
			return fmt.Errorf("the transaction does not match the proof when decoded for network %q with chain ID %d", t.Network.ID, t.Network.ChainID)
		}
		out.Tx = tx
	}
	return nil
}

// Genesis returns a Trust that holds a genesis document's validators. The network may have replaced those
// validators since. Genesis validates only the fields that it uses; a node and `tally genesis verify` validate
// the whole document. The wrong document gives a wrong result, so confirm GenesisHash with other members.
func Genesis(document []byte) (Trust, error) {
	trust := Trust{GenesisHash: sha256.Sum256(document)}
	var fields struct {
		ChainID    string          `json:"chain_id"`
		Validators json.RawMessage `json:"validators"`
		State      json.RawMessage `json:"app_state"`
	}
	if err := jsonfile.Unmarshal(document, &fields); err != nil {
		return Trust{}, fmt.Errorf("genesis document: %w", err)
	}
	state, err := ledger.ParseGenesis(fields.State)
	if err != nil {
		return Trust{}, fmt.Errorf("genesis document: %w", jsonfile.At(document, "app_state", errors.Unwrap(err)))
	}
	net, _, err := state.Validate()
	if err != nil {
		return Trust{}, fmt.Errorf("genesis document: %w", err)
	}
	if fields.ChainID != net.ID {
		return Trust{}, fmt.Errorf("genesis document: chain_id is %q, but app_state.networkId is %q", fields.ChainID, net.ID)
	}
	trust.Network, trust.Predecessor = net, state.Predecessor
	trust.Assets = map[crypto.Address]Asset{net.Settlement: {state.Settlement, net.SettlementDecimals}}
	for i, a := range state.Assets {
		trust.Assets[net.AssetAddress(crypto.Address{}, ledger.Nonce(i))] = Asset{a.Symbol, a.Decimals}
	}
	for _, m := range state.Members {
		if m.Power > 0 {
			trust.Validators = append(trust.Validators, Validator{m.ConsensusKey, m.Power})
		}
	}
	if len(state.Members) == 0 {
		trust.Validators, err = listed(document, fields.Validators)
	}
	if err == nil && len(trust.Validators) == 0 {
		err = errors.New("it has no validators")
	}
	if err != nil {
		return Trust{}, fmt.Errorf("genesis document: %w", err)
	}
	return trust, nil
}

// The listed function returns the validators in the genesis document of a network that started without members.
func listed(document []byte, raw json.RawMessage) (out []Validator, err error) {
	if len(raw) == 0 || bytes.Equal(raw, []byte("null")) {
		return nil, nil
	}
	var list []types.GenesisValidator
	if err := jsonfile.UnmarshalWith(cometjson.Unmarshal, raw, &list); err != nil {
		return nil, jsonfile.At(document, "validators", err)
	}
	total := uint64(0)
	for i, v := range list {
		key, ok := v.PubKey.(ed25519.PubKey)
		if !ok || len(key) != ed25519.PubKeySize || v.Power <= 0 {
			return nil, fmt.Errorf("validators[%d]: want an ed25519 key and a positive power", i)
		}
		if total += uint64(v.Power); total > uint64(types.MaxTotalVotingPower) {
			return nil, fmt.Errorf("validators[%d].power: the total voting power exceeds %d", i, types.MaxTotalVotingPower)
		}
		out = append(out, Validator{[ed25519.PubKeySize]byte(key), uint64(v.Power)})
	}
	return out, nil
}
