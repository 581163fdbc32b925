package api

import (
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
)

// reportUnsafeSettings logs the unsafe settings that the node starts with, and counts them in a metric.
func (s *Server) reportUnsafeSettings() {
	settings := s.o.Config.UnsafeSettings(string(s.o.Home))
	logUnsafe(settings, s.o.Log)
	count := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tallystick_node_unsafe_settings", Help: "The number of unsafe settings that the node started with; tally config check lists them.",
	})
	count.Set(float64(len(settings)))
	s.o.Registry.MustRegister(count)
}

// checkOpenServers rejects a reload after which an open server would exchange API keys in the clear, because a reload
// cannot close the server.
func (s *Server) checkOpenServers(c config.Config) error {
	started, home := s.o.Config, string(s.o.Home)
	c.RPC.Listen, c.RPC.TLSCert, c.Explorer.Listen = started.RPC.Listen, started.RPC.TLSCert, started.Explorer.Listen // these need a restart
	if started.Closed(home, config.ServiceExplorer) {
		c.Explorer.Listen = ""
	}
	for _, u := range c.PlaintextKeys() {
		if !started.Closed(home, u.Closes) {
			return fmt.Errorf("%s %s: %s; a new address or a first certificate needs a restart", u.Key, u.Problem, u.Remedy)
		}
	}
	return nil
}

// reportReloadedUnsafeSettings explains that a reload neither opens nor closes a service.
func (s *Server) reportReloadedUnsafeSettings(c config.Config) {
	home := string(s.o.Home)
	logUnsafe(c.UnsafeSettings(home), s.o.Log.With("when", "at the next start"))
	for _, u := range s.o.Config.UnsafeSettings(home) {
		if u.Closes != "" && !c.Closed(home, u.Closes) {
			s.o.Log.Warn(string(u.Closes) + " stays closed until you restart the node")
		}
	}
}

func logUnsafe(settings []config.UnsafeSetting, log *slog.Logger) {
	for _, u := range settings {
		log.Error(u.Key+" "+u.Problem, "effect", u.Effect(), "remedy", u.Remedy+"; then restart the node")
	}
}
