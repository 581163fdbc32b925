package server

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestAccessLogRecordsRoutesAndNothingThatWasPlanted(t *testing.T) {
	var text bytes.Buffer
	log, old := accesslog.New(accesslog.Options{Stream: &text}), testKey("old")
	old.Expires = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	proxies := func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")} }
	p := newProtected(t, Options{AccessLog: log, BasePath: "/ledger", TrustedProxies: proxies}, testKey("staff"), testKey("alice", alice), old)
	account, other, hash := strings.ToLower(alice), crypto.Address{0xab}, crypto.Hash{0xcd}.String()
	get := func(path string, header ...string) { ask(p, http.MethodGet, path, header...) }

	session := p.signInAs("staff")
	get("/ledger/accounts/"+other.String(), session...)
	get("/api/v1/payments?reference=planted&minAmount=987654321987&payee="+alice, append(bearer("staff"), "X-Forwarded-For", "2001:db8::7")...)
	get("/api/v1/transactions/"+hash, bearer("staff")...)
	get("/transactions/"+hash, session...) // where a search for a private key leads
	get("/search?q=planted", session...)
	get("/accounts/planted", session...)
	get("/planted", session...)
	ask(p, "PLANTED", "/payments", session...)
	get("/accounts/"+secretOf("staff"), session...)
	get("/static/planted", session...)
	get("/blocks", bearer("alice")...)
	get("/accounts/" + alice)
	get("/", bearer("unknown")...)
	get("/", bearer("old")...)
	p.post("/sign-in", url.Values{"key": {secretOf("unknown")}, "next": {"/planted"}})
	p.post("/sign-out", nil, session...)
	log.Close()

	want := []string{
		"staff POST /sign-in [] ok",
		"staff GET /accounts/{account} [" + strings.ToLower(other.String()) + "] notFound",
		"staff GET /api/v1/payments [" + account + "] unprocessableEntity from 2001:db8::7",
		"staff GET /api/v1/transactions/{hash} [] notFound",
		"staff GET /transactions/{hash} [] notFound",
		"staff GET /search [] ok",
		"staff GET /accounts/{account} [] badRequest",
		"staff [] notFound",
		"staff [] methodNotAllowed",
		"staff GET /accounts/{account} [] keyInURL",
		"alice GET /blocks [] forbidden",
		"GET /accounts/{account} [" + account + "] keyMissing",
		"GET / [] keyUnknown",
		"old GET / [] keyUnknown",
		"POST /sign-in [] keyUnknown",
		"staff POST /sign-out [] ok",
	}
	var got []string
	for raw := range bytes.Lines(text.Bytes()) {
		var line struct {
			Msg, Key, Client, Method, Result string
			About                            []string
		}
		if err := json.Unmarshal(raw, &line); err != nil {
			t.Fatal(err)
		}
		if summary := fmt.Sprintln(line.Key, line.Method, line.About, line.Result, "from", line.Client); line.Msg == "call" {
			got = append(got, strings.TrimSuffix(strings.Join(strings.Fields(summary), " "), " from 192.0.2.1"))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	_, cookie, _ := strings.Cut(session[1], "=")
	for _, planted := range []string{"planted", "987654321987", apikey.Prefix, apikey.HashOf(secretOf("staff")).String()[2:], cookie} {
		if strings.Contains(strings.ToLower(text.String()), strings.ToLower(planted)) {
			t.Errorf("the log contains %s", planted)
		}
	}
}

func TestAccessLogRecordsAHashOnlyIfAPageHasFoundIt(t *testing.T) {
	var text bytes.Buffer
	log, chain := accesslog.New(accesslog.Options{Stream: &text}), explorertest.New(t, 1)
	tx, private := chain.Sign("alice", &ledger.SetKeys{}, ""), crypto.Hash{0xcd}.String()
	chain.Block(tx)
	p := newProtected(t, Options{AccessLog: log, Queries: indextest.Indexed(t, explorertest.SQLite(t), chain)}, testKey("staff"))
	ask(p, http.MethodGet, "/transactions/"+tx.Hash.String(), bearer("staff")...)
	wildcard := regexp.MustCompile(`\{\w+\}`)
	for _, policies := range []iter.Seq[string]{maps.Keys(web.Policies()), maps.Keys(p.api.Policies())} {
		for pattern := range policies {
			if path := pattern[strings.Index(pattern, "/"):]; wildcard.MatchString(path) {
				ask(p, http.MethodGet, wildcard.ReplaceAllString(path, private), bearer("staff")...)
			}
		}
	}
	if log.Close(); !strings.Contains(text.String(), tx.Hash.String()) || strings.Contains(text.String(), private[:42]) {
		t.Error(&text)
	}
}
