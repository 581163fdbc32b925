package main

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/signing"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

func TestEveryTopLevelCommandBelongsToAHelpGroup(t *testing.T) {
	root := newRoot()
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		if !root.ContainsGroup(c.GroupID) {
			t.Errorf("`%s` is in no group", c.CommandPath())
		}
	}
}

// programs returns the root commands of tally, tally-node and tally-signer, for a user with the given home directory.
func programs(t *testing.T, home string) []*cobra.Command {
	t.Setenv("HOME", home) // flag defaults include $HOME
	t.Setenv(nodecmd.HomeVariable, "")
	node, signer := nodecmd.Root(build), signing.Root(struct{ remotesigner.Modules }{}, nil)
	node.InitDefaultVersionFlag()
	helptext.Install(node)
	helptext.Install(signer)
	return []*cobra.Command{newRoot(), node, signer}
}

// withSubcommands returns each of the commands, followed by all the commands under it.
func withSubcommands(commands ...*cobra.Command) (all []*cobra.Command) {
	for _, c := range commands {
		all = append(append(all, c), withSubcommands(c.Commands()...)...)
	}
	return all
}

// eachHelpPage visits every command of every program.
func eachHelpPage(t *testing.T, visit func(*cobra.Command)) {
	for _, c := range withSubcommands(programs(t, "/home/user")...) {
		c.InitDefaultHelpFlag()
		visit(c)
	}
}

// A placeholder is an upper-case name or format, such as FILE or MEMBER=POWER, or a plain type.
var placeholder = regexp.MustCompile(`^([A-Z][A-Z:=@/,…\[\]]*|strings?|u?int\d*|float|duration)$`)

// pflag shows the first back-quoted text of a description as the flag's placeholder.
func TestHelpShowsAValidPlaceholderForEveryFlagValue(t *testing.T) {
	eachHelpPage(t, func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			shown, _ := pflag.UnquoteUsage(f)
			valid := placeholder.MatchString(shown)
			if f.Value.Type() == "bool" {
				valid = shown == ""
			}
			if !valid {
				t.Errorf("%s --%s shows %q as its placeholder: back-quote an upper-case noun, such as FILE", c.CommandPath(), f.Name, shown)
			}
		})
	})
}

var lineBreakInParagraph = regexp.MustCompile(`(?m)^\S.*\n\S`)

func TestHelpFitsTheTerminalWithoutManualLineBreaks(t *testing.T) {
	eachHelpPage(t, func(c *cobra.Command) {
		if lineBreakInParagraph.MatchString(c.Long) {
			t.Errorf("%s: write each paragraph as one line", c.CommandPath())
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if strings.Contains(f.Usage, "\n") {
				t.Errorf("%s --%s: write the description as one line", c.CommandPath(), f.Name)
			}
		})
		var help strings.Builder
		c.SetOut(&help)
		if err := c.Help(); err != nil {
			t.Fatal(err)
		}
		examples := strings.Split(c.Example, "\n") // examples are not wrapped, so that users can paste them
		for line := range strings.SplitSeq(help.String(), "\n") {
			if utf8.RuneCountInString(line) > helptext.Columns && !slices.Contains(examples, line) {
				t.Errorf("%s: this line is wider than %d columns: %q", c.CommandPath(), helptext.Columns, line)
			}
		}
	})
}

// visibleFlags returns the flags that c accepts, including those that it inherits, but not the hidden ones.
func visibleFlags(c *cobra.Command) (flags []*pflag.Flag) {
	add := func(f *pflag.Flag) {
		if !f.Hidden {
			flags = append(flags, f)
		}
	}
	c.LocalFlags().VisitAll(add)
	c.InheritedFlags().VisitAll(add)
	return flags
}

// helpLine matches a heading of flags, or the start of a flag's line.
var helpLine = regexp.MustCompile(`(?m)^(?:(.*Flags):$|(?:  -\w, | {6})--([\w-]+) )`)

// helpHeadings maps each flag in c's help to the headings under which it appears.
func helpHeadings(c *cobra.Command) map[string][]string {
	headings, heading := map[string][]string{}, ""
	for _, m := range helpLine.FindAllStringSubmatch(c.UsageString(), -1) {
		if m[1] != "" {
			heading = m[1]
		} else {
			headings[m[2]] = append(headings[m[2]], heading)
		}
	}
	return headings
}

func TestHelpListsEveryVisibleFlagOnce(t *testing.T) {
	eachHelpPage(t, func(c *cobra.Command) {
		headings, flags := helpHeadings(c), visibleFlags(c)
		for _, f := range flags {
			if len(headings[f.Name]) != 1 {
				t.Errorf("%s --%s is listed under %q", c.CommandPath(), f.Name, headings[f.Name])
			}
		}
		if len(headings) != len(flags) {
			t.Errorf("%s lists %d flags, but has %d", c.CommandPath(), len(headings), len(flags))
		}
	})
}

func TestHelpGroupsAFlagByItsDefinitionAndNotByItsName(t *testing.T) {
	for _, row := range []struct{ command, flag, heading string }{
		{"transfer", "to", "Flags"},
		{"transfer", "memo", "Transaction Flags"},
		{"tx build", "memo", "Flags"},
		{"transfer", "from", "Signing Flags"},
		{"audit", "from", "Flags"},
		{"transfer", "idempotency-key", "Retrying Flags"},
		{"transfer", "home", "Connection Flags"},
		{"doctor", "home", "Flags"},
		{"key list", "home", "Keystore Flags"},
	} {
		c, _, err := newRoot().Find(strings.Fields(row.command))
		if err != nil {
			t.Fatal(err)
		}
		if got := helpHeadings(c)[row.flag]; !slices.Equal(got, []string{row.heading}) {
			t.Errorf("%s --%s is listed under %q, want %q", row.command, row.flag, got, row.heading)
		}
	}
}

// The scripts for every shell get their candidates from cobra's hidden command.
func TestCompletionOffersEveryVisibleFlag(t *testing.T) {
	root := newRoot()
	root.SetErr(io.Discard)
	eachCommand(root, func(c *cobra.Command) {
		for _, f := range visibleFlags(c) {
			line := append(strings.Fields(c.CommandPath()), "--"+f.Name)
			line[0] = cobra.ShellCompNoDescRequestCmd
			var out strings.Builder
			root.SetArgs(line)
			root.SetOut(&out)
			if err := root.Execute(); err != nil || !slices.Contains(strings.Fields(out.String()), "--"+f.Name) {
				t.Errorf("%s does not complete --%s: %q, %v", c.CommandPath(), f.Name, &out, err)
			}
		}
	})
}
