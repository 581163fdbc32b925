// Package doctor diagnoses a running or stopped node. It reports each problem with its impact and a
// remedy.
//
// Examine first collects evidence: the files in the node's home and, if the node is running, its JSON-RPC,
// health and metrics responses. The checks then evaluate that evidence. Examine changes nothing in the home,
// opens databases read-only, and does not open them while a node is running. A node can be started at any time
// during an examination.
//
// A check reports only definite problems, so a healthy node has no findings. Each alert in deploy/alerts.yml has a check,
// unless alerts_test.go states why it cannot.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/wallet/upgrade"
)

// Severity ranks a finding.
type Severity string

// The severities, most severe first.
const (
	// Failure means that the node or its network is not working or will fail at the next start, or that its
	// member is about to lose control of its admin account.
	Failure Severity = "failure"
	// Warning means that the node works, but is degraded or at risk.
	Warning Severity = "warning"
	// Unknown means that a check could not be run.
	Unknown Severity = "unknown"
)

var severities = []Severity{Failure, Warning, Unknown}

// Finding is one problem. Its messages are human-readable and change between releases.
type Finding struct {
	Severity Severity `json:"severity"`
	Check    string   `json:"check"`   // a name in checks
	Problem  string   `json:"problem"` // what is wrong
	Cost     string   `json:"cost"`    // its impact
	Remedy   string   `json:"remedy"`  // how to fix it
}

// Report is the result of Examine.
type Report struct {
	Home     string    `json:"home"`
	Running  bool      `json:"running"`
	Height   uint64    `json:"height"`   // 0 unless the node is running and responds
	DiskDays *float64  `json:"diskDays"` // estimated days until the disk is full; null if unknown
	Findings []Finding `json:"findings"` // most severe first; empty for a healthy node

	Support *upgrade.Support  `json:"support,omitempty"` // omitted unless the node is running and responds
	State   *StateSize        `json:"state,omitempty"`   // omitted unless the node is running and serves metrics
	Pruning *snapshot.Pruning `json:"pruning,omitempty"` // the next removal of old blocks; omitted if none is known

	metricsDisabled bool
}

// Options configure Examine. The zero value is valid.
type Options struct {
	// Client has the API key and TLS settings for the node's JSON-RPC server.
	Client client.Options
	// RPC overrides the JSON-RPC URL that is derived from the node's configuration.
	RPC string
	// Version is this binary's release. If set, it is compared with the running node's release.
	Version string
	// Timeout limits the total time of all queries to the node. It defaults to ten seconds.
	Timeout time.Duration
}

// evidence is the input to the checks.
type evidence struct {
	home       nodehome.Dir
	now        time.Time
	version    string
	settings   config.Config
	configErr  error // the error from loading settings
	running    bool
	empty      bool   // the node has no data
	spareBytes uint64 // bytes that the node can still write
	spareKnown bool   // whether spareBytes is valid
	stores     []damage
	stored     storedChain // only meaningful if the node is stopped
	archive    archiveState
	pruning    *snapshot.Pruning // nil if none is known
	responses
}

// checks lists all checks. Findings of equal severity are reported in this order.
var checks = []struct {
	name string
	find func(*evidence) []Finding
}{
	{"configuration", configuration},
	{"configuration", unsafeSettings},
	{"configuration", accessLog},
	{"configuration", refusedReload},
	{"configuration", servedCertificate},
	{"genesis", genesisDocument},
	{"genesis", differentGenesis},
	{"genesis", predecessorState},
	{"keys", keys},
	{"permissions", permissions},
	{"disk", diskSpace},
	{"state", stateGrowth},
	{"ports", ports},
	{"stores", damagedStores},
	{"history", missingData},
	{"history", conflictingHistories},
	{"history", divergedPeers},
	{"archive", configuredArchive},
	{"archive", stalledArchive},
	{"pruning", missingSnapshots},
	{"backup", oldBackup},
	{"answers", unresponsiveServers},
	{"chain", halted},
	{"chain", lastingHalt},
	{"votes", rotatedKey},
	{"votes", pausedVoting},
	{"votes", unregisteredKey},
	{"votes", missingOwnVotes},
	{"members", rejectedNode},
	{"members", missingValidators},
	{"members", missingPeers},
	{"members", noListedPeer},
	{"members", faultyMembers},
	{"recovery", pendingRecoveries},
	{"powers", exposedPowers},
	{"clocks", clocks},
	{"versions", versions},
	{"versions", upgradeSupport},
	{"webhooks", stuckWebhooks},
	{"webhooks", lateWebhooks},
	{"explorer", lateExplorer},
	{"explorer", wrongExplorer},
	{"readiness", readiness},
}

