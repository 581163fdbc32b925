//go:build long

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// This test simulates a clerk who pays one-dollar invoices to different payees with `tally pay`. The payment file is
// edited at random, and runs are interrupted, sometimes for longer than the duplicate-check period. After an error, the
// clerk does only what the error's hint says. Set RAPID_SEED to generate other cases.
func TestFollowingErrorHintsNeverPaysAnInvoiceTwice(t *testing.T) {
	t.Setenv("TALLY_PASSPHRASE", "x")
	t.Setenv("HOME", t.TempDir())
	node, words := startDevnet(t, filepath.Join(t.TempDir(), "devnet")), filepath.Join(t.TempDir(), "words")
	if err := os.WriteFile(words, []byte(layout.Mnemonic), 0o600); err != nil {
		t.Fatal(err)
	}
	seed, _ := strconv.ParseUint(cmp.Or(os.Getenv("RAPID_SEED"), "1"), 10, 64)
	// Each bit of a case's number enables one complication. The sample covers every combination of two bits, and
	// scripts/campaign runs all cases.
	sample := []int{0b0000, 0b0111, 0b1011, 0b1101, 0b1110}
	for i := range 16 {
		if os.Getenv("CAMPAIGN_PERCENT") == "" && !slices.Contains(sample, i) {
			continue
		}
		t.Run(fmt.Sprint("seed ", seed, " case ", i), func(t *testing.T) {
			c := newClerk(t, node, rand.New(rand.NewPCG(seed, uint64(i))), byte(i))
			runs(t, exitOK, "key", "import", "--light", "--keys", c.path("keys"), "--index", strconv.Itoa(i%layout.Accounts), words)
			runs(t, exitOK, "key", "import", "--light", "--keys", c.path("bank"), "--index", "100", words)
			c.work(i&1 != 0, i&2 != 0, i&4 != 0, i&8 != 0)
		})
	}
}

type invoice struct {
	number    int
	reference string
}

type clerk struct {
	t      *testing.T
	random *rand.Rand
	dir    string
	id     byte
	node   *client.Client
	url    string
	proxy  string
	// interrupt, if set, is called when the command sends a transaction.
	interrupt atomic.Pointer[context.CancelFunc]

	invoices []invoice
	settled  []invoice // paid invoices that the clerk has deleted from the file
	issued   int       // the number of invoices so far
	message  string    // the message ID of a pain.001 file; empty for CSV
	results  string    // if set, an earlier run's CSV output, used as the payment file
	flags    []string
	period   string
	repeated int  // the number of invoices that are deliberately paid twice
	frozen   int  // the invoice whose payee is frozen, or 0
	disguise bool // whether the references and message ID were changed, so that `tally pay` only warns of duplicates
	warned   bool
}

func newClerk(t *testing.T, node string, random *rand.Rand, id byte) *clerk {
	c := &clerk{t: t, random: random, dir: t.TempDir(), id: id, url: node, period: "14d"}
	target, err := url.Parse(node)
	c.must(err)
	c.node, err = client.Dial(t.Context(), node)
	c.must(err)
	t.Cleanup(c.node.Close)
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if interrupt := c.interrupt.Load(); interrupt != nil && bytes.Contains(body, []byte("ledger_sendRawTransaction")) {
			(*interrupt)()
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	c.proxy = proxy.URL
	return c
}

func (c *clerk) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *clerk) path(name string) string { return filepath.Join(c.dir, name) }

func (c *clerk) payee(number int) crypto.Address { return crypto.Address{0xc1, c.id, 19: byte(number)} }

func (c *clerk) sometimes() bool { return c.random.IntN(2) == 0 }

func (c *clerk) work(freezes, ages, interruptsTwice, edits bool) {
	for range 20 {
		c.addInvoice()
	}
	if c.sometimes() {
		c.message = "RUN-1"
	}
	account := func(verb string) {
		runs(c.t, exitOK, "account", verb, c.payee(c.issued).String(), "--rpc", c.url, "--keys", c.path("bank"), "--yes")
	}
	account("admit")
	if c.random.IntN(3) == 0 { // the same file was paid last week
		c.pay(false)
		c.repeated, c.flags = c.issued, []string{"--repeat-duplicates"}
	}
	c.pay(true)
	if freezes { // freeze the last payee, whom the interrupted run has not paid yet
		c.frozen = c.issued
		account("freeze")
	}
	if ages {
		c.age()
	}
	if interruptsTwice {
		c.change()
		c.pay(true)
	}
	if edits {
		c.change()
	}
	results := c.pay(false)

	c.period, c.flags = "14d", nil
	if c.change(); c.sometimes() {
		c.results = results
	}
	if c.random.IntN(5) == 0 {
		c.message, c.disguise = "RUN-2", true
		c.renumber()
	}
	c.pay(false)
	c.checkBalances()
}

