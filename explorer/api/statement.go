package api

import (
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// StatementParams select a statement.
type StatementParams struct {
	AccountParam
	ZonedPeriodParams
	Asset string `query:"asset" required:"true" maxLength:"42" example:"USD" doc:"The asset's address or symbol"`
}

func (in StatementParams) filter(p *parser) query.StatementFilter {
	from, to := in.bounds(p)
	return query.StatementFilter{Account: in.address, Asset: p.asset(in.Asset), From: from, To: to}
}

// bounds returns the period of a statement, whose end is exclusive.
func (in ZonedPeriodParams) bounds(p *parser) (from, to *ledger.UnixTime) {
	from, to = in.times(p)
	p.requireClosed(to, startsQuarterHour)
	// A statement's end is exclusive, and block times are whole seconds, so an end at 23:59:59.999 includes that second.
	if to != nil && (in.To == "" || hasFraction(in.To)) {
		*to++
	}
	if from != nil && hasFraction(in.From) { // the previous statement can end at the same time
		*from++
	}
	return from, to
}

// startsQuarterHour reports whether a time can be midnight in some zone. A program that sends Unix seconds, or a time
// with an offset, has no reason to name its zone.
func startsQuarterHour(seconds uint64) bool { return seconds%(15*60) == 0 }

func (s *server) statement(ctx context.Context, in *struct {
	StatementParams
	OrderedParams
}) (*response[query.Statement], error) {
	p := s.parser(ctx)
	f := in.filter(p)
	f.SumUpTo = query.MaxSummedLines
	return list(p, s.q.Statement, f, in.page())
}

// statementFile is a statement to export.
type statementFile struct {
	*query.Statement // the first page, oldest first
	filter           query.StatementFilter
	zone             Zone
}

func (s *server) statementFile(ctx context.Context, in StatementParams, last LastBlockParam) (statementFile, error) {
	p := s.parser(ctx)
	page := last.firstPage(p)
	f := in.filter(p)
	if p.err != nil {
		return statementFile{}, p.err
	}
	first, err := s.q.Statement(ctx, f, page)
	return statementFile{first, f, p.zone}, err
}

// statementFile.name returns the file's name without an extension. If the period is unfinished, the name uses the
// newest block's time as the end, so that the file is not mistaken for a complete statement.
func (f statementFile) name() string {
	name := fmt.Sprintf("statement-%s-%s", f.Account, f.Symbol)
	if f.From > 0 {
		name += "-from-" + f.zone.fileTime(f.From, f.From)
	}
	switch {
	case f.Over():
		name += "-to-" + f.zone.fileTime(f.To-1, f.To)
	case f.To > 0:
		name += "-to-" + f.zone.fileTime(f.Newest, f.Newest)
	}
	return name
}

// statementLines yields all lines of a statement.
type statementLines = iter.Seq2[*query.StatementLine, error]

// statementColumns are the columns of a CSV statement. New columns must be added at the end.
var statementColumns = slices.Concat([]string{
	"time", "height", "index", "type", "in", "out", "set aside", "set free", "counterparty", "reference", "available", "held", "transaction",
	"memo", "as of height", "entry id", "payment id", "asset", "counterparty name",
}, conversionColumns, []string{"balance"})

func (s *server) statementCSV(ctx context.Context, in *struct {
	StatementParams
	LastBlockParam
	Spreadsheet bool `query:"spreadsheet" doc:"Format the file for spreadsheets. The file then starts with a UTF-8 byte-order mark and ends with the closing balance (or the balance so far, if the period has not ended). References and memos that a spreadsheet would convert to numbers or dates are prefixed with an apostrophe"`
}) (*huma.StreamResponse, error) {
	f, err := s.statementFile(ctx, in.StatementParams, in.LastBlockParam)
	if err != nil {
		return nil, err
	}
	return s.download(f.name()+".csv", csvType, f.AsOf, func(ctx context.Context, w io.Writer) error {
		return f.writeCSV(ctx, w, in.Spreadsheet, s.q.StatementLines(ctx, f.filter, f.Statement))
	}), nil
}

func (f statementFile) writeCSV(ctx context.Context, w io.Writer, spreadsheet bool, lines statementLines) error {
	out, text := newCSV(w, spreadsheet, statementColumns)
	out.Write(f.balanceRow("opening balance", f.From, f.Opening, text))
	for line, err := range lines {
		if err != nil {
			return err
		}
		if err := out.Write(f.movementRow(ctx, line, text)); err != nil {
			return err
		}
	}
	switch {
	case !spreadsheet: // importers would read a closing row as a movement
	case f.Over():
		out.Write(f.balanceRow("closing balance", f.To-1, f.Closing, text))
	default:
		out.Write(f.balanceRow("balance so far", f.Newest, f.Closing, text))
	}
	out.Flush()
	return out.Error()
}

// balanceRow returns a row with the columns that every row has.
func (f statementFile) balanceRow(kind string, at uint64, b query.BalancePoint, text func(string) string) []string {
	row := make([]string, len(statementColumns))
	row[0], row[3] = f.zone.rfc3339(at), kind
	row[10], row[11] = describe.PlainDecimal(b.Available, f.Decimals), describe.PlainDecimal(b.Held, f.Decimals)
	row[14], row[17] = strconv.FormatUint(f.AsOf.Height, 10), text(f.Symbol)
	balance, _ := b.Available.Add(b.Held) // the parts of one balance cannot overflow
	row[slices.Index(statementColumns, "balance")] = describe.PlainDecimal(balance, f.Decimals)
	return row
}

// amountColumns maps a line's side to the columns of its amount. A captured amount appears in both the released
// and the paid-out column, so that the columns add up to the available and held balances.
var amountColumns = map[string][]int{"in": {4}, "out": {5}, "hold": {6}, "unhold": {7}, "heldOut": {5, 7}}

// movementRow returns the row of one movement. Amounts are unsigned; the column gives the direction.
func (f statementFile) movementRow(ctx context.Context, l *query.StatementLine, text func(string) string) []string {
	row := f.balanceRow(l.Type, l.Time, query.BalancePoint{Available: l.Available, Held: l.Held}, text)
	row[1] = strconv.FormatUint(l.Height, 10)
	if l.Index != nil {
		row[2] = strconv.FormatUint(uint64(*l.Index), 10)
	}
	for _, column := range amountColumns[l.Side] {
		row[column] = describe.PlainDecimal(l.Amount, f.Decimals)
	}
	row[8] = OrEmpty(l.Counterparty)
	row[12] = OrEmpty(l.Hash)
	row[18] = text(NameOf(ctx, l.Counterparty))
	row[9] = text(l.ShownReference())
	row[13] = text(l.Memo)
	row[15] = l.EntryID
	row[16] = l.ID
	copy(row[19:], conversionCells(l.Conversion, l.Settled, text))
	return row
}
