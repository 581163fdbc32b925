package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

func newHoldCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create",
		Short: "Reserve an amount for a payee",
		Long: "Reserve an amount of an asset for a payee until an expiry time, at most 366 days ahead. " +
			"At expiry, any uncaptured amount returns to the payer, " +
			"even if a pause of the asset prevented the capture. The receipt shows the hold's address.\n\n" +
			"Without --arbiter, the payee can capture the hold alone, so two such holds do not secure an exchange.\n\n" +
			cosignHelp("A payer other than the sender"),
		Example: "  tally hold create --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --asset USD --amount 100 --expires-in 72h",
	}
	m := addMoneyFlags(c)
	to := c.Flags().String("to", "", "payee's `ADDRESS`")
	payer := c.Flags().String("payer", "", "payer's `ADDRESS`; defaults to the sender")
	arbiter := c.Flags().String("arbiter", "", "`ADDRESS` that captures the hold instead of the payee, and can also release it")
	in, at := secondsFlag(0), ""
	addExpiryFlags(c, "hold", &in, &at)
	required(c, "to")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		until, err := expiry(time.Duration(in), at)
		o.fail(err)
		terms := &ledger.CreateHold{Expiry: until, To: o.address(*to), Arbiter: o.optional(*arbiter), Reference: m.reference}
		from := o.party("--payer", *payer)
		terms.Asset, terms.Amount = o.money(m.asset, m.amount)
		terms.From = o.orSender(from)
		return terms
	})
}

// addExpiryFlags adds --expires-in and --expiry for the named object.
func addExpiryFlags(c *cobra.Command, object string, in *secondsFlag, at *string) {
	c.Flags().Var(in, "expires-in", "time until the "+object+" expires, such as 72h or 7d")
	c.Flags().StringVar(at, "expiry", "", "expiry `TIME`, such as 2027-01-31T12:00:00Z, "+
		"or a date, which means the end of that day (UTC); alternative to --expires-in")
}

// expiry parses --expires-in and --expiry. Exactly one of them must be given.
func expiry(in time.Duration, at string) (ledger.UnixTime, error) {
	switch {
	case (in == 0) == (at == ""):
		return 0, exitError(exitUsage, errors.New("give either --expires-in or --expiry"), "")
	case in > 0:
		return ledger.UnixTime(time.Now().Add(in).Unix()), nil
	}
	t, err := time.Parse(time.RFC3339, at)
	if day, dayErr := time.Parse(time.DateOnly, at); dayErr == nil {
		t, err = day.AddDate(0, 0, 1), nil // open until the next day begins
	}
	if err == nil && t.Unix() < 0 {
		err = errors.New("must not be before 1970")
	}
	if err != nil {
		return 0, exitError(exitUsage, fmt.Errorf("--expiry: %w", err), "use a time such as 2027-01-31T12:00:00Z, or 2027-01-31 for the end of that day (UTC)")
	}
	return ledger.UnixTime(t.Unix()), nil
}

func newHoldCapture() *cobra.Command {
	c := &cobra.Command{
		Use:     "capture HOLD",
		Short:   "Pay all or part of a hold to its payee",
		Long:    "Pay a hold to its payee. The sender must be the arbiter if the hold has one, and otherwise the payee.",
		Example: "  tally hold capture 0xF911a17e00061977a0C7De94656709B9990C1C2D --amount 40 --reference 'part 1'",
	}
	amount := c.Flags().String("amount", "", "decimal `AMOUNT` to capture; defaults to the remaining amount")
	reference := c.Flags().String("reference", "", referenceUsage)
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		return o.withHold(func(h *wire.OpenHold) ledger.Operation {
			op := &ledger.CaptureHold{Hold: h.Hold, Amount: h.Amount, Reference: *reference}
			if *amount != "" {
				_, op.Amount = o.money(h.Asset.String(), *amount)
			}
			return op
		})
	})
}

func newHoldRelease() *cobra.Command {
	return sendCommand(&cobra.Command{
		Use:   "release HOLD",
		Short: "Return a hold's remaining amount to the payer",
		Long: "End a hold and return the remaining amount to the payer. " +
			"The sender must be the payee, the arbiter, or the issuer. " +
			"The issuer can release a hold only if the asset has the clawback flag. The payer cannot release a hold.",
		Example: "  tally hold release 0xF911a17e00061977a0C7De94656709B9990C1C2D",
	}, func(o *operationBuilder) ledger.Operation {
		return o.withHold(func(h *wire.OpenHold) ledger.Operation { return &ledger.ReleaseHold{Hold: h.Hold} })
	})
}

