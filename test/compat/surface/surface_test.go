package surface

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/test/compat/released"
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

func TestBreakingChangeAllowedForOneReleaseIsReportedForLaterReleases(t *testing.T) {
	const change = "a: it is gone"
	table := map[string][]allowance{released.All[1].Name: {{REST, change, "it was wrong"}}}
	for i, r := range released.All {
		problems := disallowedByRelease(table, REST, map[released.Release][]string{r: {change}})
		if want := i > 1; (len(problems) > 0) != want {
			t.Errorf("a change since %s has the problems %q, want a problem: %v", r.Name, problems, want)
		}
	}
}
