//go:build long

package doctor

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/validator/fork"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

// uncheckedAlerts lists the Prometheus alerts that have no matching doctor check, with the reason for each.
var uncheckedAlerts = map[string]string{
	"Down":             "a node may be stopped on purpose; the report says that it is stopped, and what would prevent its start",
	"AccessLogDropped": "it needs fifteen minutes of samples, which no node keeps; the access log itself lists its gaps",
	"StateGrowsFast":   "it needs ten minutes of samples, which no node keeps; the report shows the size and the largest growth",
}

// condition is a test case. `cause` introduces a problem into the data collected from a healthy node. The check named
// `check` must then report a finding that contains `words`. If `check` is empty, no finding is expected.
type condition struct {
	check, words string
	cause        func(*evidence)
}

func metric(lines string) func(*evidence) { return func(e *evidence) { e.metrics = mustParse(lines) } }

func unready(reason string) func(*evidence) {
	return func(e *evidence) { e.ready.Reasons = []string{reason} }
}

func archiveAt(last ledger.Height) func(*evidence) {
	return func(e *evidence) { e.archive = archiveState{dir: "/mnt/archive", last: last} }
}

func alertConditions(t *testing.T) map[string]condition {
	must := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	return map[string]condition{
		"NotReady":    {"readiness", "stopping", unready("stopping")},
		"IndexBehind": {"readiness", "receipt index", unready("the receipt index is at height 1 of 20")},
		"NoBlocks": {"chain", "contact the operators", func(e *evidence) {
			e.report(wire.Cause{Name: wire.CauseChainStalled, Message: "no block for 1m"})
			e.now = e.now.Add(time.Minute)
		}},
		"Behind":       {"chain", "is behind", func(e *evidence) { e.status.CatchingUp = true }},
		"PeersMissing": {"members", "not connected", func(e *evidence) { e.settings.P2P.Peers = []string{"b@bank.example:1"} }},
		"VotesHeld":    {"votes", "pause voting", func(e *evidence) { must(signer.PauseRestored(e.home.ValidatorPauseFile())) }},
		"ValidatorNotSigning": {"votes", "last 50 blocks",
			metric(`tallystick_validator_missed_blocks{member="A",own="true",validator="01"} 50`)},
		"OtherValidatorNotSigning": {"members", "not signing", func(e *evidence) {
			e.validators.Items, e.voters = []wire.Validator{{ConsensusAddress: wire.Bytes("b")}}, map[string]bool{"b": true}
		}},
		"CommitStuck": {"chain", "the disk", func(e *evidence) {
			e.report(wire.Cause{Name: wire.CauseCommitStuck, Message: "stuck", Hint: "check the disk"})
		}},
		"StorageDamaged": {"stores", "is damaged", func(e *evidence) {
			must(os.WriteFile(filepath.Join(e.home.DataDir(), "scrub.json"), []byte(`{"damaged":{"state.db/1.sst":"bad"}}`), 0o600))
		}},
		"ConflictingHistory": {"history", "two histories", func(e *evidence) {
			must(fork.SaveConflict(e.home.ConflictsDir(), fork.Conflict{Peer: "0123456789012345678901234567890123456789", Height: 2}))
		}},
		"FaultyMember":       {"members", "faulty messages", metric(`tallystick_node_peer_faults_total{member="B"} 1`)},
		"PeersDiverged":      {"history", "different history", metric("tallystick_diverged_peers 1")},
		"UpgradeUnsupported": {"versions", "does not support", func(e *evidence) { e.upgrade = &wire.Upgrade{Version: 99} }},
		"OwnAdminRecovery": {"recovery", "your organisation", func(e *evidence) {
			must(nodehome.WriteJSON(e.home.MemberFile(), 0o600, nodehome.Organisation{Name: "A", Admin: crypto.Address{1}}))
			e.members = []wire.Member{{Member: crypto.Address{1}, Recovery: &wire.Recovery{}}}
		}},
		"OtherAdminRecovery": {"recovery", "separate channel", func(e *evidence) {
			e.members = []wire.Member{{Member: crypto.Address{2}, Recovery: &wire.Recovery{}}}
		}},
		"ArchiveFailing": {"archive", "cannot extend", metric("tallystick_archive_failing 1")},
		"ArchiveBehind":  {"archive", "ends at block 1000", archiveAt(1000)},
		"BackupOld":      {"backup", "from 2001", metric("tallystick_backup_last_success_timestamp_seconds 1e+09")},
		"DiskFills":      {"disk", "is full", func(e *evidence) { e.spareKnown = true }},
		"StateLarge": {"state", "add memory",
			metric("tallystick_state_memory_bytes 6\ntallystick_node_memory_limit_bytes 10\ntallystick_state_records 1")},
		"MemberNearGrowthLimit": {"state", "today's limit",
			metric("tallystick_state_daily_limit_records 10\n" + `tallystick_state_daily_used_records{admin="0xA",member="A"} 9`)},
		"CertificateExpires":  {"configuration", "until 2001", metric("tallystick_node_tls_certificate_expiry_seconds 1e+09")},
		"ClockOff":            {"clocks", "this machine", func(e *evidence) { e.clockOffsets = map[string]time.Duration{"a": time.Minute} }},
		"ReloadRefused":       {"configuration", "last reload", metric("tallystick_node_reload_failed 1")},
		"UnsafeSetting":       {"configuration", "unsafe settings", metric("tallystick_node_unsafe_settings 1")},
		"AccessLogUnwritable": {"configuration", "access log", metric("tallystick_access_log_unwritable 1")},
		"WebhookLate":         {"webhooks", "erp is 1002 blocks", metric(`tallystick_webhook_lag_blocks{webhook="erp"} 1002`)},
		"WebhookStopped":      {"webhooks", "erp is stuck", metric(`tallystick_webhook_stuck{reason="pruned",webhook="erp"} 1`)},
		"ExplorerBehind":      {"explorer", "only 0 of", metric("tallystick_node_explorer_height 0")},
		"ExplorerWrong":       {"explorer", "differs", metric("tally_explorer_differences 2")},
	}
}

