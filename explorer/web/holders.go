package web

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// holderRows is the number of holders per page.
const holderRows = 100

type holdersData struct {
	*query.HolderList
	Zone       api.Zone
	At, Height string // as typed
	RecordTime uint64 // the last second of At
	Pager      pager
	CSV        string
}

// holders lists an asset's holders: now, at a date or time (`at`), or after a block (`height`).
func (s *site) holders(r *http.Request) (*view, error) {
	asset, err := s.findAsset(r, r.PathValue("asset"))
	if err != nil {
		return nil, err
	}
	p := parametersOf(r, "at", "day", "time", "height", "timeZone", "cursor")
	d := &holdersData{Zone: p.zone(), Height: p.text("height", 20)}
	for _, name := range []string{"at", "day", "time"} { // day and time are the API's parameters
		text := p.text(name, 40)
		if text != "" && d.At != "" {
			p.fail(name, "enter only one record date")
		}
		d.At = cmp.Or(d.At, text)
	}
	page := p.page()
	page.Limit = fitted(r.Context(), holderRows)
	var at query.Moment
	if _, at.Time = p.seconds(d.Zone, "at", d.At); d.At != "" && d.Height != "" {
		p.fail("height", "enter either a record date or a block, not both")
	}
	if at.Height = optional(p, "height", 20, parseNumber[ledger.Height]); p.err != nil {
		return nil, p.err
	}
	if d.HolderList, err = s.q.HoldersAt(r.Context(), asset.Asset, at, page); err != nil {
		return nil, err
	}
	moment := []string{"height", fmt.Sprint(d.AsOf.Height)}
	if at.Time != nil {
		d.RecordTime = uint64(*at.Time)
	}
	if at.Time != nil && !d.AsOf.Provisional { // a final list has its record date in the file's name
		moment = []string{"time", api.FormatTime(at.Time), "timeZone", d.Zone.String()}
	}
	d.CSV = withQuery(api.Prefix+"/assets/"+asset.Symbol+"/holders.csv", append(moment, "spreadsheet", "true")...)
	d.Pager = pagerOf(r, d.Next, d.AsOf)
	return &view{name: "holders", Title: "Holders of " + asset.Symbol, Nav: "assets", Data: d}, nil
}
