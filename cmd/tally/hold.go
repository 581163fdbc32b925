package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newHoldCreate() *cobra.Command {
	c := &cobra.Command{
		Use:   "create",
		Short: "Set an amount aside for a payee",
		Long: "Set an amount of an asset aside for a payee until an expiry, at most 366 days ahead. Then what was not\n" +
			"captured goes back to the payer, also where the asset is paused and nobody could capture. The receipt's\n" +
			"event names the hold. Funds of another account than the sender's need its signature too: with\n" +
			"--also-sign where the key is here, and otherwise by --build and `tally tx sign`.",
		Example: "  tally hold create --to 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --asset USD --amount 100 --expires-in 72h",
	}
	m := moneyFlags{}
	m.add(c)
	to := c.Flags().String("to", "", "the `address` of the payee")
	payer := c.Flags().String("payer", "", "the `address` whose funds they are; left out, the sender's")
	arbiter := c.Flags().String("arbiter", "", "the `address` that captures in place of the payee, and may release")
	in := secondsFlag(0)
	c.Flags().Var(&in, "expires-in", "how long from now the hold lasts, such as 72h or 7d")
	at := c.Flags().String("expiry", "", "in place of that the `time`, such as 2027-01-31T12:00:00Z, or the last day (UTC), all of it")
	required(c, "to", "asset", "amount")
	return sending(c, func(o *offer) ledger.Operation {
		until, err := expiry(time.Duration(in), *at)
		o.fail(err)
		terms := &ledger.CreateHold{Expiry: until, To: o.address(*to), Arbiter: o.optional(*arbiter), Reference: m.reference}
		from := o.party("--payer", *payer)
		terms.Asset, terms.Amount = o.money(m)
		terms.From = o.orSender(from)
		return terms
	})
}

// expiry reads --expires-in and --expiry, of which one is given.
func expiry(in time.Duration, at string) (ledger.UnixTime, error) {
	switch {
	case (in == 0) == (at == ""):
		return 0, fails(exitUsage, errors.New("give either --expires-in or --expiry"), "")
	case in < 0:
		return 0, fails(exitUsage, fmt.Errorf("--expires-in %s: must be above 0", in), "")
	case in > 0:
		return ledger.UnixTime(time.Now().Add(in).Unix()), nil
	}
	t, err := time.Parse(time.RFC3339, at)
	if day, bad := time.Parse(time.DateOnly, at); bad == nil {
		t, err = day.AddDate(0, 0, 1), nil // open until the next day begins
	}
	if err == nil && t.Unix() < 0 {
		err = errors.New("lies before 1970")
	}
	if err != nil {
		return 0, fails(exitUsage, fmt.Errorf("--expiry: %w", err), "write it as 2027-01-31T12:00:00Z, or 2027-01-31 for all of that day (UTC)")
	}
	return ledger.UnixTime(t.Unix()), nil
}

func newHoldCapture() *cobra.Command {
	c := &cobra.Command{
		Use:     "capture HOLD",
		Short:   "Pay a hold, or a part of it, to its payee",
		Long:    "Pay a hold to its payee. The payee sends it, or the arbiter alone where the hold has one.",
		Example: "  tally hold capture 0xF911a17e00061977a0C7De94656709B9990C1C2D --amount 40 --reference 'part 1'",
	}
	amount := c.Flags().String("amount", "", "how much; left out, all that is left")
	reference := c.Flags().String("reference", "", "up to 35 bytes of text for the recipient's books, visible to everybody")
	return sending(c, func(o *offer) ledger.Operation {
		h := o.hold()
		op := &ledger.CaptureHold{Hold: h.Hold, Amount: h.Amount, Reference: *reference}
		if *amount != "" {
			_, op.Amount = o.money(moneyFlags{asset: h.Asset.String(), amount: *amount})
		}
		return op
	})
}

func newHoldRelease() *cobra.Command {
	return sending(&cobra.Command{
		Use:   "release HOLD",
		Short: "Give what is left of a hold back to the payer",
		Long: "End a hold: what is left goes back to the payer. The payee sends it, the arbiter, or the issuer of\n" +
			"an asset with the flag clawback; the payer cannot.",
		Example: "  tally hold release 0xF911a17e00061977a0C7De94656709B9990C1C2D",
	}, func(o *offer) ledger.Operation { return &ledger.ReleaseHold{Hold: o.hold().Hold} })
}

func (o *offer) hold() wire.OpenHold {
	id := o.address(o.arguments[0])
	return ask(o, func(ctx context.Context, node *client.Client) (wire.OpenHold, error) {
		h, err := findHold(ctx, node, id)
		if err != nil {
			return wire.OpenHold{}, err
		}
		return *h, nil
	})
}

