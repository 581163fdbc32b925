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
