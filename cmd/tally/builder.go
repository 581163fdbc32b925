package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// operationBuilder builds an operation from the command line. It connects to a node when a method first needs
// one. The first error is kept in err, and later method calls return zero values.
type operationBuilder struct {
	flags     *sendFlags
	c         *cobra.Command
	arguments []string
	err       error
	proven    []ledger.ConsensusKey // the keys whose possession the command has verified

	built ledger.Operation // the operation, if building it succeeded
	// rebuild, if set, returns the operation that the command would have built before it was applied, or nil.
	rebuild func() ledger.Operation

	// These fields are set by the connected method:
	ctx  context.Context
	node *client.Client
	done func()
	from keyFile // the sender's key
}

// sendCommand makes c sign and send the operation that build returns.
func sendCommand(c *cobra.Command, build func(o *operationBuilder) ledger.Operation) *cobra.Command {
	f := addSendFlags(c)
	return withAction(c, func(c *cobra.Command, arguments []string) error { return f.send(c, arguments, build) })
}

// fail records err, unless there is an earlier error.
func (o *operationBuilder) fail(err error) { o.err = cmp.Or(o.err, err) }

func (o *operationBuilder) address(text string) crypto.Address {
	address, err := parseAddress(text)
	o.fail(err)
	return address
}

// The optional method is like the address method, but returns zero if text is empty.
func (o *operationBuilder) optional(text string) crypto.Address {
	if text == "" {
		return crypto.Address{}
	}
	return o.address(text)
}

// The party method parses an address flag. If the flag is omitted, the method returns zero, which orSender
// replaces with the sender. An explicit zero address is an error, because orSender would mistake it for an
// omitted flag.
func (o *operationBuilder) party(flag, text string) crypto.Address {
	address := o.optional(text)
	if text != "" && address.IsZero() {
		o.fail(exitError(exitUsage, fmt.Errorf("%s is the zero address", flag), "give an account's address, or omit the flag to use the sender's"))
	}
	return address
}

// orSender returns address, or the sender if address is zero because its flag was omitted.
func (o *operationBuilder) orSender(address crypto.Address) crypto.Address {
	if address.IsZero() && o.connected() {
		return o.from.Address
	}
	return address
}

// The connected method reports whether no error has occurred. Its first call connects to a node and finds the
// sender's key.
func (o *operationBuilder) connected() bool {
	if o.err == nil && o.node == nil {
		if o.ctx, o.node, o.done, o.err = o.flags.node.connect(o.c.Context()); o.err == nil {
			o.from, o.err = o.flags.sender()
		}
	}
	return o.err == nil
}

// asset looks up an asset by symbol or address.
func (o *operationBuilder) asset(name string) crypto.Address {
	if !o.connected() {
		return crypto.Address{}
	}
	asset, err := findAsset(o.ctx, o.node, name)
	o.fail(err)
	return cmp.Or(asset, &wire.Asset{}).Asset
}

// money looks up an asset and converts the amount to the asset's smallest unit.
func (o *operationBuilder) money(name, decimal string) (asset crypto.Address, amount ledger.Amount) {
	if o.connected() {
		asset, amount, o.err = parseMoney(o.ctx, o.node, name, decimal)
	}
	return asset, amount
}
