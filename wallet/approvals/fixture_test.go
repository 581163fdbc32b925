package approvals

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"html"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// All tests share one devnet, and each has its own accounts.
var (
	chain devnet.Description
	node  *client.Client
)

func TestMain(m *testing.M) {
	dir := must(os.MkdirTemp("", "approvals-"))
	defer os.RemoveAll(dir)
	base, release, err := devnettest.ReservePorts(1)
	if err != nil {
		panic(err)
	}
	defer release()
	ctx, stop := context.WithCancel(context.Background())
	ready, done := make(chan devnet.Description, 1), make(chan error, 1)
	network := layout.Network{Validators: 1, Dir: dir, BasePort: base, Protocol: ledger.Protocol}
	go func() {
		done <- devnet.Run(ctx, devnet.Options{Network: network, Ready: func(d devnet.Description) { ready <- d }})
	}()
	select {
	case chain = <-ready:
	case err := <-done:
		panic(err)
	}
	node = must(client.Dial(ctx, chain.RPC...))
	m.Run()
	stop()
	<-done
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(devnettest.Patience); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting until " + what)
		}
	}
}

func newKey() client.Signer { return client.NewLocalSigner(must(crypto.GenerateKey())) }

func usd() crypto.Address { return chain.Assets[1].Asset }

func transfer(from, to crypto.Address, cents string) *ledger.Transfer {
	return &ledger.Transfer{Legs: []ledger.Leg{{From: from, To: to, Asset: usd(), Amount: must(ledger.ParseAmount(cents))}}}
}

// fixture runs an approvals service for a 2-of-3 multisig account with 100 USD. The service reaches its node through a
// proxy, which tests use to inject failures.
type fixture struct {
	*testing.T
	template        Service
	account, payee  crypto.Address
	keys            []client.Signer
	site, apiKey    string
	service         *Service
	stop            func() error
	offline, holds  atomic.Bool            // the proxy fails all calls (offline) or only submissions (holds)
	pruned          atomic.Bool            // simulates a node that has pruned its old blocks
	noHistory       atomic.Bool            // the node answers ledger_listDebits with an error
	heldTransaction atomic.Pointer[[]byte] // the latest submission that the proxy did not forward
	failing         atomic.Pointer[string] // the proxy fails the calls that contain this text
	submissions     atomic.Int64           // counts the attempts to send a transaction
	manual          bool                   // disables background sending, so the test must call Service.advance
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	return newSerialFixture(t)
}

func newSerialFixture(t *testing.T) *fixture {
	own := newKey()
	f := &fixture{T: t, account: own.Address(), payee: newKey().Address(), keys: []client.Signer{newKey(), newKey(), newKey()}}
	f.fund("10000")
	must(node.Pay(t.Context(), f.account, f.setKeys(2), client.PayOptions{}, own))

	book := filepath.Join(t.TempDir(), "book.csv")
	check(t, os.WriteFile(book, []byte("address,name\n"+f.payee.String()+",<b>Payee</b>\n"), 0o600))
	f.template = Service{Dir: t.TempDir(), Node: must(client.Dial(t.Context(), f.startProxy())), Accounts: []crypto.Address{f.account},
		AddressBook: book, ValidFor: time.Hour, Log: slog.New(slog.DiscardHandler)}
	check(t, f.start())
	t.Cleanup(func() { _ = f.stop() })
	return f
}

func (f *fixture) setKeys(threshold int) *ledger.SetKeys {
	op := &ledger.SetKeys{Threshold: uint64(threshold)}
	for _, key := range f.keys {
		op.Keys = append(op.Keys, ledger.Key{Address: key.Address(), Weight: 1})
	}
	slices.SortFunc(op.Keys, func(a, b ledger.Key) int { return a.Address.Compare(b.Address) })
	return op
}

func (f *fixture) fund(cents string) {
	bank := client.NewLocalSigner(must(crypto.ParsePrivateKey(chain.Accounts[0].PrivateKey)))
	must(node.Pay(f.Context(), bank.Address(), transfer(bank.Address(), f.account, cents), client.PayOptions{}, bank))
}

