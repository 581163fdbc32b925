package api

import (
	"fmt"
	"math/big"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// history is a chain in which alice pays and receives the asset TOKEN, with one operation per block.
type history struct {
	*explorertest.Chain
	t        *testing.T
	asset    crypto.Address
	decimals uint8
	payments map[ledger.Height][]*big.Int // alice's payments by block; debits are negative
}

func newHistory(t *testing.T, decimals uint8) *history {
	h := &history{t: t, decimals: decimals, payments: map[ledger.Height][]*big.Int{}}
	h.Chain = explorertest.NewOf(t, 1, func(g *ledger.Genesis) {
		g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: "TOKEN", Name: "Token", Decimals: decimals, Issuer: ledgertest.Address("issuer")})
		g.Balances = append(g.Balances, ledger.GenesisBalance{
			Account: ledgertest.Address("bob"),
			Symbol:  "TOKEN",
			Amount:  ledgertest.Amount(pow10(38).String()),
		})
	})
	for _, e := range h.At(0).Events {
		if e.Type == ledger.EventAssetCreated && e.Symbol == "TOKEN" {
			h.asset = e.Asset
		}
	}
	return h
}

func (h *history) add(by string, op ledger.Operation) *ledger.Tx {
	tx := h.Sign(by, op, strings.Repeat("m", ledger.MaxMemoBytes))
	h.Pause(1)
	h.Apply(tx)
	return tx
}

func (h *history) pay(from, to string, units *big.Int) {
	h.add(from, &ledger.Transfer{Legs: []ledger.Leg{{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: h.asset,
		Amount: ledgertest.Amount(units.String()), Reference: "Exact amount 1 TOKEN. "}}})
	if from == "alice" {
		h.payments[h.Top()] = []*big.Int{new(big.Int).Neg(units)}
	}
	if to == "alice" {
		h.payments[h.Top()] = append(h.payments[h.Top()], units)
	}
}

// balance returns alice's balance in the ledger's state after a block.
func (h *history) balance(at ledger.Height) (total, available *big.Int) {
	value := h.State(at)[string(ledger.KeyBalance(ledgertest.Address("alice"), h.asset))]
	if value == nil {
		return new(big.Int), new(big.Int)
	}
	b, err := ledger.DecodeBalance(value)
	if err != nil {
		h.t.Fatal(err)
	}
	return new(big.Int).Add(bigAmount(b.Available), bigAmount(b.Held)), bigAmount(b.Available)
}

func (h *history) api() *harness {
	return &harness{API: New(Options{Queries: indextest.Indexed(h.t, explorertest.SQLite(h.t), h.Chain)})}
}

// parse converts a decimal to smallest units.
func (h *history) parse(text string) *big.Int {
	whole, fraction, _ := strings.Cut(text, ".")
	units, ok := new(big.Int).SetString(whole+fraction+strings.Repeat("0", int(h.decimals)-len(fraction)), 10)
	if !ok {
		h.t.Fatalf("%q is not a number", text)
	}
	return units
}

// cut rounds an absolute amount down to ISO 20022's limits of 18 digits and 5 decimals. It truncates a string, so that
// it is independent of the production code.
func (h *history) cut(units *big.Int) *big.Int {
	whole, fraction, _ := strings.Cut(new(big.Rat).SetFrac(new(big.Int).Abs(units), pow10(int(h.decimals))).FloatString(int(h.decimals)), ".")
	if len(whole) > 18 {
		return h.parse("999999999999999999")
	}
	return h.parse(whole + "." + fraction[:min(len(fraction), 5, 18-len(whole))])
}

var (
	schemaAmount  = regexp.MustCompile(`^\d+(\.\d{1,5})?$`)
	exactAmount   = regexp.MustCompile(`^Exact amount (\S+) TOKEN\. `)
	exactBalances = regexp.MustCompile(`opening (\S+) TOKEN, closing (\S+) TOKEN, available (\S+) TOKEN`)
)

// read parses an amount, and fails the test if it has more digits than ISO 20022 allows.
func (h *history) read(a camtAmount) *big.Int {
	if !schemaAmount.MatchString(a.Value) || len(strings.ReplaceAll(a.Value, ".", "")) > 18 {
		h.t.Fatalf("ISO 20022 does not allow %s", a.Value)
	}
	return h.parse(a.Value)
}

// checkSums checks that the opening balance plus all entries equals the closing balance, and that the statement's totals
// match its entries.
func (h *history) checkSums(d camtDocument) {
	s := d.Statement
	sums := map[string]*big.Int{"CRDT": {}, "DBIT": {}}
	counts := map[string]int{}
	ids := map[string]bool{}
	for _, e := range s.Entries {
		sums[e.Side].Add(sums[e.Side], h.read(e.Amount))
		counts[e.Side]++
		ids[e.Reference] = true
	}
	end := h.read(s.Balances[0].Amount)
	if end.Add(end, sums["CRDT"]).Sub(end, sums["DBIT"]); end.Cmp(h.read(s.Balances[1].Amount)) != 0 {
		h.t.Fatalf("the entries lead to %s, but the balances are %s", end, d.balances())
	}
	for side, total := range map[string]camtTotal{"CRDT": s.Summary.Credits, "DBIT": s.Summary.Debits} {
		if total.Count != counts[side] || s.Summary.All.Count != len(ids) || total.Sum != "" && h.parse(total.Sum).Cmp(sums[side]) != 0 {
			h.t.Fatalf("the summary is %v for %d IDs, the counts %v and the sums %v", s.Summary, len(ids), counts, sums)
		}
	}
}

