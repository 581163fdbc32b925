//go:build long

package web

import (
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

var (
	followed = regexp.MustCompile(`data-height="(\d+)"`)
	counted  = regexp.MustCompile(`data-figure="height">([\d,]+)<`)
	newest   = regexp.MustCompile(`id="live-blocks">\s*<tr>\s*<td data-label="Block"><a href="/blocks/(\d+)"`)
)

// A live page is rendered from one snapshot. Live updates must resume after the newest block on the page, even if
// a block arrives during rendering.
func TestHomePageIsRenderedFromOneDatabaseSnapshot(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		const blocks = 40
		chain, db := explorertest.New(t, 71), d.Open(t)
		chain.Grow(2)
		indextest.Update(t, db, chain)
		pages := newPages(query.New(db, nil))
		heights := map[string]bool{}
		done := make(chan struct{})
		var reader sync.WaitGroup
		reader.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				page := get(pages, "/").Body.String()
				after := followed.FindStringSubmatch(page)
				top := newest.FindStringSubmatch(page)
				all := counted.FindStringSubmatch(page)
				if after == nil || top == nil || all == nil {
					t.Errorf("the page does not say where it stands:\n%s", page)
					return
				}
				heights[after[1]] = true
				if top[1] != after[1] || strings.ReplaceAll(all[1], ",", "") != after[1] {
					t.Errorf("the page has block %s and counts %s, but follows those after %s", top[1], all[1], after[1])
				}
			}
		})
		for range blocks {
			chain.Grow(1)
			indextest.Update(t, db, chain)
		}
		close(done)
		reader.Wait()
		if len(heights) < 2 {
			t.Errorf("pages were made at %d heights only", len(heights))
		}
	})
}

func TestOverviewPageIsCachedUntilItsTTLExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain, db := explorertest.New(t, 71), explorertest.SQLite(t).Open(t)
		pages := newPages(query.New(db, nil))
		for _, step := range []struct {
			wait time.Duration
			want string
		}{{0, "1"}, {0, "1"}, {overviewTTL, "3"}} {
			chain.Grow(1)
			indextest.Update(t, db, chain)
			time.Sleep(step.wait) // advances the fake clock
			if got := counted.FindStringSubmatch(get(pages, "/overview").Body.String()); got == nil || got[1] != step.want {
				t.Errorf("at block %d the overview has %q, want block %s", chain.Top(), got, step.want)
			}
		}
	})
}

func TestAccountPageShowsCreditsWithAPlusAndDebitsWithAMinus(t *testing.T) {
	chain := explorertest.New(t, 73)
	pay := func(from, to string) *ledger.Tx {
		return chain.Sign(from, &ledger.Transfer{Legs: []ledger.Leg{coinLeg(chain, from, to, 1)}}, "")
	}
	chain.Apply(pay("alice", "alice"), pay("alice", "bob"), pay("bob", "alice"))
	staff, account := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain)), "/accounts/"+addressOf("alice")
	for viewer, pages := range map[string]http.Handler{"staff": staff, "the owner of both accounts": asCustomer(staff, "alice", "bob")} {
		page, update := get(pages, account).Body.String(), get(pages, account+"/overview").Body.String()
		if !followed.MatchString(page) || strings.Count(page, "data-refresh") != strings.Count(update, "data-refresh") {
			t.Errorf("%s: the page is not live, or its update has different parts", viewer)
		}
		for _, text := range []string{page, update, get(pages, "/payments?account="+addressOf("alice")).Body.String()} {
			for i, want := range []string{"+0.", "−0.", "0."} {
				if got := lines(t, text)[i]["Amount"]; !strings.HasPrefix(got, want) {
					t.Errorf("%s: amount %d is %q, want the prefix %q", viewer, i, got, want)
				}
			}
		}
	}
	if w := get(staff, account+"?at=2100-01-01"); w.Code != http.StatusOK || followed.MatchString(w.Body.String()) {
		t.Errorf("status %d, or the balances at a date are live", w.Code)
	}
}

func TestNotFoundPageAutoRefreshesOnlyForAMissingAccount(t *testing.T) {
	chain := explorertest.New(t, 75)
	chain.Grow(1)
	staff, missing := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain)), "/accounts/"+addressOf("newcomer")
	for _, pages := range []http.Handler{staff, asCustomer(staff, "alice", "newcomer")} {
		// If the account exists, a 404 page (here, for an unknown asset) must not auto-refresh, or it would reload
		// forever.
		for path, want := range map[string]bool{missing: true, missing + "/overview": true, "/accounts/" + addressOf("alice") + "?asset=NONE": false} {
			w := get(pages, path)
			live := followed.MatchString(w.Body.String()) && strings.Contains(w.Body.String(), `data-account="0x`)
			if live != want || live && w.Code != http.StatusNotFound {
				t.Errorf("%s: status %d, live %t, want %t", path, w.Code, live, want)
			}
		}
	}
	if w := get(asCustomer(staff, "alice"), missing); w.Code != http.StatusForbidden {
		t.Errorf("a stranger's missing account has status %d, want 403", w.Code)
	}
}