func (f *fixture) startProxy() string {
	forward := httputil.NewSingleHostReverseProxy(must(url.Parse(chain.RPC[0])))
	forward.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		submits := bytes.Contains(body, []byte("ledger_sendRawTransaction"))
		if submits {
			f.submissions.Add(1)
		}
		held := f.holds.Load() && submits
		if held {
			f.heldTransaction.Store(&body)
		}
		if text := f.failing.Load(); held || f.offline.Load() || text != nil && bytes.Contains(body, []byte(*text)) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		if f.noHistory.Load() { // cause an error by calling a method that rejects these parameters
			body = bytes.ReplaceAll(body, []byte("ledger_listDebits"), []byte("ledger_noSuchMethod"))
			r.ContentLength = int64(len(body))
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		if !f.pruned.Load() {
			forward.ServeHTTP(w, r)
			return
		}
		r.Header.Del("Accept-Encoding")
		answer := httptest.NewRecorder()
		forward.ServeHTTP(answer, r)
		w.Header().Set("Content-Type", "application/json")
		w.Write(bytes.ReplaceAll(answer.Body.Bytes(), []byte(`"reason":"open"`), []byte(`"reason":"notRetained"`)))
	}))
	f.Cleanup(proxy.Close)
	return proxy.URL
}

// start runs a new service on the fixture's directory. If that fails, f.service is unchanged.
func (f *fixture) start() error {
	if f.manual {
		return f.startWithoutSender()
	}
	s, listener := f.template, must(net.Listen("tcp", "127.0.0.1:0"))
	ctx, cancel := context.WithCancel(context.Background())
	ready, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- s.Run(ctx, listener, func() { close(ready) }) }()
	select {
	case err := <-done:
		cancel()
		listener.Close()
		return err
	case <-ready:
	}
	f.service, f.site = &s, "http://"+listener.Addr().String()
	f.stop = sync.OnceValue(func() error { cancel(); return <-done })
	return nil
}

func (f *fixture) startWithoutSender() error {
	s := f.template
	ctx, stop := context.WithCancelCause(f.Context())
	s.store = &store{dir: s.Dir, stop: stop, drafts: map[crypto.Hash]draft{}}
	if err := s.store.load(s.Node.Network()); err != nil {
		return err
	}
	server := httptest.NewServer(s.handler(ctx))
	f.service, f.site = &s, server.URL
	f.stop = func() error { server.Close(); stop(nil); return nil }
	return nil
}

// copyDir returns a copy of a directory, with its modification times, as `cp -a` makes it.
func (f *fixture) copyDir(dir string) string {
	copied := f.TempDir()
	began := must(changeTime(copied))
	eventually(f.T, "the file system's clock ticks", func() bool { // so that the copies get a later ctime
		check(f.T, os.Chtimes(copied, time.Time{}, time.Now()))
		return !must(changeTime(copied)).Equal(began)
	})
	check(f.T, os.CopyFS(copied, os.DirFS(dir)))
	for _, entry := range must(os.ReadDir(dir)) {
		check(f.T, os.Chtimes(filepath.Join(copied, entry.Name()), time.Time{}, must(entry.Info()).ModTime()))
	}
	return copied
}

func (f *fixture) restart() {
	f.Helper()
	check(f.T, f.stop())
	check(f.T, f.start())
}

// reply is an HTTP response. raw is its body, and text is the body with HTML entities decoded.
type reply struct {
	status         int
	raw, text, url string
	cookie         string // the cookie that the response sets
}

// request makes a request without following redirects. headers alternates between names and values.
func (f *fixture) request(method, target, body string, headers ...string) reply {
	r := must(http.NewRequest(method, f.site+target, strings.NewReader(body)))
	r.Header, r.Close = client.Header(f.apiKey), true
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(headers); i += 2 {
		if r.Header.Set(headers[i], headers[i+1]); headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}
	response := must(http.DefaultTransport.RoundTrip(r))
	defer response.Body.Close()
	raw := string(must(io.ReadAll(response.Body)))
	cookie, _, _ := strings.Cut(response.Header.Get("Set-Cookie"), ";")
	return reply{response.StatusCode, raw, html.UnescapeString(raw), response.Header.Get("Location"), cookie}
}

func (f *fixture) expect(r reply, status int, text string) reply {
	f.Helper()
	if r.status != status || !strings.Contains(r.text, text) {
		f.Fatalf("got status %d, want %d with %q:\n%s", r.status, status, text, r.text)
	}
	return r
}

