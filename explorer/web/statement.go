package web

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
)

// statementView is a page of a statement, and the data of the templates in _statement.html.
type statementView struct {
	*query.Statement
	Period zonedPeriod
	Pager  pager
	filter query.StatementFilter
}

// cardSummedLines limits the lines that an account's page adds up. It is lower than the limit of the full
// statement, because the page's default period is the account's whole history.
const cardSummedLines = 10_000

func (s *site) readStatement(r *http.Request, account, asset crypto.Address, period zonedPeriod, page query.Page, sumUpTo int) (*statementView, error) {
	f := query.StatementFilter{Account: account, Asset: asset, From: period.First, To: period.end(), SumUpTo: sumUpTo}
	statement, err := s.q.Statement(r.Context(), f, page)
	return &statementView{Statement: statement, Period: period, filter: f}, err
}

// Sheet returns the path of the printable statement.
func (v *statementView) Sheet() string {
	return withQuery("/accounts/"+v.Account.String()+"/statement",
		"asset", v.Symbol, "from", v.Period.From, "to", v.Period.To, "timeZone", v.Period.Zone.String())
}

// ExportPath returns the path of a download, without parameters.
func (v *statementView) ExportPath(extension string) string {
	return api.Prefix + "/accounts/" + v.Account.String() + "/statement." + extension
}

// ExportParams returns the parameters that select this statement in the API, up to the block that the page shows.
func (v *statementView) ExportParams() map[string]string {
	params := map[string]string{"asset": v.Symbol, "timeZone": v.Period.Zone.String(), "height": fmt.Sprint(v.AsOf.Height)}
	if v.filter.From != nil {
		params["from"] = api.FormatTime(v.filter.From)
	}
	if v.filter.To != nil {
		params["to"] = api.FormatTime(v.filter.To)
	}
	return params
}

// Export returns the link to a download. `options` are further parameters, as pairs of name and value.
func (v *statementView) Export(extension string, options ...string) string {
	for name, value := range v.ExportParams() {
		options = append(options, name, value)
	}
	return withQuery(v.ExportPath(extension), options...)
}

// Begun reports whether the period has an opening balance yet, which camt.053 requires.
func (v *statementView) Begun() bool { return v.From <= v.Newest }

// NeedsCurrency reports whether the user must choose the currency of camt.053, because the asset is not in a currency with
// at least the asset's decimals.
func (v *statementView) NeedsCurrency() bool {
	return currency.Decimals(v.Currency()) < int(v.Decimals)
}

// statementSheet is a printable statement. It reads its lines while it is sent, so its memory use is constant.
type statementSheet struct {
	*statementView
	Name      string // the asset's name
	Operator  string // optional
	Holder    string // the account's name; empty if there is none that the user may see
	Generated uint64 // the time of printing
	Complete  bool   // set after the last line has been yielded
	Corrupt   string // the explanation, if the lines ended early because the index is corrupt
	lines     iter.Seq2[*query.StatementLine, error]
	log       *slog.Logger
}

// Lines yields all lines, oldest first. If a query fails, it stops and leaves Complete false.
func (d *statementSheet) Lines() iter.Seq[*query.StatementLine] {
	return func(yield func(*query.StatementLine) bool) {
		for line, err := range d.lines {
			if err != nil {
				d.log.Warn("explorer: a printable statement is incomplete", "err", err)
				if errors.Is(err, query.ErrCorrupt) {
					d.Corrupt = query.ErrCorrupt.Error()
				}
				return
			}
			if !yield(line) {
				return
			}
		}
		d.Complete = true
	}
}

// Paged reports whether the statement has other pages.
func (v *statementView) Paged() bool { return v.Pager.First != "" || v.Pager.Next != "" }

// sheetRows is the number of lines per page of a full statement.
const sheetRows = 200

// statement renders a bank-style statement for printing: one page of it, or all of it as an export.
func (s *site) statement(r *http.Request) (*view, error) {
	address, err := addressIn(r, "account")
	if err != nil {
		return nil, err
	}
	p := parametersOf(r, "asset", "period", "from", "to", "timeZone", "complete", "height", "cursor")
	period := p.zonedPeriod()
	name := p.text("asset", 42)
	page := p.page()
	page.Limit, page.Ascending = fitted(r.Context(), sheetRows), true
	page.Height = cmp.Or(optional(p, "height", 20, parseNumber[ledger.Height]), page.Height)
	if p.choice("complete", "1") != "" {
		page.Limit, page.Cursor = query.MaxLimit, ""
	}
	if p.err != nil {
		return nil, p.err
	}
	asset, err := s.findAsset(r, name)
	if err != nil {
		return nil, err
	}
	if _, err := s.q.Account(r.Context(), address, query.Moment{}); err != nil {
		return nil, err
	}
	v, err := s.readStatement(r, address, asset.Asset, period, page, query.MaxSummedLines)
	if err != nil {
		return nil, err
	}
	if !isComplete(r) {
		v.Pager = pagerOf(period.fixed(r), v.Next, v.AsOf)
		v.Next = nil // StatementLines stops after this page
	}
	d := &statementSheet{statementView: v, Name: asset.Name, Generated: uint64(time.Now().Unix()), log: s.log,
		Operator: s.operator, Holder: api.NameOf(r.Context(), &address), lines: s.q.StatementLines(r.Context(), v.filter, v.Statement)}
	return &view{name: "statement", Title: asset.Symbol + " statement", Nav: "accounts", Data: d, streamed: isComplete(r)}, nil
}

// MaxLines returns the number of lines above which a statement cannot be printed.
func (*statementSheet) MaxLines() int { return query.MaxSummedLines }
