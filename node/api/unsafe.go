package api

import (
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
