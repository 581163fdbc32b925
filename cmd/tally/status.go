package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	neturl "net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	healthTimeout  = 4 * time.Second // less than what Docker allows
	maxHealthBytes = 1 << 20
)

func newHealth() *cobra.Command {
	c := &cobra.Command{
		Use:   "health",
		Short: "Ask a node whether it is well",
		Long: "Ask a running node whether it is well, and with --ready whether it is ready for clients.\n" +
			"The exit code is 0 for yes and 4 for no.",
		Example: "  tally health --home /srv/tally\n  tally health --url http://127.0.0.1:9464 --ready\n" +
			"  tally health --rpc http://node1:8545 --ready",
	}
	home := homeFlag(c)
	url := c.Flags().String("url", "", "the `URL` of the node's metrics server, in place of what --home says")
	ready := c.Flags().Bool("ready", false, "ask whether it is ready for clients")
	f := nodeFlags{}
	f.addOptional(c)
	rpc, timeout := c.Flags().Lookup("rpc"), c.Flags().Lookup("timeout")
	rpc.Usage = "the `URL` of the node's JSON-RPC, in place of its metrics server"
	f.timeout, timeout.DefValue = healthTimeout, healthTimeout.String()
	c.MarkFlagsMutuallyExclusive("url", "rpc")
	return running(c, func(c *cobra.Command, _ []string) error {
		if len(f.urls) > 0 {
			return f.health(c, *ready)
		}
		base := strings.TrimSuffix(*url, "/")
		if base == "" {
			var err error
			if base, err = metricsURL(*home); err != nil {
				return err
			}
		}
		path := "/healthz"
		if *ready {
			path = "/readyz"
		}
		h, err := askHealth(c.Context(), base+path, f.timeout)
		if err != nil {
			return fails(exitUnhealthy, err, "is the node running, and is this its metrics server?")
		}
		return showHealth(c, h)
	})
}

func showHealth(c *cobra.Command, h node.Health) error {
	if !h.OK {
		return fails(exitUnhealthy, errors.New(strings.Join(h.Reasons, "; ")), "")
	}
	return show(c, h, fmt.Sprintf("ok, at height %d\n", h.Height))
}

// health asks over JSON-RPC, where whoever answers is well.
func (f *nodeFlags) health(c *cobra.Command, ready bool) error {
	err := fromClient(f.with(c.Context(), func(ctx context.Context, n *client.Client) error {
		s, err := n.Status(ctx)
		if err != nil {
			return err
		}
		h := node.Health{OK: true, Height: s.Height, Reasons: []string{}}
		if ready && (s.CatchingUp || s.Halted != "") {
			h.OK, h.Reasons = false, []string{cmp.Or(s.Halted, s.Reason, "it is catching up with the network")}
		}
		return showHealth(c, h)
	}))
	if e, is := errors.AsType[*failure](err); is && e.code == exitUnreachable {
		e.code = exitUnhealthy
	}
	return err
}

// metricsURL is where the node in home serves its health to its own machine.
func metricsURL(home string) (string, error) {
	settings, err := loadConfig(home)
	if err != nil {
		return "", err
	}
	listen := settings.Metrics.Listen
	if listen == "" {
		return "", fails(exitConfig, fmt.Errorf("the node in %s serves no metrics", home), "set metrics.listen")
	}
	return node.LocalURL("http", listen), nil
}

func askHealth(ctx context.Context, url string, limit time.Duration) (node.Health, error) {
	var h node.Health
	ctx, cancel := awake.WithTimeout(ctx, limit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return h, err
	}
	response, err := http.DefaultClient.Do(request)
	if failed, ok := errors.AsType[*neturl.Error](err); ok {
		return h, fmt.Errorf("%s: %w", url, failed.Err)
	}
	if err != nil {
		return h, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxHealthBytes))
	if err == nil {
		err = json.Unmarshal(body, &h)
	}
	if err != nil || response.StatusCode != http.StatusOK && response.StatusCode != http.StatusServiceUnavailable {
		return h, fmt.Errorf("%s does not answer as a node does (%s)", url, response.Status)
	}
	return h, nil
}

func newStatus() *cobra.Command {
	return reading(&cobra.Command{
		Use:     "status",
		Short:   "Show a node's network, height and version",
		Example: "  tally status\n  tally status --rpc http://node1:8545 --json",
	}, (*client.Client).Status, statusText)
}

func statusText(s *wire.Status) string {
	state := "up to date"
	if s.Height == 0 {
		state = "no blocks yet"
	}
	if s.CatchingUp {
		state = "catching up with the network"
	}
	if s.Reason != "" {
		state += ": " + s.Reason
	}
	if s.Halted != "" {
		state = "and no further: " + s.Halted
	}
	retained := ""
	if s.EarliestHeight != 0 {
		retained = fmt.Sprintf("retains     blocks from %d (%s)\n", s.EarliestHeight, describe.UTC(s.EarliestBlockTime))
	}
	return fmt.Sprintf("network     %s (chain %d)\nheight      %d, %s\nblock       %s\ntime        %s\n"+
		"app hash    %s\nnode        %s\nvalidator   0x%x\nsettlement  %s\nversion     %s\n",
		s.NetworkID, s.ChainID, s.Height, state, s.BlockHash, describe.UTC(s.BlockTime), s.AppHash, s.NodeID,
		s.ValidatorAddress, s.SettlementAsset, s.Version) + retained
}
