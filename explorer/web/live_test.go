package web

import (
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
)

var (
	followed = regexp.MustCompile(`data-height="(\d+)"`)
	counted  = regexp.MustCompile(`data-figure="height">([\d,]+)<`)
	newest   = regexp.MustCompile(`id="live-blocks">\s*<tr>\s*<td data-label="Block"><a href="/blocks/(\d+)"`)
)

// A page shows new blocks as they come, from the newest on that it was made with, also where
// one comes while it is made.
func TestLivePageIsOfOneCommit(t *testing.T) {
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
				after, top, all := followed.FindStringSubmatch(page), newest.FindStringSubmatch(page), counted.FindStringSubmatch(page)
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

func TestOpenHomePagesShareOneRendering(t *testing.T) {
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
