package doctor

import (
	"fmt"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/mediantime"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/rpc/wire"
)

// rotatedKeyProblem describes this node's rotated consensus key, or returns "".
func (e *evidence) rotatedKeyProblem() string {
	switch {
	case e.status != nil:
		return e.reported().Find(wire.CauseKeyRotated).Message
	case !e.running && e.stored.rotated != nil:
		return e.stored.rotated.Problem()
	}
	return ""
}

// rotatedKey finds a consensus key that the node's member has replaced.
func rotatedKey(e *evidence) []Finding {
	problem := e.rotatedKeyProblem()
	if problem == "" {
		return nil
	}
	f := Finding{Severity: Failure, Problem: problem, Cost: notVoting, Remedy: liveness.RotatedKeyRemedy(e.settings.Signer.Listen != "")}
	if k := e.stored.rotated; !e.running && !k.OnlyNode {
		f.Severity, f.Cost = Warning, "unless another of the member's nodes has the current key, "+notVoting
	}
	return []Finding{f}
}

// missingOwnVotes finds that blocks lack this validator's votes, unless another check reports a cause.
func missingOwnVotes(e *evidence) []Finding {
	if e.status != nil && e.status.Reason != "" || e.pauseReason() != "" {
		return nil
	}
	for _, missed := range e.metrics["tallystick_validator_missed_blocks"] {
		if missed.Value >= longWindow && missed.Metric["own"] == "true" {
			return []Finding{{Severity: Failure, Cost: notVoting,
				Problem: fmt.Sprintf("this validator has not signed the last %.0f blocks", missed.Value),
				Remedy:  "read the logs of the node and any signer; see docs/recover/not-voting.md"}}
		}
	}
	return nil
}

// exposedPowers finds voting powers that are exposed to CometBFT's median-time advisory. From protocol 3, the ledger
// keeps all powers even. The validator set is then odd only until the upgrade's rounding reaches it, two blocks later.
func exposedPowers(e *evidence) []Finding {
	powers, protocol := e.stored.powers, e.stored.protocol
	if e.validators != nil {
		powers, protocol = nil, e.protocol
		for _, v := range e.validators.Items {
			powers = append(powers, v.Power)
		}
	}
	warning := mediantime.Warning(powers)
	if warning == "" || protocol >= ledger.ProtocolAllowances {
		return nil
	}
	return []Finding{{
		Severity: Warning,
		Problem:  warning,
		Cost:     "a delayed block time postpones the expiry of holds and transactions, and an invalid one halts the chain",
		Remedy: fmt.Sprintf("if the network has members, upgrade it to protocol %d, "+
			"which makes all voting powers even (docs/network/protocol-upgrades.md#protocol-upgrades). "+
			"Until then, give every validator an even voting power with a proposal (`tally proposal create`)",
			ledger.ProtocolAllowances),
	}}
}
