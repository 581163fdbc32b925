package api

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
)

// csvWithin bounds how long a client may take for a page of an export.
const csvWithin = 30 * time.Second

// statementColumns are the columns of an export.
var statementColumns = []string{
	"time", "height", "index", "type", "in", "out", "set aside", "set free", "counterparty", "reference", "available", "held", "transaction",
	"memo", "as of height",
}

// StatementFileParams choose a statement and its form.
type StatementFileParams struct {
	StatementParams
	Spreadsheet bool `query:"spreadsheet" doc:"For a spreadsheet: with a byte-order mark, by which it knows UTF-8, and an apostrophe before references and memos that it would turn into numbers or dates; its last line is the closing balance, or the balance so far where the period is not over"`
}

// statementCSV writes a whole statement, page by page as the index gives it, so that
// its length costs no memory.
func (s *server) statementCSV(ctx context.Context, in *StatementFileParams) (*huma.StreamResponse, error) {
	f, err := s.statementFilter(ctx, in.StatementParams)
	if err != nil {
		return nil, err
	}
	page := query.Page{Limit: query.MaxLimit, Ascending: true}
	first, err := s.q.Statement(ctx, f, page)
	if err != nil {
		return nil, err
	}
	return &huma.StreamResponse{Body: func(c huma.Context) {
		ctx := c.Context() // the first page's read transaction has ended; the cursor keeps its height
		c.SetHeader("Content-Type", "text/csv; charset=utf-8; header=present")
		c.SetHeader("Content-Disposition", fmt.Sprintf(`attachment; filename="statement-%s-%s%s.csv"`, first.Account, first.Symbol, periodName(first)))
		c.SetHeader("Cache-Control", "no-store")
		c.SetHeader(HeightHeader, strconv.FormatUint(first.AsOf.Height, 10))
		_, w := humago.Unwrap(c)
		e := export{control: http.NewResponseController(w), out: csv.NewWriter(c.BodyWriter()), text: harmless}
		if in.Spreadsheet {
			e.text, e.closing = literal, true
			io.WriteString(c.BodyWriter(), "\ufeff")
		}
		if err := s.writeStatement(ctx, e, f, first); err != nil && ctx.Err() == nil {
			// The status is sent: only a broken connection says that it is not all.
			s.log.Error("explorer: a statement broke off", "err", err)
			panic(http.ErrAbortHandler)
		}
	}}, nil
}

// periodName is a statement's period in the name of its file. One that is not over ends
// with the newest block, so that the file is not taken for the whole.
func periodName(s *query.Statement) (name string) {
	if s.From > 0 {
		name = "-from-" + fileTime(s.From, s.From)
	}
	switch {
	case s.Over():
		name += "-to-" + fileTime(s.To-1, s.To)
	case s.To > 0:
		name += "-to-" + fileTime(s.Newest, s.Newest)
	}
	return name
}

// fileTime is a time in the name of a file: the day alone where edge is the edge of one.
func fileTime(at, edge uint64) string {
	text := rfc3339(at)
	if day, _, ok := strings.Cut(text, "T"); ok && edge%uint64(Day) == 0 {
		return day
	}
	return strings.ReplaceAll(text, ":", "") // which Windows has in no name
}

// export is an answer in CSV.
type export struct {
	control *http.ResponseController
	out     *csv.Writer
	text    func(string) string // how it writes what others wrote
	closing bool                // a last line has the balance behind them; programs take each line behind the first for a movement
}

func (s *server) writeStatement(ctx context.Context, e export, f query.StatementFilter, part *query.Statement) error {
	out := e.out
	out.UseCRLF = true // RFC 4180
	out.Write(statementColumns)
	write := func(row []string) {
		row[len(row)-1] = strconv.FormatUint(part.AsOf.Height, 10)
		out.Write(row)
	}
	write(balanceRow("opening balance", part.Opening.Time, part.Opening, part.Decimals))
	for {
		for i := range part.Items {
			write(statementRow(&part.Items[i], part.Decimals, e.text))
		}
		if part.Next == nil && e.closing {
			write(closingRow(part))
		}
		out.Flush()
		if err := out.Error(); err != nil || part.Next == nil {
			return err
		}
		e.control.SetWriteDeadline(time.Now().Add(csvWithin)) // not every writer has one
		var err error
		if part, err = s.q.Statement(ctx, f, query.Page{Limit: query.MaxLimit, Ascending: true, Cursor: *part.Next}); err != nil {
			return err
		}
	}
}

