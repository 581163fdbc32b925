//go:build long

package ledgertest

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// maxRounds limits how often checkUntilSeen repeats a randomised test. If one run misses an expected outcome with
// probability 0.4, all 20 runs miss it with probability about 1e-8.
const maxRounds = 20

// games lists the randomised tests that TestRandomisedTestsReachAllExpectedOutcomes reruns with more cases. It must
// include every test that calls checkUntilSeen.
func games() map[string]func(*testing.T) {
	return map[string]func(*testing.T){
		"TestCoalitionBelowTheThresholdCannotChangeVotingPower":          TestCoalitionBelowTheThresholdCannotChangeVotingPower,
		"TestCoalitionAtTheThresholdCanChangePower":                      TestCoalitionAtTheThresholdCanChangePower,
		"TestUnsignedAndSignedEthereumCallsDecodeToTheSameTransfer":      TestUnsignedAndSignedEthereumCallsDecodeToTheSameTransfer,
		"TestTransferLogsSumToAccountBalances":                           TestTransferLogsSumToAccountBalances,
		"TestTransferLogsSumToBalancesOfRegulatedAssets":                 TestTransferLogsSumToBalancesOfRegulatedAssets,
		"TestTransferLogsSumToBalancesWithHolds":                         TestTransferLogsSumToBalancesWithHolds,
		"TestVotingPowersRemainEvenAndReachTheirTargets":                 TestVotingPowersRemainEvenAndReachTheirTargets,
		"TestLedgerMatchesModelOnRandomGovernanceBlocks":                 TestLedgerMatchesModelOnRandomGovernanceBlocks,
		"TestLedgerMatchesModelOnAdminKeyRecoveries":                     TestLedgerMatchesModelOnAdminKeyRecoveries,
		"TestLedgerMatchesModelOnDoubleSignPunishments":                  TestLedgerMatchesModelOnDoubleSignPunishments,
		"TestRandomOperationsNeverExceedTheStateGrowthLimit":             TestRandomOperationsNeverExceedTheStateGrowthLimit,
		"TestLedgerMatchesModelOnRandomBlocks":                           TestLedgerMatchesModelOnRandomBlocks,
		"TestLedgerMatchesModelOnRandomAccountOperations":                TestLedgerMatchesModelOnRandomAccountOperations,
		"TestLedgerMatchesModelOnRandomAllowanceOperations":              TestLedgerMatchesModelOnRandomAllowanceOperations,
		"TestLedgerMatchesModelOnRegulatedAssets":                        TestLedgerMatchesModelOnRegulatedAssets,
		"TestLedgerMatchesModelOnRandomHoldOperations":                   TestLedgerMatchesModelOnRandomHoldOperations,
		"TestLedgerMatchesModelOnRandomDepositOperations":                TestLedgerMatchesModelOnRandomDepositOperations,
		"TestKeyRecoveryCompletesOnlyAfterSevenDaysWithoutObjection":     TestKeyRecoveryCompletesOnlyAfterSevenDaysWithoutObjection,
		"TestUnsignedSimulationGivesTheSameResultAsTheSignedTransaction": TestUnsignedSimulationGivesTheSameResultAsTheSignedTransaction,
		"TestSpenderCannotExceedItsAllowance":                            TestSpenderCannotExceedItsAllowance,
	}
}

// checkUntilSeen wraps rapid.Check for a randomised test that counts its outcomes in seen. Normally it runs a fifth of
// rapid's cases. Under TestRandomisedTestsReachAllExpectedOutcomes it runs all cases, and repeats until every outcome in
// wanted has occurred. This ensures that the random inputs reach the behaviour under test.
func checkUntilSeen[K comparable](t *testing.T, seen map[K]int, wanted []K, play func(*rapid.T)) {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestRandomisedTestsReachAllExpectedOutcomes/") {
		checkBriefly(t, play)
		return
	}
	var missing []K
	seed := flag.Lookup("rapid.seed").Value
	given := seed.String()
	t.Cleanup(func() { seed.Set(given) })
	for round := range maxRounds {
		if n, err := strconv.ParseUint(given, 10, 64); err == nil && n != 0 {
			seed.Set(fmt.Sprint(n + uint64(round)<<32)) // otherwise every round would draw the same cases
		}
		rapid.Check(t, play)
		if t.Failed() || testing.Short() {
			return
		}
		missing = slices.DeleteFunc(slices.Clone(wanted), func(k K) bool { return seen[k] > 0 })
		if len(missing) == 0 {
			return
		}
		t.Logf("another round: the play has not come to %v yet", missing)
	}
	t.Errorf("the play never came to %v: %v", missing, seen)
}

func checkBriefly(t *testing.T, play func(*rapid.T)) {
	t.Helper()
	if games()[t.Name()] == nil {
		t.Fatalf("add %s to games, so that its long variant runs", t.Name())
	}
	checks := flag.Lookup("rapid.checks").Value
	all := checks.(flag.Getter).Get().(int)
	checks.Set(strconv.Itoa(max(1, all/5)))
	defer checks.Set(strconv.Itoa(all))
	rapid.Check(t, play)
}