// withHold builds an operation on the hold in the first argument. It returns nil if there is no such hold.
func (o *operationBuilder) withHold(build func(*wire.OpenHold) ledger.Operation) ledger.Operation {
	id := o.address(o.arguments[0])
	if !o.connected() {
		return nil
	}
	h, notOpen := findHold(o.ctx, o.node, id)
	if notOpen == nil {
		return build(h)
	}
	o.err = notOpen
	o.rebuild = func() ledger.Operation {
		defer func() { o.err = notOpen }()
		o.err = nil
		if op := build(lastCaptured(o.ctx, o.node, id)); o.err == nil &&
			ledger.CheckBody(o.node.Network(), &ledger.Body{Sender: o.from.Address, Op: op}) == ledger.Applied {
			return op
		}
		return nil
	}
	return nil
}

// lastCaptured returns a hold with the asset and amount of its last capture. Both are zero if the node shows no capture.
func lastCaptured(ctx context.Context, node *client.Client, id crypto.Address) *wire.OpenHold {
	page, err := node.History(ctx, wire.Subject{Account: &id}, wire.Page{})
	if err != nil {
		return &wire.OpenHold{Hold: id}
	}
	for _, item := range page.Items {
		if item.Receipt == nil {
			continue
		}
		for _, e := range slices.Backward(item.Receipt.Events) {
			if e.Type.Captures() && e.Other == id {
				return &wire.OpenHold{Hold: id, Asset: e.Asset, Amount: e.Amount}
			}
		}
	}
	return &wire.OpenHold{Hold: id}
}

// findHold returns an open hold. If the hold has ended, the error says when and how it ended.
func findHold(ctx context.Context, node *client.Client, id crypto.Address) (*wire.OpenHold, error) {
	h, err := node.Hold(ctx, id)
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Name != client.NameNotFound {
		return h, err
	}
	// The first page of history is enough, because the event that ended a hold is the hold's newest event. Reading
	// all pages could be slow if id is actually an account's address.
	page, historyErr := node.History(ctx, wire.Subject{Account: &id}, wire.Page{})
	if client.IsNotPermitted(historyErr) {
		return nil, exitError(exitNotFound, fmt.Errorf("hold %s was not found", id), "the API key sees only the holds of its own accounts")
	}
	if historyErr != nil {
		return nil, err
	}
	for _, item := range page.Items {
		events := item.Events
		if item.Receipt != nil {
			events = item.Receipt.Events
		}
		if end := holdEndText(events, id); end != "" {
			return nil, exitError(exitNotFound, fmt.Errorf("hold %s ended at %s: %s", id, describe.UTC(item.BlockTime), end),
				"`tally account history` with the hold's address shows its history")
		}
	}
	return nil, err
}

// holdEndText describes the last capture or release of a hold, or returns "" if there is none.
func holdEndText(events []wire.Event, id crypto.Address) string {
	for _, e := range slices.Backward(events) {
		switch {
		case e.Other != id:
		case e.Type.Captures():
			return "it was captured"
		case e.Type == ledger.EventHoldReleased && ledger.HoldEnd(e.Number) == ledger.HoldExpired:
			return "it expired, and the remainder was returned to the payer"
		case e.Type == ledger.EventHoldReleased:
			return "it was released, and the remainder was returned to the payer"
		}
	}
	return ""
}

func newHoldShow() *cobra.Command {
	c := &cobra.Command{
		Use:     "show HOLD",
		Short:   "Show a hold and its remaining amount",
		Example: "  tally hold show 0xF911a17e00061977a0C7De94656709B9990C1C2D",
	}
	return queryCommand(c, parseAddress, func(ctx context.Context, node *client.Client, hold crypto.Address) error {
		h, err := findHold(ctx, node, hold)
		if err != nil {
			return err
		}
		return show(c, h, holdText(clearsign.Online(ctx, node), h))
	})
}

func holdText(d clearsign.Describer, h *wire.OpenHold) string {
	text := fmt.Sprintf("hold      %s\nfrom      %s\nto        %s\narbiter   %s\nremaining %s\nexpiry    %s\n",
		h.Hold, h.From, h.To, cmp.Or(textOf(h.Arbiter), "none"), d.Money(h.Amount, h.Asset), describe.UTC(h.Expiry))
	if h.Committed {
		text += "committed yes: the payer's bank keeps reserves for the capture\n"
	} else if d.IsDeposit(h.Asset) {
		text += "committed no: if the payee chooses another bank, a capture needs uncommitted reserves\n"
	}
	if time.Now().Unix() >= int64(h.Expiry) { // the ledger releases the hold when the block time reaches its expiry
		text += "state     expired: the remainder returns to the payer in one of the next blocks\n"
	}
	if h.Reference != "" {
		text += fmt.Sprintf("reference %s\n", safetext.Quote(h.Reference))
	}
	return text
}
