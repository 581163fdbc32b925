package main

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Clear signing: whoever signs reads before what will happen, in words that are
// made of the very transaction whose digest is signed. No digest comes from a
// file or a node, and what has no words is not signed.

// confirmedTx is a transaction that was shown to who signs it, and not declined. Only
// present makes one, and only this file signs.
type confirmedTx struct {
	network *ledger.Network
	body    ledger.Body
}

// present shows a transaction in words and has it confirmed. With --json and
// --yes nothing is shown: then a program has asked for it.
func present(c *cobra.Command, d describer, network *ledger.Network, body ledger.Body, yes bool, question string) (confirmedTx, error) {
	if d.operation(body.Sender, body.Op) == "" {
		return confirmedTx{}, fails(exitFailed, fmt.Errorf("this program has no words for %q, and signs nothing that it cannot say", body.Op.Kind()),
			"use a newer version")
	}
	printStatement(c, d, network, body, yes)
	return confirmedTx{network, body}, confirm(c, yes, question)
}

func printStatement(c *cobra.Command, d describer, network *ledger.Network, body ledger.Body, yes bool) {
	if !asJSON(c) || !yes {
		fmt.Fprint(c.ErrOrStderr(), visible(d.statement(network, &body, time.Now())))
	}
}

// sign adds a signature by each signer, and builds the transaction.
func (a confirmedTx) sign(ctx context.Context, node *client.Client, scheme ledger.Scheme, signers ...client.Signer) (*ledger.Tx, error) {
	return node.Sign(ctx, a.body, scheme, signers...)
}

// pay signs and sends the transaction. Only its nonce can differ from what was shown.
func (a confirmedTx) pay(ctx context.Context, node *client.Client, o client.PayOptions, signers ...client.Signer) (*wire.Receipt, error) {
	o.Memo, o.ValidUntil = a.body.Memo, a.body.ValidUntil
	o.ValidFor = -1 // a ValidUntil of 0 means no expiry, not the default
	return node.Pay(ctx, a.body.Sender, a.body.Op, o, signers...)
}

// signature is one signer's, made without a node.
func (a confirmedTx) signature(ctx context.Context, scheme ledger.Scheme, signer client.Signer) (crypto.Signature, error) {
	return client.SignDigest(ctx, signer, a.network.Digest(&a.body, scheme))
}

// statement says all that a transaction binds and does.
func (d describer) statement(network *ledger.Network, body *ledger.Body, now time.Time) string {
	d, met := d.remembering()
	var t strings.Builder
	fmt.Fprintf(&t, "network     %s (chain %d)\nsender      %s, nonce %d\nvalid until %s\n",
		network.ID, network.ChainID, body.Sender, body.Nonce, lastTime(body.ValidUntil, now))
	if body.Memo != "" {
		fmt.Fprintf(&t, "memo        %s, which everybody sees\n", quoted(body.Memo))
	}
	t.WriteString(d.operation(body.Sender, body.Op))
	t.WriteString(d.sums(body))
	t.WriteString(d.consequences(body.Op))
	for _, address := range *met {
		t.WriteString(d.identity(address))
	}
	return t.String()
}

// lastTime says until when a transaction may be included, by the clocks of who
// reads it.
func lastTime(until ledger.UnixTime, now time.Time) string {
	if until == 0 {
		return "for ever: it can be included at any time until its nonce is spent"
	}
	if until > math.MaxInt32<<8 {
		return fmt.Sprintf("second %d of Unix time, which nobody will live to see", until)
	}
	t := time.Unix(int64(until), 0)
	text := t.UTC().Format("2006-01-02 15:04:05 UTC")
	if local := t.In(now.Location()); local.Format("-0700") != "+0000" {
		text = local.Format("2006-01-02 15:04:05 -0700") + " (" + text + ")"
	}
	if left := t.Sub(now); left >= 0 {
		return text + ", in " + about(left)
	}
	return text + ", which has passed"
}

// about is a duration as people say it.
func about(d time.Duration) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"days", 24 * time.Hour}, {"hours", time.Hour}, {"minutes", time.Minute}} {
		if d >= 2*unit.length {
			return fmt.Sprintf("%d %s", int64((d+unit.length/2)/unit.length), unit.name)
		}
	}
	return fmt.Sprintf("%d seconds", int64(d/time.Second))
}

// remembering is the same describer, which lists the assets that it meets.
func (d describer) remembering() (describer, *[]crypto.Address) {
	met, find := &[]crypto.Address{}, d.find
	d.find = func(address crypto.Address) *wire.Asset {
		if !slices.Contains(*met, address) {
			*met = append(*met, address)
		}
		return find(address)
	}
	return d, met
}

