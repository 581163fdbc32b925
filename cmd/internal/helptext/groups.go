package helptext

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A Group is the heading under which help lists some of the flags that many commands share.
type Group string

// The groups of shared flags.
const (
	Transaction Group = "Transaction"
	Signing     Group = "Signing"
	Retrying    Group = "Retrying"
	Connection  Group = "Connection"
	Keystore    Group = "Keystore"
	HSM         Group = "HSM"
)

// Own is the group of a command's own flags, which is every flag that has no other group.
const Own Group = ""

// Groups lists the groups of shared flags in the order of help.
var Groups = []Group{Transaction, Signing, Retrying, Connection, Keystore, HSM}

// groupAnnotation is the key of the pflag annotation that holds a flag's group.
const groupAnnotation = "tally_help_group"

// Mark moves the named flags of c to g. Call it where the flags are defined, because another command may have an
// unrelated flag with the same name. It panics if c lacks one of the flags.
func (g Group) Mark(c *cobra.Command, names ...string) {
	for _, name := range names {
		if err := c.Flags().SetAnnotation(name, groupAnnotation, []string{string(g)}); err != nil {
			panic("helptext: " + err.Error())
		}
	}
}

// Flags returns the visible flags of c that are in g, without the flags that c inherits.
func (g Group) Flags(c *cobra.Command) *pflag.FlagSet {
	flags := pflag.NewFlagSet(string(g), pflag.ContinueOnError)
	flags.SortFlags = g != Own || c.Flags().SortFlags
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && strings.Join(f.Annotations[groupAnnotation], "") == string(g) {
			flags.AddFlag(f)
		}
	})
	return flags
}

// groupedFlags returns the sections of help that list c's own flags and then its shared flags. Each heading ends in
// "Flags:", like cobra's "Global Flags:", for programs that parse help.
func groupedFlags(c *cobra.Command) string {
	var sections []string
	for _, g := range slices.Concat([]Group{Own}, Groups) {
		if flags := g.Flags(c); flags.HasFlags() {
			sections = append(sections, strings.TrimSpace(string(g)+" Flags:\n"+flagUsages(flags)))
		}
	}
	return strings.Join(sections, "\n\n")
}

// flagUsages lists flags and their descriptions. It omits the "[=true|false]" that pflag adds to every switch.
func flagUsages(flags *pflag.FlagSet) string {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	shown.SortFlags = false
	flags.VisitAll(func(f *pflag.Flag) {
		plain := *f
		if f.Value.Type() == "bool" {
			plain.Value = struct{ pflag.Value }{f.Value} // hides the method IsBoolFlag
		}
		shown.AddFlag(&plain)
	})
	return shown.FlagUsagesWrapped(Columns)
}