// Examine diagnoses the node in home. It returns an error if home contains no node or the current user cannot
// read the home directory.
func Examine(ctx context.Context, home nodehome.Dir, o Options) (*Report, error) {
	e := &evidence{home: home, now: time.Now(), version: o.Version}
	e.settings, e.configErr = config.Load(home.ConfigFile())
	if errors.Is(e.configErr, fs.ErrNotExist) || errors.Is(e.configErr, fs.ErrPermission) {
		return nil, e.configErr
	}
	if err := e.inspectData(); disk.Exhausted(err) {
		return nil, disk.Advise(err, home.DataDir())
	} else if err != nil {
		return nil, err
	}
	if !e.settings.Closed(string(e.home), config.ServiceArchive) { // otherwise see unsafeSettings
		e.readArchive()
	}
	if e.running && e.configErr == nil {
		e.query(ctx, o)
	}
	space, known := disk.SpaceOf(home.DataDir())
	e.spareBytes, e.spareKnown = space.Spare(), known
	e.pruning = e.nextPruning()
	r := &Report{Home: string(home), Running: e.running, Findings: e.findings(), Support: e.support, State: e.stateSize(), Pruning: e.pruning}
	r.metricsDisabled = e.running && e.configErr == nil && e.settings.Metrics.Listen == ""
	if e.status != nil {
		r.Height = e.status.Height
	}
	if days, known := e.diskDays(); known {
		r.DiskDays = &days
	}
	return r, nil
}

// findings runs all checks, and returns the most severe findings first.
func (e *evidence) findings() []Finding {
	out := []Finding{}
	for _, check := range checks {
		for _, f := range check.find(e) {
			f.Check = check.name
			out = append(out, f)
		}
	}
	slices.SortStableFunc(out, func(a, b Finding) int {
		return slices.Index(severities, a.Severity) - slices.Index(severities, b.Severity)
	})
	return out
}

// inspectData determines whether the node is running, and reads the node's databases if the node is stopped.
func (e *evidence) inspectData() (err error) {
	if _, err := os.Stat(filepath.Join(e.home.LedgerDir(), "lock")); errors.Is(err, fs.ErrNotExist) {
		e.empty, e.stored = true, readStoredChain(e.home)
		return nil
	}
	if e.running, err = datadir.InUse(e.home); err != nil || e.running {
		return err
	}
	if e.stores, err = inspectStores(e.home); err != nil && !errors.Is(err, store.ErrLocked) {
		return err
	}
	e.stored = readStoredChain(e.home)
	e.running, err = datadir.InUse(e.home) // the node may have started in the meantime
	return err
}

// Text formats the report for the terminal.
func (r *Report) Text() string {
	var t strings.Builder
	state := "is stopped"
	if r.Running {
		state = "is running"
	}
	if r.Height > 0 {
		state += fmt.Sprintf(" at height %d", r.Height)
	}
	fmt.Fprintf(&t, "The node in %s %s.\n", r.Home, state)
	if r.DiskDays != nil {
		fmt.Fprintf(&t, "At the recent growth rate, its disk will be full in %s.\n", formatDays(*r.DiskDays))
	}
	if r.Pruning != nil {
		fmt.Fprintf(&t, "Pruning: %s.\n", r.Pruning)
	}
	if r.Running {
		fmt.Fprintf(&t, "Memory: %s.\n", r.State.text())
	}
	if r.metricsDisabled {
		t.WriteString("metrics.listen is not set, so some checks were skipped, including those of backups, webhooks and the explorer.\n")
	}
	if r.Support != nil {
		t.WriteString(r.Support.Text())
	}
	for _, f := range r.Findings {
		fmt.Fprintf(&t, "\n%s (%s): %s\n  impact: %s\n  remedy: %s\n", strings.ToUpper(string(f.Severity)), f.Check, f.Problem, f.Cost, f.Remedy)
	}
	if len(r.Findings) == 0 {
		t.WriteString("No problems found.\n")
	}
	return t.String()
}

// CheckFiles checks the CometBFT settings, API keys, certificate, webhooks and signer settings of the node in
// home. It returns every problem that would prevent the node from starting, and logs warnings.
func CheckFiles(c config.Config, home nodehome.Dir, log *slog.Logger) error {
	if err := c.CheckPaths(string(home)); err != nil {
		return err
	}
	_, settings := comet.Config(c, home, slog.New(slog.DiscardHandler))
	_, webhooks := webhook.LoadConfigured(c.Webhooks, string(home), log)
	return errors.Join(settings, api.CheckFiles(c, home, log), explorerhost.CheckFiles(c, home, log), webhooks, validator.CheckConfig(c, home))
}
