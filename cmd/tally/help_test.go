package main

import (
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

// eachHelpPage visits every command of tally and of tally-signer, which has extra flags for HSMs.
func eachHelpPage(t *testing.T, visit func(*cobra.Command)) {
	t.Setenv("HOME", "/home/user") // a fixed value, because flag defaults in the help include $HOME
	t.Setenv(nodecmd.HomeVariable, "")
	signer := &cobra.Command{Use: "tally-signer"}
	signer.AddCommand(signing.Commands(signer.Use, struct{ remotesigner.Modules }{})...)
	signer.AddCommand(signing.AccountCommands(nil))
	helptext.Install(signer)
	for queue := []*cobra.Command{newRoot(), signer}; len(queue) > 0; queue = queue[1:] {
		queue[0].InitDefaultHelpFlag()
		visit(queue[0])
		queue = append(queue, queue[0].Commands()...)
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
