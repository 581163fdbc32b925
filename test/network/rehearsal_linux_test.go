//go:build long

package network

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/compat/released"
)

// scripts/rehearse documents these flags.
var (
	rehearsalCache    = flag.String("rehearsal.cache", "", "the directory that keeps the generated deployment")
	rehearsalSeed     = flag.Uint64("rehearsal.seed", 1, "selects the nodes that fail, and the payments")
	rehearsalDuration = flag.Duration("rehearsal.duration", 30*time.Minute, "the minimum duration of the payments")
	rehearsalRate     = flag.Float64("rehearsal.rate", 2*float64(runtime.NumCPU()), "payments per second")
	rehearsalControl  = flag.Bool("rehearsal.control", false, "stay on the latest release")
)

// currentSource is the source tree of the code under test.
const currentSource = "../.."

// The nodes of the rehearsal.
const (
	bankA         = iota // its host also runs Prometheus and the main payer
	bankB                // has a remote signer
	bankC                // is behind the sentry, and prunes and archives
	bankD                // is far from the other validators
	sentryNode           // belongs to bank C
	officeReplica        // belongs to bank A, and has the explorer, TLS, API keys and the webhook
	bankE                // replaces bank B or D, in the same region
)

type region int

const (
	west region = iota
	central
	east
	overseas
)

// roundTripMs is the round-trip time between two regions.
var roundTripMs = [...][4]time.Duration{
	west:     {0, 20, 150, 300},
	central:  {20, 0, 130, 300},
	east:     {150, 130, 0, 300},
	overseas: {300, 300, 300, 0},
}

// rehearsalPlan is what a seed decides. Any three consecutive seeds cover every choice of a node or region.
type rehearsalPlan struct {
	upgradeOrder               []int
	cutOff                     []int // a region's validator, and then its other nodes
	damaged, restored, leaving int
}

func planRehearsal(seed uint64) rehearsalPlan {
	return rehearsalPlan{
		upgradeOrder: rand.New(rand.NewPCG(seed, 0)).Perm(bankE),
		cutOff:       [][]int{{bankC, sentryNode}, {bankD}}[seed%2],
		damaged:      []int{bankD, bankB}[seed%2],
		restored:     []int{bankA, bankC, officeReplica}[seed%3],
		leaving:      []int{bankD, bankB}[seed/2%2],
	}
}

// rehearsal is a lifetime on separate hosts, with the services around the nodes.
type rehearsal struct {
	*lifetime
	rehearsalPlan
	logs               string
	source             string // the source tree of the latest release
	signer, prometheus *process
	services           []*process // those that must be running
	payers             map[string]*process
	receiver           *process
	phases             []phase

	banks               []rehearsalBank // empty until they are founded
	bankPayer, bankFeed *process
}

// phase is a named period of the rehearsal.
type phase struct {
	name         string
	began, ended time.Time
	blocks       uint64
}

// TestProductionRehearsal runs the deployment that the manual recommends, on a long chain of the latest release. While
// payments continue, it follows the manual through an upgrade, the founding of two banks, three faults and a change of
// members. It reports times, but fails only on a wrong result, an unexplained alert, or a wait that reaches stallTimeout.
func TestProductionRehearsal(t *testing.T) {
	if *rehearsalCache == "" {
		t.Skip("scripts/rehearse runs this test")
	}
	r := newRehearsal(t)
	r.loadDeployment()
	r.startDeployment()
	r.startPrometheus(r.source)
	r.startBackOffice(r.source)
	end := time.Now().Add(*rehearsalDuration)
	t.Cleanup(r.report)

	r.phase("back up "+r.name(r.restored), func() { r.run(r.restored, "backup", r.backupDir(r.restored, "upgrade")) })
	if !*rehearsalControl {
		r.step("upgrade every node", r.upgradeNodes)
		r.step("upgrade the alert rules and the clients", r.upgradeServices)
	}
	r.step("upgrade the protocol", r.upgradeProtocol)
	r.step("found two banks", r.foundBanks)
	r.step("cut off the region of "+r.name(r.cutOff[0]), r.cutOffRegion)
	r.step("damage the disk of "+r.name(r.damaged), r.damageDisk)
	r.step("restore "+r.name(r.restored), r.restoreNode)
	r.step("replace "+r.name(r.leaving), r.replaceMember)
	r.step("run undisturbed", func() { r.runUndisturbed(end) })

	r.checkPayments()
	r.checkBanks()
	r.checkAgreement()
	r.checkAlertHistory()
	r.auditHistory()
}

