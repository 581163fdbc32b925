package ledger

import "slices"

// ParameterMaxNewRecords names the parameter that limits each member's net new records per day, from
// ProtocolGrowthLimit. It has a separate state record, because the encoding of Params cannot change.
const ParameterMaxNewRecords = "maxNewRecords"

// DefaultMaxNewRecords is the value of that parameter when ProtocolGrowthLimit is activated. It covers a million new
// customers with an account, a balance and an issuer's approval each, and leaves a million records for open holds.
const DefaultMaxNewRecords = 4_000_000

// MaxNewRecordsParameter returns that parameter with the given value and its allowed range.
func MaxNewRecordsParameter(value uint64) Parameter {
	return Parameter{Name: ParameterMaxNewRecords, Value: value, Least: 1, Most: 1_000_000_000}
}

// AllParameterNames lists the parameters that setParameter can change under the latest protocol version.
func AllParameterNames() []string { return append(ParameterNames(), ParameterMaxNewRecords) }

// growthLimit is the record at KeyMaxNewRecords.
type growthLimit struct{ records uint64 }

func (l *growthLimit) fields(v *visitor) {
	v.uint("records", &l.records)
	p := MaxNewRecordsParameter(l.records)
	v.refuse(p.Value < p.Least || p.Value > p.Most, CodeInvalidField)
}

func (l growthLimit) event() Event {
	return Event{Type: EventParameterChanged, Name: ParameterMaxNewRecords, Number: l.records}
}

func decodeGrowthLimit(value []byte) (growthLimit, error) {
	return decodeRecord[growthLimit](KeyMaxNewRecords, value)
}

// ReadMaxNewRecords reads that parameter from committed state. It returns 0 before ProtocolGrowthLimit.
func ReadMaxNewRecords(r Reader) (uint64, error) {
	limit, _, err := readRecord(r, []byte(KeyMaxNewRecords), decodeGrowthLimit)
	return limit.records, err
}

// setMaxNewRecords performs the same checks as SetParameterAction.perform.
func (s *state) setMaxNewRecords(records uint64) Code {
	c, limit := s.growthLimitTable.get(s, single{}), growthLimit{records}
	switch {
	case c.value == limit:
		return CodeNoChange
	case faultOf(&limit) != Applied:
		return CodeParameterRange
	}
	s.growthLimitTable.set(c, limit)
	s.emit(limit.event())
	return Applied
}

// proposesMaxNewRecords reports whether op is a proposal to set maxNewRecords.
func proposesMaxNewRecords(op Operation) bool {
	p, ok := op.(*Propose)
	return ok && slices.ContainsFunc(p.Actions, func(a Action) bool {
		set, ok := a.(*SetParameterAction)
		return ok && set.Name == ParameterMaxNewRecords
	})
}
