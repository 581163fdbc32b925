//go:build long

package sweep

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/test/network"
)

var (
	pattern  = flag.String("cases", "", "run the cases that match this regular expression, instead of a sample")
	protocol = flag.Uint64("protocol", ledger.Protocol, "the protocol version of the networks")
	program  = flag.String("tally", "", "test this binary, instead of one that is built from the source")
)

// TestMain runs four subtests in parallel even on fewer CPUs, because the test networks spend much
// of their time waiting.
func TestMain(m *testing.M) {
	must(0, flag.Set("test.parallel", "4"))
	network.Main(m)
}

// shares configures each Route (a way of delivering test cases to a node): its subtest name, the maximum number of cases
// per test network, and how many cases to sample per message type.
var shares = map[Route]struct {
	name             string
	network, sampled int
}{Turn: {"turn", 360, 3}, Peer: {"peer", 1200, 5}, Syncing: {"syncing", 600, 4}, Backfilling: {"backfilling", 600, 14}, Joining: {"joining", 560, 1}}

// A faulty member sends peer messages with extreme values in each field. No such message may crash an honest node, raise
// a false alarm, get an honest member blamed, or make the chain unreadable.
func TestHonestNodesSurviveExtremeValuesInPeerMessages(t *testing.T) {
	cases := selectCases(t)
	var sum totals
	t.Cleanup(func() {
		t.Logf("%d of %d cases swept: %d filtered without a node, %d committed", sum.delivered.Load(), len(Cases()), sum.filtered.Load(), sum.committed.Load())
	})
	for _, route := range slices.Sorted(maps.Keys(shares)) {
		own := slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return c.Route() != route })
		for i, share := range slices.Collect(slices.Chunk(own, shares[route].network)) {
			t.Run(fmt.Sprint(shares[route].name, "-", i), func(t *testing.T) {
				t.Parallel()
				sum.sweep(t, slices.Collect(slices.Chunk(share, route.BatchSize())))
			})
		}
	}
}

func selectCases(t *testing.T) []Case {
	if *pattern == "" {
		return sample(network.Random(t))
	}
	matches, err := regexp.Compile(*pattern)
	if err != nil {
		t.Fatal("-cases: ", err)
	}
	cases := slices.DeleteFunc(Cases(), func(c Case) bool { return !matches.MatchString(c.Name) })
	if len(cases) == 0 {
		t.Fatal("-cases matches no case")
	}
	return cases
}

// sample selects, for each message type, the control case (the unmodified message) and a few random other cases.
func sample(random *rand.Rand) []Case {
	all, taken := Cases(), map[string]int{}
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return slices.DeleteFunc(all, func(c Case) bool {
		if c.IsControl() {
			return false
		}
		taken[c.Subject()]++
		return taken[c.Subject()] > shares[c.Route()].sampled
	})
}

type totals struct{ delivered, filtered, committed atomic.Int64 }

// sweep sends batches of test cases to a test network. If a batch fails, it starts a new network and retries that
// batch's cases one at a time to find the cause, before it continues.
func (sum *totals) sweep(t *testing.T, batches [][]Case) {
	for before := 0; len(batches) > 0 && len(batches) != before; {
		before = len(batches)
		t.Run("network", func(t *testing.T) {
			n := newTestnet(t, batches[0][0].Route())
			for len(batches) > 0 {
				batch := batches[0]
				batches = batches[1:]
				if err := n.deliver(batch); err != nil {
					if len(batch) > 1 {
						batches = append(slices.Collect(slices.Chunk(batch, 1)), batches...)
					}
					t.Fatalf("FAULT after %s: %v", names(batch), err)
				}
				sum.delivered.Add(int64(len(batch)))
				if len(batches)%20 == 0 {
					t.Logf("%d batches remain at height %d", len(batches), n.member.height())
				}
			}
			sum.filtered.Add(int64(n.member.Filtered))
			n.checkReaders()
			sum.committed.Add(int64(len(n.member.Committed)))
		})
	}
}

func names(batch []Case) string {
	var all []string
	for _, c := range batch {
		all = append(all, c.Name)
	}
	return strings.Join(all, " ")
}
