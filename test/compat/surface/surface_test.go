package surface

import (
	"strings"
	"testing"
)

func TestUnusedOrUnexplainedCompatibilityExceptionsAreReported(t *testing.T) {
	table := []allowance{{REST, "a: it is gone", "it was wrong"}, {REST, "b: it is gone", ""}, {JSONRPC, "c: it is gone", "another area's"}}
	for _, c := range []struct {
		changes string
		want    []string // a substring of each problem
	}{
		{"a: it is gone", []string{`allowance "b: it is gone"`}},
		{"a: it is gone,b: it is gone", []string{`allowance "b: it is gone" is unused or has no reason`}},
		{"b: it is gone,c: it is gone", []string{"REST API: c: it is gone", `allowance "a: it is gone"`, `allowance "b: it is gone"`}},
	} {
		got := disallowed(table, REST, strings.Split(c.changes, ","))
		if len(got) != len(c.want) {
			t.Errorf("%s: %q", c.changes, got)
			continue
		}
		for i := range got {
			if !strings.Contains(got[i], c.want[i]) {
				t.Errorf("%s: %q, want it to have %q", c.changes, got[i], c.want[i])
			}
		}
	}
}
