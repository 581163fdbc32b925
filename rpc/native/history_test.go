package native

import (
	"testing"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

// FuzzHistoryCursor checks that only the canonical form of a cursor is accepted.
func FuzzHistoryCursor(tf *testing.F) {
	f := fuzztest.New(tf)
	for _, text := range []string{"0.0", "1.1", "3.0.1000", "9007199254740991.4294967295", "", "1.1.1", "01.1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, ok := parseHistoryCursor(text)
		if ok && c.String() != text {
			t.Errorf("%q is taken for %s", text, c)
		}
		last, more := c.rest()
		if ok && more && last.Compare(c.place) > 0 {
			t.Errorf("after %q comes %v", text, last)
		}
	})
}
