package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// offer is a transaction in the making. Its methods read what the command line says and, from
// the first that needs one on, ask a node. The first error ends it: what is read after that is
// zero.
type offer struct {
	flags     *sendFlags
	c         *cobra.Command
	arguments []string
	err       error

	// Once it is connected:
	ctx  context.Context
	node *client.Client
	done func()
	from keyFile // of the sender
}

// sending makes c send the operation that make makes.
func sending(c *cobra.Command, make func(o *offer) ledger.Operation) *cobra.Command {
	f := sendFlags{}
	f.add(c)
	return running(c, func(c *cobra.Command, arguments []string) error { return f.send(c, arguments, make) })
}

// fail ends the offer, unless err is nil or it has ended already.
func (o *offer) fail(err error) {
	if o.err == nil {
		o.err = err
	}
}

func (o *offer) address(text string) crypto.Address {
	address, err := parseAddress(text)
	o.fail(err)
	return address
}

// optional is like address, but returns zero if text is empty.
func (o *offer) optional(text string) crypto.Address {
	if text == "" {
		return crypto.Address{}
	}
	return o.address(text)
}

// party reads an address flag that defaults to the sender, and returns zero if it is omitted.
// An explicit zero address is an error, because orSender would replace it.
func (o *offer) party(flag, text string) crypto.Address {
	address := o.optional(text)
	if text != "" && address.IsZero() {
		o.fail(fails(exitUsage, fmt.Errorf("%s is the zero address", flag), "give an account's address, or omit the flag to use the sender's"))
	}
	return address
}

// orSender returns the result of party, or the sender if the flag was omitted.
func (o *offer) orSender(address crypto.Address) crypto.Address {
	if address.IsZero() && o.connected() {
		return o.from.Address
	}
	return address
}

// connected connects with a node and finds the sender's key, once; false after an error.
func (o *offer) connected() bool {
	if o.err == nil && o.node == nil {
		if o.ctx, o.node, o.done, o.err = o.flags.node.connect(o.c.Context()); o.err == nil {
			o.from, o.err = o.flags.sender()
		}
	}
	return o.err == nil
}

// ask asks the node.
func ask[T any](o *offer, question func(ctx context.Context, node *client.Client) (T, error)) (answer T) {
	if o.connected() {
		answer, o.err = question(o.ctx, o.node)
	}
	return answer
}

// asset finds the asset that a text names.
func (o *offer) asset(name string) crypto.Address {
	return ask(o, func(ctx context.Context, node *client.Client) (crypto.Address, error) {
		asset, err := findAsset(ctx, node, name)
		if err != nil {
			return crypto.Address{}, err
		}
		return asset.Asset, nil
	})
}

// money finds an asset, and an amount of it in its smallest unit.
func (o *offer) money(m moneyFlags) (asset crypto.Address, amount ledger.Amount) {
	amount = ask(o, func(ctx context.Context, node *client.Client) (amount ledger.Amount, err error) {
		asset, amount, err = m.read(ctx, node)
		return amount, err
	})
	return asset, amount
}
