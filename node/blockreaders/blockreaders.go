// Package blockreaders runs the services that read every block of a node at their own pace: the explorer and
// webhooks. It is separate from package node so that tally-node does not link them.
package blockreaders

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/api/backend"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/prune"
	"github.com/tallystick/tallystick/node/storage/replay"
)

// Services implements node.BlockReaders, which documents its methods. Each node needs its own zero value.
type Services struct {
	options  explorerhost.Options
	explorer *explorerhost.Host // nil if disabled, and before Start
	webhooks *webhook.Sender    // nil if there are none
}

func (s *Services) Open(d *datadir.Dir, server *api.Server, b *backend.Backend, chain *replay.Source, metrics *prometheus.Registry) error {
	*s = Services{options: explorerhost.Options{
		Config: d.Config, Home: d.Home, Source: explorerhost.NewSource(b, chain, d.Genesis), TrustedProxies: server.TrustedProxies,
		Reloaded: server.Reloaded(), AccessLog: server.AccessLog, Memory: server.Memory, Version: b.Version, Registry: metrics, Log: d.Log,
	}}
	if err := explorerhost.CheckFiles(d.Config, d.Home, d.Log); err != nil {
		return err
	}
	hooks, err := webhook.LoadConfigured(d.Config.Webhooks, string(d.Home), d.Log)
	if err != nil || len(hooks) == 0 {
		return err
	}
	s.webhooks, err = webhook.New(hooks, webhook.Options{
		Dir: d.Home.WebhooksDir(), NetworkID: b.Net.ID, ChainID: b.Net.ChainID, NodeID: b.NodeID,
		Feed: server.RPC.Feed(), Logger: d.Log.With("module", "webhook"), Metrics: metrics, CatchingUp: b.Trailing,
	})
	return err
}

func (s *Services) Start(spawn func(func(context.Context) error)) (err error) {
	if s.options.Config.Explorer.Listen != "" {
		if s.explorer, err = explorerhost.Listen(s.options); err != nil {
			return err
		}
		// The explorer's own metrics are absent while it cannot open its database.
		s.options.Registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "tallystick_node_explorer_height", Help: "The last block in the explorer's index; 0 until its database is open.",
		}, func() float64 { return float64(s.explorer.Height()) }))
		spawn(func(ctx context.Context) error {
			s.explorer.Run(ctx)
			return nil
		})
	}
	if s.webhooks != nil {
		spawn(s.webhooks.Run)
	}
	return nil
}

func (s *Services) Needs() map[string]prune.Reader {
	readers := map[string]prune.Reader{}
	if s.explorer != nil {
		if r, ok := s.explorer.Needs(); ok {
			readers["the explorer"] = r
		}
	}
	if s.webhooks != nil {
		for name, height := range s.webhooks.Needs() {
			readers["webhook "+name] = prune.Reader{Above: ledger.Height(height)}
		}
	}
	return readers
}

// ExplorerAddress returns the host:port of the explorer after Start, or "" if it is disabled or closed.
func (s *Services) ExplorerAddress() string {
	if s.explorer == nil {
		return ""
	}
	return s.explorer.Address()
}
