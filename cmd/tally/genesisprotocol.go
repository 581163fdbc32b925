package main

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
)

// protocolFlag adds --protocol to a command that creates a network, and sets version to the default.
func protocolFlag(c *cobra.Command, version *uint64) *protocolVersion {
	*version = ledger.Protocol
	value := &protocolVersion{number: version, latest: true}
	c.Flags().Var(value, "protocol", fmt.Sprintf("the protocol `VERSION` that a new network starts with: %d to %d, or latest", ledger.FirstProtocol, ledger.Protocol))
	return value
}

// warnOfOlderDevnet says if a resumed devnet runs an earlier protocol version.
func warnOfOlderDevnet(c *cobra.Command, active uint64) {
	if active < ledger.Protocol {
		fmt.Fprintf(c.ErrOrStderr(), `
WARNING: the existing devnet was resumed with protocol %d; the latest is %d.
Upgrade it by vote (docs/network/protocol-upgrades.md), or add --reset, which deletes its data.
`, active, ledger.Protocol)
	}
}

// protocolVersion is a flag value that accepts a supported protocol version, or "latest".
type protocolVersion struct {
	number *uint64
	latest bool // the value is "latest", not a number
}

func (p *protocolVersion) String() string {
	if p.latest {
		return "latest"
	}
	return strconv.FormatUint(*p.number, 10)
}

func (*protocolVersion) Type() string { return "version" }

func (p *protocolVersion) Set(text string) error {
	version, err := strconv.ParseUint(text, 10, 64)
	if text == "latest" {
		version, err = ledger.Protocol, nil
	}
	if err != nil || !slices.Contains(ledger.Protocols(), version) {
		return fmt.Errorf("must be a protocol version from %d to %d, or latest", ledger.FirstProtocol, ledger.Protocol)
	}
	*p.number, p.latest = version, text == "latest"
	return nil
}
