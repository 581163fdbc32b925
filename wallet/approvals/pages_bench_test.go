//go:build long && unix

package approvals

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// BenchmarkPages measures the list, searches without a match, the pages of new drafts, uploads and key changes, among a few drafts
// and at the limits on drafts. All the drafts pay the same payees. The CPU time includes the node's.
func BenchmarkPages(b *testing.B) {
	s := newBenchSite(b)
	pages := [][2]string{{"list", "/"}, {"signer", "/?signer=" + s.account.String()}, {"text", "/?q=nobody"}, {"amount", "/?q=1.23"},
		{"rows=1", s.addDraft(1, time.Now(), false)}, {"rows=4096", s.addDraft(ledger.MaxLegs, time.Now(), false)}}
	lineItems := s.addLineItems()
	for _, count := range []int{5, maxOpen + maxFinished - 1} { // a form needs the last place
		for i := len(s.store.drafts); i < count; i++ {
			s.addDraft(ledger.MaxLegs, time.Now().Add(-time.Duration(i)*time.Hour), i >= maxOpen-1)
		}
		for _, page := range pages {
			s.measure(b, page[0], func(b *testing.B) { s.serve(b, httptest.NewRequest("GET", page[1], nil), http.StatusOK) })
		}
		for _, rows := range []int{1, ledger.MaxLegs} {
			s.measure(b, fmt.Sprint("upload=", rows), func(b *testing.B) { s.uploadRows(b, rows) })
		}
		s.measure(b, "equal-references", func(b *testing.B) { s.serve(b, httptest.NewRequest("GET", lineItems, nil), http.StatusOK) })
		for _, keys := range []int{2, ledger.MaxAuthorityKeys} {
			s.measure(b, fmt.Sprint("keys=", keys), func(b *testing.B) { s.changeKeys(b, keys) })
		}
	}
}

// benchSite is a service without a listener or a sender.
type benchSite struct {
	*Service
	mux      http.Handler
	account  crypto.Address
	invoices int // so far
}

func newBenchSite(b *testing.B) *benchSite {
	s := &benchSite{account: chain.Accounts[0].Address}
	s.Service = &Service{Dir: b.TempDir(), Node: node, Accounts: []crypto.Address{s.account}, ValidFor: time.Hour, Log: slog.New(slog.DiscardHandler)}
	s.store = &store{dir: s.Dir, stop: func(error) {}, drafts: map[crypto.Hash]draft{}}
	s.mux = s.routes()
	return s
}

func (s *benchSite) measure(b *testing.B, name string, task func(*testing.B)) {
	b.Run(fmt.Sprintf("drafts=%d/%s", len(s.store.drafts), name), func(b *testing.B) {
		b.ReportAllocs()
		began := cpuTime(b)
		for b.Loop() {
			task(b)
		}
		b.ReportMetric(1000*(cpuTime(b)-began).Seconds()/float64(b.N), "cpu-ms/op")
	})
}

// serve checks the status of the response to a request, and returns its Location header.
func (s *benchSite) serve(b *testing.B, r *http.Request, status int) string {
	w := httptest.NewRecorder()
	if s.mux.ServeHTTP(w, r); w.Code != status {
		b.Fatalf("%s: status %d:\n%s", r.URL, w.Code, w.Body)
	}
	return w.Header().Get("Location")
}

func (s *benchSite) newLegs(rows int) (legs []ledger.Leg) {
	for i := range rows {
		s.invoices++
		legs = append(legs, ledger.Leg{From: s.account, To: crypto.Address{1, byte(i), byte(i >> 8), 19: 1}, Asset: usd(),
			Amount: ledger.NewAmount(uint64(1000 + s.invoices*7919%999_983)), Reference: fmt.Sprint("INVOICE-", s.invoices)})
	}
	return legs
}

// addLineItems adds three drafts with 10,000 rows that have one payee and one reference. It returns the URL path of the last.
func (s *benchSite) addLineItems() (path string) {
	for i, rows := range []int{ledger.MaxLegs, ledger.MaxLegs, 10_000 - 2*ledger.MaxLegs} {
		path = s.addDraft(rows, time.Now().Add(time.Duration(i-2)*duplicatePeriod), i < 2)
		legs := s.store.drafts[crypto.Keccak256(fmt.Append(nil, s.invoices))].File.Body.Op.(*ledger.Transfer).Legs
		for i := range legs {
			legs[i].To, legs[i].Reference = crypto.Address{2, 19: 1}, "BILL-1"
		}
	}
	return path
}

// addDraft puts a draft into the service's memory, and returns its URL path.
func (s *benchSite) addDraft(rows int, created time.Time, paid bool) string {
	op := &ledger.Transfer{Legs: s.newLegs(rows)}
	d := draft{ID: crypto.Keccak256(fmt.Append(nil, s.invoices))} // the real ID takes long to compute
	d.File = &txfile.File{Network: node.Network(), Body: ledger.Body{Sender: s.account, Nonce: ledger.Nonce(1000 + s.invoices), Op: op}}
	if d.Created = created; paid {
		d.Outcome, d.Transaction, d.Finished = wire.OutcomePaid, &d.ID, created
	}
	s.store.drafts[d.ID] = d
	return "/drafts/" + d.ID.String()
}

// post submits a new form, and checks that it creates a draft. It then removes that draft, so that each run has the same drafts.
func (s *benchSite) post(b *testing.B, target, contentType string, body io.Reader) ledger.Operation {
	r := httptest.NewRequest("POST", s.serve(b, httptest.NewRequest("GET", target, nil), http.StatusSeeOther), body)
	r.Header.Set("Content-Type", contentType)
	location := s.serve(b, r, http.StatusSeeOther)
	d, err := s.store.find(func(d draft) bool { return d.Form != "" && strings.Contains(location, d.ID.String()) })
	if err != nil {
		b.Fatalf("%s is not a new draft: %v", location, err)
	}
	delete(s.store.drafts, d.ID)
	if err := os.RemoveAll(s.journalDir()); err != nil {
		b.Fatal(err)
	}
	return d.File.Body.Op
}

func (s *benchSite) uploadRows(b *testing.B, rows int) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	must(fmt.Fprint(must(form.CreateFormField("payer")), s.account))
	file := must(form.CreateFormFile("file", "bills.csv"))
	must(fmt.Fprintln(file, "to,asset,amount,reference"))
	for i, leg := range s.newLegs(rows) { // small amounts, which the account can afford
		must(fmt.Fprintf(file, "%s,USD,1.%02d,%s\n", leg.To, i%100, leg.Reference))
	}
	if err := form.Close(); err != nil {
		b.Fatal(err)
	}
	if got := len(s.post(b, uploadPath, form.FormDataContentType(), &body).(*ledger.Transfer).Legs); got != rows {
		b.Fatalf("the draft has %d rows, want %d", got, rows)
	}
}

func (s *benchSite) changeKeys(b *testing.B, keys int) {
	form := "threshold=2"
	for i := range keys {
		form += fmt.Sprintf("&key%d=%s", i+1, crypto.Address{2, byte(i), 19: 1})
	}
	if got := len(s.post(b, "/keys", "application/x-www-form-urlencoded", strings.NewReader(form)).(*ledger.SetKeys).Keys); got != keys {
		b.Fatalf("the draft has %d keys, want %d", got, keys)
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
