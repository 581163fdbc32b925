package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

// longHalt is the age of the latest block at which operators should know of their last resort. Restarts and upgrades
// take less time.
const longHalt = time.Hour

// lastingHalt finds a chain that has been halted for a long time. It measures the halt by block time, so a restart of
// the node does not reset it. A node with too few peers cannot tell a halt from its own isolation, and reports both.
func lastingHalt(e *evidence) []Finding {
	s, causes := e.status, e.reported()
	if s == nil || s.Height == 0 {
		return nil
	}
	if s.Halted != "" || e.causeUnknown() || causes.Has(wire.CausePeersPruned) || causes.Has(wire.CauseCommitStuck) { // reported by halted
		return nil
	}
	if causes.Has(wire.CauseReindexing) { // the status does not show the latest block
		return nil
	}
	last := time.Unix(int64(s.BlockTime), 0)
	age := e.now.Sub(last)
	peerAhead := slices.ContainsFunc(e.peers, func(p wire.Peer) bool { return p.Height != nil && *p.Height > s.Height+1 })
	// A node reports no reason for a while after it starts. Without other evidence, the clock may simply be wrong.
	if age < max(longHalt, 3*e.settings.Consensus.HeartbeatInterval) || peerAhead || e.chainProblem() == "" && !e.quorumUnreachable() {
		return nil
	}
	cost := chainHalted
	if s.CatchingUp {
		cost = "unless only this node is cut off, " + cost
	}
	return []Finding{{
		Severity: Failure,
		Cost:     cost,
		Problem: fmt.Sprintf("the latest block is from %s, %s ago, and no connected peer reports progress",
			last.UTC().Format(time.RFC3339), age.Round(time.Minute)),
		Remedy: "bring the missing validators back, from their keys and a backup if necessary: " +
			"the chain then resumes automatically. Only if a third or more of the voting power is lost permanently, " +
			"with its keys, the remaining members can agree to continue the ledger on a successor network: " +
			"see docs/recover/successor.md",
	}}
}

// quorumUnreachable reports whether other members with a third of the voting power have no connected node.
func (e *evidence) quorumUnreachable() bool {
	if e.validators == nil {
		return false
	}
	var power uint64
	for i := range e.validators.Items {
		if v := &e.validators.Items[i]; e.unreachable(v) && !slices.Equal(v.ConsensusAddress, e.status.ValidatorAddress) {
			power += v.Power
		}
	}
	return power > 0 && 3*power >= e.validators.TotalPower
}
