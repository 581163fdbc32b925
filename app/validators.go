package app

import (
	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/ledger"
)

// validatorUpdates converts changes in voting power to their ABCI form.
func validatorUpdates(in []ledger.ValidatorUpdate) []abci.ValidatorUpdate {
	out := make([]abci.ValidatorUpdate, len(in))
	for i := range in {
		out[i] = abci.Ed25519ValidatorUpdate(in[i].Key[:], int64(in[i].Power))
	}
	return out
}

// evidenceOf returns the addresses of the validators against which CometBFT has
// evidence of double signing or of a light client attack, and the heights of the offences.
func evidenceOf(in []abci.Misbehavior) ([]ledger.ConsensusAddress, []ledger.Height) {
	addresses, heights := make([]ledger.ConsensusAddress, len(in)), make([]ledger.Height, len(in))
	for i := range in {
		copy(addresses[i][:], in[i].Validator.Address)
		heights[i] = ledger.Height(in[i].Height)
	}
	return addresses, heights
}

// Punished reports whether the latest state ignores evidence of a validator's offence at the given height; see
// ledger.ReadPunished.
func (a *Application) Punished(validator []byte, offence ledger.Height) (bool, error) {
	c := a.latest.Load()
	if c.net == nil {
		return false, nil
	}
	var key ledger.ConsensusAddress
	copy(key[:], validator)
	return ledger.ReadPunished(c.reader, key, offence)
}
