package wire

import (
	"slices"
	"strings"
)

// Cause is one problem that a node reports in its status or in /readyz.
type Cause struct {
	Name    string `json:"name"`           // stable: one of the Cause… constants, or a name from a later release
	Message string `json:"message"`        // describes the problem to a person; can change between releases
	Hint    string `json:"hint,omitempty"` // what to do next, if the message does not say
}

// The names of causes in a status. /readyz uses some of them too.
const (
	CauseCommitStuck    = "commitStuck"    // a commit has not finished; the status then has no other cause
	CauseBehind         = "behind"         // the network may have newer blocks
	CausePeersPruned    = "peersPruned"    // no peer retains the next block
	CauseChainStalled   = "chainStalled"   // the network is not committing blocks
	CauseReindexing     = "reindexing"     // the receipt index is being rebuilt, so the status does not show the latest block
	CauseGenesisDiffers = "genesisDiffers" // the node and its peers have different genesis documents
	CauseKeyRotated     = "keyRotated"     // the node's member has replaced its consensus key
	CauseBlocksMissing  = "blocksMissing"  // the validator does not vote, because it lacks blocks that are known to exist
	CauseSignerFailing  = "signerFailing"  // the remote signer is disconnected or failing
	CauseLostVotes      = "lostVotes"      // the validator's own lost votes keep it from voting, even if voting is resumed
	CauseVotingPaused   = "votingPaused"   // double-sign protection has paused voting
)

// The names of causes that only /readyz reports.
const (
	CauseFailed          = "failed"          // the node, its database or its consensus engine has failed
	CauseStarting        = "starting"        // consensus has not started yet
	CauseStopping        = "stopping"        // the node is shutting down
	CauseUpgradeRequired = "upgradeRequired" // the node has halted at an upgrade; see Status.Halted
	CauseIndexLagging    = "indexLagging"    // the receipt index is more than a few blocks behind the ledger
	CauseNoPeers         = "noPeers"         // none of the configured peers is connected
	CauseNoBlocks        = "noBlocks"        // the node has no block yet
)

// String returns the message, followed by the hint.
func (c Cause) String() string {
	if c.Hint == "" {
		return c.Message
	}
	return c.Message + "; " + c.Hint
}

// Causes is a list of problems.
type Causes []Cause

// Find returns the cause with a name, or the zero Cause if there is none.
func (list Causes) Find(name string) Cause {
	if i := slices.IndexFunc(list, func(c Cause) bool { return c.Name == name }); i >= 0 {
		return list[i]
	}
	return Cause{}
}

// Has reports whether a cause has the name.
func (list Causes) Has(name string) bool { return list.Find(name).Name != "" }

// Without returns a copy of the list that lacks the named causes.
func (list Causes) Without(names ...string) Causes {
	return slices.DeleteFunc(slices.Clone(list), func(c Cause) bool { return slices.Contains(names, c.Name) })
}

// Reasons returns the text of each cause.
func (list Causes) Reasons() (reasons []string) {
	for _, c := range list {
		reasons = append(reasons, c.String())
	}
	return reasons
}

// String returns the text of all causes, as in Status.Reason.
func (list Causes) String() string { return strings.Join(list.Reasons(), "; ") }
