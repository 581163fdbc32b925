// Package doctor looks at a node, running or stopped, and says in words what is wrong with it,
// what that costs, and what to do.
//
// Examine first collects what can be seen: files in the node's home, and of a running node its
// answers to JSON-RPC, health and metrics. Each check then judges that alone. Nothing in the home
// is changed, and databases are opened for reading only, while no node has them open. A node can be
// started at any time.
//
// A check speaks up where it is sure: a healthy node has no findings.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/nodehome"
)

// Severity says how bad a finding is.
type Severity string

// The severities, the worst first.
const (
	// Failure: the node, or its network, does not do its work, or will not at the next start.
	Failure Severity = "failure"
	// Warning: it works, and something will go wrong, or is worse than it could be.
	Warning Severity = "warning"
	// Unknown: something could not be looked at.
	Unknown Severity = "unknown"
)

var severities = []Severity{Failure, Warning, Unknown}

// Finding is one thing that is wrong. Its texts are for people and change between releases.
type Finding struct {
	Severity Severity `json:"severity"`
	Check    string   `json:"check"`   // that found it: a name of checks
	Problem  string   `json:"problem"` // what is wrong, with what
	Cost     string   `json:"cost"`    // what that leads to
	Remedy   string   `json:"remedy"`  // what to do
}

// Report is what Examine has seen.
type Report struct {
	Home     string    `json:"home"`
	Running  bool      `json:"running"`
	Height   uint64    `json:"height"`   // of the newest block, of a running node that answers; else 0
	DiskDays *float64  `json:"diskDays"` // for how long the disk lasts, about; null where that cannot be told
	Findings []Finding `json:"findings"` // the worst first; empty where all is well
}

// Options are what Examine needs to know besides the home. The zero value works.
type Options struct {
	// Client is how to show oneself to the node's JSON-RPC, and how to know it.
	Client client.Options
	// RPC is where the node's JSON-RPC is, in place of what its configuration says.
	RPC string
	// Version is this program's; "" is not compared with the running node's.
	Version string
	// Timeout is how long the node may take for all its answers; 0 is ten seconds.
	Timeout time.Duration
}

// evidence is what the checks judge. What a running node did not answer is nil.
type evidence struct {
	home     nodehome.Dir
	now      time.Time
	version  string
	settings config.Config
	invalid  error // why there are no settings
	running  bool
	empty    bool   // it has no data
	spare    uint64 // bytes that the node can still write; see diskKnown
	disk     bool   // spare is known
	stores   []damage
	stored   storedChain // only meaningful if the node is stopped
	archive  archiveState
	answers
}

// checks are all of them, in the order in which their findings are told.
var checks = []struct {
	name string
	find func(*evidence) []Finding
}{
	{"configuration", configuration},
	{"genesis", genesisDocument},
	{"keys", keys},
	{"permissions", permissions},
	{"disk", diskSpace},
	{"ports", ports},
	{"stores", damagedStores},
	{"history", missingData},
	{"history", conflictingHistories},
	{"archive", configuredArchive},
	{"answers", unanswered},
	{"chain", halted},
	{"votes", rotatedKey},
	{"votes", heldVotes},
	{"members", missingValidators},
	{"members", missingPeers},
	{"powers", exposedPowers},
	{"clocks", clocks},
	{"versions", versions},
	{"webhooks", stuckWebhooks},
	{"readiness", readiness},
}

// Examine looks at the node in home. It errs where there is none, or where this user may not look
// at it.
func Examine(ctx context.Context, home nodehome.Dir, o Options) (*Report, error) {
	e := &evidence{home: home, now: time.Now(), version: o.Version}
	e.settings, e.invalid = config.Load(home.ConfigFile())
	if errors.Is(e.invalid, fs.ErrNotExist) || errors.Is(e.invalid, fs.ErrPermission) {
		return nil, e.invalid
	}
	if err := e.lookAtData(); err != nil {
		return nil, err
	}
	e.readArchive()
	if e.running && e.invalid == nil {
		e.ask(ctx, o)
	}
	e.spare, e.disk = node.SpareSpace(home.DataDir())
	r := &Report{Home: string(home), Running: e.running, Findings: []Finding{}}
	if e.status != nil {
		r.Height = e.status.Height
	}
	if days, known := e.diskDays(); known {
		r.DiskDays = &days
	}
	for _, check := range checks {
		for _, f := range check.find(e) {
			f.Check = check.name
			r.Findings = append(r.Findings, f)
		}
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int {
		return slices.Index(severities, a.Severity) - slices.Index(severities, b.Severity)
	})
	return r, nil
}

// lookAtData finds out whether the node is running, and reads its databases if it is not.
func (e *evidence) lookAtData() error {
	if _, err := os.Stat(filepath.Join(e.home.LedgerDir(), "lock")); errors.Is(err, fs.ErrNotExist) {
		e.empty, e.stored = true, readStoredChain(e.home)
		return nil
	}
	running, err := node.Runs(e.home)
	if err != nil || running {
		e.running = running
		return err
	}
	if e.stores, err = lookAtStores(e.home); err != nil && !errors.Is(err, store.ErrLocked) {
		return err
	}
	e.stored = readStoredChain(e.home)
	e.running, err = node.Runs(e.home) // it may have been started meanwhile
	return err
}

// Text is the report for a person.
func (r *Report) Text() string {
	var t strings.Builder
	state := "is stopped"
	if r.Running {
		state = "runs"
	}
	if r.Height > 0 {
		state += fmt.Sprintf(", at height %d", r.Height)
	}
	fmt.Fprintf(&t, "The node in %s %s.\n", r.Home, state)
	if r.DiskDays != nil {
		fmt.Fprintf(&t, "Its disk lasts %s, as its data has grown lately.\n", days(*r.DiskDays))
	}
	for _, f := range r.Findings {
		fmt.Fprintf(&t, "\n%s (%s): %s\n  costs:  %s\n  to do:  %s\n", strings.ToUpper(string(f.Severity)), f.Check, f.Problem, f.Cost, f.Remedy)
	}
	if len(r.Findings) == 0 {
		t.WriteString("Nothing is wrong.\n")
	}
	return t.String()
}
