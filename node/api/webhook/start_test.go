package webhook

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestWebhookWithoutACursorOrFromStopsAndNamesTheNextBlock(t *testing.T) {
	for name, stored := range map[string]string{
		"no file":                      "",
		"a cursor that 0.9.0 has lost": `{"cursor":null,"networkId":"test"}`,
	} {
		t.Run(name, func(t *testing.T) {
			g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
			if stored != "" {
				g.store(t, "erp.json", stored)
			}
			hook := r.hook("erp")
			hook.Blocks = true
			wantStopped(t, g, hook, "neither a cursor nor `from`")
			hook.Blocks = false
			hook.From = heightIn(t, wantStopped(t, g, hook, `from = (\d+) skips all existing blocks`)[1])
			g.chain.grow()
			wantDelivered(t, g, r, hook, 11)
		})
	}
}

func TestRenamedWebhookStopsAndThenDeliversItsBacklog(t *testing.T) {
	g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
	g.store(t, "erp.json", `{"networkId":"test","cursor":{"height":6,"index":4294967295}}`)
	g.store(t, "damaged.json", `{`)
	hook := r.hook("erp-2")
	files := wantStopped(t, g, hook, `notices; if it replaces the webhook erp, which stopped at block 6, rename (\S+) to (\S+); otherwise, set`)
	if err := os.Rename(filepath.Join(g.dir, files[1]), filepath.Join(g.dir, files[2])); err != nil {
		t.Fatal(err)
	}
	wantDelivered(t, g, r, hook, 7)
}

func TestStoppedWebhookIsNotOfferedTheCursorOfARunningOne(t *testing.T) {
	g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
	g.store(t, "erp.json", `{"networkId":"test","cursor":{"height":6,"index":4294967295}}`)
	stop := start(t, g.sender(t, r.hook("erp"), r.hook("shop")))
	eventually(t, "one stops and the other delivers", func() bool {
		return g.stuck(t) == "pruned shop" && slices.Equal(r.cursors(), everything(7, 10))
	})
	stop()
	g.wantLogged(t, "notices; set `from`")
}

// A `from` that is left over from a predecessor network, or mistyped, must not become valid when the chain passes it.
func TestFromBeyondTheNextBlockStopsTheWebhookUntilItIsChanged(t *testing.T) {
	g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
	hook := r.hook("erp")
	hook.From = from(12)
	wantStopped(t, g, hook, `set from = 11,.*from = 12 was beyond the next block`)
	for range 5 {
		g.chain.grow()
	}
	hook.From = heightIn(t, wantStopped(t, g, hook, `set from = (\d+),`)[1])
	wantDelivered(t, g, r, hook, 11)
}

// A new or restored node can be behind the block that the receiver needs next.
func TestFromIsCheckedOnceTheNodeHasCaughtUp(t *testing.T) {
	const networkHeight = 20
	for first, valid := range map[ledger.Height]bool{15: true, networkHeight + 2: false} {
		g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
		g.catchingUp = func() bool { // each poll takes as long as one block
			behind := g.chain.Height() < networkHeight
			if behind {
				g.chain.grow()
			}
			return behind
		}
		hook := r.hook("erp")
		hook.From = &first
		if !valid {
			wantStopped(t, g, hook, `set from = 21,`)
			continue
		}
		stop := start(t, g.sender(t, hook))
		eventually(t, "the cursor is stored", func() bool { _, err := os.Stat(filepath.Join(g.dir, "erp.json")); return err == nil })
		stop()
		g.chain.grow()
		wantDelivered(t, g, r, r.hook("erp"), uint64(first))
	}
}

func TestFromThatIsPrunedCanBeCorrected(t *testing.T) {
	g, r := newRig(t, 20), newReceiver(t, func(int) int { return 200 })
	g.chain.gone = 10
	hook := r.hook("erp")
	hook.From = from(5)
	wantStopped(t, g, hook, "does not retain block 5")
	hook.From = from(15)
	wantDelivered(t, g, r, hook, 15)
}

func TestStoredCursorNeedsNoFromAndOverridesIt(t *testing.T) {
	for _, first := range []*ledger.Height{nil, from(1), from(500)} {
		g, r := newRig(t, 10), newReceiver(t, func(int) int { return 200 })
		g.store(t, "erp.json", `{"networkId":"test","cursor":{"height":8,"index":4294967295}}`)
		hook := r.hook("erp")
		hook.From = first
		wantDelivered(t, g, r, hook, 9)
	}
}

func (r *rig) store(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// wantLogged returns the match of a pattern in the log, and its groups.
func (r *rig) wantLogged(t *testing.T, pattern string) []string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(r.log.String())
	if match == nil {
		t.Fatalf("the log does not match %s:\n%s", pattern, &r.log)
	}
	return match
}

func heightIn(t *testing.T, text string) *ledger.Height {
	t.Helper()
	height, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return from(ledger.Height(height))
}

// wantStopped runs a webhook that must stop and keep all blocks from being pruned. It returns the result of wantLogged.
func wantStopped(t *testing.T, g *rig, hook Hook, pattern string) []string {
	t.Helper()
	g.log.Reset()
	s := g.sender(t, hook)
	stop := start(t, s)
	eventually(t, "the webhook stops", func() bool { return g.stuck(t) == "pruned "+hook.Name })
	stop()
	if needs := s.Needs()[hook.Name]; needs != 0 {
		t.Errorf("blocks up to %d may be pruned", needs)
	}
	return g.wantLogged(t, pattern)
}

// wantDelivered runs a webhook, and checks that it delivers exactly the blocks from `first` onwards.
func wantDelivered(t *testing.T, g *rig, r *receiver, hook Hook, first uint64) {
	t.Helper()
	defer start(t, g.sender(t, hook))()
	want := everything(first, uint64(g.chain.Height()))
	eventually(t, "the webhook stops or catches up", func() bool { return g.stuck(t) != "" || len(r.cursors()) >= len(want) })
	if got := r.cursors(); !slices.Equal(got, want) {
		t.Errorf("stuck: %q; delivered %v, want %v", g.stuck(t), got, want)
	}
}