// identity says which asset a symbol stands for.
func (d describer) identity(address crypto.Address) string {
	a := d.find(address)
	if a == nil {
		return fmt.Sprintf("unknown     asset %s: its name and decimals are not known here, amounts are in its smallest unit\n", address)
	}
	return fmt.Sprintf("asset       %s is %s, %s, with %d decimals, issued by %s\n", a.Symbol, address, quoted(a.Name), a.Decimals, a.Issuer)
}

// sums says what each account that must authorise several movements pays and
// receives in all.
func (d describer) sums(body *ledger.Body) string {
	var legs []ledger.Leg
	switch o := body.Op.(type) {
	case *ledger.Transfer:
		legs = o.Legs
	case *ledger.Settle:
		legs = o.Legs
	}
	if len(legs) < 2 {
		return ""
	}
	var t strings.Builder
	for _, account := range body.Authorisers() {
		pays := d.total(legs, func(l ledger.Leg) bool { return l.From == account && l.To != account })
		receives := d.total(legs, func(l ledger.Leg) bool { return l.To == account && l.From != account })
		fmt.Fprintf(&t, "in all      %s pays %s and receives %s\n", account, pays, receives)
	}
	return t.String()
}

// total adds up the legs that count, asset by asset, in the order they come.
func (d describer) total(legs []ledger.Leg, counts func(ledger.Leg) bool) string {
	type sum struct {
		asset  crypto.Address
		amount ledger.Amount
		over   bool // more than an amount can say
	}
	var sums []sum
	for _, l := range legs {
		if !counts(l) {
			continue
		}
		at := slices.IndexFunc(sums, func(x sum) bool { return x.asset == l.Asset })
		if at < 0 {
			at, sums = len(sums), append(sums, sum{asset: l.Asset})
		}
		added, fits := sums[at].amount.Add(l.Amount)
		sums[at].amount, sums[at].over = added, sums[at].over || !fits
	}
	words := make([]string, len(sums))
	for i, x := range sums {
		words[i] = d.money(x.amount, x.asset)
		if x.over {
			words[i] = "more than there can be of " + d.asset(x.asset)
		}
	}
	if len(words) == 0 {
		return "nothing"
	}
	return strings.Join(words, " and ")
}

// consequences says what follows for others from an operation whose own words do
// not show it: from a pause for holds, and from retiring for the holders.
func (d describer) consequences(op ledger.Operation) (text string) {
	switch o := op.(type) {
	case *ledger.PauseAsset:
		return d.whilePaused(o.Asset)
	case *ledger.RetireAsset:
		return d.onceRetired(o.Asset)
	case *ledger.Propose:
		for _, action := range o.Actions {
			if pause, is := action.(*ledger.PauseAssetAction); is {
				text += d.whilePaused(pause.Asset)
			}
		}
	}
	return text
}

func (d describer) whilePaused(address crypto.Address) string {
	open, expire := "holds of it", "expire at their time"
	if a := d.find(address); a != nil && a.Holds == 1 {
		open, expire = "the one open hold of it", "expires at its time"
	} else if a != nil && a.Holds > 1 {
		open = fmt.Sprintf("the %d open holds of it", a.Holds)
	}
	return fmt.Sprintf("holds       while it is paused, %s cannot be captured, and still %s:\n"+
		"            resume it before that, or the payer has to make a new hold\n", open, expire)
}

func (d describer) onceRetired(address crypto.Address) string {
	const over = "            nobody can issue it, freeze it or hand it to another issuer any more\n"
	a := d.find(address)
	outstanding, or := "what holders have of it stays with them", ""
	if a != nil {
		if a.Supply.IsZero() {
			return "outstanding nothing\n"
		}
		if own := d.issuerHas(a); own != nil && *own == a.Supply {
			return "outstanding " + money(*own, a) + ", all of it with the issuer, who can still redeem it\n" + over
		}
		outstanding = d.outstanding(a)
		if a.Flags&ledger.FlagClawback != 0 {
			or = ", or the issuer claws it back"
		}
	}
	return "outstanding " + outstanding + "\n" +
		"            holders can then neither pay with it nor redeem it alone: the issuer sends each\n" +
		"            redemption, and the holder signs it too" + or + "\n" + over
}

// outstanding says how much of an asset there is, and how much of it others than
// its issuer have.
func (d describer) outstanding(a *wire.Asset) string {
	if own := d.issuerHas(a); own != nil {
		if others, ok := a.Supply.Sub(*own); ok {
			return fmt.Sprintf("%s with holders, and %s with the issuer", money(others, a), money(*own, a))
		}
	}
	return money(a.Supply, a) + ", what the issuer has included"
}
