package query

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// UptimeDays is the period that uptime and outages cover. The period ends at the newest indexed block.
const UptimeDays = 90

// Availability summarizes a validator's outages over the last UptimeDays. It covers every consensus key of the
// validator's member, but only the time for which one of those keys was in the validator set.
type Availability struct {
	Uptime          float64 `json:"uptime" doc:"The share of the observed time that was not part of an outage; 1 if no time was observed"`
	ObservedSeconds uint64  `json:"observedSeconds" doc:"The time in the validator set, excluding halts"`
	DownSeconds     uint64  `json:"downSeconds" doc:"The part of the observed time that was part of an outage"`
	UnknownSeconds  uint64  `json:"unknownSeconds" doc:"The time in the validator set during halts, which is neither uptime nor downtime"`
	Outages         uint64  `json:"outages" doc:"The number of outages"`
	DownSince       *uint64 `json:"downSince" doc:"The start of the ongoing outage; null if there is none as of the newest indexed block"`
}

// Percent formats the uptime for display. It rounds down, so that only a validator without downtime shows 100%.
func (a Availability) Percent() string {
	switch {
	case a.ObservedSeconds == 0:
		return "unknown"
	case a.Uptime == 1:
		return "100%"
	}
	return fmt.Sprintf("%.2f%%", math.Floor(a.Uptime*10_000)/100)
}

// ValidatorUptime is the availability of a current or former validator.
type ValidatorUptime struct {
	Stamp
	ConsensusAddress wire.Bytes      `json:"consensusAddress"`
	Member           *crypto.Address `json:"member"` // null on a network without members
	Name             string          `json:"name"`
	Availability
}

// Outage is an outage of one validator, or a halt of the whole network. store.PeriodKind defines both.
type Outage struct {
	Kind             string          `json:"kind" enum:"validator,halt" doc:"One validator was down, or the network was halted and the state of every validator is unknown"`
	ConsensusAddress *wire.Bytes     `json:"consensusAddress" doc:"Null for a halt"`
	Member           *crypto.Address `json:"member"`
	Name             string          `json:"name"`
	Status           string          `json:"status" enum:"ongoing,recovered,left" doc:"'left' means that the key was replaced or removed from the validator set before it voted again"`
	Start            uint64          `json:"start"`
	End              *uint64         `json:"end" doc:"Null if the outage is ongoing"`
	StartHeight      uint64          `json:"startHeight" doc:"The first block that the validator missed, or the last block committed before the halt"`
	EndHeight        *uint64         `json:"endHeight" doc:"The first block committed after the outage or halt"`
	DownSeconds      uint64          `json:"downSeconds" doc:"The length so far, excluding halts; 0 for a halt"`
	UnknownSeconds   uint64          `json:"unknownSeconds" doc:"The time for which the network was halted between start and end"`
}

// uptimePeriod is the period that uptime covers, as block times and as results of store.ClockAt.
type uptimePeriod struct{ fromMs, toMs, fromClock, toClock int64 }

func (q *reading) uptimePeriod() (p uptimePeriod) {
	q.find("the newest block", "SELECT time_ms FROM blocks ORDER BY height DESC LIMIT 1", nil, &p.toMs)
	p.fromMs = p.toMs - UptimeDays*86_400_000
	p.fromClock, p.toClock = q.clockAt(p.fromMs), q.clockAt(p.toMs)
	return p
}

func (q *reading) clockAt(ms int64) int64 {
	clock, err := store.ClockAt(q.ctx, q.v, ms)
	q.fail(err)
	return clock
}

// keysOf returns a consensus address together with all other addresses of its member.
func (q *reading) keysOf(consensus []byte) []any {
	keys := []any{consensus}
	var key []byte
	for range q.rows("validator keys",
		"SELECT k.address FROM validator_keys own "+
			"JOIN validator_keys k ON k.member = own.member AND k.address <> own.address WHERE own.address = ?",
		[]any{consensus}, &key) {
		keys = append(keys, key)
	}
	return keys
}

// requireValidator fails with ErrNotFound unless a key belongs to a member or was ever in the validator set.
func (q *reading) requireValidator(consensus []byte) (member *crypto.Address, name string) {
	if member, name = q.memberOf(consensus); member == nil {
		q.row("validator", "SELECT 1 FROM validator_periods WHERE kind = ? AND validator = ? LIMIT 1", []any{int64(store.PeriodTerm), consensus}, new(int))
	}
	return member, name
}

// periodSums holds the totals of a validator's periods of one kind, within the uptime period.
type periodSums struct {
	count       uint64
	ms, clockMs int64   // the length with and without halts
	ongoing     *uint64 // the start of the ongoing period, in seconds
}