// newRehearsal creates the hosts, and installs the latest release on each.
func newRehearsal(t *testing.T) *rehearsal {
	r := &rehearsal{rehearsalPlan: planRehearsal(*rehearsalSeed), logs: t.ArtifactDir(), lifetime: &lifetime{
		Network: &Network{t: t, votes: map[ballot][]byte{}}, dir: t.TempDir(), members: []int{bankA, bankB, bankC, bankD},
		hashes: map[uint64]crypto.Hash{}, installed: map[int]string{}, environments: map[int][]string{},
	}}
	Build(t) // now, instead of while a node is stopped
	BuildNode(t)
	var err error
	r.source, err = released.Latest().CachedSource()
	r.must(err)
	binary, err := released.Latest().Build(r.source, Dir(t))
	r.must(err)
	r.inside(starts, "", filepath.Join(r.source, "scripts/build-typescript"))
	for i, name := range []string{"bank-a", "bank-b", "bank-c", "bank-d", "sentry", "replica", "bank-e"} {
		r.installed[i] = binary
		r.validators = append(r.validators, &validator{
			index: i, label: name, home: nodehome.Dir(r.file(name)), log: filepath.Join(r.logs, name+".log"), program: []string{binary, "start"},
		})
	}
	regions := []region{bankA: west, bankB: west, bankC: central, bankD: east, sentryNode: central, officeReplica: overseas}
	regions = append(regions, regions[r.leaving])
	r.makeHosts(Latency{Between: func(a, b int) time.Duration { return roundTripMs[regions[a]][regions[b]] * time.Millisecond }})
	t.Cleanup(r.cleanUp)
	for _, v := range r.validators { // "Wide-area networks" in docs/operate/networking.md
		r.inside(v.host, "", "ip", "route", "replace", "10.0.0.0/8", "dev", "eth0", "congctl", "bbr")
	}
	return r
}

func (r *rehearsal) name(who int) string     { return r.validators[who].name() }
func (r *rehearsal) file(name string) string { return filepath.Join(r.dir, name) }

// nodes lists the current validators, and then the nodes without voting power.
func (r *rehearsal) nodes() []int { return append(slices.Clone(r.members), sentryNode, officeReplica) }

func (r *rehearsal) logf(format string, values ...any) {
	r.t.Helper()
	r.t.Log(time.Now().Format(time.TimeOnly), fmt.Sprintf(format, values...))
}

func (r *rehearsal) phase(name string, run func()) {
	began, first := time.Now(), r.Height()
	r.logf("%s, from block %d", name, first)
	run()
	r.phases = append(r.phases, phase{name, began, time.Now(), r.Height() - first})
}

// step is a phase after which the deployment must become healthy unattended, while payments continue.
func (r *rehearsal) step(name string, run func()) {
	r.phase(name, func() {
		run()
		r.waitVoting(r.members...)
		r.waitFollowing(sentryNode, officeReplica)
		r.waitCredited()
		r.waitNoAlerts()
	})
}

// startService starts a program other than a node on a node's host.
func (r *rehearsal) startService(who int, name string, command ...string) *process {
	p, err := launch(r.validators[who].host, filepath.Join(r.logs, name+".log"), command, r.environments[who])
	r.must(err)
	r.services = append(r.services, p)
	r.t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // it may have exited
		<-p.done
	})
	return p
}

func (r *rehearsal) stopService(p *process) {
	r.must(p.cmd.Process.Signal(os.Interrupt))
	r.Until("the writer of "+p.log+" has stopped", p.running)
	if p.code == 0 {
		r.services = slices.DeleteFunc(r.services, func(other *process) bool { return other == p })
	}
	r.checkServices()
}

func (r *rehearsal) checkServices() {
	for _, p := range r.services {
		if p.ended() {
			r.t.Fatalf("a service has exited with code %d; %s ends with:\n%s", p.code, p.log, lastLines(r.read(p.log), shownLines))
		}
	}
}

func (r *rehearsal) read(path string) string {
	text, err := os.ReadFile(path)
	r.must(err)
	return string(text)
}
