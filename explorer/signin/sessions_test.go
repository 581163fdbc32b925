package signin

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestSignInRedirectsBackOnlyToPagesOfTheSameSite(t *testing.T) {
	p, secret := newGate(t, Options{BasePath: "/ledger"}, testKey("staff")), secretOf("staff")
	form := p.expect(http.StatusUnauthorized, "/ledger/holds?status=open").Body.String()
	if !strings.Contains(form, `action="/ledger/sign-in"`) || !strings.Contains(form, `name="next" value="/holds?status=open"`) {
		t.Errorf("the form does not return to the page:\n%s", form)
	}
	for next, want := range map[string]string{
		"/holds?status=open": "/ledger/holds?status=open", "": "/ledger/", "//a.example": "/ledger/",
		"https://a.example": "/ledger/", `/\a.example`: "/ledger/", "/search?q=" + secret: "/ledger/",
	} {
		w := p.post("/ledger/sign-in", url.Values{"key": {" " + secret + "\n"}, "next": {next}})
		if got := w.Header().Get("Location"); w.Code != http.StatusSeeOther || got != want {
			t.Errorf("next %q: status %d, location %q, want %q", next, w.Code, got, want)
		}
	}
}

func TestSignInPageExplainsWhyAnAPIKeyWasRejected(t *testing.T) {
	submitter, expired := testKey("submitter"), testKey("expired")
	submitter.Scopes, expired.Expires = apikey.Submit, time.Unix(1e9, 0)
	p := newGate(t, Options{}, submitter, expired)
	for secret, want := range map[string]string{
		secretOf("unknown"): "not valid", secretOf("expired"): "has expired", secretOf("submitter"): "read scope",
		strings.Repeat("x", 1<<20): "malformed",
	} {
		w := p.post("/sign-in", url.Values{"key": {secret}})
		page := w.Body.String()
		if w.Code/100 != 4 || !strings.Contains(page, want) || strings.Contains(page+p.log.String(), secret) || len(w.Result().Cookies()) > 0 {
			t.Errorf("want %q without the key or a cookie, got status %d:\n%s", want, w.Code, page)
		}
	}
}

func TestSessionCookieHasSecurityAttributesAndIsNotLogged(t *testing.T) {
	p, form := newGate(t, Options{BasePath: "/ledger"}, testKey("staff")), url.Values{"key": {secretOf("staff")}}
	for _, tc := range []struct {
		target string
		header []string
		secure bool
	}{
		{"/ledger/sign-in", nil, false},
		{"https://example.com/ledger/sign-in", nil, true},
		{"/ledger/sign-in", []string{"X-Forwarded-Proto", "https"}, true},
		{"/ledger/sign-in", []string{"Origin", "https://example.com"}, true},
	} {
		c := p.post(tc.target, form, tc.header...).Result().Cookies()[0]
		if c.Secure != tc.secure || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || c.Path != "/ledger" || c.Domain != "" {
			t.Errorf("%s with %q: cookie %s", tc.target, tc.header, c)
		}
		if log := p.log.String(); strings.Contains(log, c.Value) || strings.Contains(log+c.Value, secretOf("staff")) {
			t.Errorf("the cookie %s or the log contains a secret:\n%s", c, log)
		}
	}
}

func TestSiblingSubdomainsCannotSetTheSessionCookie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, https := newGate(t, Options{}, testKey("alice")), []string{"X-Forwarded-Proto", "https"}
		cookie := p.signInAs("alice", https...)
		p.expect(http.StatusOK, "/", append(https, cookie...)...)
		p.expect(http.StatusOK, "/", p.signInAs("alice", "Origin", "https://example.com")...)
		// A sibling subdomain can set only cookies without the __Host- prefix, so the server must ignore those.
		p.expect(http.StatusUnauthorized, "/", append(https, "Cookie", strings.TrimPrefix(cookie[1], "__Host-"))...)
	})
}