// verify applies the condition to a simulated node with 5,000 blocks, and checks the findings. It returns the node's
// metrics.
func (c condition) verify(t *testing.T) metrics {
	const height = 5000
	e := &evidence{home: newNetwork(t, 1).Home(0), now: time.Unix(time.Now().Unix(), 0), running: true, settings: config.Default()}
	e.status = &wire.Status{NodeID: "a", Height: height, BlockTime: uint64(e.now.Unix()), Protocols: []uint64{1}}
	e.ready, e.validators = &monitor.Health{}, &wire.Validators{Height: height, Window: 100}
	e.protocol, e.blockTimes = ledger.ProtocolAllowances, map[uint64]time.Time{}
	for age := range uint64(height) {
		e.blockTimes[height-age] = e.now.Add(-time.Duration(age) * time.Second)
	}
	c.cause(e)
	r := &Report{Findings: e.findings()}
	if c.check == "" && !healthy(r) || c.check != "" && (len(r.Findings) != 1 || !r.finds(c.check, c.words)) {
		t.Errorf("want only a finding of %q with %q:\n%s", c.check, c.words, r.Text())
	}
	return e.metrics
}

func TestEveryPrometheusAlertHasADoctorCheckOrIsExempt(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../deploy/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	conditions, rules := alertConditions(t), strings.Split(string(text), " alert: ")[1:]
	firstWord := regexp.MustCompile(`\w+`).FindString
	for _, rule := range rules {
		name := strings.TrimPrefix(firstWord(rule), "Tallystick")
		t.Run(name, func(t *testing.T) {
			c, checked := conditions[name]
			if checked == (uncheckedAlerts[name] != "") {
				t.Fatal("the alert must be listed in either alertConditions or uncheckedAlerts")
			}
			if !checked {
				return
			}
			used := slices.Collect(maps.Keys(c.verify(t)))
			if len(used) > 0 && !slices.ContainsFunc(used, func(name string) bool { return strings.Contains(rule, name) }) {
				t.Error("the check and the alert use different metrics")
			}
		})
	}
	if listed := len(conditions) + len(uncheckedAlerts); listed != len(rules) {
		t.Errorf("%d alerts are listed, but %d exist", listed, len(rules))
	}
}

