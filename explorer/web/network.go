package web

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
)

type networkData struct {
	Status      *query.Status
	Totals      *query.Totals
	Parameters  *query.Parameters
	Differences *query.List[query.Difference]
	Charts      []*Chart
	Period      string
}

// network renders the network page: statistics, governance parameters and the index status.
func (s *site) network(r *http.Request) (*view, error) {
	p := parametersOf(r, "period")
	period := cmp.Or(p.choice("period", query.Minute, query.Hour, query.Day), query.Minute)
	if p.err != nil {
		return nil, p.err
	}
	const limit = 120 // periods per chart
	ctx := r.Context()
	status, statusErr := s.q.Status(ctx)
	totals, totalsErr := s.q.Totals(ctx)
	parameters, parametersErr := s.q.Parameters(ctx, query.Moment{})
	differences, differencesErr := s.q.Differences(ctx, firstRows(ctx, rows))
	statistics, err := s.q.Statistics(ctx, query.StatisticsFilter{Period: period, Newest: limit})
	if err := cmp.Or(statusErr, totalsErr, parametersErr, differencesErr, err); err != nil {
		return nil, err
	}
	d := &networkData{status, totals, parameters, differences, statisticsCharts(statistics), period}
	return &view{name: "network", Title: "Network", Nav: "network", Data: d}, nil
}

// statisticsCharts draws one chart for each statistic.
func statisticsCharts(list []query.Statistic) (charts []*Chart) {
	for _, c := range []struct {
		title string
		of    func(query.Statistic) (float64, string)
	}{
		{"Transactions", func(s query.Statistic) (float64, string) {
			return float64(s.Transactions), describe.Count(s.Transactions, "transaction", "transactions")
		}},
		{"Transfers", func(s query.Statistic) (float64, string) {
			return float64(s.Transfers), describe.Count(s.Transfers, "transfer", "transfers")
		}},
		{"Average time between blocks", func(s query.Statistic) (float64, string) { return s.IntervalMs, seconds(s.IntervalMs) }},
		{"Average block size", func(s query.Statistic) (float64, string) {
			return s.MeanSizeBytes, humanize.IBytes(uint64(s.MeanSizeBytes))
		}},
	} {
		chart := &Chart{Title: c.title, Times: true}
		var values []value
		maximum := "" // the highest value with its unit
		for _, s := range list {
			y, label := c.of(s)
			values = append(values, value{y, describe.UTC(s.Start) + ": " + label})
			if y >= highest(values) || chart.Top == "" {
				chart.Top, maximum = axisLabel(label), label
			}
			chart.Now = label
		}
		if len(values) > 0 {
			chart.SVG = bars(values)
			chart.Left, chart.Right = fmt.Sprint(list[0].Start), fmt.Sprint(list[len(list)-1].Start)
			chart.Summary = fmt.Sprintf("%s: maximum %s, latest %s", c.title, maximum, chart.Now)
		}
		charts = append(charts, chart)
	}
	return charts
}

// axisLabel removes the noun from a count, because the chart's title already has it.
func axisLabel(label string) string {
	number, unit, _ := strings.Cut(label, " ")
	if strings.HasPrefix(unit, "trans") {
		return number
	}
	return label
}
