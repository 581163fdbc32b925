// Package helptext wraps the help of cobra commands to the width of a terminal, and lists a
// command's own flags before those that it shares with other commands.
//
// Write each paragraph and each flag description as one line. Indented lines, such as examples
// and tables, are printed unchanged. The first back-quoted word of a flag description is shown as
// the flag's placeholder, so it must be an upper-case noun such as `FILE`, not an example.
package helptext

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// Columns is the width to which text is wrapped.
const Columns = 80

func init() {
	cobra.AddTemplateFunc("groupedFlags", groupedFlags)
	cobra.AddTemplateFunc("flagUsages", flagUsages)
}

// Install makes root and its subcommands wrap their help and group their flags.
func Install(root *cobra.Command) {
	root.SetUsageTemplate(strings.NewReplacer(
		"Flags:\n{{.LocalFlags.FlagUsages ", "{{groupedFlags . ",
		".InheritedFlags.FlagUsages ", "flagUsages .InheritedFlags ",
	).Replace(root.UsageTemplate()))
	root.SetHelpFunc(func(c *cobra.Command, _ []string) {
		for line := range strings.SplitSeq(cmp.Or(c.Long, c.Short), "\n") {
			if strings.TrimLeft(line, " \t") == line {
				line = Wrap("", line)
			}
			fmt.Fprintln(c.OutOrStdout(), line)
		}
		fmt.Fprint(c.OutOrStdout(), "\n", c.UsageString())
	})
}

// Wrap returns prefix followed by text, broken at spaces into lines of at most Columns characters.
// Continuation lines are indented to the width of prefix. A word is never split.
func Wrap(prefix, text string) string {
	indent := utf8.RuneCountInString(prefix)
	wrapped, column := prefix, indent
	for i, word := range strings.Fields(text) {
		width := utf8.RuneCountInString(word)
		if i > 0 && column+1+width > Columns {
			wrapped, column = wrapped+"\n"+strings.Repeat(" ", indent), indent
		} else if i > 0 {
			wrapped, column = wrapped+" ", column+1
		}
		wrapped, column = wrapped+word, column+width
	}
	return wrapped
}
