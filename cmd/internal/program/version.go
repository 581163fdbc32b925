package program

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// sourceVersion is the release that these sources are or, with the suffix -dev, the release that they precede.
// It is in the sources because an archive, a Docker build and a clone without tags have no other record of it.
const sourceVersion = "v0.10.0-dev"

// pseudoVersion matches the end of the version that Go gives an untagged commit, and captures the commit.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12}(?:\+dirty)?)$`)

// Build is the output of the version command.
type Build struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`   // empty if unknown
	Modified bool   `json:"modified"` // the source differed from that commit
	Protocol uint64 `json:"protocol"` // the latest supported protocol version
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Recovery string `json:"recovery"` // the library that recovers public keys from signatures
}

// ReadBuild describes this binary. The version is empty unless the binary is a release build.
func ReadBuild(version string) Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return describeBuild(version, info)
}

func describeBuild(version string, info *debug.BuildInfo) Build {
	v := Build{
		Version: cmp.Or(version, versionOf(info.Main)), Protocol: ledger.Protocol, Go: runtime.Version(),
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
	return v
}

// versionOf returns the module's tag, or else sourceVersion followed by the commit, if that is known.
func versionOf(module debug.Module) string {
	if match := pseudoVersion.FindStringSubmatch(module.Version); match != nil {
		return sourceVersion + "+" + strings.ReplaceAll(match[1], "+", ".")
	}
	if module.Version == "" || module.Version == "(devel)" {
		return sourceVersion
	}
	return module.Version
}

// Command returns the version command of the named binary.
func (v Build) Command(binary string) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show version and build information",
		Example: "  " + binary + " version --json",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return Error(ExitFailed, v.Print(c), "") },
	}
}

// Print writes v as text, or as JSON if --json is set.
func (v Build) Print(c *cobra.Command) error {
	if asJSON, _ := c.Flags().GetBool("json"); asJSON {
		return json.NewEncoder(c.OutOrStdout()).Encode(v)
	}
	commit := v.Commit
	switch {
	case commit == "":
		commit = "unknown"
	case v.Modified:
		commit += ", modified"
	}
	_, err := fmt.Fprintf(c.OutOrStdout(), "%s %s\n  commit     %s\n  protocol   %d\n  built with %s for %s\n  signatures %s\n",
		c.Root().Name(), v.Version, commit, v.Protocol, v.Go, v.Platform, v.Recovery)
	return err
}