func TestExplorersOnDifferentPortsDoNotOverwriteEachOthersCookies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jar, _ := cookiejar.New(nil)
		explorers := map[*url.URL]protected{}
		for _, host := range []string{"example.com:8080", "example.com:8081"} {
			site, p := &url.URL{Scheme: "http", Host: host}, newGate(t, Options{}, testKey("staff"))
			jar.SetCookies(site, p.post(site.String()+"/sign-in", url.Values{"key": {secretOf("staff")}}).Result().Cookies())
			explorers[site] = p
		}
		for site, p := range explorers {
			var sent []string
			for _, c := range jar.Cookies(site) {
				sent = append(sent, c.String())
			}
			p.expect(http.StatusOK, site.String()+"/", "Cookie", strings.Join(sent, "; "))
		}
	})
}

func TestSignInReplacesThePreviousSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGate(t, Options{}, testKey("staff"), testKey("alice"))
		for _, previous := range [][]string{{"Cookie", sessionCookie + "=chosen"}, p.signInAs("alice")} {
			p.expect(http.StatusOK, "/blocks", p.signInAs("staff", previous...)...)
			p.expect(http.StatusUnauthorized, "/blocks", previous...)
		}
	})
}

func TestSignInErrorExplainsAHostAndOriginMismatch(t *testing.T) {
	p := newGate(t, Options{}, testKey("staff"))
	w := p.post("http://bank.test/sign-in", url.Values{"key": {secretOf("staff")}}, "Origin", "http://bank.test:8081")
	for _, want := range []string{"http://bank.test:8081", "Host header &#34;bank.test&#34;", "proxy"} {
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), want) {
			t.Errorf("status %d, or the page lacks %q", w.Code, want)
		}
	}
}

func TestSignInAndSignOutRejectCrossOriginRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGate(t, Options{}, testKey("staff"))
		cookie := p.signInAs("staff", "Origin", "http://example.com")
		for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "http://a.example"}} {
			for _, path := range []string{"/sign-in", "/sign-out"} {
				w := p.post(path, url.Values{"key": {secretOf("staff")}}, append(header, cookie...)...)
				if w.Code != http.StatusForbidden || len(w.Result().Cookies()) > 0 {
					t.Errorf("%s with %q: status %d, %v", path, header, w.Code, w.Header())
				}
			}
		}
		p.expect(http.StatusSeeOther, "/sign-out", cookie...) // GET does not sign out
		if policy := p.expect(http.StatusOK, "/blocks", cookie...).Header().Get("Referrer-Policy"); policy != "same-origin" {
			t.Errorf("with the referrer policy %q, browsers omit the form's origin", policy)
		}
	})
}

func TestSessionsExpireAfterIdleTimeoutOrMaximumLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGate(t, Options{}, testKey("staff"))
		active := p.signInAs("staff")
		idle := p.signInAs("staff")
		start := time.Now()
		time.Sleep(sessionIdle - time.Second)
		p.expect(http.StatusOK, "/overview", idle...) // background polling does not reset the idle timeout
		if !isBackground(statusPath) || !isBackground("/api/v1/events") || !isBackground("/accounts/0x01/overview") ||
			!isBackground("/api/v1/transactions/0x01/status") {
			t.Error("live updates count as activity")
		}
		for time.Since(start) < sessionLifetime {
			p.expect(http.StatusOK, "/sign-in", active...)
			p.expect(http.StatusOK, "/overview", active...)
			time.Sleep(sessionIdle - time.Second)
			p.expect(http.StatusUnauthorized, "/overview", idle...)
		}
		p.expect(http.StatusUnauthorized, "/overview", active...)
		synctest.Wait()
		if len(p.sessions.byID)+len(p.sessions.byKey) > 0 {
			t.Error("ended sessions remain in memory")
		}
	})
}

func TestSessionLimitEvictsOnlySessionsOfTheSameAPIKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGate(t, Options{}, testKey("staff"), testKey("alice"))
		staff, oldest := p.signInAs("staff"), p.signInAs("alice")
		for range 3 * sessionsPerKey {
			p.signInAs("alice")
		}
		p.expect(http.StatusOK, "/overview", staff...)
		p.expect(http.StatusUnauthorized, "/overview", oldest...)
		synctest.Wait()
		if got := len(p.sessions.byID); got != sessionsPerKey+1 {
			t.Errorf("%d sessions are in memory, want %d", got, sessionsPerKey+1)
		}
	})
}
