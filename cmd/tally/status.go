package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/tools/doctor"
)

const (
	healthTimeout  = 4 * time.Second // shorter than the Docker health check's timeout
	maxHealthBytes = 1 << 20
)

var errNoReport = errors.New("did not return a node's health report")

func newHealth() *cobra.Command {
	c := &cobra.Command{
		Use:   "health",
		Short: "Check whether a node is healthy, ready, voting or can stop",
		Long: "Check whether a running node is healthy or, with --ready, whether it is ready for clients. " +
			"The exit code is 0 if it is, and 4 if it is not.\n\n" +
			"With --voting, the node must also be a validator that is voting on the network's blocks. A ready validator may have paused voting, " +
			"so wait for this check before you stop another validator.\n\n" +
			"With --can-stop, the node watches the other validators' new votes for up to --timeout, which then defaults to two minutes. " +
			"The exit code is 0 if the chain would continue without this node, and 4 if it would not or the answer is unknown. " +
			"Operators must still take turns, because two who ask at the same time can both get a yes.",
		Example: "  tally health --home /srv/tally\n  tally health --home /srv/tally --voting\n  tally health --url http://127.0.0.1:9464 --ready\n" +
			"  tally health --rpc http://node1:8545 --ready\n  tally health --home /srv/tally --can-stop",
	}
	home := nodecmd.HomeFlag(c)
	url := c.Flags().String("url", "", "the `URL` of the node's metrics server; defaults to the address configured in --home")
	ready := c.Flags().Bool("ready", false, "check whether the node is ready for clients")
	voting := c.Flags().Bool("voting", false, "check whether the node is ready and its validator is voting")
	canStop := c.Flags().Bool("can-stop", false, "check whether the chain would continue without this node")
	f := addOptionalNodeFlags(c)
	rpc, timeout := c.Flags().Lookup("rpc"), c.Flags().Lookup("timeout")
	rpc.Usage = "check the node at this JSON-RPC `URL` instead of using its metrics server"
	f.timeout, timeout.DefValue = healthTimeout, healthTimeout.String()
	c.MarkFlagsMutuallyExclusive("url", "rpc")
	for _, other := range []string{"rpc", "ready", "voting"} {
		c.MarkFlagsMutuallyExclusive("can-stop", other)
	}
	return withAction(c, func(c *cobra.Command, _ []string) error {
		if *voting && c.Flags().Changed("rpc") {
			return exitError(exitUsage, errors.New("--voting needs the node's metrics server, not --rpc"), "use --home or --url")
		}
		if len(f.urls) > 0 && !*voting && !*canStop {
			return f.health(c, *ready)
		}
		base := strings.TrimSuffix(*url, "/")
		if base == "" {
			var err error
			if base, err = metricsURL(*home); err != nil {
				return err
			}
		}
		if *canStop {
			return checkCanStop(c, base, f.timeout)
		}
		path := "/healthz"
		if *voting {
			path = "/votingz"
		} else if *ready {
			path = "/readyz"
		}
		h, err := fetchHealth(c.Context(), base+path, f.timeout)
		if err != nil {
			return exitError(exitUnhealthy, err, "check that the node is running and that this is the address of its metrics server")
		}
		return showHealth(c, h)
	})
}

func showHealth(c *cobra.Command, h monitor.Health) error {
	if !h.OK {
		return exitError(exitUnhealthy, errors.New(strings.Join(h.Reasons, "; ")), "")
	}
	return show(c, h, fmt.Sprintf("ok, at height %d\n", h.Height))
}

// health checks a node over JSON-RPC. Any node that responds counts as healthy.
func (f *nodeFlags) health(c *cobra.Command, ready bool) error {
	err := fromClient(f.with(c.Context(), func(ctx context.Context, n *client.Client) error {
		s, err := n.Status(ctx)
		if err != nil {
			return err
		}
		h := monitor.Health{OK: true, Height: s.Height, Reasons: []string{}}
		if ready && (s.CatchingUp || s.Halted != "") {
			h.OK, h.Reasons = false, []string{cmp.Or(s.Halted, s.Reason, "the node is catching up with the network")}
		}
		return showHealth(c, h)
	}))
	if e, ok := errors.AsType[*failure](err); ok && e.code == exitUnreachable {
		e.code = exitUnhealthy
	}
	return err
}

// metricsURL returns the local URL of the metrics server of the node in home.
func metricsURL(home string) (string, error) {
	settings, err := nodecmd.LoadConfig(home)
	if err != nil {
		return "", err
	}
	if settings.Metrics.Listen == "" {
		return "", exitError(exitConfig, fmt.Errorf("the node in %s has its metrics server disabled", home), "set metrics.listen")
	}
	return api.LocalURL("http", settings.Metrics.Listen), nil
}

func fetchHealth(ctx context.Context, url string, limit time.Duration) (monitor.Health, error) {
	var h monitor.Health
	ctx, cancel := awake.WithTimeout(ctx, limit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return h, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return h, fmt.Errorf("%s: %w", url, errors.Unwrap(err)) // err is always a *url.Error
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxHealthBytes))
	if err == nil {
		err = json.Unmarshal(body, &h)
	}
	if err != nil || response.StatusCode != http.StatusOK && response.StatusCode != http.StatusServiceUnavailable {
		status := response.Status
		if redirect := response.Request.Response; redirect != nil {
			status += fmt.Sprintf(", after a redirect with HTTP status %d", redirect.StatusCode)
		}
		return h, fmt.Errorf("%s %w (%s)", url, errNoReport, status)
	}
	return h, nil
}

func newStatus() *cobra.Command {
	c := &cobra.Command{
		Use:     "status",
		Short:   "Show a node's network, height and version",
		Example: "  tally status\n  tally status --rpc http://node1:8545 --json",
	}
	return readCommand(c, func(node *client.Client, ctx context.Context) (*wire.Status, error) {
		status, err := node.Status(ctx)
		if home, _ := c.Flags().GetString("home"); err == nil && home != "" && !c.Flags().Changed("rpc") {
			err = exitError(exitConfig, doctor.CheckNodeID(nodehome.Dir(home), status), "")
		}
		return status, err
	}, statusText)
}

func statusText(s *wire.Status) string {
	state, separator := "up to date", ", but "
	if s.Height == 0 {
		state, separator = "no blocks yet", ": "
	}
	if s.CatchingUp {
		state, separator = "catching up with the network", ": "
	}
	if s.Reason != "" {
		state += separator + s.Reason
	}
	if s.Halted != "" {
		state = "halted: " + s.Halted
	}
	text := fmt.Sprintf("network     %s (chain %d)\nheight      %d, %s\nblock       %s\ntime        %s\n"+
		"app hash    %s\nnode        %s\nvalidator   0x%x\nsettlement  %s\nversion     %s\n",
		s.NetworkID, s.ChainID, s.Height, state, s.BlockHash, describe.UTC(s.BlockTime), s.AppHash, s.NodeID,
		s.ValidatorAddress, s.SettlementAsset, s.Version)
	if s.EarliestHeight != 0 {
		text += fmt.Sprintf("retains     blocks from %d (%s)\n", s.EarliestHeight, describe.UTC(s.EarliestBlockTime))
	}
	if p := s.Predecessor; p != nil {
		text += fmt.Sprintf("continues   network %s (chain %d) from its block %d (%s)\n", p.NetworkID, p.ChainID, p.Height, describe.UTC(uint64(p.BlockTime)))
	}
	return text
}
