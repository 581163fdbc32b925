//go:build long

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// flooder creates many assets, holds and other ledger objects, to try to increase the RPC traffic of another user's
// commands. It signs as the member Bank A.
type flooder struct {
	t      *testing.T
	node   *client.Client
	signer client.Signer
	victim crypto.Address
	assets int
}

// apply sends n operations concurrently, and returns the first event of each.
func (f *flooder) apply(n int, op func(i int) ledger.Operation) []wire.Event {
	f.t.Helper()
	events := make([]wire.Event, n)
	var group errgroup.Group
	group.SetLimit(100)
	for i := range n {
		group.Go(func() error {
			receipt, err := f.node.Pay(f.t.Context(), f.signer.Address(), op(i), client.PayOptions{}, f.signer)
			if err == nil {
				events[i] = receipt.Events[0]
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		f.t.Fatal(err)
	}
	return events
}

// flood creates n assets, and a fixed number of balances, allowances, holds, accounts and proposals.
func (f *flooder) flood(n int) {
	own, one := f.signer.Address(), ledger.NewAmount(1)
	created := f.apply(n, func(i int) ledger.Operation {
		return &ledger.CreateAsset{Symbol: fmt.Sprintf("J%05d", f.assets+i), Name: "-"}
	})
	f.apply(110, func(i int) ledger.Operation { return &ledger.Issue{Asset: created[i].Asset, To: f.victim, Amount: one} })
	f.apply(20, func(i int) ledger.Operation {
		return &ledger.Issue{Asset: f.node.Network().Settlement, To: f.victim, Amount: one}
	})
	f.apply(20, func(i int) ledger.Operation { return &ledger.Issue{Asset: created[i].Asset, To: own, Amount: one} })
	f.apply(20, func(i int) ledger.Operation {
		return &ledger.Approve{Asset: created[i].Asset, Spender: f.victim, Amount: one}
	})
	f.apply(20, func(i int) ledger.Operation {
		expiry := ledger.UnixTime(time.Now().Add(time.Hour).Unix())
		return &ledger.Settle{Holds: []ledger.Hold{{From: own, To: f.victim, Asset: created[i].Asset, Amount: one, Expiry: expiry}}}
	})
	f.apply(20, func(i int) ledger.Operation {
		return &ledger.AdmitAccount{Account: crypto.Address{1, byte(n), byte(i)}}
	})
	proposed := f.apply(2, func(int) ledger.Operation { return proposalOf(&ledger.ResolutionAction{Text: "-"}) })
	f.apply(2, func(i int) ledger.Operation { return &ledger.WithdrawProposal{Proposal: proposed[i].Number} })
	f.assets += n
}

func proposalOf(action ledger.Action) ledger.Operation {
	return &ledger.Propose{Actions: ledger.ActionList{action}, VotingPeriod: 86400}
}

// newFlooder starts a network, and prepares a working directory with the key of the victim, Bank B. Proposal 1 would
// suspend Bank B, and proposal 2 would remove it.
func newFlooder(t *testing.T) *flooder {
	node, err := client.Dial(t.Context(), startMembersAt(t, ledger.Protocol))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	key, err := mnemonic.Derive(layout.Mnemonic, "", 0)
	if err != nil {
		t.Fatal(err)
	}
	f := &flooder{t: t, node: node, signer: client.NewLocalSigner(key), victim: twoMembers(t, make([]byte, 32)).Members[1].Admin}
	t.Setenv("TALLY_PASSPHRASE", "x")
	t.Setenv("HOME", t.TempDir())
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"words":     layout.Mnemonic,
		"plain.csv": fmt.Sprintf("to,amount\n%s,0.02\n", key.Address()),
		"extra.csv": fmt.Sprintf("to,amount,team\n%s,0.02,Sales\n", key.Address()),
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	runs(t, exitOK, "key", "import", "--light", "--index", "1", "words")
	for _, op := range []ledger.Operation{
		&ledger.Issue{Asset: node.Network().Settlement, To: f.victim, Amount: ledger.NewAmount(1000)},
		proposalOf(&ledger.SuspendMemberAction{Member: f.victim}), proposalOf(&ledger.RemoveMemberAction{Member: f.victim}),
	} {
		f.apply(1, func(int) ledger.Operation { return op })
	}
	return f
}

func TestCommandRPCTrafficDoesNotGrowWithOtherUsersData(t *testing.T) {
	f := newFlooder(t)
	url := f.node.URLs()[0]
	meter := devnettest.NewMeter(t, url)
	// fixedFrom maps each command to the last round of flooding in which its RPC traffic may grow. The value is 1 for
	// commands that read one page of a list, because round 1 adds enough items to fill that page.
	fixedFrom := map[string]int{
		"transfer --to FLOODER --asset COIN --amount 1 --build FILE": 0,
		"proposal vote 1 yes --build FILE":                           0,
		"proposal list --open":                                       0,
		"pay plain.csv --asset COIN --dry-run":                       0,
		"pay extra.csv --asset COIN --dry-run":                       1,
		"proposal vote 2 yes --accept strandedAccounts --build FILE": 1,
		"account show VICTIM":                                        1,
	}
	before := map[string]devnettest.Traffic{}
	for round, assets := range []int{0, 1010, 110} {
		if assets > 0 {
			f.flood(assets)
		}
		for command, from := range fixedFrom {
			names := strings.NewReplacer("FLOODER", f.signer.Address().String(), "VICTIM", f.victim.String(), "FILE", t.TempDir()+"/tx.json")
			runs(t, exitOK, append(strings.Fields(names.Replace(command)), "--rpc", meter.URL)...)
			cost := meter.Take()
			t.Logf("round %d: %s: %+v", round, command, cost)
			if round > from && cost.Exceeds(before[command]) {
				t.Errorf("%s: the cost grew from %+v to %+v", command, before[command], cost)
			}
			before[command] = cost
		}
	}
	f.checkRemovalWarnings()
	f.checkBalancePages(url)
	if got := runs(t, exitOK, "proposal", "list", "--open", "--rpc", url); strings.Count(got, "\n") != 2 {
		t.Errorf("the open proposals are:\n%s", got)
	}
}

// checkRemovalWarnings checks that the warning about removing a member marks its partial counts with "at least". It then
// checks that the suggested command, `tally member sponsored`, prints the exact totals.
func (f *flooder) checkRemovalWarnings() {
	for member, want := range map[crypto.Address]struct {
		named int
		total string
	}{f.victim: {0, "0 customer accounts and 0 assets"}, f.signer.Address(): {10, "48 customer accounts and 1,123 assets"}} {
		removal := &ledger.Body{Op: &ledger.Propose{Actions: ledger.ActionList{&ledger.RemoveMemberAction{Member: member}}}}
		text := consequence.Transaction{Body: removal}.Assess(f.t.Context(), f.node).Text()
		if !strings.Contains(text, "at least") || !strings.Contains(text, "tally member sponsored") || strings.Count(text, "  asset ") != want.named {
			f.t.Errorf("the warning is:\n%s", text)
		}
		if got := runs(f.t, exitOK, "member", "sponsored", member.String(), "--rpc", f.node.URLs()[0]); !strings.HasPrefix(got, want.total) {
			f.t.Errorf("got %.60q, want %q", got, want.total)
		}
	}
}

// checkBalancePages checks that `tally account show` lists the same balances with and without paging, at the latest
// height and at height 0.
func (f *flooder) checkBalancePages(url string) {
	show := func(flags ...string) (d accountDocument) {
		out := runs(f.t, exitOK, append([]string{"account", "show", "--json", "--rpc", url}, flags...)...)
		if err := json.Unmarshal([]byte(out), &d); err != nil {
			f.t.Fatal(err)
		}
		return d
	}
	const customer = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"
	for limit, flags := range map[int][]string{100: {f.victim.String()}, 1: {customer, "--height=0"}} {
		var paged []wire.AssetBalance
		pages := 0
		for cursor := new(""); cursor != nil; pages++ {
			page := show(append(flags, fmt.Sprint("--limit=", limit), "--cursor="+*cursor)...)
			paged, cursor = append(paged, page.Balances...), page.Next
		}
		if whole := show(flags...).Balances; pages != 3 || !slices.Equal(paged, whole) {
			f.t.Errorf("%v: %d pages have %d balances, want 3 with %d", flags, pages, len(paged), len(whole))
		}
	}
}
