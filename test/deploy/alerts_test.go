package deploy

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/viper"
)

var update = flag.Bool("update", false, "rewrite the generated text in "+alertsPage)

const alertsPage = "docs/reference/alerts.md"

type alertRule struct {
	Alert, Expr, For    string
	Labels, Annotations map[string]string
}

func readAlertRules(t *testing.T) (rules []alertRule) {
	t.Helper()
	file := viper.New()
	file.SetConfigFile("../../deploy/alerts.yml")
	if err := file.ReadInConfig(); err != nil {
		t.Fatal(err)
	}
	var groups []struct{ Rules []alertRule }
	if err := file.UnmarshalKey("groups", &groups); err != nil || len(groups) == 0 {
		t.Fatalf("deploy/alerts.yml has %d groups (%v)", len(groups), err)
	}
	for _, group := range groups {
		rules = append(rules, group.Rules...)
	}
	return rules
}

// Operators keep their rules for years. Each rule therefore links only to its own section, so that other pages can move.
func TestAlertRulesLinkOnlyToTheirOwnSections(t *testing.T) {
	for _, rule := range readAlertRules(t) {
		want := "https://github.com/tallystick/tallystick/blob/main/" + alertsPage + "#" + strings.ToLower(rule.Alert)
		if got := rule.Annotations["runbook_url"]; got != want {
			t.Errorf("%s links to %q, want %s", rule.Alert, got, want)
		}
		if text := rule.Annotations["summary"] + rule.Annotations["description"]; strings.Contains(text, ".md") {
			t.Errorf("%s names a page of the manual; link to that page from %s instead", rule.Alert, alertsPage)
		}
	}
}

// writtenText matches the end of a section's generated text, and captures the text that was written by hand.
var writtenText = regexp.MustCompile("(?s)```\n\n[^\n]+\n(.*)")

func TestAlertReferenceIsCurrent(t *testing.T) {
	page, err := os.ReadFile("../../" + alertsPage)
	if err != nil {
		t.Fatal(err)
	}
	sections := strings.Split(string(page), "\n## ")
	written := map[string]string{}
	for _, section := range sections[1:] {
		alert, _, _ := strings.Cut(section, "\n")
		match := writtenText.FindStringSubmatch(section)
		if match == nil {
			t.Fatalf("%s: the section %s lacks its generated text", alertsPage, alert)
		}
		written[alert] = match[1]
	}
	want := sections[0]
	for _, rule := range readAlertRules(t) {
		want += rule.section() + written[rule.Alert]
		if !strings.Contains(written[rule.Alert], "](") {
			t.Errorf("%s: add a link to the procedure at the end of the section %s", alertsPage, rule.Alert)
		}
		delete(written, rule.Alert)
	}
	for alert := range written {
		t.Fatalf("deploy/alerts.yml lacks %s; keep the alert's name, because installed rules link to its section", alert)
	}
	if string(page) == want {
		return
	}
	if !*update {
		t.Fatalf("%s is out of date; run go test ./test/deploy -update", alertsPage)
	}
	if err := os.WriteFile("../../"+alertsPage, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
}

var (
	optionalClause = regexp.MustCompile(`\s*\{\{- with .*\{\{ end \}\}`)
	templateValue  = regexp.MustCompile(`\{\{ \$(?:labels\.)?(\w+)[^}]*\}\}`)
)

// section returns the generated part of the rule's section.
func (r alertRule) section() string {
	summary := optionalClause.ReplaceAllString(r.Annotations["summary"], "")
	summary = templateValue.ReplaceAllStringFunc(summary, func(action string) string {
		return strings.ToUpper(templateValue.FindStringSubmatch(action)[1])
	})
	delay := "at once"
	if r.For != "" {
		delay = "after " + r.For
	}
	return fmt.Sprintf("\n## %s\n\n%s. Severity: %s, %s.\n\n```promql\n%s\n```\n\n%s\n",
		r.Alert, summary, r.Labels["severity"], delay, strings.TrimSpace(r.Expr), r.Annotations["description"])
}
