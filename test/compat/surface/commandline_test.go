package surface

import (
	"maps"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// newSample returns a sample program with each kind of command and flag.
func newSample(change func(root, do *cobra.Command)) func() *cobra.Command {
	return func() *cobra.Command {
		root := &cobra.Command{Use: "p"}
		root.PersistentFlags().Bool("json", false, "")
		do := &cobra.Command{Use: "do", Aliases: []string{"make"}, Args: cobra.RangeArgs(1, 2), Run: func(*cobra.Command, []string) {}}
		do.Flags().IntP("count", "n", 5, "")
		do.Flags().String("key", "", "")
		do.Flags().String("key-file", "", "")
		do.MarkFlagsOneRequired("key", "key-file")
		do.MarkFlagsMutuallyExclusive("key", "key-file")
		root.AddCommand(do)
		change(root, do)
		return root
	}
}

func TestBreakingCommandLineChangesAreDetected(t *testing.T) {
	codes := map[int]string{1: "failed"}
	old := DescribeCommands(t, newSample(func(_, _ *cobra.Command) {}), codes, "P_HOME")
	for _, c := range []struct {
		name   string
		change func(root, do *cobra.Command)
		want   string
	}{
		{"nothing", func(_, _ *cobra.Command) {}, ""},
		{"a command more", func(root, _ *cobra.Command) { root.AddCommand(&cobra.Command{Use: "also"}) }, ""},
		{"a flag more", func(_, do *cobra.Command) { do.Flags().String("new", "", "") }, ""},
		{"a way more", func(_, do *cobra.Command) {
			do.Flags().String("hsm", "", "")
			do.MarkFlagsMutuallyExclusive("key", "hsm")
		}, ""},
		{"another alternative in a required group", func(_, do *cobra.Command) {
			do.Flags().String("hsm", "", "")
			do.MarkFlagsOneRequired("key", "key-file", "hsm")
		}, ""},
		{"a required group without a released alternative", func(_, do *cobra.Command) {
			do.Flags().String("hsm", "", "")
			do.MarkFlagsOneRequired("key", "hsm")
		}, "p do --hsm: new constraint one_required key hsm\np do --key: new constraint one_required key hsm"},
		{
			"a command less",
			func(root, do *cobra.Command) { root.RemoveCommand(do); root.AddCommand(&cobra.Command{Use: "also"}) },
			"p do: the command was removed",
		},
		{"another name", func(_, do *cobra.Command) { do.Use = "make"; do.Aliases = nil }, "p do: the command was removed"},
		{"an alias less", func(_, do *cobra.Command) { do.Aliases = nil }, "p do: the alias make was removed"},
		{"only a group", func(_, do *cobra.Command) { do.Run = nil }, "p do: the command is no longer runnable"},
		{"an argument less", func(_, do *cobra.Command) { do.Args = cobra.ExactArgs(1) }, "p do: 2 arguments are no longer accepted"},
		{"a required flag", func(_, do *cobra.Command) { do.MarkFlagRequired("count") }, "p do --count: new constraint bash_completion_one_required_flag true"},
		{"a new required flag", func(_, do *cobra.Command) { do.Flags().String("new", "", ""); do.MarkFlagRequired("new") },
			"p do --new: new constraint bash_completion_one_required_flag true"},
		{"flags that no longer go together", func(_, do *cobra.Command) { do.MarkFlagsMutuallyExclusive("count", "key") },
			"p do --count: new constraint mutually_exclusive count key\np do --key: new constraint mutually_exclusive count key"},
		{"another default", func(_, do *cobra.Command) { do.Flags().Lookup("count").DefValue = "6" }, `p do --count: the default changed from "5" to "6"`},
		{"no shorthand", func(_, do *cobra.Command) { do.Flags().Lookup("count").Shorthand = "" }, "p do --count: -n was removed"},
	} {
		got := compareCommands(old, DescribeCommands(t, newSample(c.change), codes, "P_HOME"))
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	now := old
	now.ExitCodes = map[int]string{1: "usage", 2: "failed"}
	now.Variables = nil
	now.Commands = maps.Clone(old.Commands)
	do := now.Commands["p do"]
	do.Flags = maps.Clone(do.Flags)
	delete(do.Flags, "key")
	now.Commands["p do"] = do
	const want = "p do --key: the flag was removed\nexit code 1 changed from failed to \"usage\"\n$P_HOME is no longer read"
	if got := strings.Join(compareCommands(old, now), "\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
