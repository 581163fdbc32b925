package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

const (
	homePayments   = 8  // rows of the table of payments
	homeRows       = 5  // rows of the tables of transactions and blocks
	homeValidators = 25 // rows of the table of validators
	homeMinutes    = 60 // the span of the throughput chart

	// If the chain's age and block count are both below these limits, the throughput chart is computed from
	// individual blocks instead of the stored statistics.
	youngMinutes = 15
	youngBlocks  = 1000
	homeBlocks   = 60 // the span of the block interval chart
)

// homeData is the home page's content.
type homeData struct {
	Payments     *query.List[query.Movement]
	Blocks       []query.Block
	Transactions []query.Transaction
	Totals       *query.Totals
	Validators   *query.Validators
	Throughput   *Chart
	Intervals    *Chart
	Health       health
	Recoveries   []query.PendingRecovery
}

// FirstValidators returns the validators that the page lists.
func (d *homeData) FirstValidators() *query.Validators {
	return &query.Validators{Items: d.Validators.Items[:min(homeValidators, len(d.Validators.Items))]}
}

// health summarizes the network's state in one sentence.
type health struct {
	Class   string // good, fair or bad
	Summary string
}

func (s *site) home(r *http.Request) (*view, error) {
	ctx := r.Context()
	status, err := s.q.Status(ctx)
	if err != nil {
		return nil, err
	}
	blocks, blocksErr := s.q.Blocks(ctx, query.BlockFilter{}, query.Page{Limit: homeBlocks})
	transactions, transactionsErr := s.q.Transactions(ctx, query.TransactionFilter{}, query.Page{Limit: homeRows})
	payments, paymentsErr := s.latestPayments(ctx, nil, homePayments)
	totals, totalsErr := s.q.Totals(ctx)
	validators, validatorsErr := s.q.Validators(ctx)
	recoveries, recoveriesErr := s.q.Recoveries(ctx)
	throughput, err := s.throughput(ctx, status)
	if err := cmp.Or(blocksErr, transactionsErr, paymentsErr, totalsErr, validatorsErr, recoveriesErr, err); err != nil {
		return nil, err
	}
	d := &homeData{
		Payments: payments, Transactions: transactions.Items, Blocks: blocks.Items[:min(homeRows, len(blocks.Items))],
		Totals: totals, Validators: validators, Recoveries: recoveries, Throughput: throughput,
		Intervals: intervalChart(blocks.Items), Health: healthOf(status, blocks.Items, validators, time.Now()),
	}
	return &view{name: "home", Title: status.NetworkID + " explorer", Nav: "home", Live: true, Data: d}, nil
}

// latestPayments returns up to n of the newest payments, of one account or, if account is nil, of all accounts. It
// reads only recent movements, which is cheaper than query.Reader.Payments with its totals.
func (s *site) latestPayments(ctx context.Context, account *crypto.Address, n int) (*query.List[query.Movement], error) {
	const recent = 50
	list, err := s.q.Movements(ctx, query.MovementFilter{Account: account}, query.Page{Limit: recent})
	if err != nil {
		return nil, err
	}
	list.Items = slices.DeleteFunc(list.Items, func(m query.Movement) bool {
		return !isPayment(m) || account == nil && m.Settled != nil // the payment that it settles is listed
	})
	list.Items = list.Items[:min(n, len(list.Items))]
	return list, nil
}

func isPayment(m query.Movement) bool {
	return m.Type != ledger.EventHoldCreated.Name() && m.Type != ledger.EventHoldReleased.Name()
}

// site.throughput draws a chart of the transactions in each recent minute, including empty minutes. A new chain
// would have only a few bars, so its chart uses ten-second periods instead.
func (s *site) throughput(ctx context.Context, status *query.Status) (*Chart, error) {
	const minute = 60
	newest := status.BlockTime
	startTime, err := s.startTime(ctx)
	if err != nil {
		return nil, err
	}
	if newest-min(newest, startTime) < youngMinutes*minute && status.Height <= youngBlocks {
		return s.youngThroughput(ctx, startTime)
	}
	end := newest / minute * minute
	from := max(end-min(end, (homeMinutes-1)*minute), startTime/minute*minute)
	list, err := s.q.Statistics(ctx, query.StatisticsFilter{Period: query.Minute, From: (*ledger.UnixTime)(&from)})
	if err != nil {
		return nil, err
	}
	minutes := make([]query.Statistic, (end-from)/minute+1)
	for _, m := range list {
		if m.Start <= end {
			minutes[(m.Start-from)/minute] = m
		}
	}
	return countChart("Transactions per minute", from, minute, minutes, true, fmt.Sprintf("in the last %d minutes", len(minutes)), "one minute"), nil
}

// countChart draws the transactions in consecutive periods of equal length. If `blocks` is true, tooltips
// include the block count. In the chart's summary, the text `since` describes the whole span, and the text
// `each` describes one period.
func countChart(title string, from, seconds uint64, periods []query.Statistic, blocks bool, since, each string) *Chart {
	var values []value
	var top, sum uint64
	for i, p := range periods {
		top, sum = max(top, p.Transactions), sum+p.Transactions
		label := describe.UTC(from+uint64(i)*seconds) + ": " + describe.Count(p.Transactions, "transaction", "transactions")
		if blocks {
			label += " in " + describe.Count(p.Blocks, "block", "blocks")
		}
		values = append(values, value{float64(p.Transactions), label})
	}
	return &Chart{
		SVG: bars(values), Title: title, Top: count(top), Left: fmt.Sprint(from), Right: fmt.Sprint(from + uint64(len(periods)-1)*seconds), Times: true,
		Now:     count(periods[max(0, len(periods)-2)].Transactions), // the newest period is incomplete
		Summary: fmt.Sprintf("%s %s, at most %s in %s", describe.Count(sum, "transaction", "transactions"), since, count(top), each),
	}
}