func (q *reading) sumPeriods(kind store.PeriodKind, keys []any, p uptimePeriod) (s periodSums) {
	q.find("uptime", `SELECT count(*),
		CAST(coalesce(sum(coalesce(end_ms, ?) - CASE WHEN start_ms > ? THEN start_ms ELSE ? END), 0) AS BIGINT),
		CAST(coalesce(sum(coalesce(end_clock, ?) - CASE WHEN start_clock > ? THEN start_clock ELSE ? END), 0) AS BIGINT),
		max(CASE WHEN end_ms IS NULL THEN start_ms / 1000 END)
		FROM validator_periods WHERE (end_ms IS NULL OR end_ms > ?) AND kind = ? AND validator IN (`+store.Marks(len(keys))+")",
		slices.Concat([]any{p.toMs, p.fromMs, p.fromMs, p.toClock, p.fromClock, p.fromClock, p.fromMs, int64(kind)}, keys),
		&s.count, &s.ms, &s.clockMs, &s.ongoing)
	return s
}

func (q *reading) availability(consensus []byte, p uptimePeriod) Availability {
	keys := q.keysOf(consensus)
	terms, outages := q.sumPeriods(store.PeriodTerm, keys, p), q.sumPeriods(store.PeriodOutage, keys, p)
	a := Availability{
		Uptime: 1, ObservedSeconds: uint64(terms.clockMs / 1000), DownSeconds: uint64(outages.clockMs / 1000),
		UnknownSeconds: uint64((terms.ms - terms.clockMs) / 1000), Outages: outages.count, DownSince: outages.ongoing,
	}
	if terms.clockMs > 0 {
		a.Uptime = float64(terms.clockMs-outages.clockMs) / float64(terms.clockMs)
	}
	return a
}

// Uptime returns the availability of a current or former validator.
func (r *Reader) Uptime(ctx context.Context, validator ledger.ConsensusAddress) (*ValidatorUptime, error) {
	return view(ctx, r, func(q *reading) *ValidatorUptime {
		out := &ValidatorUptime{ConsensusAddress: validator[:]}
		out.Member, out.Name = q.requireValidator(validator[:])
		out.Availability = q.availability(validator[:], q.uptimePeriod())
		return out
	})
}

// Outages lists the outages and halts that overlap the last UptimeDays, latest start first. If validator is not
// nil, the list has only the outages of its member's keys, and the halts while one of those keys was in the
// validator set.
func (r *Reader) Outages(ctx context.Context, validator *ledger.ConsensusAddress, p Page) (*List[Outage], error) {
	return view(ctx, r, func(q *reading) *List[Outage] {
		period := q.uptimePeriod()
		l := &list{
			letter: 'O', what: "outages", from: "validator_periods p", numbers: []string{"start_height"}, texts: []string{"validator"}, span: everything,
			where: "kind <> ? AND (end_ms IS NULL OR end_ms > ?)", args: []any{int64(store.PeriodTerm), period.fromMs},
			columns: "d.kind, d.validator, m.member, coalesce(m.name, ''), d.start_height, d.end_height, " +
				"d.key_left, d.start_ms, d.end_ms, d.start_clock, d.end_clock",
			joins: "LEFT JOIN validator_keys k ON k.address = d.validator LEFT JOIN members m ON m.member = k.member",
		}
		if validator != nil {
			q.requireValidator(validator[:])
			keys := q.keysOf(validator[:])
			l.where += ` AND EXISTS (SELECT 1 FROM validator_periods t WHERE (p.kind = ? OR p.validator = t.validator)
				AND t.start_height <= p.start_height AND (t.end_height IS NULL OR t.end_height > p.start_height)
				AND t.kind = ? AND t.validator IN (` + store.Marks(len(keys)) + "))"
			l.args = slices.Concat(l.args, []any{int64(store.PeriodHalt), int64(store.PeriodTerm)}, keys)
		}
		return page(q, l, q.matchCursor(p, validator), period.outage)
	})
}

// outage scans a row of Reader.Outages. An ongoing outage is measured up to the end of the period.
func (p uptimePeriod) outage(scan store.Scanner) (Outage, error) {
	o := Outage{Kind: "halt", Status: "recovered"}
	var kind store.PeriodKind
	var key []byte
	var keyLeft, startMs, startClock int64
	var endMs, endClock *int64
	err := scan(&kind, &key, store.OrNil(&o.Member), &o.Name, &o.StartHeight, &o.EndHeight, &keyLeft, &startMs, &endMs, &startClock, &endClock)
	if kind == store.PeriodOutage {
		o.Kind, o.ConsensusAddress = "validator", new(wire.Bytes(key))
	}
	if endMs == nil || endClock == nil {
		o.Status = "ongoing"
		endMs = &p.toMs
		endClock = &p.toClock
	} else {
		o.End = new(uint64(*endMs / 1000))
	}
	if keyLeft != 0 {
		o.Status = "left"
	}
	downMs := *endClock - startClock
	o.Start = uint64(startMs / 1000)
	o.DownSeconds = uint64(downMs / 1000)
	o.UnknownSeconds = uint64((*endMs - startMs - downMs) / 1000)
	return o, err
}

// UpToDate reports whether the newest indexed block is recent. If it is not, the network may be halted, and the
// current state of the validators is unknown.
func (r *Reader) UpToDate(ctx context.Context) (bool, error) {
	return peek(ctx, r, func(q *reading) bool {
		q.snapshot = &snapshot{v: q.v} // omits the node's height, which is always a few blocks ahead on a busy chain
		return q.upToDate(q.newest())
	})
}
