//go:build long

package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/monitor/statesize"
	"github.com/tallystick/tallystick/node/setup/layout"
)

func TestDoctorWarnsIfTheStateApproachesItsMemoryOrGrowthLimit(t *testing.T) {
	const state = `tallystick_state_records 2e+06
tallystick_state_memory_bytes 1.073741824e+09
tallystick_state_growth_records{admin="0xA",member="Bank A"} 7
tallystick_state_growth_records{admin="0xB",member="Bank \"} B"} 1500
tallystick_state_growth_records{admin="0xC",member="Bank C"} -9000
`
	const budget = "tallystick_state_daily_limit_records 1000\n" + `tallystick_state_daily_used_records{admin="0xA",member="Bank A"} `
	for name, c := range map[string]struct{ metrics, summary, problem string }{
		"no metrics":     {"", "size is unknown", ""},
		"unknown memory": {state, "2,000,000 records and needs about 1.0 GiB; the node's limit is unknown", ""},
		"half":           {state + "tallystick_node_memory_limit_bytes 2147483648", "limit is 2.0 GiB", ""},
		"over half":      {state + "tallystick_node_memory_limit_bytes 2147483647", "(0xB)", `1,500 records, by Bank "} B (0xB)`},
		"within budget":  {budget + "800", "", ""},
		"near the limit": {budget + "801", "", "Bank A (0xA) used 801 of today's limit of 1,000"},
	} {
		e := &evidence{responses: responses{metrics: mustParse(c.metrics)}}
		r := &Report{Running: true, State: e.stateSize(), Findings: stateGrowth(e)}
		if !strings.Contains(r.Text(), c.summary) || healthy(r) != (c.problem == "") || !healthy(r) && !r.finds("", c.problem) {
			t.Errorf("%s:\n%s", name, r.Text())
		}
	}
}

func TestDoctorNamesTheMemberThatCausesTheMostStateGrowth(t *testing.T) {
	t.Parallel()
	for _, protocol := range []uint64{ledger.FirstProtocol, ledger.ProtocolGrowthLimit} {
		t.Run(fmt.Sprint("protocol ", protocol), func(t *testing.T) {
			n := newNetworkAt(t, 1, protocol)
			n.start(0)
			until(t, n.Home(0), "a state without growth", func(r *Report) bool { return r.Height > 0 && r.State != nil && r.State.TopMember == "" })
			before := examine(t, n.Home(0)).State.Records
			admin, err := mnemonic.Derive(layout.Mnemonic, "", layout.FirstAdmin)
			if err != nil {
				t.Fatal(err)
			}
			backend := n.nodes[0].Backend()
			tx, _ := ledger.Sign(backend.Network(), ledger.Body{
				Sender: admin.Address(),
				Op:     &ledger.AdmitAccount{Account: crypto.Address{7, 7}},
			}, ledger.SchemeBodyHash, admin)
			if verdict, err := backend.Submit(t.Context(), tx.Raw); err != nil || verdict.Code != ledger.Applied {
				t.Fatalf("admit an account: %v, %v", verdict.Code, err)
			}
			until(t, n.Home(0), "the member is named, and has a budget only under protocol 4", func(r *Report) bool {
				e := &evidence{}
				err := e.queryMetrics(t.Context(), "http://"+n.nodes[0].MetricsAddress())
				used := byLabel(e.metrics, statesize.BudgetUsedMetric, "admin")[admin.Address().String()]
				limited := protocol == ledger.ProtocolGrowthLimit
				return err == nil && r.State.Records > before && r.State.TopMember == fmt.Sprintf("Devnet 1 (%s)", admin.Address()) &&
					(used > 0) == limited && (sample(e.metrics, statesize.BudgetMetric) > 0) == limited
			})
		})
	}
}
