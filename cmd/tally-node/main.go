// Command tally-node runs a validator or replica and nothing else, so that an auditor has less code to read. It has
// no explorer, webhooks or wallet. It uses the same home and settings as tally, which operates the node.
package main

import (
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/cmd/internal/strictflags"
)

// version is set in release builds by -ldflags '-X main.version=v1.2.3'.
var version string

func main() { program.Run(newRoot(), strictflags.Rules{AllowRepeat: []string{"start --*"}}) }

func newRoot() *cobra.Command { return nodecmd.Root(program.ReadBuild(version)) }
