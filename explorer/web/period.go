package web

import (
	"net/http"
	"time"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/ledger"
)

// zonedPeriod is a period in a time zone, and the data of the "periodfields" template.
type zonedPeriod struct {
	Zone        api.Zone
	From, To    string           // as typed, or the dates of the chosen preset
	First, Last *ledger.UnixTime // inclusive; nil if the period is open at that end
}

// parameters.zone parses the `timeZone` parameter, which defaults to UTC.
func (p *parameters) zone() api.Zone {
	z, err := api.ParseZone(p.text("timeZone", 64))
	if err != nil {
		p.fail("timeZone", err.Error())
	}
	return z
}

// parameters.seconds returns the first and last second of a date or time, or nil if the text is empty.
func (p *parameters) seconds(z api.Zone, name, text string) (first, last *ledger.UnixTime) {
	if text == "" {
		return nil, nil
	}
	if start, end, ok := z.ParseDay(text); ok {
		return &start, new(end - 1)
	}
	t, err := z.ParseTime(text)
	if err != nil {
		p.fail(name, err.Error())
		return nil, nil
	}
	return &t, &t
}

// parameters.zonedPeriod parses `period`, `from`, `to` and `timeZone`. A form submits all four, so a preset replaces
// the dates. The form then shows the preset's dates instead of its name, so that the user can edit them.
func (p *parameters) zonedPeriod() zonedPeriod {
	z := zonedPeriod{Zone: p.zone(), From: p.text("from", 40), To: p.text("to", 40)}
	if preset := p.text("period", 40); preset != "" {
		var err error
		if z.From, z.To, err = z.Zone.Preset(preset, time.Now()); err != nil {
			p.fail("period", err.Error())
		}
	}
	z.First, _ = p.seconds(z.Zone, "from", z.From)
	_, z.Last = p.seconds(z.Zone, "to", z.To)
	p.checkOrder(z.First, z.Last)
	return z
}

// fixed returns r with its preset replaced by dates. Links to further pages then keep the period after midnight.
func (z zonedPeriod) fixed(r *http.Request) *http.Request {
	values := r.URL.Query()
	if values.Get("period") == "" {
		return r
	}
	values.Del("period")
	values.Set("from", z.From)
	values.Set("to", z.To)
	r = r.Clone(r.Context())
	r.URL.RawQuery = values.Encode()
	return r
}

// end returns the second after the period, or nil if the period is open-ended.
func (z zonedPeriod) end() *ledger.UnixTime {
	if z.Last == nil {
		return nil
	}
	return new(*z.Last + 1)
}

// Presets returns the choices of the period field.
func (zonedPeriod) Presets() []string { return api.Presets }