// findHold finds a hold that is open. Of one that has ended the error says how.
func findHold(ctx context.Context, node *client.Client, id crypto.Address) (*wire.OpenHold, error) {
	h, err := node.Hold(ctx, id)
	if e, is := errors.AsType[*client.Error](err); !is || e.Name != client.NameNotFound {
		return h, err
	}
	// Its end is the newest that there is of a hold. What is no hold may have a long history.
	page, unread := node.History(ctx, wire.Subject{Account: &id}, wire.Page{})
	if unread != nil {
		return nil, err
	}
	for _, item := range page.Items {
		events := item.Events
		if item.Receipt != nil {
			events = item.Receipt.Events
		}
		if end := howEnded(events, id); end != "" {
			return nil, fails(exitNotFound, fmt.Errorf("the hold %s %s, at %s", id, end, describe.UTC(item.BlockTime)),
				"`tally account history` with the hold's address shows all of it")
		}
	}
	return nil, err
}

// howEnded says what the last event about a hold did to it.
func howEnded(events []wire.Event, id crypto.Address) string {
	for _, e := range slices.Backward(events) {
		switch {
		case e.Other != id:
		case e.Type == ledger.EventHoldCaptured:
			return "was captured"
		case e.Type == ledger.EventHoldReleased && ledger.HoldEnd(e.Number) == ledger.HoldExpired:
			return "has expired, and what was left went back to the payer"
		case e.Type == ledger.EventHoldReleased:
			return "was released: what was left went back to the payer"
		}
	}
	return ""
}

// expired reports whether a hold's time has come by this machine's clock. What is left
// of it goes back with the first block whose own time has reached that.
func expired(h *wire.OpenHold, now time.Time) bool { return now.Unix() >= int64(h.Expiry) }

func newHoldSettle() *cobra.Command {
	c := &cobra.Command{
		Use:   "settle",
		Short: "Capture, pay and set aside together, all or nothing",
		Long: "Apply captures, then legs, then new holds, together or not at all. The file is the operation in\n" +
			"JSON, with amounts in the assets' smallest units:\n\n" +
			`  {"captures": [{"hold": "0x…", "by": "0x…", "amount": "100"}],` + "\n" +
			`   "legs": [{"from": "0x…", "to": "0x…", "asset": "0x…", "amount": "100"}],` + "\n" +
			`   "holds": [{"from": "0x…", "to": "0x…", "asset": "0x…", "amount": "100", "expiry": 1800000000}]}` + "\n\n" +
			"Whoever captures or pays signs: with --also-sign, or by --build and `tally tx sign`.",
		Example: "  tally hold settle --file settle.json --build deal.json",
	}
	file := c.Flags().String("file", "", "the `file` with the settlement, - for standard input")
	required(c, "file")
	return sending(c, func(o *offer) ledger.Operation {
		data, err := readLimited(c, *file)
		if err != nil {
			o.fail(err)
			return nil
		}
		op, err := parseOperation(`"settle":%s`, "settle", data)
		if err != nil {
			o.fail(fails(exitConfig, fmt.Errorf("settlement in %s: %w", *file, err), "see `tally hold settle --help` for its form"))
		}
		return op
	})
}

func newHoldShow() *cobra.Command {
	return showing(&cobra.Command{
		Use:     "show HOLD",
		Short:   "Show a hold and what is left of it",
		Example: "  tally hold show 0xF911a17e00061977a0C7De94656709B9990C1C2D",
	}, parseAddress, func(ctx context.Context, node *client.Client, hold crypto.Address) (any, string, error) {
		h, err := findHold(ctx, node, hold)
		if err != nil {
			return nil, "", err
		}
		return h, holdText(describerOf(ctx, node), h), nil
	})
}

func holdText(d describer, h *wire.OpenHold) string {
	arbiter := "none"
	if h.Arbiter != nil {
		arbiter = h.Arbiter.String()
	}
	text := fmt.Sprintf("hold      %s\nfrom      %s\nto        %s\narbiter   %s\nleft      %s\nexpiry    %s\n",
		h.Hold, h.From, h.To, arbiter, d.money(h.Amount, h.Asset), describe.UTC(h.Expiry))
	if expired(h, time.Now()) {
		text += "state     expired: what is left goes back to the payer with one of the next blocks\n"
	}
	if h.Reference != "" {
		text += fmt.Sprintf("reference %s\n", quoted(h.Reference))
	}
	return text
}
