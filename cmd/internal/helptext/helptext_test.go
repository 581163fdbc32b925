package helptext

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestWrapBreaksLinesAtTheColumnLimit(t *testing.T) {
	word := func(n int) string { return strings.Repeat("é", n) }
	for _, c := range [][3]string{
		{"", "", ""},
		{"", word(78) + " a b", word(78) + " a\nb"},
		{"", word(79) + " a b", word(79) + "\na b"},
		{"", word(90) + " a", word(90) + "\na"},
		{"1. ", word(76) + " a " + word(76), "1. " + word(76) + "\n   a\n   " + word(76)},
	} {
		if got := Wrap(c[0], c[1]); got != c[2] {
			t.Errorf("Wrap(%q, %q) = %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestHelpWrapsParagraphsButNotIndentedLines(t *testing.T) {
	word := strings.Repeat("x", 50)
	long := word + " " + word
	root := &cobra.Command{Use: "root"}
	root.AddCommand(&cobra.Command{Use: "sub", Long: long + "\n\n  " + long, Run: func(*cobra.Command, []string) {}})
	Install(root)
	var out strings.Builder
	root.SetOut(&out)
	root.SetArgs([]string{"sub", "--help"})
	want := word + "\n" + word + "\n\n  " + long + "\n\nUsage:\n"
	if err := root.Execute(); err != nil || !strings.HasPrefix(out.String(), want) {
		t.Errorf("got %q, %v; want the prefix %q", &out, err, want)
	}
}

func TestHelpListsOwnFlagsFirstAndSharedFlagsByGroup(t *testing.T) {
	root := &cobra.Command{Use: "root"}
	root.PersistentFlags().Bool("json", false, "global")
	c := &cobra.Command{Use: "sub", Run: func(*cobra.Command, []string) {}}
	c.Flags().SortFlags = false // applies only to the command's own flags
	for _, name := range []string{"rpc", "yes", "from", "record", "to", "amount"} {
		c.Flags().Bool(name, false, "text")
	}
	Connection.Mark(c, "rpc")
	Signing.Mark(c, "yes", "from")
	Retrying.Mark(c, "record")
	c.Flags().Lookup("record").Hidden = true
	root.AddCommand(c)
	Install(root)
	const want = `Usage:
  root sub [flags]

Flags:
      --to       text
      --amount   text

Signing Flags:
      --from   text
      --yes    text

Connection Flags:
      --rpc   text

Global Flags:
      --json   global
`
	if got := c.UsageString(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
