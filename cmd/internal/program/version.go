package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// version is set in release builds by -ldflags '-X main.version=v1.2.3'.
var version string

// versionInfo is the output of `tally version`.
type versionInfo struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`   // empty if unknown
	Modified bool   `json:"modified"` // the source differed from that commit
	Protocol uint64 `json:"protocol"` // the latest supported protocol version
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Recovery string `json:"recovery"` // the library that recovers public keys from signatures
}

func readBuild() versionInfo {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	v := versionInfo{
		Version: cmp.Or(version, info.Main.Version), Protocol: ledger.Protocol, Go: runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH, Recovery: crypto.RecoveryLibrary,
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Commit = s.Value
		case "vcs.modified":
			v.Modified = s.Value == "true"
		}
	}
	if v.Version == "" || v.Version == "(devel)" {
		v.Version = "dev"
	}
	return v
}

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show version and build information",
		Example: "  tally version --json",
		RunE:    run(func(c *cobra.Command, _ []string) error { return showVersion(c) }),
	}
}

func showVersion(c *cobra.Command) error {
	v := readBuild()
	commit := v.Commit
	switch {
	case commit == "":
		commit = "unknown"
	case v.Modified:
		commit += ", modified"
	}
	return show(c, v, fmt.Sprintf("tally %s\n  commit     %s\n  protocol   %d\n  built with %s for %s\n  signatures %s\n",
		v.Version, commit, v.Protocol, v.Go, v.Platform, v.Recovery))
}
