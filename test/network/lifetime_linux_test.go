//go:build long

package network

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// TestNetworkLosesNoPaymentsDuringDocumentedOperatorProcedures grows a network from one or four validators to five,
// and runs the documented operator procedures while payments continue. It waits only for the checks that the
// documentation prescribes. The chain may halt only while a third of the voting power is missing. It must lose no receipt
// and pass an audit. A fork is allowed only if the network's sole founder is redeployed with old data, and that node must
// detect the fork.
//
// To repeat lifetime 17 of a campaign and keep its nodes' logs:
//
//	CAMPAIGN_PERCENT=100 CAMPAIGN_SEED=42 go test -tags long ./test/network -v -artifacts -run 'TestNetworkLosesNoPaymentsDuringDocumentedOperatorProcedures/^17$'
func TestNetworkLosesNoPaymentsDuringDocumentedOperatorProcedures(t *testing.T) {
	t.Parallel()
	seeds, total := Random(t), lifetimeTotals{procedures: map[procedure]int{}}
	t.Cleanup(func() { t.Log(&total) })
	for run := range Rounds(t, 1, 1, 50) {
		random := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			t.Parallel()
			l, steps := newLifetime(t), shortLifetime
			if l.founders = 1; InCampaign() {
				l.founders = []int{1, 4}[run%2]
				steps = planLifetime(random, l.founders)
			}
			l.found(ledger.FirstProtocol + random.Uint64N(ledger.Protocol-ledger.FirstProtocol))
			l.payments = l.startTrickle(random.Uint64())
			for _, s := range steps {
				l.carryOut(s)
			}
			l.verify()
			if !t.Failed() {
				total.add(l)
			}
		})
	}
}

// lifetime is the state of one test run: the network, its members and backups, and the blocks and receipts seen so far.
type lifetime struct {
	*Network
	dir       string // for homes, cards, backups and the genesis document
	founders  int
	members   []int // the current validators, oldest first
	backups   [organisations][]string
	rotated   [organisations]bool
	proposals int
	upgradeAt uint64 // the height of the protocol upgrade
	payments  *trickle
	done      []procedure

	installed    map[int]string   // the tally binary of each host that does not have the current one
	environments map[int][]string // additional variables for the commands on a host

	hashes   map[uint64]crypto.Hash // every block hash that any node has reported
	recorded uint64                 // the `hashes` map has every block up to this height
}

// newLifetime reserves the organisations' addresses. Their home directories do not exist yet.
func newLifetime(t *testing.T) *lifetime {
	l := &lifetime{Network: &Network{t: t, votes: map[ballot][]byte{}}, dir: t.TempDir(), hashes: map[uint64]crypto.Hash{}}
	for i := range organisations {
		v := &validator{index: i}
		v.home, v.log = nodehome.Dir(filepath.Join(l.dir, v.name())), filepath.Join(t.ArtifactDir(), v.name()+".log")
		v.shareHost(t)
		v.program = defaultProgram(t, i, v.config())
		l.validators = append(l.validators, v)
	}
	t.Cleanup(l.cleanUp)
	return l
}

func (l *lifetime) carryOut(s step) {
	l.recordChainOf(l.members)
	l.t.Logf("%s, height %d, validators %v: %s", time.Now().Format(time.TimeOnly), l.recorded, l.members, s)
	switch s.procedure {
	case admitMember:
		l.admit(s)
	case removeMember:
		l.remove(s.who)
	case rotateConsensus:
		l.rotate(s.who)
		l.rotated[s.who] = true
	case installRelease:
		l.replaceBinary(s.who)
	case upgradeProtocol:
		l.scheduleUpgrade(s.who, upgradeNotice)
	case enablePruning:
		l.prune(s.who)
	case createBackup:
		l.addBackup(s.who)
	case restoreBackup, emptyVolume, syncFromPeers, joinFromPeers:
		l.loseAndRecover(s)
	case severalVolumes:
		l.emptyVolumes(s)
	case redeployHome:
		l.redeploy(s)
	case newNodeKey:
		l.replaceNodeKey(s.who)
	}
	l.done = append(l.done, s.procedure)
}

// lifetimeTotals counts the blocks, receipts and operator procedures of the test runs that passed.
type lifetimeTotals struct {
	mu                       sync.Mutex // guards the fields below
	passed, blocks, receipts int
	procedures               map[procedure]int
}

func (c *lifetimeTotals) add(l *lifetime) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passed++
	c.blocks += len(l.hashes)
	c.receipts += len(l.payments.receipts)
	for _, p := range l.done {
		c.procedures[p]++
	}
}

func (c *lifetimeTotals) String() string {
	var counts []string
	for _, p := range slices.Sorted(maps.Keys(c.procedures)) {
		counts = append(counts, fmt.Sprintf("%s %d", p, c.procedures[p]))
	}
	return fmt.Sprintf("%d lifetimes passed, %d blocks, %d receipts; %s", c.passed, c.blocks, c.receipts, strings.Join(counts, ", "))
}
