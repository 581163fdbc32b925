package main

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
)

// protocolFlag adds --protocol to a command that creates a network. If the flag is omitted, version stays 0.
func protocolFlag(c *cobra.Command, version *uint64) {
	usage := fmt.Sprintf("the protocol `VERSION` that a new network starts with: %d to %d, or latest; defaults to %[1]d", ledger.FirstProtocol, ledger.Protocol)
	c.Flags().Var((*protocolVersion)(version), "protocol", usage)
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

// protocolVersion is a flag value that accepts a supported protocol version, or "latest".
type protocolVersion uint64

func (p *protocolVersion) String() string { return strconv.FormatUint(uint64(*p), 10) }
func (*protocolVersion) Type() string     { return "version" }

func (p *protocolVersion) Set(text string) error {
	version, err := strconv.ParseUint(text, 10, 64)
	if text == "latest" {
		version, err = ledger.Protocol, nil
	}
	if err != nil || !slices.Contains(ledger.Protocols(), version) {
		return fmt.Errorf("must be a protocol version from %d to %d, or latest", ledger.FirstProtocol, ledger.Protocol)
	}
	*p = protocolVersion(version)
	return nil
}
