package api

import (
	"log/slog"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/rpc/accesslog"
)

// NewAccessLog returns the access log with the given name in dir, which leaves a node on the same disk enough space.
func NewAccessLog(dir, name string, problems *slog.Logger) *accesslog.Log {
	return accesslog.New(accesslog.Options{Dir: dir, Name: name, Problems: problems, CheckSpace: func(dir string) error {
		return disk.CheckSpare(dir, "the access log", "free some space, or move the log to another disk")
	}})
}

// openAccessLog creates the log that JSON-RPC and the explorer share, unless it is turned off.
func (s *Server) openAccessLog() {
	if dir := s.o.Config.Log.Access; dir != config.AccessLogOff {
		s.AccessLog = NewAccessLog(config.In(string(s.o.Home), dir), "node", s.o.Log.With("setting", "log.access"))
		s.o.Registry.MustRegister(s.AccessLog)
	}
}
