package web

import (
	"fmt"
	"net/http"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// statementFilter chooses a statement; to is the last second of its period.
func statementFilter(account, asset crypto.Address, from, to *ledger.UnixTime) query.StatementFilter {
	f := query.StatementFilter{Account: account, Asset: asset, From: from}
	if to != nil {
		next := *to + 1
		f.To = &next
	}
	return f
}

// exportPath is where a statement is in CSV, for spreadsheets.
func exportPath(f query.StatementFilter) string {
	pairs := []string{"asset", f.Asset.String(), "spreadsheet", "true"}
	if f.From != nil {
		pairs = append(pairs, "from", fmt.Sprint(*f.From))
	}
	if f.To != nil {
		pairs = append(pairs, "to", fmt.Sprint(*f.To))
	}
	return withQuery(api.Prefix+"/accounts/"+f.Account.String()+"/statement.csv", pairs...)
}

// sheetRows is how many movements stand on a page that is made to be printed.
const sheetRows = query.MaxLimit

type statementData struct {
	*query.Statement
	Name  string // of the asset
	Made  uint64 // when, for paper
	Begin string // of the period, in words
	End   string
	Pager pager
	CSV   string
}

// statement is a statement as a bank prints it: whole, and the oldest first.
func (s *site) statement(r *http.Request) (*view, error) {
	address, err := addressIn(r, "account")
	if err != nil {
		return nil, err
	}
	p := parametersOf(r)
	from, to := p.period()
	name, page := p.text("asset", 42), p.page()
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
	page.Limit, page.Ascending = sheetRows, true
	f := statementFilter(address, asset.Asset, from, to)
	d := &statementData{Name: asset.Name, Made: uint64(time.Now().Unix()), Begin: "the beginning", End: "the block stated below", CSV: exportPath(f)}
	if d.Statement, err = s.q.Statement(r.Context(), f, page); err != nil {
		return nil, err
	}
	if from != nil {
		d.Begin = describe.UTC(uint64(*from))
	}
	if to != nil {
		d.End = describe.UTC(uint64(*to))
	}
	d.Pager = pagerOf(r, d.Next, d.AsOf)
	return &view{name: "statement", Title: "Statement of " + asset.Symbol, Nav: "accounts", Data: d}, nil
}
