package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/tools/doctor"
)

func newDoctor() *cobra.Command {
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose a node's problems and suggest remedies",
		Long: "Check the node in --home, and report each problem with its impact and remedy. The node may be running or stopped, and nothing is changed.\n\n" +
			"The checks cover files, keys, disk space, ports, databases and pending admin key recoveries. " +
			"For a running node they also cover the state's size and growth, and the network: " +
			"which validators are offline and since when, clock differences, and which votes a halted chain is missing.\n\n" +
			"The exit code is 0 if no problems are found, and 10 otherwise.",
		Example: "  tally doctor --home /srv/tally\n  tally doctor --home /srv/tally --json",
	}
	home := nodecmd.HomeFlag(c)
	f := addOptionalNodeFlags(c)
	c.Flags().Lookup("rpc").Usage = "the node's JSON-RPC `URL`; defaults to the address configured in --home"
	return withAction(c, func(c *cobra.Command, _ []string) error {
		options, err := f.access.options()
		if err != nil {
			return err
		}
		o := doctor.Options{Client: options, Version: build.Version, Timeout: f.timeout}
		if len(f.urls) > 0 {
			o.RPC = f.urls[0]
		}
		report, err := doctor.Examine(c.Context(), nodehome.Dir(*home), o)
		if err != nil {
			return configFailure(*home, err)
		}
		if err := show(c, report, report.Text()); err != nil {
			return err
		}
		if n := len(report.Findings); n > 0 {
			return exitError(exitFindings, fmt.Errorf("problems found with the node in %s: %d", report.Home, n), "")
		}
		return nil
	})
}
