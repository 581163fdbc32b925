//go:build long

package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// The old and the new build are benchmarked in pairs of runs, and the table shows the median of the pairs' ratios.
// Dividing one build's median by the other's would be wrong if the machine's speed changed between pairs.
func TestBenchmarkComparisonReportsTheMedianRatioOfPairedRuns(t *testing.T) {
	runs := func(values ...float64) (all [][]figure) {
		for _, v := range values {
			all = append(all, []figure{{"Rate", v}})
		}
		return all
	}
	var out strings.Builder
	printTable(&out, append(summarise("Both", runs(1000, 2000, 4000), runs(1500, 5000, 6000)), summarise("Alone", nil, runs(1.5, 2.5))...))
	for _, want := range []string{"| Both | Rate | 2000 | 5000 | 1.50 (1.50–2.50) |\n", "| Alone | Rate |  | 2.00 | (1.50–2.50) |\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, &out)
		}
	}
}

func TestPeerTrafficIsTheSumOfBytesReceivedByAllNodes(t *testing.T) {
	const metrics = `# TYPE cometbft_p2p_message_receive_bytes_total counter
cometbft_p2p_message_receive_bytes_total{chain_id="a",message_type="consensus_BlockPart"} 1.5e+06
cometbft_p2p_message_receive_bytes_total{chain_id="a",message_type="consensus_HasVote"} 500000
cometbft_p2p_message_send_bytes_total{chain_id="a",message_type="consensus_BlockPart"} 7
`
	sum := traffic{}
	for range 2 {
		if err := sum.add(metrics); err != nil {
			t.Fatal(err)
		}
	}
	if got := sum.figures(1000); got[0].value != 4 || got[2].value != 3 {
		t.Errorf("got %v, want 4 KB, of which 3 are block parts", got)
	}
}

func TestParseFlagsSelectsWorkloadsAndRejectsBadValues(t *testing.T) {
	for args, want := range map[string]string{
		"--new a":                "saturated-4 slow-4 saturated-1 saturated-7 saturated-16 no-explorer-1 no-explorer-4 batches-4 new-payees-1 light-4 down-4 light-16",
		"--new a --only ten|-16": "saturated-16 light-16 ten-million",
		"--new a --only nothing": "matches no workload",
		"--new a --only (":       "--only: error parsing regexp",
		"--new a --scale NaN":    "must be above 0",
		"--new a --pairs 0":      "must be above 0",
		"--new a b":              "unexpected argument",
		"--old a":                "--new is required",
	} {
		var got []string
		o, err := parseFlags(strings.Fields(args))
		for _, w := range workloads {
			if err == nil && o.selects(w) {
				got = append(got, w.name)
			}
		}
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && strings.Join(got, " ") != want {
			t.Errorf("%s: workloads %v, error %v; want %s", args, got, err, want)
		}
	}
}

// Each account's initial funds must cover all its outgoing transfers. Incoming transfers are not counted, because they
// may be committed later.
func TestGeneratedTransfersUseFundedAccountsAndNeverOverdraw(t *testing.T) {
	key, err := funder()
	if err != nil {
		t.Fatal(err)
	}
	second := crypto.Address{2}
	for _, size := range []plan{{1, 1000, 1, false}, {101, 1000, 7, false}, {4000, 1000, 1, false}, {4000, 1000, 1, true}} {
		p, err := newPopulation(size, &ledger.Network{Settlement: crypto.Address{1}}, second, key)
		if err != nil {
			t.Fatal(err)
		}
		type holding struct{ account, asset crypto.Address }
		balances := map[holding]ledger.Amount{}
		references := map[string]bool{}
		inSecond := 0
		opening := p.opening(p.creationOrder())
		for _, leg := range opening {
			balances[holding{leg.To, leg.Asset}] = leg.Amount
		}
		if sorted := slices.IsSortedFunc(opening, func(a, b ledger.Leg) int { return a.To.Compare(b.To) }); sorted != size.sorted {
			t.Errorf("%+v: the accounts are created in the wrong order", size)
		}
		for range p.transfers {
			_, transfer := p.nextTransfer()
			if transfer.Legs[0].Asset == second {
				inSecond++
			}
			for _, leg := range transfer.Legs {
				rest, ok := balances[holding{leg.From, leg.Asset}].Sub(leg.Amount)
				if !ok || leg.From == leg.To || balances[holding{leg.To, leg.Asset}].IsZero() || references[leg.Reference] {
					t.Fatalf("%+v: invalid leg %+v", size, leg)
				}
				balances[holding{leg.From, leg.Asset}], references[leg.Reference] = rest, true
			}
		}
		if len(balances) != p.accounts+(p.accounts+3)/4 || inSecond < 200 || inSecond > 300 {
			t.Errorf("%+v: %d balances, and %d transfers in the second asset", size, len(balances), inSecond)
		}
	}
}

func TestCPUAndMemoryUsageOfAProcessCanBeMeasured(t *testing.T) {
	var u usage
	for u.cpu == 0 {
		u = usage{}
		if err := u.add(os.Getpid()); err != nil || u.resident < 1<<20 {
			t.Fatalf("%+v, %v", u, err)
		}
	}
	var timer recoveryTimer
	if timer.start(); timer.stop() <= 0 {
		t.Error("a recovery takes no time")
	}
}
