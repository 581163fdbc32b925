package app

import "testing"

func TestBlockFillsOnlyWhileTransactionsArriveQuickly(t *testing.T) {
	for name, c := range map[string]struct {
		pending  int
		arrivals []int // during each pause; the deadline follows the last
		want     int   // pauses
	}{
		"a backlog":          {filledTxs, []int{100, 100}, 0},
		"slow arrivals":      {100, []int{minArrivals - 1, 100}, 1},
		"a burst that ends":  {0, []int{100, minArrivals, 0, 100}, 3},
		"a block that fills": {filledTxs - 150, []int{100, 100, 100}, 2},
		"the deadline":       {0, []int{10, 10, 10}, 3},
	} {
		pauses := 0
		whileFilling(func() int { return c.pending }, func() bool {
			if pauses == len(c.arrivals) {
				return false
			}
			c.pending += c.arrivals[pauses]
			pauses++
			return true
		})
		if pauses != c.want {
			t.Errorf("%s: %d pauses, want %d", name, pauses, c.want)
		}
	}
}
