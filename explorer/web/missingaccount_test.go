//go:build long

package web

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
)

func TestAccountNotFoundPageUpdatesLiveAndReloadsOnceTheAccountExists(t *testing.T) {
	chain := explorertest.New(t, 75)
	chain.Grow(1)
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	missing := get(pages, "/accounts/"+addressOf("newcomer")).Body.String()
	if !regexp.MustCompile(`data-refresh><bdi>[^<]*not in the index`).MatchString(missing) {
		t.Error("the text that names the last indexed block is not refreshed")
	}
	// The page's JavaScript does a full reload if a live update has a different number of data-refresh elements.
	for name, want := range map[string]bool{"newcomer": false, "alice": true} {
		update := get(pages, "/accounts/"+addressOf(name)+"/overview").Body.String()
		if reloads := strings.Count(update, "data-refresh") != strings.Count(missing, "data-refresh"); reloads != want {
			t.Errorf("the update for %s reloads the page: %t, want %t", name, reloads, want)
		}
	}
}
