package api

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
)

var paymentColumns = append([]string{
	"payment id", "time", "type", "amount", "asset", "payer", "payee", "reference", "hold reference", "hold", "transaction", "as of height",
	"payer name", "payee name",
}, conversionColumns...)

// conversionColumns are empty except in a converted payment, or the transfer of reserves that settles it.
var conversionColumns = []string{"paid asset", "received asset", "settled payment id", "settled payer", "settled payee"}

func conversionCells(c *query.Conversion, s *query.Settled, text func(string) string) []string {
	switch {
	case c != nil:
		return []string{text(c.Paid.Symbol), text(c.Received.Symbol), "", "", ""}
	case s != nil:
		return []string{"", "", s.ID, s.Payer.String(), s.Payee.String()}
	}
	return make([]string, len(conversionColumns))
}

// paymentsCSV streams all matching payments page by page, so that its memory use is constant.
func (s *server) paymentsCSV(ctx context.Context, in *struct {
	PaymentParams
	LastBlockParam
	Spreadsheet bool `query:"spreadsheet" doc:"Format the file for spreadsheets. The file then starts with a UTF-8 byte-order mark, and references that a spreadsheet would convert to numbers or dates are prefixed with an apostrophe"`
}) (*huma.StreamResponse, error) {
	p := s.parser(ctx)
	page := in.firstPage(p)
	f := in.filter(p)
	p.requireClosed(f.To, startsQuarterHour) // a CSV file cannot be marked as provisional
	if p.err != nil {
		return nil, p.err
	}
	part, err := s.q.Payments(ctx, f, page)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("payments-at-block-%d.csv", part.AsOf.Height)
	return s.download(name, csvType, part.AsOf, func(ctx context.Context, w io.Writer) error {
		out, text := newCSV(w, in.Spreadsheet, paymentColumns)
		for {
			for _, m := range part.Items {
				out.Write(paymentRow(ctx, m, p.zone, part.AsOf, text)) // out.Error reports a failure
			}
			if out.Flush(); out.Error() != nil || part.Next == nil {
				return out.Error()
			}
			page.Cursor = *part.Next
			if part, err = s.q.Payments(ctx, f, page); err != nil {
				return err
			}
		}
	}), nil
}

func paymentRow(ctx context.Context, m query.Movement, zone Zone, at query.AsOf, text func(string) string) []string {
	return append([]string{
		m.ID, zone.rfc3339(m.Time), m.Type, describe.PlainDecimal(m.Amount, m.Decimals), text(m.Symbol),
		OrEmpty(m.From), OrEmpty(m.To), text(m.ShownReference()), text(m.HoldReference), OrEmpty(m.Hold), OrEmpty(m.Hash),
		strconv.FormatUint(at.Height, 10), text(NameOf(ctx, m.From)), text(NameOf(ctx, m.To)),
	}, conversionCells(m.Conversion, m.Settled, text)...)
}

// OrEmpty formats an optional value, or returns "" for nil.
func OrEmpty[T any](v *T) string {
	if v == nil {
		return ""
	}
	return fmt.Sprint(*v)
}
