package webhook

import (
	"log/slog"

	"github.com/tallystick/tallystick/config"
)

// LoadConfigured reads the webhook file that c names, if any, and logs its warnings. A relative path
// is resolved against home.
func LoadConfigured(c config.Webhooks, home string, log *slog.Logger) ([]Hook, error) {
	if c.File == "" {
		return nil, nil
	}
	hooks, err := Load(config.In(home, c.File))
	for _, h := range hooks {
		if h.Warning != "" {
			log.Warn(h.Warning, "webhook", h.Name)
		}
	}
	return hooks, err
}
