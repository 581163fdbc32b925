// Package mediantime detects the voting powers that are exposed to CometBFT's
// median-time advisory, GHSA-xhmq-g59g-c4cv.
//
// The legacy median, used before protocol 4, sorts the previous commit's votes by time, and takes the first
// vote at which the cumulative power reaches half (rounded down) of the commit's power. Faulty validators with
// less than a third of the total power reach that half in exactly one case: the total is 3f+1, the faulty
// validators hold f, and the honest votes in the commit add up to f+1. A set of powers is therefore exposed if
// it can be divided into three groups with the sums f, f and f+1. For example, {5, 5, 6} is exposed, but {4, 6,
// 6} is not, and neither is any other set of even powers.
//
// The package only produces warnings and has no effect on consensus. See
// docs/internals/decisions/0038-median-time.md.
package mediantime

import (
	"fmt"
	"slices"
)

// Advisory identifies the vulnerability.
const Advisory = "GHSA-xhmq-g59g-c4cv"

// Advice says how to choose voting powers that are not exposed to the median-time advisory.
const Advice = "Give every validator an even voting power"

// maxDivisions limits the search, which is exponential in the number of distinct
// powers. The limit is never reached with ten validators or fewer.
const maxDivisions = 50_000

// Warning returns a warning, without a final full stop, if the given voting powers are exposed to the
// median-time advisory. Otherwise it returns "".
func Warning(powers []uint64) string {
	exposed, certain := check(powers)
	if !exposed {
		return ""
	}
	verb := "are"
	if !certain {
		verb = "may be"
	}
	return fmt.Sprintf("the voting powers (total %d) %s exposed to %s: "+
		"validators with just under a third of the power could hold back block time or halt the chain",
		sum(powers), verb, Advisory)
}

// check reports whether validators with less than a third of the given powers can choose a block's
// time, and whether that answer is exact. If the powers are too varied for a complete search, they
// count as exposed. Zero powers are ignored, and the total must fit in a uint64.
func check(powers []uint64) (exposed, certain bool) {
	total := sum(powers)
	// If all powers share a divisor above 1, no groups can sum to both f and f+1.
	if total < 4 || total%3 != 1 || commonDivisor(powers) > 1 {
		return false, true
	}
	return divisible(powers, total/3)
}

// divisible reports whether the powers can be split into three groups with the sums f, f and f+1. The powers
// add up to 3f+1, so it is enough to assign every power to a group without exceeding that group's sum.
func divisible(powers []uint64, f uint64) (found, certain bool) {
	// Each map key holds the power that each of the three groups can still take, sorted.
	divisions := map[[3]uint64]bool{{f, f, f + 1}: true}
	// Placing large powers first rules out impossible splits sooner.
	for _, power := range slices.Backward(slices.Sorted(slices.Values(powers))) {
		next := map[[3]uint64]bool{}
		for capacity := range divisions {
			for group := range capacity {
				if left := capacity; left[group] >= power {
					left[group] -= power
					slices.Sort(left[:])
					next[left] = true
				}
			}
		}
		if len(next) > maxDivisions {
			return true, false
		}
		divisions = next
	}
	return len(divisions) > 0, true
}

func sum(powers []uint64) (total uint64) {
	for _, power := range powers {
		total += power
	}
	return total
}

func commonDivisor(powers []uint64) (divisor uint64) {
	for _, power := range powers {
		for power != 0 {
			divisor, power = power, divisor%power
		}
	}
	return divisor
}
