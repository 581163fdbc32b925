package consequence

import (
	"github.com/tallystick/tallystick/ledger"
)

// ProofSource names the file that proves possession of a key that op introduces.
func ProofSource(op ledger.Operation) string {
	if op.Kind() == ledger.KindRotateValidatorKey {
		return "the output of `tally signer prove` (`tally member rotate-key --proof`)"
	}
	return "the member's card (`tally proposal create --admit`)"
}

// NewConsensusKeys returns the keys that op introduces.
func NewConsensusKeys(op ledger.Operation) (keys []ledger.ConsensusKey) {
	if rotation, ok := op.(*ledger.RotateValidatorKey); ok {
		keys = append(keys, rotation.ConsensusKey)
	}
	for _, admission := range admissionsIn(op) {
		if !admission.ConsensusKey.IsZero() {
			keys = append(keys, admission.ConsensusKey)
		}
	}
	return keys
}

func admissionsIn(op ledger.Operation) (admissions []*ledger.AdmitMemberAction) {
	if proposal, ok := op.(*ledger.Propose); ok {
		for _, action := range proposal.Actions {
			if admission, ok := action.(*ledger.AdmitMemberAction); ok {
				admissions = append(admissions, admission)
			}
		}
	}
	return admissions
}
