package query

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// concerns reports whether the movement appears on the statement of account a.
func (m *moved) concerns(a crypto.Address) bool {
	if m.Type == ledger.EventHoldCreated || m.Type == ledger.EventHoldReleased {
		return m.From == a
	}
	return m.From == a || m.To == a
}

func (f *MovementFilter) takes(m *moved) bool {
	return (f.Account == nil || m.concerns(*f.Account)) && (f.Asset == nil || m.Asset == *f.Asset) && (f.Type == "" || m.Type.Name() == f.Type) &&
		(f.Reference == "" || strings.EqualFold(f.Reference, m.SenderReference()) || strings.EqualFold(f.Reference, m.holdReference)) &&
		(f.From == nil || m.time >= *f.From) && (f.To == nil || m.time <= *f.To)
}

// aFew returns a small page size: n, or 10n under -short to reduce the number of pages.
func aFew(n int) int {
	if testing.Short() {
		return 10 * n
	}
	return n
}

func (b *book) compareMovements(t *testing.T, r *Reader, f MovementFilter) {
	t.Helper()
	want := []string{}
	for i := range b.moved {
		if f.takes(&b.moved[i]) {
			want = append(want, b.moved[i].String())
		}
	}
	for _, limit := range []int{aFew(3), 1000} {
		for _, ascending := range []bool{true, false} {
			got := []string{}
			for _, m := range pages(t, limit, ascending, func(p Page) (*List[Movement], error) { return r.Movements(t.Context(), f, p) }) {
				got = append(got, textOf(&m))
			}
			if !ascending {
				slices.Reverse(got)
			}
			sameList(t, fmt.Sprintf("%s, %d a page, ascending %t", f.text(), limit, ascending), got, want)
		}
	}
}

func (f *MovementFilter) text() string {
	time := func(t *ledger.UnixTime) string {
		if t == nil {
			return "…"
		}
		return fmt.Sprint(*t)
	}
	return fmt.Sprintf("account %s, asset %s, %q, %q, %s to %s", orZero(f.Account), orZero(f.Asset), f.Reference, f.Type, time(f.From), time(f.To))
}