// balanceRow is the line before or behind the movements.
func balanceRow(name string, at uint64, b query.BalancePoint, decimals uint8) []string {
	row := make([]string, len(statementColumns))
	row[0], row[3] = rfc3339(at), name
	row[10], row[11] = describe.PlainDecimal(b.Available, decimals), describe.PlainDecimal(b.Held, decimals)
	return row
}

// closingRow is the line behind the movements: of a period that is over, the balance at
// its last second, and otherwise the one that the newest block left.
func closingRow(s *query.Statement) []string {
	if s.Over() {
		return balanceRow("closing balance", s.To-1, s.Closing, s.Decimals)
	}
	return balanceRow("balance so far", s.Newest, s.Closing, s.Decimals)
}

// statementRow is a line of an export. Amounts stand in the column that says which
// way they went, so that none has a sign.
func statementRow(l *query.StatementLine, decimals uint8, text func(string) string) []string {
	row := make([]string, len(statementColumns))
	row[0], row[1], row[3] = rfc3339(l.Time), strconv.FormatUint(l.Height, 10), l.Type
	if l.Index != nil {
		row[2] = strconv.FormatUint(uint64(*l.Index), 10)
	}
	// What another takes of a hold is set free and goes out, so that the columns add up to
	// what is available, and to what is held.
	for _, column := range map[string][]int{"in": {4}, "out": {5}, "hold": {6}, "unhold": {7}, "heldOut": {5, 7}}[l.Side] {
		row[column] = describe.PlainDecimal(l.Amount, decimals)
	}
	if l.Counterparty != nil {
		row[8] = l.Counterparty.String()
	}
	row[9], row[13] = text(l.Reference), text(l.Memo)
	row[10], row[11] = describe.PlainDecimal(l.Available, decimals), describe.PlainDecimal(l.Held, decimals)
	if l.Hash != nil {
		row[12] = l.Hash.String()
	}
	return row
}

// harmless is a text that no spreadsheet takes for a formula: those that begin one
// get an apostrophe, which spreadsheets take for "this is text".
func harmless(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r\n|%＝＋－＠", []rune(text)[0]) {
		return "'" + text
	}
	return text
}

// These are texts of which a spreadsheet makes a number, a date, a time or a truth: of
// 0001234 it would leave 1234, and 3-4 would be a day in April.
var (
	numeric = regexp.MustCompile(`(?i)^[\d\s.,:/%()$€£+-]*\d[\d\s.,:/%()$€£+-]*((e[+-]?\d+|[ap]m?)\s*)?$`)
	monthly = regexp.MustCompile(`(?i)^[\d\s.,/-]*(jan|feb|m[aä]r|apr|ma[iy]|jun|jul|aug|sep|o[ck]t|nov|de[cz])[a-zä]*[\s.,/-]*\d[\d\s.,/-]*$|^\d[\d\s.,/-]*(jan|feb|m[aä]r|apr|ma[iy]|jun|jul|aug|sep|o[ck]t|nov|de[cz])[a-zä]*$`)
	truth   = regexp.MustCompile(`(?i)^\s*(true|false|wahr|falsch)\s*$`)
)

// literal is a text that a spreadsheet shows as it was written.
func literal(text string) string {
	if numeric.MatchString(text) || monthly.MatchString(text) || truth.MatchString(text) {
		return "'" + text
	}
	return harmless(text)
}

func rfc3339(seconds uint64) string {
	const latest = 253402300799 // the end of year 9999
	if seconds > latest {
		return strconv.FormatUint(seconds, 10)
	}
	return time.Unix(int64(seconds), 0).UTC().Format(time.RFC3339)
}