func TestDoctorReportsStalledBackgroundTasksButNotBriefLag(t *testing.T) {
	t.Parallel()
	startedAgo := func(intervals time.Duration, keep string) func(*evidence) {
		return func(e *evidence) {
			e.settings.Storage.Keep = keep
			started := e.now.Add(-maxSnapshotTime - intervals*e.settings.Snapshot.Interval)
			e.metrics = mustParse(fmt.Sprintln("process_start_time_seconds", started.Unix()))
		}
	}
	stoppedFrom := func(base ledger.Height) func(*evidence) {
		return func(e *evidence) {
			archiveAt(1000)(e)
			e.responses, e.stored.base = responses{}, base
		}
	}
	explorerClosedFor := func(uptime time.Duration) func(*evidence) {
		return func(e *evidence) {
			e.metrics = mustParse(fmt.Sprintln("tallystick_node_explorer_height 0\nprocess_start_time_seconds", e.now.Add(-uptime).Unix()))
		}
	}
	for name, c := range map[string]condition{
		"a lag after a start":  {cause: explorerClosedFor(time.Minute)},
		"a lag that persists":  {"explorer", "only 0 of", explorerClosedFor(6 * time.Minute)},
		"a brief archive lag":  {cause: archiveAt(2000)},
		"a brief webhook lag":  {cause: metric(`tallystick_webhook_lag_blocks{webhook="erp"} 1001`)},
		"a brief explorer lag": {cause: metric("tallystick_node_explorer_height 4700")},
		"a few missed votes":   {cause: metric(`tallystick_validator_missed_blocks{member="A",own="true",validator="01"} 49`)},
		"a new archive after a join": {cause: func(e *evidence) {
			archiveAt(0)(e)
			e.status.EarliestHeight = 3100
		}},
		"a gap after a join": {"archive", "history starts at block 4900", func(e *evidence) {
			archiveAt(4000)(e)
			e.status.EarliestHeight, e.metrics = 4900, mustParse("tallystick_archive_failing 1")
		}},
		"a gap in stored blocks":    {"archive", "history starts at block 1002", stoppedFrom(1002)},
		"no gap in stored blocks":   {cause: stoppedFrom(1001)},
		"missed snapshots":          {"pruning", "no snapshot since", startedAgo(3, "90d")},
		"snapshots are not yet due": {cause: startedAgo(1, "90d")},
		"snapshots are not needed":  {cause: startedAgo(3, "all")},
		"a stuck webhook is reported once": {"webhooks", "is stuck", metric(
			`tallystick_webhook_stuck{reason="failing",webhook="erp"} 1` + "\n" + `tallystick_webhook_lag_blocks{webhook="erp"} 4000`)},
	} {
		t.Run(name, func(t *testing.T) { c.verify(t) })
	}
}

func TestDoctorReportsAnOldBackupAndAStalledExplorer(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 1)
	home := n.Home(0)
	n.start(0)
	for age, want := range map[time.Duration]bool{25 * time.Hour: false, 27 * time.Hour: true} {
		if err := checkpoint.LastBackup(home).Record(time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
		until(t, home, fmt.Sprint("a backup of age ", age), func(r *Report) bool { return r.Height > 11 && r.finds("backup") == want })
	}
	settings, err := config.Load(home.ConfigFile())
	if err != nil {
		t.Fatal(err)
	}
	e := &evidence{home: home, settings: settings}
	e.query(t.Context(), Options{Timeout: devnettest.Patience})
	e.metrics = mustParse(explorerHeightMetric + " 0")
	if err := e.queryBacklogs(t.Context(), client.Options{}, RPCURL(settings.RPC)); err != nil || e.blockTimes[11].Unix() <= 0 {
		t.Fatalf("block times %v: %v", e.blockTimes, err)
	}
	if e.status.BlockTime += 3600; len(lateExplorer(e)) != 1 {
		t.Error("an explorer that has stalled for an hour is not reported")
	}
}
