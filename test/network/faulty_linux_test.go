//go:build long

package network

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/test/byzantine"
)

// Node indexes in the test network. Nodes 0 to 2 are honest validators.
const (
	faultyNode  = 3
	syncingNode = 4 // a replica that starts from the genesis
	joiningNode = 5 // a replica that starts from a snapshot
)

const (
	// extraMemory is the most that a faulty peer may add to a node's peak resident memory.
	extraMemory = 256 << 20
	// leanHeap makes a node collect its garbage early, so that its resident memory is close to the memory that it needs.
	leanHeap = "GOGC=25"
)

// faultyRole configures the Byzantine member: its voting power, its number of node instances, and
// whether it double signs.
type faultyRole struct {
	name        string
	power       uint64
	copies      int
	equivocates bool
}

var faultyRoles = []faultyRole{
	{name: "validator", power: card.DefaultPower, copies: 1},
	{name: "twins", power: card.DefaultPower, copies: 2, equivocates: true},
	{name: "replica", copies: 1},
	{name: "equivocating validator", power: card.DefaultPower, copies: 1, equivocates: true},
}

// One member attacks the others through the peer protocol. The honest nodes must keep committing the same blocks, stay
// within the memory limit, and attribute faults only to the attacker. Restarts, block sync and joining from a snapshot
// must work during the attack, and the chain must pass an audit.
func TestHonestNodesWithstandAByzantinePeer(t *testing.T) {
	t.Parallel()
	random, runs := Random(t), Rounds(t, 1, len(faultyRoles), 300)
	var total attackTotals
	t.Cleanup(func() { total.report(t) })
	for run := range runs {
		role, seed := faultyRoles[run%len(faultyRoles)], random.Uint64()
		t.Run(fmt.Sprint(run, " ", role.name), func(t *testing.T) {
			t.Parallel()
			total.add(runFaultyMember(t, role, seed))
		})
	}
}

// This tests the harness. StartFaulty must retry if CometBFT times out waiting for the Byzantine node's remote signer.
// The signer must also reconnect after the node is killed.
func TestHarnessRestartsAByzantineNodeIfItsRemoteSignerTimesOut(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{})
	n.Corrupt(0, 1, byzantine.Member{}, 1)
	file := n.Home(0).ConfigFile()
	c, err := config.Load(file)
	n.must(err)
	n.must(os.Rename(file, file+".next"))
	c.Comet["priv_validator_laddr"] = "tcp://127.0.0.1:0" // the signer never dials this port, so the first start times out
	n.must(config.Write(file, c))
	n.Replace(0, "sh", "-c", `[ -e "$0.next" ] || exec "$@"; "$@"; mv "$0.next" "$0"`, file, Build(t), "start")
	n.StartFaulty(0)
	n.WaitHeight(0, 1)
	n.Kill(0)
	n.StartFaulty(0)
	n.WaitCaughtUp(0)
}

func runFaultyMember(t *testing.T, role faultyRole, seed uint64) (deeds map[byzantine.Deed]int, extra int64) {
	random, honest := rand.New(rand.NewPCG(seed, 1)), []int{0, 1, 2}
	n := New(t, 6, Options{
		Power: func(i int) uint64 {
			return []uint64{card.DefaultPower, card.DefaultPower, card.DefaultPower, role.power, 0, 0}[i]
		},
		Config: func(_ int, c *config.Config) {
			c.Consensus.TimeoutCommit, c.Snapshot.Interval = 200*time.Millisecond, 4*time.Second
		},
	})
	relay := n.Corrupt(faultyNode, role.copies, byzantine.Member{Equivocates: role.equivocates}, seed)
	for _, i := range honest {
		n.Start(i, leanHeap)
	}
	for _, i := range relay.Copies {
		n.StartFaulty(i)
	}
	load := n.StartLoad(LoadOptions{To: honest, Seed: seed})
	load.WaitReceipts(16)
	n.WaitHeight(faultyNode, 1)
	var before int64
	for _, i := range honest {
		before = max(before, n.peakMemory(i))
	}
	check := func(nodes ...int) {
		for _, i := range nodes {
			extra = max(extra, n.peakMemory(i)-before)
			n.blamesOnly(i, faultyNode)
		}
	}

	relay.Start(1)
	if role.copies > 1 {
		n.partitionTwins(relay, honest, random)
	}
	n.WaitHeight(0, n.Height()+16)
	restarted := random.IntN(len(honest))
	check(restarted)
	n.Kill(restarted)
	relay.Start(2)
	n.Start(restarted, leanHeap)
	n.Start(syncingNode, leanHeap)
	n.Until("there is a snapshot", func() error {
		if all, err := snapshot.List(n.Home((restarted + 1) % len(honest)).SnapshotsDir()); err != nil || len(all) == 0 {
			return errors.Join(errors.New("there is none"), err)
		}
		return nil
	})
	n.Replace(joiningNode, Build(t), "join")
	n.Start(joiningNode, leanHeap)
	n.WaitCaughtUp(restarted, syncingNode, joiningNode)
	n.saysInLog(joiningNode, "Restoring the state")
	load.WaitReceipts(16)
	load.Stop()

	height := n.SameChain(0, 1, 2, syncingNode)
	n.WaitHeight(joiningNode, n.Height())
	top := n.WaitHeight(joiningNode, height).Height
	n.WaitHeight(0, top)
	if joined, want := n.Blocks(joiningNode, top, top), n.Blocks(0, top, top); string(joined[0]) != string(want[0]) {
		t.Errorf("the node that joined has the block\n%s\nwant\n%s", joined[0], want[0])
	}
	check(0, 1, 2, syncingNode, joiningNode)
	if extra > extraMemory {
		t.Errorf("an honest node used %d MiB of extra memory", extra>>20)
	}
	n.Kill(n.All()...)
	if report := n.tally(0, "audit", "--json", "--home", string(n.Home(restarted)), "--work", t.TempDir()); strings.Contains(report, "faultyBlocks") {
		t.Errorf("the chain has faulty blocks: %s", report)
	}
	return relay.Deeds(), extra
}

