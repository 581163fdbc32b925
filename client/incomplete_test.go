package client

import (
	"encoding/json"
	"testing"

	"github.com/tallystick/tallystick/rpc/wire"
)

func TestSimulationWithoutInactivePayeesIsAnInvalidAnswer(t *testing.T) {
	incomplete, complete := newFake(t, "net-a"), newFake(t, "net-a")
	complete.returns("ledger_simulate", wire.Simulation{InactivePayees: noPayees})
	c := dial(t, incomplete)
	body := signed(t, c).Body
	for _, result := range []string{`null`, `{"status":"applied","inactivePayees":null}`, `{"status":"applied","leg":1}`} {
		incomplete.returns("ledger_simulate", json.RawMessage(result))
		_, err := c.Simulate(t.Context(), body)
		wants(t, err, NameAnswer)
		if s, err := dial(t, incomplete, complete).Simulate(t.Context(), body); err != nil || s.Leg != nil {
			t.Errorf("after %s, the second node gives %+v, %v", result, s, err)
		}
	}
}

func TestPendingProposalWithoutADryRunIsAnInvalidAnswer(t *testing.T) {
	incomplete, complete := newFake(t, "net-a"), newFake(t, "net-a")
	c := dial(t, incomplete)
	for _, status := range []string{"open", "waiting"} {
		incomplete.returns("ledger_getProposal", map[string]any{"status": status})
		_, err := c.Proposal(t.Context(), 1)
		wants(t, err, NameAnswer)
		complete.returns("ledger_getProposal", map[string]any{"status": status, "dryRun": wire.ProposalDryRun{}})
		if p, err := dial(t, incomplete, complete).Proposal(t.Context(), 1); err != nil || p.DryRun == nil {
			t.Errorf("%s: the second node gives %+v, %v", status, p, err)
		}
	}
	incomplete.returns("ledger_getProposal", map[string]any{"status": "executed"})
	if _, err := c.Proposal(t.Context(), 1); err != nil {
		t.Errorf("an ended proposal needs no dry run: %v", err)
	}
	incomplete.returns("ledger_getProposal", nil)
	_, err := c.Proposal(t.Context(), 1)
	wants(t, err, NameNotFound)
}
