package main

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
)

// protocolFlag adds --protocol to a command that creates a network. If the flag is omitted, version stays 0.
func protocolFlag(c *cobra.Command, version *uint64) *protocolVersion {
	usage := fmt.Sprintf("the protocol `VERSION` that a new network starts with: %d to %d, or latest; defaults to %[1]d", ledger.FirstProtocol, ledger.Protocol)
	value := &protocolVersion{number: version}
	c.Flags().Var(value, "protocol", usage)
	return value
}

// warnOfDefaultProtocol says what a new network lacks if --protocol was omitted.
func warnOfDefaultProtocol(c *cobra.Command, remedy string) {
	if !c.Flags().Changed("protocol") {
		fmt.Fprintf(c.ErrOrStderr(), `
WARNING: --protocol was omitted, so this network starts with protocol 1, which lacks:
  - a limit on state growth: one member can exhaust every node's memory
  - recovery of a member's lost admin keys
  - protection from the block time flaw GHSA-xhmq-g59g-c4cv
  - allowances, and ERC-20 transfers of zero
To start with protocol %d, %s.
Upgrading later needs a vote. To choose protocol 1 without this warning, pass --protocol 1.
`, ledger.Protocol, remedy)
	}
}

// warnOfOlderDevnet says if a devnet that --protocol latest has resumed runs an earlier protocol version.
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
	latest bool // the value was given as "latest"
}

func (p *protocolVersion) String() string { return strconv.FormatUint(*p.number, 10) }
func (*protocolVersion) Type() string     { return "version" }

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
