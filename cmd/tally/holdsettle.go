package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
)

func newHoldSettle() *cobra.Command {
	c := &cobra.Command{
		Use:   "settle",
		Short: "Capture holds, make payments and create holds atomically",
		Long: "Apply captures, then legs, then new holds in one atomic transaction. " +
			"A hold is captured by its arbiter if it has one, and otherwise by its payee.\n\n" +
			"To exchange two assets, use two legs, or two holds with an arbiter. " +
			"Without an arbiter, each payee can capture its hold alone.\n\n" +
			"New holds need --file, which contains the operation in JSON, with amounts in the assets' smallest units:\n\n" +
			`  {"captures": [{"hold": "0x…", "by": "0x…", "amount": "100"}],` + "\n" +
			`   "legs": [{"from": "0x…", "to": "0x…", "asset": "0x…", "amount": "100"}],` + "\n" +
			`   "holds": [{"from": "0x…", "to": "0x…", "asset": "0x…", "amount": "100",` + "\n" +
			`              "expiry": 1800000000}]}` + "\n\n" +
			cosignHelp("Every other account that captures or pays"),
		Example: "  tally hold settle --capture 0xF911… --capture 0x5B21…=40.50\n" +
			"  tally hold settle --leg 0xf39F…:0x7099…:EUR:100 --leg 0x7099…:0xf39F…:GOLD:1.5 --build deal.json\n" +
			"  tally hold settle --file settle.json --build deal.json",
	}
	file := c.Flags().String("file", "", "read the settlement from `FILE`, or - for standard input")
	captures := c.Flags().StringArray("capture", nil, "capture the remainder of `HOLD`, or a decimal amount with HOLD=AMOUNT; can be repeated")
	legs := c.Flags().StringArray("leg", nil, "add a payment `LEG`, written as FROM:TO:ASSET:AMOUNT[:REFERENCE]; can be repeated")
	c.MarkFlagsMutuallyExclusive("file", "capture")
	c.MarkFlagsMutuallyExclusive("file", "leg")
	return sendCommand(c, func(o *operationBuilder) ledger.Operation {
		if *file == "" {
			return o.settlement(*captures, *legs)
		}
		op, err := parseInput(c, *file, "settlement in "+*file, "see `tally hold settle --help` for the format", func(data []byte) (ledger.Operation, error) {
			return parseOperation(`"settle":%s`, "settle", data)
		})
		o.fail(err)
		return op
	})
}

// settlement builds a settlement from the values of --capture and --leg.
func (o *operationBuilder) settlement(captures, legs []string) *ledger.Settle {
	if len(captures)+len(legs) == 0 {
		o.fail(exitError(exitUsage, errors.New("give --capture, --leg or --file"), "run `tally hold settle --help`"))
	}
	op := &ledger.Settle{}
	for _, text := range captures {
		op.Captures = append(op.Captures, o.capture(text))
	}
	for _, text := range legs {
		if o.connected() {
			leg, err := parseLeg(o.ctx, o.node, text)
			o.fail(err)
			op.Legs = append(op.Legs, leg)
		}
	}
	return op
}

// capture reads HOLD[=AMOUNT].
func (o *operationBuilder) capture(text string) ledger.Capture {
	name, amount, partial := strings.Cut(text, "=")
	id := o.address(name)
	if !o.connected() {
		return ledger.Capture{}
	}
	h, err := findHold(o.ctx, o.node, id)
	if err != nil {
		o.fail(err)
		return ledger.Capture{}
	}
	capture := ledger.Capture{Hold: id, By: h.To, Amount: h.Amount}
	if h.Arbiter != nil {
		capture.By = *h.Arbiter
	}
	if partial { // an empty amount is an error, not the remainder
		_, capture.Amount = o.money(h.Asset.String(), amount)
	}
	return capture
}
