//go:build long

package network

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

// fault is a failure that is injected into a network of four validators under load.
type fault struct {
	name string
	// do injects the fault, and returns when recovery can start. `who` lists the validators in random order. A fault
	// that halts the chain lasts for at most `long`.
	do func(n *Network, load *Load, who []int, long time.Duration)
}

var faults = []fault{
	{"two and two cut apart", func(n *Network, _ *Load, who []int, long time.Duration) {
		n.Cut(who[:2], who[2:])
		n.stands(who[0], long)
		n.Heal()
	}},
	{"one cut off", func(n *Network, load *Load, who []int, _ time.Duration) {
		n.Cut(who[:1], who[1:])
		load.WaitReceipts(meanwhile)
		n.Heal()
	}},
	{"one heard by nobody", func(n *Network, load *Load, who []int, _ time.Duration) {
		n.CutOneWay(who[:1], who[1:])
		load.WaitReceipts(meanwhile)
		n.Heal()
	}},
	{"each cut off from one other", func(n *Network, load *Load, who []int, _ time.Duration) {
		n.Cut(who[:1], who[1:2])
		n.Cut(who[2:3], who[3:])
		load.WaitReceipts(meanwhile)
		n.Heal()
	}},
	{"every tenth packet lost", func(n *Network, load *Load, _ []int, _ time.Duration) {
		n.Lose(10)
		load.WaitReceipts(meanwhile)
		n.Lose(0)
	}},
	{"all connections forgotten by firewalls", func(n *Network, _ *Load, who []int, _ time.Duration) { n.Forget(who...) }},
	{"one at another address", func(n *Network, _ *Load, who []int, _ time.Duration) { n.Move(who[0]) }},
	{"two paused", func(n *Network, _ *Load, who []int, long time.Duration) {
		n.Pause(who[:2]...)
		n.stands(who[2], long/5)
		n.Resume(who[:2]...)
	}},
}

// meanwhile is the number of transfers that must be committed during a fault that leaves a quorum connected.
const meanwhile = 50

// These limit how far the reported height may still rise after the chain halts. underWay allows for messages that were in
// flight when the fault started. late also allows for a validator that is slow to report its height.
const underWay, late = 3, 20

// Under load, hosts are partitioned, lose packets and connections, change address and pause. After each fault the
// chain must resume, and all validators must catch up and repeat every recorded response.
//
// The test logs the recovery times. A campaign runs many networks, some concurrently, varies the order of the
// faults, and adds machine faults.
func TestChainRecoversFromNetworkAndMachineFaults(t *testing.T) {
	t.Parallel()
	random := Random(t)
	faults := faults
	if InCampaign() {
		faults = slices.Concat(faults, machineFaults)
		buildWrongClock(t) // build it now, before the parallel subtests compete for the CPU
	}
	var sum totals
	t.Run("networks", func(t *testing.T) {
		for i := range Rounds(t, 1, 1, 125) {
			seed := random.Uint64()
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(seed, 0))
				n := New(t, 4, Options{Hosts: true, Config: slowBlocks})
				n.StartAll()
				load := n.StartLoad(LoadOptions{Seed: random.Uint64()})
				history := n.RecordHistory(random.Uint64())
				var wrongClocks []int
				for _, at := range random.Perm(len(faults))[:faultsEach] {
					load.WaitReceipts(meanwhile)
					long := 20 * time.Second
					if InCampaign() {
						long = time.Duration(random.Int64N(int64(2 * long)))
					}
					who := random.Perm(4)
					if faults[at].name == wrongClock {
						wrongClocks = who[:1]
					}
					faults[at].do(n, load, who, long)
					sum.recovered(faults[at].name, n.recovers(faults[at].name))
				}
				load.Stop()
				payments, reads := history.Check()
				load.Verify(n.All()...)
				n.VotedOnce()
				n.onlyClocksNamed(wrongClocks...)
				sum.add(int(n.SameChain(n.All()...)), load.Receipts(), payments, reads, len(n.votes))
			})
		}
	})
	sum.log(t)
}

// faultsEach is the number of distinct faults per network.
const faultsEach = 8

// totals accumulates the results of all networks.
type totals struct {
	mu                                                  sync.Mutex
	networks, blocks, transfers, payments, reads, votes int
	goOn                                                map[string][]time.Duration // the time until the chain resumed, by fault
}

func (s *totals) recovered(from string, after time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.goOn == nil {
		s.goOn = map[string][]time.Duration{}
	}
	s.goOn[from] = append(s.goOn[from], after)
}

func (s *totals) add(blocks, transfers, payments, reads, votes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.networks++
	s.blocks += blocks
	s.transfers += transfers
	s.payments += payments
	s.reads += reads
	s.votes += votes
}

// log prints one line per fault, and a summary line for scripts/campaign.
func (s *totals) log(t *testing.T) {
	count := 0
	for _, name := range slices.Sorted(maps.Keys(s.goOn)) {
		after := slices.Sorted(slices.Values(s.goOn[name]))
		count += len(after)
		t.Logf("%4d times %s: blocks went on after %.1f s, at worst %.1f s", len(after), name, after[len(after)/2].Seconds(), after[len(after)-1].Seconds())
	}
	t.Logf("%d networks, %d faults, %d transfers in %d blocks; %d payments and %d reads that one ledger can answer; %d votes, none of them twice",
		s.networks, count, s.transfers, s.blocks, s.payments, s.reads, s.votes)
}

// stands sleeps for d, and checks that the chain stayed halted according to the validator `witness`.
func (n *Network) stands(witness int, d time.Duration) {
	n.t.Helper()
	before := n.WaitHeight(witness, 1).Height
	time.Sleep(d)
	if after := n.WaitHeight(witness, 1).Height; after > before+late {
		n.t.Fatalf("%s has gone on from height %d to %d without the votes for it", n.validators[witness].name(), before, after)
	}
}

// recovers waits until the chain resumes and all validators participate. It logs the times, and returns the time
// until the chain resumed.
func (n *Network) recovers(from string) (goOn time.Duration) {
	n.t.Helper()
	began := time.Now()
	next := n.Height() + underWay + 1
	n.Until("blocks go on after: "+from, func() error {
		if at := n.Height(); at < next {
			return fmt.Errorf("they are at height %d", at)
		}
		return nil
	})
	goOn = time.Since(began)
	n.WaitCaughtUp(n.All()...)
	for _, i := range n.All() {
		n.Until(n.validators[i].name()+" is ready after: "+from, func() error {
			_, err := n.Monitor(i, "/readyz")
			return err
		})
	}
	n.t.Logf("%s: blocks go on after %.1f s, all are ready after %.1f s", from, goOn.Seconds(), time.Since(began).Seconds())
	return goOn
}
