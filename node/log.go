package node

import (
	"io"
	"log/slog"

	"github.com/tallystick/tallystick/config"
)

// NewLogger returns a logger that writes to w as c specifies. c must be valid.
func NewLogger(w io.Writer, c config.Log) *slog.Logger {
	log, _ := NewLeveledLogger(w, c)
	return log
}

// NewLeveledLogger is like NewLogger, but also returns the level so that a reload can change it.
func NewLeveledLogger(w io.Writer, c config.Log) (*slog.Logger, *slog.LevelVar) {
	level := new(slog.LevelVar)
	_ = level.UnmarshalText([]byte(c.Level)) // c is valid
	options := &slog.HandlerOptions{Level: level}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, options)), level
	}
	return slog.New(slog.NewTextHandler(w, options)), level
}