func (c *clerk) addInvoice() {
	c.issued++
	c.invoices = append(c.invoices, invoice{c.issued, fmt.Sprintf("+++000/%04d/89002+++", c.issued)})
}

// change randomly edits the payment file: it adds an invoice, reorders the rows or rewrites their references.
func (c *clerk) change() {
	if c.sometimes() {
		c.addInvoice()
	}
	if c.sometimes() {
		c.random.Shuffle(len(c.invoices), func(i, j int) { c.invoices[i], c.invoices[j] = c.invoices[j], c.invoices[i] })
	}
	if c.message != "" && c.sometimes() {
		c.renumber()
	} else if c.sometimes() {
		respell := []*strings.Replacer{
			strings.NewReplacer("+", "*"),
			strings.NewReplacer("+", "", "/", " "),
			strings.NewReplacer("id", "ID-"),
		}[c.random.IntN(3)]
		for i := range c.invoices {
			c.invoices[i].reference = respell.Replace(c.invoices[i].reference)
		}
	}
}

// renumber replaces all payment references with either sequential or random values.
func (c *clerk) renumber() {
	random := c.sometimes()
	for i := range c.invoices {
		if c.invoices[i].reference = fmt.Sprint("id", i); random {
			c.invoices[i].reference = fmt.Sprintf("%x", c.random.Uint64())
		}
	}
}

// age sets the duplicate-check period to one second, and commits blocks until every payment is older than that.
func (c *clerk) age() {
	c.period = "1s"
	for until := uint64(time.Now().Unix()) + 2; ; time.Sleep(300 * time.Millisecond) {
		runs(c.t, exitOK, "transfer", "--rpc", c.url, "--keys", c.path("keys"), "--to", c.payee(0).String(), "--asset", "USD", "--amount", "1", "--yes")
		status, err := c.node.Status(c.t.Context())
		if c.must(err); status.BlockTime > until {
			return
		}
	}
}

func (c *clerk) file() string {
	text := "Payee;Amount;Reference;Description\n"
	row := "%[1]s;1,00 USD;%[2]s;Invoice %[3]d\n"
	if c.message != "" {
		text = fmt.Sprintf(`<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.03"><CstmrCdtTrfInitn><GrpHdr><MsgId>%s</MsgId>`+
			`<NbOfTxs>%d</NbOfTxs></GrpHdr><PmtInf><PmtMtd>TRF</PmtMtd><ReqdExctnDt>2020-01-02</ReqdExctnDt>`, c.message, len(c.invoices))
		row = `<CdtTrfTxInf><PmtId><EndToEndId>%[2]s</EndToEndId></PmtId><Amt><InstdAmt Ccy="USD">1</InstdAmt></Amt>` +
			`<CdtrAcct><Id><Othr><Id>%[1]s</Id></Othr></Id></CdtrAcct><RmtInf><Ustrd>Invoice %[3]d</Ustrd></RmtInf></CdtTrfTxInf>`
	}
	for _, i := range c.invoices {
		text += fmt.Sprintf(row, c.payee(i.number), i.reference, i.number)
	}
	if c.message != "" {
		text += "</PmtInf></CstmrCdtTrfInitn></Document>"
	}
	return cmp.Or(c.results, text)
}

// lostOutput is a writer that fails once ctx is cancelled. An interrupted run then cannot print its results, so it stays
// unfinished even if it has paid every row.
type lostOutput struct {
	ctx context.Context
	bytes.Buffer
}

func (o *lostOutput) Write(data []byte) (int, error) {
	if o.ctx.Err() != nil {
		return 0, errors.New("the terminal is closed")
	}
	return o.Buffer.Write(data)
}

