//go:build long

package audit

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// If a range cannot be audited, the error names the available blocks or the snapshot needed.
func TestAuditExplainsWhyABlockRangeIsUnavailable(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		from, to ledger.Height
		says     string
	}{
		{0, 0, "block 500 cannot be audited without the state before it, and there is no suitable snapshot: " +
			"pass --snapshot with a snapshot of a height from 499 to 899,"},
		{600, 0, "block 600 cannot be audited without the state before it, and there is no suitable snapshot: " +
			"pass --snapshot with a snapshot of a height from 499 to 599,"},
		{1, 0, "it has blocks 500 to 900, but blocks 1 to 900"},
		{300, 700, "it has blocks 500 to 900, but blocks 300 to 700"},
		{600, 901, "it has blocks 500 to 900, but blocks 600 to 901"},
	} {
		_, err := runAudit(t.Context(), Archives{}, "it", 500, 900, Request{From: c.from, To: c.to})
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("from %d to %d: %v", c.from, c.to, err)
		}
	}
}
