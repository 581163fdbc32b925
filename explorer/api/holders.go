package api

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// RecordDateParams select a moment in a time zone.
type RecordDateParams struct {
	Day    string `query:"day" maxLength:"10" example:"2026-01-31" doc:"The record date: the end of this day. Use only one of 'day', 'time' and 'height'"`
	Time   string `query:"time" maxLength:"40" doc:"The record time, inclusive: Unix seconds or an RFC 3339 time. A date without a time is rejected; use 'day' for the end of a day"`
	Height string `query:"height" pattern:"^[0-9]{1,16}$" doc:"Return the state after this block"`
	ZoneParam
}

func (in RecordDateParams) moment(p *parser) query.Moment {
	p.useZone(in.ZoneParam)
	if in.Height != "" && in.Day+in.Time != "" {
		p.fail("height", in.Height, "cannot be combined with day or time")
	}
	return MomentParams{Height: in.Height, Time: in.Time, Day: in.Day}.moment(p)
}

func (s *server) holders(ctx context.Context, in *struct {
	AssetParam
	RecordDateParams
	PageParams
}) (*response[query.HolderList], error) {
	p := s.parser(ctx)
	at := in.moment(p)
	if p.err != nil {
		return nil, p.err
	}
	return current(s.q.HoldersAt(ctx, in.address, at, in.page()))
}

func (s *server) holdersCSV(ctx context.Context, in *struct {
	AssetParam
	RecordDateParams
	Spreadsheet bool `query:"spreadsheet" doc:"Format the file for spreadsheets: start with a UTF-8 byte-order mark, and end with the supply"`
}) (*huma.StreamResponse, error) {
	p := s.parser(ctx)
	at := in.moment(p)
	p.requireClosed(at.Time, startsQuarterHour) // a CSV file cannot be marked as provisional
	if p.err != nil {
		return nil, p.err
	}
	if at == (query.Moment{}) { // a cursor for current holders can expire, but a cursor for a height cannot
		newest, err := s.q.AsOf(ctx)
		if err != nil {
			return nil, err
		}
		at.Height = new(ledger.Height(newest.Height))
	}
	first, err := s.q.HoldersAt(ctx, in.address, at, query.Page{Limit: query.MaxLimit})
	if err != nil {
		return nil, err
	}
	// If the record date has not passed, the name must not claim it.
	name := fmt.Sprintf("holders-%s-at-block-%d.csv", first.Symbol, first.AsOf.Height)
	if at.Time != nil && !first.AsOf.Provisional {
		name = fmt.Sprintf("holders-%s-at-%s.csv", first.Symbol, p.zone.fileTime(uint64(*at.Time), uint64(*at.Time)+1))
	}
	return s.download(name, csvType, first.AsOf, func(ctx context.Context, w io.Writer) error {
		return s.writeHolders(ctx, w, in.Spreadsheet, at, first)
	}), nil
}

var holderColumns = []string{"account", "member", "available", "held", "total", "frozen", "frozen amount", "asset", "as of height", "name"}

// writeHolders writes the given page and all later pages. It fails if the holders do not add up to the supply.
func (s *server) writeHolders(ctx context.Context, w io.Writer, spreadsheet bool, at query.Moment, part *query.HolderList) (err error) {
	out, text := newCSV(w, spreadsheet, holderColumns)
	symbol, height := text(part.Symbol), strconv.FormatUint(part.AsOf.Height, 10)
	decimal := func(a ledger.Amount) string { return describe.PlainDecimal(a, part.Decimals) }
	var sum ledger.Amount
	for {
		for _, h := range part.Items {
			sum, _ = sum.Add(h.Total) // the comparison below detects an overflow
			if err := out.Write([]string{h.Account.String(), OrEmpty(h.Member), decimal(h.Available), decimal(h.Held), decimal(h.Total),
				strconv.FormatBool(h.Frozen), decimal(h.FrozenAmount), symbol, height, text(NameOf(ctx, &h.Account))}); err != nil {
				return err
			}
		}
		if part.Next == nil {
			break
		}
		if part, err = s.q.HoldersAt(ctx, part.Asset, at, query.Page{Limit: query.MaxLimit, Cursor: *part.Next}); err != nil {
			return err
		}
	}
	if sum != part.Supply {
		return fmt.Errorf("the holders add up to %s, but the supply is %s: reindex with --from 0", sum, part.Supply)
	}
	if spreadsheet {
		out.Write([]string{"supply", "", "", "", decimal(sum), "", "", symbol, height, ""})
	}
	out.Flush()
	return out.Error()
}
