package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/internal/repotest"
)

// docs/reference/cli.md must explain every exit code.
func TestExitCodesAreDocumented(t *testing.T) {
	data, err := os.ReadFile("../../docs/reference/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	for code, name := range exitNames {
		if !strings.Contains(text, fmt.Sprintf("| %d | `%s` |", code, name)) {
			t.Errorf("docs/reference/cli.md does not explain the exit code %d, %s", code, name)
		}
	}
}

// Every command has help text, and an example that starts with the command's name.
func TestEveryCommandHasAnExample(t *testing.T) {
	eachCommand(newRoot(), func(c *cobra.Command) {
		if c.Short == "" || !strings.HasPrefix(strings.TrimSpace(c.Example), c.CommandPath()) {
			t.Errorf("`%s` has no short text, or no example that begins with it: %q", c.CommandPath(), c.Example)
		}
	})
}

// Every `tally ...` command in a Go string or comment must be a runnable command, and not only a command group.
func TestEveryCommandMentionedInTheSourceCodeExists(t *testing.T) {
	named, seen := regexp.MustCompile("`tally ([a-z][^`]*)`"), 0
	for _, path := range repotest.Files(t, "../..") {
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../..", path))
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range named.FindAllSubmatch(text, -1) {
			seen++
			if c, _, err := newRoot().Find(strings.Fields(string(line[1]))); err != nil || c.HasSubCommands() {
				t.Errorf("%s names %s, and there is no such command", path, line[0])
			}
		}
	}
	if seen < 50 {
		t.Errorf("only %d commands are named", seen)
	}
}

func TestHelpSaysWhereTheManualIsInstalled(t *testing.T) {
	for file, pattern := range map[string]string{
		"deploy/packages/nfpm.yaml": `src: docs, dst: (\S+)/docs,`,
		"Dockerfile":                `COPY docs (\S+)/docs\n`,
	} {
		text, err := os.ReadFile("../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		match := regexp.MustCompile(pattern).FindStringSubmatch(string(text))
		if match == nil || !strings.Contains(newRoot().Long, " "+match[1]+".") {
			t.Errorf("%s does not install the manual where the help says: %q", file, match)
		}
	}
}

// eachCommand calls visit for every leaf command under c.
func eachCommand(c *cobra.Command, visit func(*cobra.Command)) {
	if !c.HasSubCommands() {
		visit(c)
	}
	for _, child := range c.Commands() {
		if child.Name() != "help" && child.Name() != "completion" {
			eachCommand(child, visit)
		}
	}
}