// checkBalances checks that the statement shows the ledger's balances rounded down. If rounding changes a balance, the
// statement's free-text note must give the exact value.
func (h *history) checkBalances(d camtDocument, balances []*big.Int) {
	for i, want := range balances {
		written := h.read(d.Statement.Balances[i].Amount)
		exact := written
		if stated := exactBalances.FindStringSubmatch(d.Statement.Information); stated != nil {
			exact = h.parse(stated[i+1])
		}
		if written.Cmp(h.cut(want)) != 0 || exact.Cmp(want) != 0 {
			h.t.Fatalf("the ledger has %v, but the statement has %s%s", balances, d.balances(), d.Statement.Information)
		}
	}
}

// checkPayments checks that each payment has one statement entry. An amount may be rounded only if it exceeds ISO
// 20022's precision, and the entry's text must then give the exact amount.
func (h *history) checkPayments(d camtDocument, want []*big.Int) {
	var got []*big.Int
	for _, e := range d.Statement.Entries {
		if e.Code.SubFamily == "ADJT" {
			continue
		}
		amount := h.read(e.Amount)
		if stated := exactAmount.FindStringSubmatch(e.Information); stated != nil {
			exact := h.parse(stated[1])
			above := new(big.Int).Add(exact, pow10(max(0, int(h.decimals)-5)))
			if h.cut(exact).Cmp(exact) == 0 || amount.Cmp(h.cut(exact)) < 0 || amount.Cmp(above) >= 0 {
				h.t.Fatalf("%s is written as %s", stated[1], e.Amount.Value)
			}
			amount = exact
		}
		if e.Side == "DBIT" {
			amount.Neg(amount)
		}
		got = append(got, amount)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		h.t.Fatalf("the payments are %v, want %v", got, want)
	}
}

// statement fetches, validates and returns the camt.053 statement for a range of blocks. It also checks the response to
// the same request without the currency parameter.
func (h *history) statement(api *harness, first, last ledger.Height) camtDocument {
	period := fmt.Sprintf("TOKEN&from=%d&to=%d", h.At(first-1).Time+1, h.At(last).Time+1)
	d := api.camt(h.t, period+"&currency=XXX")
	opening, _ := h.balance(first - 1)
	closing, available := h.balance(last)
	amounts := []*big.Int{opening, closing, available}
	for at := first; at <= last; at++ {
		amounts = append(amounts, h.payments[at]...)
	}
	h.checkSums(d)
	h.checkBalances(d, amounts[:3])
	h.checkPayments(d, amounts[3:])

	fit, whole := true, true
	for _, a := range amounts {
		fit = fit && h.cut(a).CmpAbs(a) == 0
		whole = whole && new(big.Int).Mod(a, pow10(int(h.decimals))).Sign() == 0
	}
	if fit != (d.Statement.Information == "") || fit && len(d.Statement.Entries) != len(amounts[3:]) {
		h.t.Fatalf("%v: %d entries, and the note %q", amounts, len(d.Statement.Entries), d.Statement.Information)
	}
	if fit && whole {
		if !reflect.DeepEqual(d, api.camt(h.t, period)) {
			h.t.Fatalf("%v: the default currency gives another statement", amounts)
		}
	} else if w := api.get(aliceCamt + period); w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), "currency=XXX") {
		h.t.Fatalf("%v without a currency: %d %.300s", amounts, w.Code, w.Body)
	}
	return d
}

// Only the balance after the second payment exceeds ISO 20022's 18 digits. A statement that ends there needs an extra
// entry for the rounding difference. A statement of all three payments does not.
func TestCamtAddsRoundingEntriesOnlyWhenNeeded(t *testing.T) {
	h := newHistory(t, 5)
	h.pay("bob", "alice", big.NewInt(1))
	h.pay("bob", "alice", pow10(20))
	h.pay("alice", "bob", pow10(20))
	api := h.api()
	for last, want := range map[ledger.Height]string{2: "P2-1-0-in-r1", 3: "P3-1-0-out"} {
		if entries := h.statement(api, 1, last).Statement.Entries; len(entries) != 3 || entries[2].Reference != want {
			t.Errorf("up to block %d: %+v", last, entries)
		}
	}
}

func TestCamtEntryDescriptionKeepsTheExactAmountWhenTruncated(t *testing.T) {
	c := &camt{statementFile: statementFile{Statement: &query.Statement{}}}
	line := &query.StatementLine{Amount: ledgertest.Amount(pow10(38).String()), Memo: strings.Repeat("ü", 450)}
	line.Height = 1
	var e camtEntry
	c.describePayment(t.Context(), &e, booking{line: line, amount: new(big.Int)})
	if text := e.Information; utf8.RuneCountInString(text) != 500 || !strings.HasSuffix(text, "ü") ||
		!strings.HasPrefix(text, "Exact amount "+pow10(38).String()) {
		t.Error(text)
	}
}
