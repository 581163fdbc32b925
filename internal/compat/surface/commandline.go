package surface

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/internal/compat/released"
)

// CommandLine is what a program offers to people and scripts.
type CommandLine struct {
	Commands  map[string]Command `json:"commands"`  // by path, such as "tally tx sign"
	ExitCodes map[int]string     `json:"exitCodes"` // with their names in JSON
	Variables []string           `json:"variables"` // of the environment, besides those of settings
}

// Command is a command of a CommandLine.
type Command struct {
	Aliases []string `json:"aliases,omitempty"`
	Runs    bool     `json:"runs"` // by itself
	// Arguments are the numbers of arguments that it takes, up to mostArguments.
	Arguments []int           `json:"arguments"`
	Flags     map[string]Flag `json:"flags"`
}

// mostArguments is more than any command has that does not take any number.
const mostArguments = 8

// Flag is a flag of a Command.
type Flag struct {
	Type      string `json:"type"`
	Shorthand string `json:"shorthand,omitempty"`
	Default   string `json:"default"`
	Alone     string `json:"alone,omitempty"` // its value where it is given without one
	// Rules are cobra's annotations: by the rule's name, the flags that it is about.
	Rules map[string][]string `json:"rules,omitempty"`
}

// DescribeCommands lists what a root command offers. Defaults that depend on the
// user's directory are those of /home/user.
func DescribeCommands(t testing.TB, newRoot func() *cobra.Command, exitCodes map[int]string, variables ...string) CommandLine {
	t.Setenv("HOME", "/home/user")
	for _, name := range variables {
		t.Setenv(name, "")
	}
	l := CommandLine{map[string]Command{}, exitCodes, variables}
	root := newRoot()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	l.add(root)
	return l
}

func (l *CommandLine) add(c *cobra.Command) {
	c.InitDefaultHelpFlag()
	d := Command{Aliases: c.Aliases, Runs: c.Runnable(), Flags: map[string]Flag{}}
	for n := range mostArguments + 1 {
		if c.ValidateArgs(slices.Repeat([]string{"x"}, n)) == nil {
			d.Arguments = append(d.Arguments, n)
		}
	}
	add := func(f *pflag.Flag) {
		d.Flags[f.Name] = Flag{f.Value.Type(), f.Shorthand, f.DefValue, f.NoOptDefVal, f.Annotations}
	}
	c.InheritedFlags().VisitAll(add)
	c.LocalFlags().VisitAll(add)
	l.Commands[c.CommandPath()] = d
	for _, child := range c.Commands() {
		l.add(child)
	}
}

// CheckCommands fails if a command line that a release accepted no longer works.
func CheckCommands(t testing.TB, now CommandLine) {
	t.Helper()
	checkReleases(t, Commands, func(r released.Release) []string {
		var old CommandLine
		if err := json.Unmarshal(baseline(t, r, "commands.json"), &old); err != nil {
			t.Fatal(err)
		}
		return compareCommands(old, now)
	})
}

func compareCommands(old, now CommandLine) []string {
	var changes []string
	for _, path := range slices.Sorted(maps.Keys(old.Commands)) {
		is, there := now.Commands[path]
		if !there {
			changes = append(changes, path+": the command is gone")
			continue
		}
		changes = append(changes, old.Commands[path].compare(path, is)...)
	}
	for _, code := range slices.Sorted(maps.Keys(old.ExitCodes)) {
		if was, is := old.ExitCodes[code], now.ExitCodes[code]; was != is {
			changes = append(changes, fmt.Sprintf("exit code %d meant %s, and means %q", code, was, is))
		}
	}
	for _, name := range old.Variables {
		if !slices.Contains(now.Variables, name) {
			changes = append(changes, "$"+name+" is not read any more")
		}
	}
	return changes
}

func (c Command) compare(path string, now Command) []string {
	var changes []string
	say := func(format string, values ...any) { changes = append(changes, path+fmt.Sprintf(format, values...)) }
	for _, alias := range c.Aliases {
		if !slices.Contains(now.Aliases, alias) {
			say(": the alias %s is gone", alias)
		}
	}
	if c.Runs && !now.Runs {
		say(": it does nothing by itself any more")
	}
	for _, n := range c.Arguments {
		if !slices.Contains(now.Arguments, n) {
			say(": it took %d arguments, and does not", n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Flags)) {
		was := c.Flags[name]
		is, there := now.Flags[name]
		switch {
		case !there:
			say(" --%s: the flag is gone", name)
			continue
		case was.Shorthand != "" && was.Shorthand != is.Shorthand:
			say(" --%s: -%s is gone", name, was.Shorthand)
		case was.Type != is.Type || was.Alone != is.Alone:
			say(" --%s: it was of the type %s (alone: %q), and is %s (%q)", name, was.Type, was.Alone, is.Type, is.Alone)
		}
		if was.Default != is.Default {
			say(" --%s: its default was %q, and is %q", name, was.Default, is.Default)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now.Flags)) {
		for _, rule := range []string{required, togetherOnly, oneRequired, exclusive} {
			for _, group := range now.Flags[name].Rules[rule] {
				if c.demands(name, rule, group) {
					say(" --%s: a new rule of the command line, %s %s", name, strings.TrimPrefix(rule, "cobra_annotation_"), group)
				}
			}
		}
	}
	return changes
}

// Cobra's names of its rules: a flag that must be given, and flags that go together, of
// which one must be given, and of which only one may.
const (
	required     = cobra.BashCompOneRequiredFlag
	togetherOnly = "cobra_annotation_required_if_others_set"
	oneRequired  = "cobra_annotation_one_required"
	exclusive    = "cobra_annotation_mutually_exclusive"
)

// demands reports whether a rule of today's is one that command lines of before may
// break. What it says of flags that there were not concerns none of them.
func (c Command) demands(name, rule, group string) bool {
	known := slices.DeleteFunc(strings.Fields(group), func(flag string) bool { _, there := c.Flags[flag]; return !there && flag != "true" })
	if rule == exclusive {
		_, there := c.Flags[name]
		return there && len(known) > 1 && !slices.Contains(c.Flags[name].Rules[rule], strings.Join(known, " "))
	}
	return !slices.Contains(c.Flags[name].Rules[rule], strings.Join(known, " "))
}
