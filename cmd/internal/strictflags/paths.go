package strictflags

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tallystick/tallystick/internal/localpath"
)

// pathPlaceholders are the words with which the help marks a flag or an argument that is a path. A KEY is not
// among them: it can be a pasted link to an address, and its file is only read.
var pathPlaceholders = []string{"FILE", "DIR", "DIRS", "CARD", "OTHER"}

// homeFlag names the home directory of a node or a signer.
const homeFlag = "home"

// checkPaths applies package localpath to the flags, defaults and arguments of c that are paths.
func checkPaths(c *cobra.Command, settings []setting) error {
	for _, s := range settings {
		if err := checkPathFlag(s.flag, s.value); err != nil {
			return fmt.Errorf("--%s %w", s.flag.Name, err)
		}
	}
	if err := checkDefaultPaths(c, settings); err != nil {
		return err
	}
	names := strings.Fields(c.Use)[1:]
	for i, argument := range c.Flags().Args() {
		if len(names) == 0 {
			break
		}
		name := strings.Trim(names[min(i, len(names)-1)], "[].")
		if err := localpath.Check("", argument); err != nil && slices.Contains(pathPlaceholders, name) {
			return fmt.Errorf("argument %d (%s) %w", i+1, name, err)
		}
	}
	return nil
}

// checkDefaultPaths checks the omitted flags, whose defaults can come from the environment.
func checkDefaultPaths(c *cobra.Command, settings []setting) (err error) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		overridden := slices.ContainsFunc(settings, func(s setting) bool { return s.flag == f || s.flag.Name == homeFlag })
		if problem := checkPathFlag(f, f.Value.String()); problem != nil && !overridden {
			err = fmt.Errorf("the default of --%s, from $TALLY_HOME or $HOME, %w", f.Name, problem)
		}
	})
	return err
}

func checkPathFlag(f *pflag.Flag, value string) error {
	if placeholder, _ := pflag.UnquoteUsage(f); !slices.Contains(pathPlaceholders, placeholder) {
		return nil
	}
	if f.Name == homeFlag { // an upgrade must not stop a validator, whatever its home is called
		return localpath.CheckUnlessExists("", value)
	}
	paths := []string{value}
	if strings.HasSuffix(f.Value.Type(), "Slice") {
		paths = strings.Split(value, ",")
		for i := range paths {
			paths[i] = strings.Trim(paths[i], `"`) // pflag reads a list as CSV
		}
	}
	for _, path := range paths {
		if err := localpath.Check("", path); err != nil {
			return err
		}
	}
	return nil
}