// pay runs `tally pay` until it succeeds or is interrupted, following the hint after each error. It returns standard
// output.
func (c *clerk) pay(interrupted bool) string {
	for range 8 {
		ctx, cancel := context.WithCancel(c.t.Context())
		defer cancel()
		if c.interrupt.Store(nil); interrupted {
			c.interrupt.Store(&cancel)
		}
		c.must(os.WriteFile(c.path("file"), []byte(c.file()), 0o600))
		out, errs := &lostOutput{ctx: ctx}, &strings.Builder{}
		code := execute(ctx, append([]string{"pay", c.path("file"), "--rpc", c.proxy, "--keys", c.path("keys"), "--journal-dir", c.path("journals"),
			"--yes", "--timeout", patience.String(), "--duplicate-period", c.period}, c.flags...), out, errs)
		lines := strings.Split(strings.TrimSpace(errs.String()), "\n")
		last := lines[len(lines)-1]
		c.t.Logf("pay %v in a period of %s: %d: %s", c.flags, c.period, code, last)
		c.warned = c.warned || code == exitOK && strings.Contains(errs.String(), "POSSIBLE DUPLICATES")
		nothingOwed := strings.Contains(last, "references were last paid on")
		if code == exitOK || nothingOwed || ctx.Err() != nil && strings.Contains(last, "run the same command again") {
			return out.String()
		}
		if c.follow(errs.String(), last); len(c.invoices) == 0 {
			c.addInvoice()
		}
	}
	c.t.Fatal("the hints do not lead to the end of the run")
	return ""
}

var changeFlags = regexp.MustCompile(`add (--resume|--skip-duplicates)|replace (--\S+) with (--skip-duplicates)`)

var longerPeriod = regexp.MustCompile(`use (--skip-duplicates )?--duplicate-period (\w+)`)

// follow edits the payment file or the flags as the command's error message suggests.
func (c *clerk) follow(output, hint string) {
	followed := false
	if strings.Contains(hint, "delete each invalid row") {
		c.invoices, followed = slices.DeleteFunc(c.invoices, func(i invoice) bool { return i.number == c.frozen }), true
	}
	if strings.Contains(output, "already paid: delete the row") {
		c.results, followed = regexp.MustCompile(`.*,paid,.*\n`).ReplaceAllString(c.results, ""), true
		if strings.Count(c.results, "\n") == 1 { // no rows remain, so use the original payment file again
			c.results = ""
		}
	}
	if strings.Contains(output, "finish that run with its original command and file") {
		c.results, followed = "", true
	}
	if strings.Contains(hint, "delete it if it has been paid") {
		c.resolveConflicts(output)
		followed = true
	}
	if strings.Contains(hint, "omit --skip-duplicates") {
		c.flags, followed = slices.DeleteFunc(c.flags, func(flag string) bool { return flag == "--skip-duplicates" }), true
	}
	if m := longerPeriod.FindStringSubmatch(hint); m != nil {
		c.period, followed = m[2], true
		c.flags = append(c.flags, strings.Fields(m[1])...)
	}
	if m := changeFlags.FindStringSubmatch(hint); m != nil {
		c.flags, followed = append(slices.DeleteFunc(c.flags, func(flag string) bool { return flag == m[2] }), m[1]+m[3]), true
	}
	if !followed {
		c.t.Fatalf("the clerk cannot follow this:\n%s", output)
	}
}

// resolveConflicts deletes each invoice that the output reports as a conflict and that is already paid. The pain.001
// file is a single line, so "line N" in the output means the Nth payment.
func (c *clerk) resolveConflicts(output string) {
	var kept []invoice
	for at, i := range c.invoices {
		if strings.Contains(output, fmt.Sprintf(" line %d: conflict", at+1)) && c.received(i) == ledger.NewAmount(c.due(i)) {
			c.settled = append(c.settled, i)
		} else {
			kept = append(kept, i)
		}
	}
	c.invoices = kept
}

func (c *clerk) received(i invoice) ledger.Amount {
	usd, err := c.node.Asset(c.t.Context(), "USD")
	c.must(err)
	balance, err := c.node.Balance(c.t.Context(), c.payee(i.number), usd.Asset, nil)
	c.must(err)
	return balance.Available
}

// due returns an invoice's total in cents.
func (c *clerk) due(i invoice) uint64 {
	if i.number <= c.repeated {
		return 200
	}
	return 100
}

func (c *clerk) checkBalances() {
	for _, i := range slices.Concat(c.invoices, c.settled) {
		if got, due := c.received(i), c.due(i); got != ledger.NewAmount(due) && !(c.disguise && c.warned && got == ledger.NewAmount(due+100)) {
			c.t.Errorf("invoice %d of %d cents was paid with %s", i.number, due, got)
		}
	}
}
