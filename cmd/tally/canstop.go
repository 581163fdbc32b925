package main

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/stopcheck"
)

// checkCanStop asks the metrics server at `base` whether the chain would continue without its node.
func checkCanStop(c *cobra.Command, base string, wait time.Duration) error {
	if !c.Flags().Changed("timeout") {
		wait = monitor.DefaultStopWait
	}
	if !asJSON(c) {
		newProgress(c).notify(fmt.Sprintf("Waiting up to %s for the other validators' votes.", wait))
	}
	h, err := fetchHealth(c.Context(), base+"/canstopz?wait="+url.QueryEscape(wait.String()), wait+healthTimeout)
	if err == nil && h.Answer == "" {
		err = fmt.Errorf("%s %w", base, errNoReport)
	}
	switch {
	case errors.Is(err, errNoReport):
		return exitError(exitUnhealthy, fmt.Errorf("%s: %w", stopcheck.Unknown, err), "check that this is the address of the metrics server")
	case err != nil:
		return exitError(exitUnhealthy, fmt.Errorf("%s: %w", stopcheck.Unknown, err), "check the node with `tally doctor`")
	case h.Answer != stopcheck.Yes:
		return exitError(exitUnhealthy, fmt.Errorf("%s: %s", h.Answer, strings.Join(h.Reasons, "; ")),
			"agree with the other operators before you stop this node; see docs/operate/restart-and-upgrade.md#before-you-stop-a-validator")
	}
	return show(c, h, fmt.Sprintf("yes, at height %d: the chain would continue without this node's vote, if no other validator stops\n", h.Height))
}
