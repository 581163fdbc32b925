package main

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite docs/reference/commands.md")

const referencePath = "../../docs/reference/commands.md"

func readReference(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(referencePath)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestCommandReferenceIsUpToDate(t *testing.T) {
	want := commandReference(programs(t, "~"))
	if *update {
		if err := os.WriteFile(referencePath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if readReference(t) != want {
		t.Error("docs/reference/commands.md is stale; run: go test ./cmd/tally -run TestCommandReference -update")
	}
}

// The test reads the page as a user does, so it also checks the generator: it finds a command's section, and follows
// the links to the shared flags. It must find exactly the flags that the command's help shows.
func TestCommandReferenceHasEveryFlagOfEveryCommand(t *testing.T) {
	sections := map[string]string{}
	for _, section := range regexp.MustCompile(`(?m)^##+ `).Split(readReference(t), -1)[1:] {
		title, text, _ := strings.Cut(section, "\n")
		if sections[anchor(title)] != "" {
			t.Errorf("two headings have the anchor %s", anchor(title))
		}
		sections[anchor(title)] = text
	}
	for _, c := range withSubcommands(programs(t, "~")...) {
		section, exists := sections[anchor(commandTitle(c))]
		if !exists {
			t.Errorf("`%s` has no section", c.CommandPath())
		}
		if same := sameAsLink.FindStringSubmatch(section); same != nil {
			section = sections[same[1]]
		}
		got := slices.Concat(captures(flagInTable, sections["global-flags"]), documentedFlags(sections, section))
		want := []string{"help", "json"}
		for _, f := range visibleFlags(c) {
			if f.Name != "json" {
				want = append(want, f.Name)
			}
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("`%s` has the flags %q, but the page gives it %q", c.CommandPath(), want, got)
		}
	}
}

var (
	sameAsLink  = regexp.MustCompile(`The same as \[.*\]\(#(.*)\)`)
	groupLink   = regexp.MustCompile(`\]\(#(\w+-flags)\)(?:\s\((only|except)\s([^)]*)\))?`)
	flagInTable = regexp.MustCompile("(?m)^\\| `(?:-\\w, )?--([\\w-]+)")
	flagInText  = regexp.MustCompile("`--([\\w-]+)`")
)

// documentedFlags returns the flags in a section's table, and those that the section takes from groups.
func documentedFlags(sections map[string]string, section string) []string {
	names := captures(flagInTable, section)
	for _, link := range groupLink.FindAllStringSubmatch(section, -1) {
		group, only, listed := sections[link[1]], link[2] == "only", captures(flagInText, link[3])
		for _, name := range captures(flagInTable, group) {
			if slices.Contains(listed, name) == only {
				names = append(names, name)
			}
		}
	}
	return names
}

// captures returns the first group of every match.
func captures(pattern *regexp.Regexp, text string) []string {
	return mapItems(pattern.FindAllStringSubmatch(text, -1), func(match []string) string { return match[1] })
}

func TestCommandReferenceEscapesMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"a <b> | *c* [d] e_f ~g &h":     `a \<b\> \| \*c\* \[d\] e\_f \~g \&h`,
		"`a <b>`, --to-x or $TALLY_RPC": "`a <b>`, `--to-x` or `$TALLY_RPC`",
		"see docs/a/b.md#c.":            "see [docs/a/b.md](../a/b.md#c).",
	} {
		if got := markdown(text); got != want {
			t.Errorf("markdown(%q) = %q, want %q", text, got, want)
		}
	}
}
