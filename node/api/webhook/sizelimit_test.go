package webhook

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/rpc/wire"
)

// stuck returns the reason and name of each webhook that StuckMetric reports, as in "too_large erp".
func (r *rig) stuck(t testing.TB) string {
	t.Helper()
	families, err := r.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var values []string
	for _, f := range families {
		if f.GetName() != StuckMetric {
			continue
		}
		for _, m := range f.Metric {
			for _, label := range m.Label {
				values = append(values, label.GetValue())
			}
		}
	}
	return strings.Join(values, " ")
}

func storedCursor(t testing.TB, s *Sender) wire.Cursor {
	t.Helper()
	c, _, err := s.hooks[0].file.read()
	if err != nil {
		t.Fatal(err)
	}
	return c.Cursor
}

// backlogHook is a webhook that starts at block 1.
func (r *receiver) backlogHook() Hook {
	h := r.hook("erp")
	h.From = from(1)
	return h
}

// awaitExactly waits until the receiver has the webhook notifications for blocks 1 to top, each once and in order.
func (r *receiver) awaitExactly(top uint64) {
	r.t.Helper()
	want := everything(1, top)
	eventually(r.t, "the backlog drains", func() bool { return slices.Contains(r.cursors(), want[len(want)-1]) })
	if got := r.cursors(); !slices.Equal(got, want) {
		r.t.Errorf("got %v, want %v", got, want)
	}
}

func TestBacklogIsDeliveredDespiteTheReceiversSizeLimit(t *testing.T) {
	for _, rejection := range []int{413, 408, 504, 500, breaksOff} {
		t.Run(strconv.Itoa(rejection), func(t *testing.T) {
			r := newReceiver(t, nil)
			r.judge = func(int) int {
				if r.bytes > 3000 {
					return rejection
				}
				return http.StatusOK
			}
			defer start(t, newRig(t, 30).sender(t, r.backlogHook()))()
			r.awaitExactly(30)
		})
	}
}

func TestOversizedDeliveryMarksTheWebhookAsStuckUntilItIsAccepted(t *testing.T) {
	var status atomic.Int64
	status.Store(http.StatusRequestEntityTooLarge)
	r := newReceiver(t, func(int) int { return int(status.Load()) })
	g := newRig(t, 150)
	defer start(t, g.sender(t, r.backlogHook()))()
	eventually(t, "the webhook is reported", func() bool { return g.stuck(t) == "too_large erp" })

	status.Store(http.StatusOK)
	r.awaitExactly(150)
	if stuck := g.stuck(t); stuck != "" {
		t.Errorf("still reported as stuck: %s", stuck)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if first, late := len(r.taken[0].Notices), len(r.taken[len(r.taken)-2].Notices); first != 1 || late < 4 {
		t.Errorf("deliveries grew from %d to %d notices, want from 1 to at least 4", first, late)
	}
}

func TestWebhookResumesAPartlyDeliveredBlockAfterARestart(t *testing.T) {
	var recovered atomic.Bool
	r := newReceiver(t, func(attempt int) int {
		if attempt == 1 || recovered.Load() {
			return http.StatusOK
		}
		return http.StatusRequestEntityTooLarge
	})
	g := newRig(t, 3)
	h := r.backlogHook()
	h.From = from(3) // a single block with three receipts
	s := g.sender(t, h)
	stop := start(t, s)
	eventually(t, "the second part is stuck", func() bool { return g.stuck(t) != "" })
	stop()
	if got, want := storedCursor(t, s), (wire.Cursor{Height: 3, Index: 0}); got != want {
		t.Fatalf("stored cursor %v, want %v", got, want)
	}
	recovered.Store(true)
	defer start(t, g.sender(t, h))()
	eventually(t, "the rest arrives", func() bool { return slices.Equal(seenOnce(t, r.cursors()), everything(3, 3)) })
}
