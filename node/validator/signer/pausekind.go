package signer

// PauseKind determines how a pause ends. A kind that this release does not know is treated as PauseUnknownVotes.
type PauseKind string

const (
	// PauseUnknownVotes lasts until quietHeights blocks are committed without the validator, which may have cast votes
	// that it has no record of.
	PauseUnknownVotes PauseKind = "unknownVotes"
	// PauseBeforeFirstBlock also ends once the network is known to be new (firstblock.go).
	PauseBeforeFirstBlock PauseKind = "firstBlock"
	// PauseRefusedProbe ends once the signer accepts the probe, or with its height (unseen.go).
	PauseRefusedProbe PauseKind = "refusedProbe"
)

// mayEndEarly reports whether the pause can end before quietHeights blocks are committed.
func (k PauseKind) mayEndEarly() bool { return k == PauseBeforeFirstBlock || k == PauseRefusedProbe }

// kindOfReason returns the kind of a pause that a release up to 0.9.0 stored without one. Never reword these sentences,
// which are stored data. Those releases ignore the kind, so a downgrade to them also needs new pauses to have these reasons.
func kindOfReason(reason string) PauseKind {
	switch reason {
	case "it has no last-sign state and could start a second history",
		"it has no last-sign state and could start a second history alone": // 0.5.0
		return PauseBeforeFirstBlock
	case "its signer refuses to vote in an earlier round, so it may have signed a precommit that this node has no record of":
		return PauseRefusedProbe
	}
	return PauseUnknownVotes
}
