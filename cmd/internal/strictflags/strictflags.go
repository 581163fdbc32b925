// Package strictflags rejects command lines that the flag library would silently misread.
//
// Most such mistakes come from an empty shell variable: --amount "$A" looks like an omitted flag, and --memo
// $M --build=tx.json takes the second flag as the memo. Every flag and argument is checked unless Rules
// exempts it, so a new flag is safe by default. A flag or argument whose placeholder in the help marks it as a path,
// such as FILE or DIR, must be a local path.
package strictflags

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Rules are a program's exemptions and additional checks. Each rule names a flag together with its subcommand, as
// in "hold capture --amount".
type Rules struct {
	// AllowEmpty are path.Match patterns for flags that may be empty or blank. A pattern that names only a
	// command applies to that command's positional arguments.
	AllowEmpty []string
	// AllowRepeat are patterns for flags that may be repeated with different values. List flags can always be
	// repeated.
	AllowRepeat []string
	// Conflicts maps a flag to the names of the flags that it would override. Such a combination is rejected.
	Conflicts map[string][]string
}

// A setting is one occurrence of a flag on the command line.
type setting struct {
	flag  *pflag.Flag
	value string
}

// Apply checks a command line, and makes its integer flags read leading zeros as decimal. Call
// it before executing root. Unknown commands and flags are left for cobra to report.
func (r Rules) Apply(root *cobra.Command, arguments []string) error {
	c, rest, err := root.Find(arguments)
	if err != nil {
		return nil
	}
	c.InitDefaultHelpFlag() // also merges the inherited flags
	var settings []setting
	help := false
	err = c.Flags().ParseAll(rest, func(f *pflag.Flag, value string) error {
		settings = append(settings, setting{f, value})
		help = help || f.Name == "help" && value == "true"
		return nil
	})
	if err != nil || help {
		return nil
	}
	_, command, _ := strings.Cut(c.CommandPath(), " ")
	for _, s := range settings {
		attached := func(argument string) bool { return strings.HasSuffix(argument, "="+s.value) }
		if isFlag(c, s.value) && !slices.ContainsFunc(rest, attached) {
			next, _, _ := strings.Cut(s.value, "=")
			return fmt.Errorf("--%s has no value: it is followed by the flag %s (if that is the value, write --%[1]s=%[2]s)", s.flag.Name, next)
		}
		if err := r.check(command, s, settings); err != nil {
			return err
		}
	}
	for _, s := range settings {
		if integerType.MatchString(s.flag.Value.Type()) {
			s.flag.Value = decimal{s.flag.Value}
		}
	}
	if i := slices.IndexFunc(c.Flags().Args(), isBlank); i >= 0 && !matches(r.AllowEmpty, command) {
		return fmt.Errorf("argument %d is empty", i+1)
	}
	return checkPaths(c, settings)
}

// check validates one occurrence of a flag, and checks it for conflicts with the other flags.
// Its errors omit the value, which may be a secret.
func (r Rules) check(command string, s setting, all []setting) error {
	name := s.flag.Name
	id := command + " --" + name
	if isBlank(s.value) && !matches(r.AllowEmpty, id) {
		return fmt.Errorf("--%s is empty: it needs a value", name)
	}
	if s.value != "" && strings.HasSuffix(s.flag.Value.Type(), "Slice") {
		if slices.ContainsFunc(strings.Split(s.value, ","), isBlank) {
			return fmt.Errorf("--%s has an empty item", name)
		}
		if strings.Contains(strings.TrimSpace(s.value), "\n") { // pflag reads only the first line
			return fmt.Errorf("--%s has several lines: separate the items with commas", name)
		}
	}
	if !isList(s.flag.Value) && !matches(r.AllowRepeat, id) &&
		slices.ContainsFunc(all, func(o setting) bool { return o.flag == s.flag && o.value != s.value }) {
		return fmt.Errorf("--%s is given twice with different values", name)
	}
	for _, ignored := range r.Conflicts[id] {
		if s.value != "" && slices.ContainsFunc(all, func(o setting) bool { return o.flag.Name == ignored && o.value != "" }) {
			return fmt.Errorf("--%s cannot be combined with --%s, which overrides it", ignored, name)
		}
	}
	return nil
}

// isList reports whether each occurrence of a flag adds to its value. A custom flag type declares this
// by having pflag.SliceValue's Append method.
func isList(v pflag.Value) bool {
	_, ok := v.(interface{ Append(string) error })
	return ok
}

func isBlank(value string) bool { return strings.TrimSpace(value) == "" }

// isFlag reports whether an argument is one of c's flags.
func isFlag(c *cobra.Command, argument string) bool {
	argument, _, _ = strings.Cut(argument, "=")
	if name, long := strings.CutPrefix(argument, "--"); long {
		return c.Flags().Lookup(name) != nil
	}
	return len(argument) == 2 && argument[0] == '-' && c.Flags().ShorthandLookup(argument[1:]) != nil
}

func matches(patterns []string, id string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(pattern, id) // a malformed pattern exempts nothing
		return ok
	})
}

var (
	integerType  = regexp.MustCompile(`^u?int\d*(Slice)?$`)
	leadingZeros = regexp.MustCompile(`^([+-]?)0[0_]*(\d[\d_]*)$`)
)

// decimal is a flag with one or more integers that reads 010 as ten, not as octal. An explicit base, as in 0x10,
// still applies.
type decimal struct{ pflag.Value }

func (d decimal) Set(text string) error {
	items := strings.Split(text, ",")
	for i, item := range items {
		items[i] = leadingZeros.ReplaceAllString(item, "$1$2")
	}
	return d.Value.Set(strings.Join(items, ","))
}
