//go:build long

package node

import (
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/tools/audit"
	"github.com/tallystick/tallystick/tools/doctor"
)

// wantRecoveryFinding checks whether `tally doctor` reports a pending admin key recovery for validator 0's member.
func (n *testnet) wantRecoveryFinding(when string, want bool) {
	n.t.Helper()
	report, err := doctor.Examine(n.t.Context(), n.files.Home(0), doctor.Options{Timeout: devnettest.Patience})
	if err != nil {
		n.t.Fatal(err)
	}
	if want != slices.ContainsFunc(report.Findings, func(f doctor.Finding) bool {
		return f.Check == "recovery" && f.Severity == doctor.Failure && strings.Contains(f.Remedy, "tally member cancel-recovery")
	}) {
		n.t.Errorf("%s: want a finding: %v\n%s", when, want, report.Text())
	}
}

// A pending admin key recovery appears in the log, the metrics, the doctor's report and the audit. The metric returns
// after the ledger store is deleted and rebuilt from the blocks.
func TestPendingAdminKeyRecoveryIsReportedToTheOperator(t *testing.T) {
	t.Parallel()
	const metric = "tallystick_admin_recovery_effect_timestamp_seconds"
	n, logged := newTestnetAt(t, 1, ledger.Protocol), new(atomic.Bool)
	n.log = slog.New(messageSpy{n.log.Handler(), "an admin key recovery is pending", logged})
	if _, err := n.files.WriteConfig(0, n.configuration(0)); err != nil {
		t.Fatal(err)
	}
	n.startAll()
	if version := n.nodes[0].engine.Chain.LoadBlockMeta(1).Header.Version.App; version != ledger.Protocol {
		t.Errorf("block 1 has the application version %d", version)
	}
	admin, keys := n.admin(0).Address(), []ledger.Key{{Address: n.keys[0].Address(), Weight: 1}}
	n.apply(n.act(0, &ledger.ProposeRecovery{Member: admin, Threshold: 1, Keys: keys, VotingPeriod: 3600}))
	sample := fmt.Sprintf(`%s{admin="%s",member="Devnet 1",own="true"} `, metric, admin)
	n.exports(0, sample)
	if !logged.Load() {
		t.Error("the node logged no warning")
	}
	n.wantRecoveryFinding("running", true)
	n.stop()
	n.wantRecoveryFinding("stopped", true)

	if err := os.RemoveAll(n.files.Home(0).LedgerDir()); err != nil {
		t.Fatal(err)
	}
	n.startAll()
	n.exports(0, sample)
	n.apply(n.act(0, &ledger.CancelRecovery{}))
	n.until("the metric disappears", func() bool {
		_, body := get(t, "http://"+n.nodes[0].MetricsAddress()+"/metrics")
		return !strings.Contains(body, metric)
	})
	n.wantRecoveryFinding("cancelled", false)
	n.stop()

	report, err := audit.OfHome(t.Context(), n.files.Home(0), auditOptions(t))
	if err != nil || len(report.Recoveries) != 2 {
		t.Fatalf("audit: %+v, %v", report, err)
	}
	start, end := report.Recoveries[0], report.Recoveries[1]
	if start.Member != admin || !reflect.DeepEqual(start.Keys, keys) || start.Effect != start.Time+ledger.RecoveryDelay ||
		end.Cause != ledger.RecoveryCancelled {
		t.Errorf("the audit lists %+v", report.Recoveries)
	}
}
