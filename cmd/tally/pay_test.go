package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// If the same payment file is given weeks after an interrupted run, it may be meant as a new batch. The user must then
// choose between --resume and --restart.
func TestPayCommandDoesNotResumeAnOldInterruptedRunByDefault(t *testing.T) {
	network, err := ledger.NewNetwork("test-1", 7, crypto.Address{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	node, err := client.DialWith(t.Context(), client.Options{Network: network}, "http://127.0.0.1:1") // never contacted
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run, err := payrun.Open(node, dir, payrun.Plan{})
	if err == nil {
		err = run.Pay(t.Context(), payrun.PayOptions{})
	}
	if run.Close(); err != nil {
		t.Fatal(err)
	}
	header, _ := os.ReadFile(run.JournalPath())
	for _, c := range []struct {
		age              time.Duration
		flags            payFlags
		resumed, refused bool
	}{
		{age: 24 * time.Hour, resumed: true},
		{age: 24 * time.Hour, flags: payFlags{restart: true}, resumed: true}, // --restart still resumes a recent run
		{age: 7 * 24 * time.Hour, resumed: true, refused: true},
		// The run's start time is in the future, as if the clock had been wrong.
		{age: -7 * 24 * time.Hour, resumed: true, refused: true},
		// With a duplicate-check period of 12 hours, a run from yesterday already counts as old.
		{age: 24 * time.Hour, flags: payFlags{period: secondsFlag(12 * time.Hour)}, resumed: true, refused: true},
		{age: 7 * 24 * time.Hour, flags: payFlags{resume: true}, resumed: true},
		{age: 7 * 24 * time.Hour, flags: payFlags{restart: true}},
	} {
		started := `"started":"` + time.Now().Add(-c.age).Format(time.RFC3339) + `"`
		if err := os.WriteFile(run.JournalPath(), regexp.MustCompile(`"started":"[^"]*"`).ReplaceAll(header, []byte(started)), 0o600); err != nil {
			t.Fatal(err)
		}
		c.flags.journals, c.flags.period = dir, cmp.Or(c.flags.period, secondsFlag(defaultDuplicatePeriod))
		p := &payCommand{flags: &c.flags, c: &cobra.Command{}, node: node, file: &payfile.File{}}
		f, refused := errors.AsType[*failure](p.open(payrun.Plan{}))
		if p.run.Close(); refused != c.refused || refused && f.name != "unfinishedRun" || p.run.Resumed != c.resumed {
			t.Errorf("%+v: resumed %t, %v", c, p.run.Resumed, f)
		}
	}
}

func TestPaySummarySaysIfTheSearchForDuplicatesWasIncomplete(t *testing.T) {
	for i, review := range []payrun.Review{{}, {Pruned: true}, {Predecessor: "old-1"}, {SpenderOnly: true}} {
		if text := new(payCommand).duplicatesText(&review); strings.Contains(text, "INCOMPLETE") != (i > 0) {
			t.Errorf("%+v: %s", review, text)
		}
	}
}

func TestPayDetectsAssetMismatchesEvenIfListingAssetsFails(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
			Params []string
		}
		if json.NewDecoder(r.Body).Decode(&call) != nil || call.Method == "ledger_listAssets" {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		var result any = wire.Status{NetworkID: "test-1", ChainID: 7}
		if call.Method == "ledger_getAsset" {
			result = wire.Asset{Asset: crypto.Address{call.Params[0][0]}, Symbol: call.Params[0]}
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": result})
	}))
	defer server.Close()
	network, err := ledger.NewNetwork("test-1", 7, crypto.Address{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	node, err := client.DialWith(t.Context(), client.Options{Network: network}, server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	for cells, want := range map[[2]string]string{
		{"USD", "BOND"}: "never converted", {"BOND", "BOND"}: "Check line 2", {"bond", "bond"}: "did not list the assets",
	} {
		p := &payCommand{flags: &payFlags{assets: []string{"USD"}, book: &bookFlag{}}, node: node, name: filepath.Join(t.TempDir(), "pay.csv")}
		text := fmt.Appendf(nil, "to,amount,extra\n%s,1,%s\n%[1]s,2,%[3]s\n", crypto.Address{1}, cells[0], cells[1])
		if err := cmp.Or(os.WriteFile(p.name, text, 0o600), p.read(t.Context(), crypto.Address{2}, crypto.Address{})); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(p.file.Problems, p.file.Notes); !strings.Contains(got, want) {
			t.Errorf("%v: %s", cells, got)
		}
	}
}

func TestShortHistoryErrorSuggestsAFlagThatKeepsThePeriod(t *testing.T) {
	c := &cobra.Command{}
	p := &payCommand{c: c, flags: &payFlags{sendFlags: &sendFlags{accept: addAcceptFlag(c)}}, progress: &progress{}, file: &payfile.File{}, run: &payrun.Run{}}
	f := asFailure(p.stopFailure(&payrun.Review{Stop: payrun.CauseShortHistory}))
	_, flag, _ := strings.Cut(f.hint, "missing time, add ")
	if f.code != exitConfig || f.name != "shortHistory" || strings.Contains(f.hint, "--duplicate-period") || p.reviewOptions().AcceptShortHistory {
		t.Errorf("%+v", f)
	}
	if err := c.ParseFlags(strings.Fields(flag)); err != nil || !p.reviewOptions().AcceptShortHistory {
		t.Errorf("%q has no effect: %v", flag, err)
	}
}

func TestWrongEncodingErrorSuggestsOnlyAFlagThatLiftsIt(t *testing.T) {
	for _, recurring := range []bool{false, true} {
		for matches := range 2 {
			p := &payCommand{flags: &payFlags{recurring: recurring}, run: &payrun.Run{}}
			hint := asFailure(p.stopFailure(&payrun.Review{Stop: payrun.CauseReused, Open: 2, Matches: matches, Reused: []payrun.Reuse{{Garbled: true}}})).hint
			if strings.Contains(hint, "add --recurring") || strings.Contains(hint, "and --recurring") || !strings.Contains(hint, "--repeat-duplicates") {
				t.Errorf("--recurring=%t with %d matches: %s", recurring, matches, hint)
			}
		}
	}
}

func TestLongerPeriodIsSuggestedOnlyIfItWouldSkipEveryListedRow(t *testing.T) {
	equal, raised := payrun.Reuse{EqualAt: time.Now()}, payrun.Reuse{}
	for want, reused := range map[bool][]payrun.Reuse{true: {equal, equal}, false: {equal, raised}} {
		p := &payCommand{flags: &payFlags{}, run: &payrun.Run{}}
		hint := asFailure(p.stopFailure(&payrun.Review{Stop: payrun.CauseReused, Open: 3, Reused: reused})).hint
		if strings.Contains(hint, "to pay 1 row and skip 2") != want || !strings.HasSuffix(hint, "add --recurring to pay all 3 rows") {
			t.Errorf("%+v: %s", reused, hint)
		}
	}
}

func TestHintForAnAppendedRentOffersALongerPeriod(t *testing.T) {
	paid := payrun.Reuse{EqualAt: time.Now(), LastPaid: time.Now()}
	p := &payCommand{flags: &payFlags{}, run: &payrun.Run{}, repeated: []payrun.RepeatedRow{{Row: 1}}}
	hint := asFailure(p.stopFailure(&payrun.Review{Stop: payrun.CauseReused, Open: 2, Reused: []payrun.Reuse{paid, paid}})).hint
	if !strings.Contains(hint, "--duplicate-period 2h0m0s to skip one row for each earlier payment") {
		t.Error(hint)
	}
}

func TestDraftErrorDoesNotSendTheUserBetweenTwoNonces(t *testing.T) {
	p := &payCommand{flags: &payFlags{sendFlags: &sendFlags{out: "-"}}, run: &payrun.Run{}}
	hint := asFailure(p.stopFailure(&payrun.Review{Stop: payrun.CauseDrafts, Drafts: []ledger.Nonce{9}, Replacing: true})).hint
	if strings.Contains(hint, "--nonce 9") || !strings.Contains(hint, "keep --nonce") {
		t.Error(hint)
	}
}