// startTime returns the time of block 1, or 0 if that block is not indexed.
func (s *site) startTime(ctx context.Context) (uint64, error) {
	first, err := s.q.Block(ctx, 1)
	if errors.Is(err, query.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return first.Time, nil
}

// youngThroughput charts the transactions in a chain's first minutes.
func (s *site) youngThroughput(ctx context.Context, startTime uint64) (*Chart, error) {
	const title, step = "Transactions per 10 seconds", 10
	list, err := s.q.Blocks(ctx, query.BlockFilter{}, query.Page{Limit: youngBlocks})
	if err != nil {
		return nil, err
	}
	if len(list.Items) == 0 {
		return &Chart{Title: title}, nil
	}
	from, end := startTime/step*step, list.Items[0].Time/step*step
	if end < from || end-from > youngMinutes*60 {
		return &Chart{Title: title}, nil // the block times are inconsistent
	}
	periods := make([]query.Statistic, (end-from)/step+1)
	for _, b := range list.Items {
		if b.Time >= from {
			periods[(b.Time-from)/step].Transactions += b.Transactions
		}
	}
	return countChart(title, from, step, periods, false, "since genesis", "ten seconds"), nil
}

// intervalsOf returns the times between blocks in milliseconds. It skips block 1, which has the
// genesis time.
func intervalsOf(blocks []query.Block) (list []uint64) {
	for _, b := range blocks {
		if b.Height >= 2 {
			list = append(list, b.IntervalMs)
		}
	}
	return list
}

// intervalChart draws the times between blocks, which must be sorted newest first.
func intervalChart(blocks []query.Block) *Chart {
	var values []value
	top, sum := 0.0, 0.0
	for _, b := range slices.Backward(blocks) {
		if b.Height < 2 {
			continue // block 1 has the genesis time
		}
		ms := float64(b.IntervalMs)
		top, sum = max(top, ms), sum+ms
		values = append(values, value{ms, fmt.Sprintf("block %s: %s", count(b.Height), seconds(ms))})
	}
	if len(values) < 2 {
		return &Chart{Title: "Time between blocks"}
	}
	return &Chart{
		SVG: line(values, false), Title: "Time between blocks", Top: seconds(top), Now: seconds(values[len(values)-1].y),
		Left: "block " + count(blocks[0].Height-uint64(len(values))+1), Right: "block " + count(blocks[0].Height),
		Summary: fmt.Sprintf("The average interval was %s over the last %d blocks, and the longest was %s",
			seconds(sum/float64(len(values))), len(values), seconds(top)),
	}
}

// heartbeat is the default block interval of an idle network.
const heartbeat = 10 * time.Second

// stallThreshold returns the block age at which the network counts as halted: three heartbeats, as in a node's
// health check. If the median block interval is longer than the default heartbeat, the median is used instead.
func stallThreshold(blocks []query.Block) time.Duration {
	intervals := intervalsOf(blocks)
	if len(intervals) == 0 {
		return 3 * heartbeat
	}
	slices.Sort(intervals) // use the median, so that one long outage has no effect
	return 3 * max(heartbeat, time.Duration(intervals[len(intervals)/2])*time.Millisecond)
}

// healthOf summarizes the network's state.
func healthOf(status *query.Status, blocks []query.Block, v *query.Validators, now time.Time) health {
	signing := 0
	var power uint64
	for _, x := range v.Items {
		if x.DownSince == nil {
			signing++
			power += x.Power
		}
	}
	age := now.Sub(time.Unix(int64(status.BlockTime), 0))
	switch {
	case status.Differences > 0:
		return health{"bad", "The index differs from the node's proven state. Do not rely on these pages until this is resolved."}
	case status.Error != "":
		return health{"bad", "The index has stopped, so new transactions do not appear here."}
	case age >= stallThreshold(blocks) && !status.Behind:
		return health{
			"bad",
			"There has been no new block for " + describe.Lasting(uint64(age/time.Second)) +
				". Either the network or this explorer's node has stopped.",
		}
	case status.Behind:
		return health{"fair", "The index is " + describe.Count(status.Lag, "block", "blocks") + " behind its node and is catching up."}
	case len(v.Items) == 0:
		return health{"good", "The network has started. No validator votes are indexed yet."}
	}
	summary := fmt.Sprintf("%d of %d validators are signing%s.", signing, len(v.Items), averageBlockTime(blocks))
	switch {
	case power*3 <= v.TotalPower*2:
		return health{"bad", "The network is at risk: " + summary}
	case signing < len(v.Items):
		return health{"fair", "The network is degraded: " + summary}
	}
	return health{"good", "The network is healthy: " + summary}
}

// averageBlockTime returns a clause for the health summary, or "" if no interval is known.
func averageBlockTime(blocks []query.Block) string {
	intervals := intervalsOf(blocks)
	if len(intervals) == 0 {
		return ""
	}
	var sum uint64
	for _, ms := range intervals {
		sum += ms
	}
	return ", and the average block time is " + seconds(sum/uint64(len(intervals)))
}
