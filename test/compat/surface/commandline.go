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

	"github.com/tallystick/tallystick/test/compat/released"
)

// CommandLine describes a program's command-line interface.
type CommandLine struct {
	Commands  map[string]Command `json:"commands"`  // by path, such as "tally tx sign"
	ExitCodes map[int]string     `json:"exitCodes"` // with their names in JSON
	Variables []string           `json:"variables"` // environment variables other than settings
}

// Command is a command of a CommandLine.
type Command struct {
	Aliases []string `json:"aliases,omitempty"`
	Runs    bool     `json:"runs"` // false if it only groups subcommands
	// Arguments lists the accepted argument counts, up to maxArguments.
	Arguments []int           `json:"arguments"`
	Flags     map[string]Flag `json:"flags"`
}

// maxArguments exceeds the argument count of every command that is not variadic.
const maxArguments = 8

// Flag is a flag of a Command.
type Flag struct {
	Type      string `json:"type"`
	Shorthand string `json:"shorthand,omitempty"`
	Default   string `json:"default"`
	Alone     string `json:"alone,omitempty"` // the value if the flag is given without one
	// Rules are cobra's annotations, which map a rule's name to the flags that it constrains.
	Rules map[string][]string `json:"rules,omitempty"`
}

// DescribeCommands describes a root command. It sets HOME to /home/user, so that defaults are stable.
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
	for n := range maxArguments + 1 {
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

// CheckCommands fails if a command line that the latest release accepted no longer works.
func CheckCommands(t testing.TB, now CommandLine) {
	t.Helper()
	var old CommandLine
	if err := json.Unmarshal(baseline(t, released.Latest(), "commands.json"), &old); err != nil {
		t.Fatal(err)
	}
	Check(t, Commands, compareCommands(old, now))
}

func compareCommands(old, now CommandLine) []string {
	var changes []string
	for _, path := range slices.Sorted(maps.Keys(old.Commands)) {
		is, exists := now.Commands[path]
		if !exists {
			changes = append(changes, path+": the command was removed")
			continue
		}
		changes = append(changes, old.Commands[path].compare(path, is)...)
	}
	for _, code := range slices.Sorted(maps.Keys(old.ExitCodes)) {
		if was, is := old.ExitCodes[code], now.ExitCodes[code]; was != is {
			changes = append(changes, fmt.Sprintf("exit code %d changed from %s to %q", code, was, is))
		}
	}
	for _, name := range old.Variables {
		if !slices.Contains(now.Variables, name) {
			changes = append(changes, "$"+name+" is no longer read")
		}
	}
	return changes
}

func (c Command) compare(path string, now Command) []string {
	var changes []string
	report := func(format string, values ...any) { changes = append(changes, path+fmt.Sprintf(format, values...)) }
	for _, alias := range c.Aliases {
		if !slices.Contains(now.Aliases, alias) {
			report(": the alias %s was removed", alias)
		}
	}
	if c.Runs && !now.Runs {
		report(": the command is no longer runnable")
	}
	for _, n := range c.Arguments {
		if !slices.Contains(now.Arguments, n) {
			report(": %d arguments are no longer accepted", n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Flags)) {
		was := c.Flags[name]
		is, exists := now.Flags[name]
		switch {
		case !exists:
			report(" --%s: the flag was removed", name)
			continue
		case was.Shorthand != "" && was.Shorthand != is.Shorthand:
			report(" --%s: -%s was removed", name, was.Shorthand)
		case was.Type != is.Type || was.Alone != is.Alone:
			report(" --%s: the type changed from %s (without a value: %q) to %s (%q)", name, was.Type, was.Alone, is.Type, is.Alone)
		}
		if was.Default != is.Default {
			report(" --%s: the default changed from %q to %q", name, was.Default, is.Default)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now.Flags)) {
		for _, rule := range []string{required, togetherOnly, oneRequired, exclusive} {
			for _, group := range now.Flags[name].Rules[rule] {
				if c.demands(name, rule, group) {
					report(" --%s: new constraint %s %s", name, strings.TrimPrefix(rule, "cobra_annotation_"), group)
				}
			}
		}
	}
	return changes
}

// These are cobra's annotations for a required flag, and for three kinds of flag group: required together, at
// least one required, and mutually exclusive.
const (
	required     = cobra.BashCompOneRequiredFlag
	togetherOnly = "cobra_annotation_required_if_others_set"
	oneRequired  = "cobra_annotation_one_required"
	exclusive    = "cobra_annotation_mutually_exclusive"
)

// demands reports whether a current flag rule could reject a command line that the released command c
// accepted. It ignores flags that c does not have.
func (c Command) demands(name, rule, group string) bool {
	known := slices.DeleteFunc(strings.Fields(group), func(flag string) bool { _, exists := c.Flags[flag]; return !exists && flag != "true" })
	if rule == oneRequired && len(known) > 0 {
		name = known[0] // a new alternative in a released group demands nothing
	}
	if rule == exclusive {
		_, exists := c.Flags[name]
		return exists && len(known) > 1 && !slices.Contains(c.Flags[name].Rules[rule], strings.Join(known, " "))
	}
	return !slices.Contains(c.Flags[name].Rules[rule], strings.Join(known, " "))
}
