package doctor

import (
	"slices"

	"github.com/tallystick/tallystick/rpc/wire"
)

// diagnosedCauses lists the causes in a status that the checks take into account.
var diagnosedCauses = []string{
	wire.CauseCommitStuck, wire.CauseBehind, wire.CausePeersPruned, wire.CauseChainStalled, wire.CauseReindexing, wire.CauseGenesisDiffers,
	wire.CauseKeyRotated, wire.CauseBlocksMissing, wire.CauseSignerFailing, wire.CauseLostVotes, wire.CauseVotingPaused,
}

// reported returns the causes in the node's status. The list is empty if the node is stopped or did not respond.
func (e *evidence) reported() wire.Causes {
	if e.status == nil {
		return nil
	}
	return e.status.Causes
}

// chainProblem describes the reported causes other than a rotated key, such as the reason for a halt, or returns "".
func (e *evidence) chainProblem() string { return e.reported().Without(wire.CauseKeyRotated).String() }

// causeUnknown reports whether the node, which then runs another release, has a problem that it does not name or that this
// release does not know. That problem could be anything, so no check may then advise to resume voting or to give up the chain.
func (e *evidence) causeUnknown() bool {
	unnamed := e.status != nil && e.status.Reason != "" && len(e.status.Causes) == 0
	return unnamed || slices.ContainsFunc(e.reported(), func(c wire.Cause) bool { return !slices.Contains(diagnosedCauses, c.Name) })
}

// undiagnosed is the finding for a status whose cause is unknown.
func (e *evidence) undiagnosed() Finding {
	return Finding{
		Severity: Failure,
		Problem:  "the node reports: " + e.status.Reason,
		Cost:     "unknown, because this binary cannot identify the cause; the node may be behind or not voting, or the chain may be halted",
		Remedy:   "run the `tally doctor` of the node's release, " + e.status.Version,
	}
}
