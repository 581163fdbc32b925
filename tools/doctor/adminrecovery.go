package doctor

import (
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/monitor"
)

// pendingRecoveries finds the admin accounts whose keys are about to be replaced. A stopped node knows only the
// recoveries that were pending at its last block.
func pendingRecoveries(e *evidence) (out []Finding) {
	pending, when := e.stored.recoveries, " as of this node's last block"
	if e.running {
		pending, when = nil, ""
	}
	nodes := map[crypto.Address][]ledger.NodeID{}
	for _, m := range e.members {
		nodes[m.Member] = m.NodeIDs
		if m.Recovery != nil {
			pending = append(pending, monitor.Recovery{Admin: m.Member, Name: m.Name, Nodes: nodes, Effect: ledger.UnixTime(m.Recovery.Effect)})
		}
	}
	for _, r := range pending {
		f := Finding{
			Severity: Warning,
			Problem: fmt.Sprintf("a recovery of the admin account of %s (%s) is pending%s, and replaces its keys at %s",
				r.Name, r.Admin, when, r.EffectTime()),
			Cost: "the new keys will control that member's funds, assets, customers and votes",
			Remedy: "confirm over a separate channel that the member requested the recovery. " +
				"If it did not, it must " + monitor.CancelRecoveryAdvice,
		}
		if r.Own(e.home) {
			f.Severity = Failure
			f.Cost = "this is your member: the new keys will control its funds, assets, customers and votes, and the current keys will stop working"
			f.Remedy = "check the new keys with `tally member show`. Unless your organisation requested the recovery " +
				"and has those keys, " + monitor.CancelRecoveryAdvice
		}
		out = append(out, f)
	}
	return out
}