// partitionTwins repeatedly splits the honest validators between the two instances of the faulty validator. The side
// with two honest validators has a quorum. Finally, it reconnects all honest nodes. The joining node then sees one
// faulty instance, and the syncing node sees the other.
func (n *Network) partitionTwins(relay *Relay, honest []int, random *rand.Rand) {
	for range 4 {
		order, first := slices.Clone(honest), random.IntN(2)
		random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		relay.Partition([]int{order[0], order[1], relay.Copies[first]}, []int{order[2], relay.Copies[1-first]})
		// Sleep instead of waiting for a block, because the quorum depends on the faulty validator and may never commit.
		time.Sleep(time.Second + time.Duration(random.Int64N(int64(2*time.Second))))
	}
	relay.Partition([]int{0, 1, 2, syncingNode, joiningNode}, []int{0, 1, joiningNode, relay.Copies[0]}, []int{2, syncingNode, relay.Copies[1]})
}

var peakResident = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

// peakMemory returns the peak resident memory of the running node i, in bytes.
func (n *Network) peakMemory(i int) int64 {
	n.t.Helper()
	n.mustRun(i, "its memory is measured")
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.validators[i].process.Load().cmd.Process.Pid))
	n.must(err)
	kilobytes, err := strconv.ParseInt(string(peakResident.FindSubmatch(status)[1]), 10, 64)
	n.must(err)
	return kilobytes << 10
}

var blamedMember = regexp.MustCompile(screen.Metric + `\{member="([^"]*)"`)

// blamesOnly checks that node i's metrics attribute faults only to the member `faulty`.
func (n *Network) blamesOnly(i, faulty int) {
	n.t.Helper()
	metrics, err := n.Monitor(i, "/metrics")
	n.must(err)
	v := n.validators[faulty]
	for _, match := range blamedMember.FindAllSubmatch(metrics, -1) {
		if member := string(match[1]); member != v.name() {
			n.t.Errorf("%s blames %s:\n%s", n.validators[i].name(), member, regexp.MustCompile(`.*rejected a faulty.*\n`).FindAllString(n.Log(i), -1))
		}
	}
}

// attackTotals accumulates statistics over the finished test runs.
type attackTotals struct {
	mu    sync.Mutex
	runs  int
	deeds map[byzantine.Deed]int
	extra int64
}

func (a *attackTotals) add(deeds map[byzantine.Deed]int, extra int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.runs, a.extra = a.runs+1, max(a.extra, extra); a.deeds == nil {
		a.deeds = map[byzantine.Deed]int{}
	}
	for deed, count := range deeds {
		a.deeds[deed] += count
	}
}

// report logs the totals. After at least 100 runs, it also checks that every kind of attack was
// tried on every P2P channel.
func (a *attackTotals) report(t *testing.T) {
	const manyRuns = 100
	sum := 0
	kinds := map[byzantine.Kind][]byzantine.Action{}
	channels := map[byzantine.Deed]bool{}
	for deed, count := range a.deeds {
		sum, kinds[deed.Kind] = sum+count, append(kinds[deed.Kind], deed.Action)
		channels[byzantine.Deed{Kind: byzantine.Kind{Channel: deed.Kind.Channel}, Action: deed.Action}] = true
	}
	for _, kind := range slices.SortedFunc(maps.Keys(kinds), func(a, b byzantine.Kind) int { return strings.Compare(a.String(), b.String()) }) {
		slices.Sort(kinds[kind])
		t.Log(kind, kinds[kind])
	}
	floods := a.deeds[byzantine.Deed{Action: byzantine.Flood}]
	t.Logf("%d runs with a faulty member: %d interferences, %d floods, at most %d MiB of extra memory", a.runs, sum, floods, a.extra>>20)
	if a.runs >= len(faultyRoles) && floods == 0 {
		t.Error("the faulty member flooded no node")
	}
	for _, channel := range []byte{0x20, 0x21, 0x22, 0x23, 0x30, 0x38, 0x40, 0x60, 0x61, 0x70, 0x71, 0x72, 0x73, 0x74} {
		for _, action := range byzantine.Actions {
			if a.runs >= manyRuns && !channels[byzantine.Deed{Kind: byzantine.Kind{Channel: channel}, Action: action}] {
				t.Errorf("no run applied %q on channel %#x", action, channel)
			}
		}
	}
}
