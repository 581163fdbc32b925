package program

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/homeowner"
	"github.com/tallystick/tallystick/internal/safetext"
)

// KeepHomeOwner applies package homeowner to every command under c that root runs with a --home.
func KeepHomeOwner(c *cobra.Command) {
	for _, verb := range c.Commands() {
		KeepHomeOwner(verb)
	}
	home, run := c.Flags().Lookup("home"), c.RunE
	// A health check writes nothing, runs often, and must report only on the node.
	if home == nil || run == nil || os.Geteuid() != 0 || c.Name() == "health" {
		return
	}
	c.RunE = func(c *cobra.Command, arguments []string) error {
		visit := homeowner.Begin(home.Value.String())
		defer func() {
			if err := visit.End(); err != nil {
				c.PrintErrf("Warning: %s. If the service runs as another user, give it the new files with chown -R.\n", safetext.Escape(err.Error()))
			}
		}()
		return run(c, arguments)
	}
}
