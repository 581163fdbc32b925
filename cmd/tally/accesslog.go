package main

import (
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/rpc/accesslog"
)

// addAccessLogFlag adds --access-log to a server's command. `otherwise` describes the default.
func addAccessLogFlag(c *cobra.Command, dir *string, otherwise string) {
	c.Flags().StringVar(dir, "access-log", "", "with API keys, record each request in `DIR`, or nowhere if it is off; defaults to "+otherwise)
}

// openAccessLog returns the log that --access-log selects, or nil if it is off. Without the flag, the log is in
// defaultDir or, if that is empty, on standard error. Only a directory that the flag names must be writable at the start.
func openAccessLog(c *cobra.Command, flag, defaultDir, name string, problems *slog.Logger) (*accesslog.Log, error) {
	switch {
	case flag == config.AccessLogOff:
		return nil, nil
	case flag == "" && defaultDir == "":
		return accesslog.New(accesslog.Options{Stream: c.ErrOrStderr(), Problems: problems}), nil
	case flag == "":
		return api.NewAccessLog(defaultDir, name, problems), nil
	}
	err := atomicfile.MkdirAll(flag, 0o700)
	if err == nil {
		err = disk.Writable(flag)
	}
	if err != nil {
		return nil, exitError(exitConfig, fmt.Errorf("--access-log: %w", err), "name a directory that this user can write")
	}
	return api.NewAccessLog(flag, name, problems), nil
}