func (f *fixture) form(amount string) url.Values {
	return url.Values{"payer": {f.account.String()}, "payee": {f.payee.String()}, "asset": {usd().String()}, "amount": {amount}}
}

// openForm opens a new payment form, and returns the token that identifies it.
func (f *fixture) openForm() string {
	return strings.TrimPrefix(f.request("GET", "/new", "").url, "/new?form=")
}

func (f *fixture) submitForm(token string, form url.Values) reply {
	return f.request("POST", "/new?form="+token, form.Encode())
}

// create submits a payment form, even for a duplicate, and returns the URL path of the new draft.
func (f *fixture) create(amount string) string {
	f.Helper()
	form := f.form(amount)
	form.Set(AcceptParameter, duplicates)
	return f.expect(f.submitForm(f.openForm(), form), http.StatusSeeOther, "").url
}

// file reads a draft's transaction file from the service's data directory.
func (f *fixture) file(draft string) *txfile.File {
	return must(txfile.Parse(must(os.ReadFile(f.path(draft, fileSuffix)))))
}

func (f *fixture) path(draft, suffix string) string {
	return filepath.Join(f.template.Dir, path.Base(draft)+suffix)
}

func signature(file *txfile.File, key client.Signer) crypto.Signature {
	return must(client.SignDigest(context.Background(), key, file.Network.TypedDataDigest(&file.Body)))
}

func signed(file *txfile.File, keys ...client.Signer) *txfile.File {
	file = file.Without(nil)
	for _, key := range keys {
		file.Add(ledger.SchemeTypedData, signature(file, key), key.Address())
	}
	return file
}

func (f *fixture) trySign(draft string, key client.Signer) reply {
	s := signature(f.file(draft), key)
	return f.request("POST", draft+"/sign", "signature=0x"+hex.EncodeToString(s[:]))
}

func (f *fixture) sign(draft string, keys ...client.Signer) {
	f.Helper()
	for _, key := range keys {
		f.expect(f.trySign(draft, key), http.StatusSeeOther, "")
	}
}

// draftFile returns an unsigned transaction file for a payment, like those that the CLI builds.
func (f *fixture) draftFile(nonce ledger.Nonce, cents string) *txfile.File {
	return &txfile.File{Network: node.Network(), Body: ledger.Body{Sender: f.account, Nonce: nonce, Op: transfer(f.account, f.payee, cents)}}
}

func (f *fixture) submit(file *txfile.File, accepted ...string) reply {
	return f.request("POST", DraftsPath+"?"+url.Values{AcceptParameter: accepted}.Encode(), string(must(file.Marshal())))
}

func pathOf(file *txfile.File) string { return "/drafts/" + file.Network.BodyHash(&file.Body).String() }

func (f *fixture) reserve() ledger.Nonce {
	var r Response
	check(f.T, json.Unmarshal([]byte(f.expect(f.request("POST", NoncesPath+f.account.String(), ""), http.StatusOK, "").raw), &r))
	return *r.Nonce
}

// waitFor reloads a page until it has the text.
func (f *fixture) waitFor(page, text string) {
	f.Helper()
	eventually(f.T, page+" shows "+text, func() bool { return strings.Contains(f.request("GET", page, "").text, text) })
}

func inState(name string) string { return `data-state="` + name + `"` }

func (f *fixture) received() string {
	return must(node.Balance(f.Context(), f.payee, usd(), nil)).Available.String()
}

// payOutside signs a file, and sends it directly to the node.
func (f *fixture) payOutside(file *txfile.File) {
	must(node.SubmitAndWait(f.Context(), must(signed(file, f.keys[:2]...).Raw(node.Network()))))
}

var formField = regexp.MustCompile(`type="(?:hidden|checkbox)" name="(\w+)" value="([^"]*)"`)

// formOf extracts the form fields that a page submits when the user ticks every box and presses its button.
func formOf(page string) string {
	form := url.Values{}
	for _, field := range formField.FindAllStringSubmatch(page, -1) {
		form.Add(field[1], field[2])
	}
	return form.Encode()
}

func withSignature(form string, file *txfile.File, key client.Signer) string {
	return form + "&signature=" + signature(file, key).String()
}

func newManualFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.manual = true
	f.restart()
	return f
}
