package node

import (
	"context"
	"log/slog"

	"github.com/tallystick/tallystick/node/nodehome"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/webhook"
)

// openWebhooks reads who is to be told what happens, and up to where each was.
func (n *Node) openWebhooks() error {
	hooks, err := readWebhooks(n.config.Webhooks, n.home, n.log)
	if err != nil || len(hooks) == 0 {
		return err
	}
	n.webhooks, err = webhook.New(hooks, webhook.Options{
		Dir: n.home.WebhooksDir(), NetworkID: n.Network().ID, ChainID: n.Network().ChainID,
		Feed: n.rpc.Feed(), Logger: n.log.With("module", "webhook"), Metrics: n.registry,
	})
	return err
}

// readWebhooks reads the file of webhooks, and the secrets that it names. What the operator
// should know goes to log.
func readWebhooks(c config.Webhooks, home nodehome.Dir, log *slog.Logger) ([]webhook.Hook, error) {
	if c.File == "" {
		return nil, nil
	}
	hooks, err := webhook.Load(config.In(string(home), c.File))
	for _, h := range hooks {
		if h.Warning != "" {
			log.Warn(h.Warning, "webhook", h.Name)
		}
	}
	return hooks, err
}

// sendWebhooks tells them, until ctx ends.
func (n *Node) sendWebhooks(ctx context.Context) {
	if n.webhooks == nil {
		return
	}
	n.spawn(func() {
		if err := n.webhooks.Run(ctx); err != nil {
			n.fail(err)
		}
	})
}
