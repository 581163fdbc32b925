package ledger

import "github.com/tallystick/tallystick/crypto"

// From ProtocolGrowthLimit, each member has a daily budget of net new state records, and the accounts without a
// sponsor share one more. The tables count their own records, so the budget covers every kind of record.
//
// A transaction's records are charged to its sender's member, and the records that it deletes are credited to that
// member. Holds and allowances are the exception, because another party or their expiry often ends them: they are
// refunded to the member that paid for them.

// The limits on state growth. They are consensus rules.
const (
	GrowthPeriod      = 24 * 3600 // seconds; the budgets renew when the block time reaches a multiple of this
	MaxDailyProposals = 256       // per member; proposals have a separate limit because they are large and permanent

	reserveDivisor = 10 // each reserve is this fraction of maxNewRecords, rounded up
)

// Growth is what one member has used of its budgets on one day.
type Growth struct {
	Day       uint64 // the block time divided by GrowthPeriod
	Records   uint64 // net new records; deletions do not take it below 0
	Captures  uint64 // balances that captures created from their reserve, because Records was at its limit
	Freezes   uint64 // holder records that freezes created from their reserve, for the same reason
	Proposals uint64
}

func (g *Growth) fields(v *visitor) {
	v.uint("day", &g.Day)
	v.uint("records", &g.Records)
	v.uint("captures", &g.Captures)
	v.uint("freezes", &g.Freezes)
	v.uint("proposals", &g.Proposals)
}

func decodeGrowth(value []byte) (Growth, error) { return decodeRecord[Growth]("growth", value) }

// at returns the usage as a block with the given time sees it. An unused budget does not carry over.
func (g Growth) at(time UnixTime) Growth {
	if day := uint64(time / GrowthPeriod); g.Day < day {
		return Growth{Day: day}
	}
	return g
}

// Renews returns the block time at which the budgets renew.
func (g Growth) Renews() UnixTime { return UnixTime(g.Day+1) * GrowthPeriod }

// ReadGrowth reads a member's usage from committed state, as a block with the given time sees it. The zero address
// selects the accounts without a sponsor. Nothing is counted before ProtocolGrowthLimit.
func ReadGrowth(r Reader, member crypto.Address, time UnixTime) (Growth, error) {
	g, _, err := readRecord(r, KeyGrowth(member), decodeGrowth)
	return g.at(time), err
}

// reserveFor returns the counter of the reserve that op may use, or nil if there is none.
func (g *Growth) reserveFor(op Operation) *uint64 {
	switch o := op.(type) {
	case *CaptureHold:
		return &g.Captures
	case *Settle:
		if len(o.Captures) == o.legs() {
			return &g.Captures
		}
	case *FreezeHolder, *FreezeBalance:
		return &g.Freezes
	}
	return nil
}

// refund is a number of deleted records that are credited to the member that paid for them.
type refund struct {
	member  crypto.Address
	records int64
}

// applyWithinBudget applies a transaction's operation, and then charges its records to the sender's member.
func (s *state) applyWithinBudget(b *Body, member crypto.Address) Code {
	before := s.netRecords()
	if code := b.Op.apply(s, b); code != Applied {
		return code
	}
	added := s.netRecords() - before
	for _, r := range s.refunds {
		added += r.records
	}
	s.payRefunds()
	code := Applied
	switch b.Op.Kind() {
	case KindPropose, KindProposeRecovery:
		code = s.countProposal(member)
	case KindCastVote, KindWithdrawProposal, KindCancelRecovery, KindRotateValidatorKey, KindSetNodes, KindSetKeys:
		// MaxMembers bounds the records that votes add, and keyRotationCooldown bounds those of key rotations.
	default:
		code = s.chargeRecords(member, added, b.Op)
	}
	if code == Applied {
		s.reportRefunds()
		s.reportGrowth(member, added)
	}
	return code
}

// netRecords returns the number of records that the block has added so far, minus those that it has deleted.
func (s *state) netRecords() (n int64) {
	for _, t := range s.used {
		n += t.netRecords()
	}
	return n
}

// chargeRecords charges records to a member's budget or, if they do not fit, to the operation's reserve. A negative
// number is a credit, which always succeeds.
func (s *state) chargeRecords(member crypto.Address, records int64, op Operation) Code {
	if records == 0 || s.protocol() < ProtocolGrowthLimit {
		return Applied
	}
	c, limit := s.growthTable.get(s, member), s.growthLimitTable.get(s, single{}).value.records
	g := c.value.at(s.time)
	switch reserve := g.reserveFor(op); {
	case records < 0 && g.Records == 0:
		return Applied
	case records < 0:
		g.Records -= min(g.Records, uint64(-records))
	case g.Records+uint64(records) <= limit:
		g.Records += uint64(records)
	case reserve != nil && *reserve+uint64(records) <= (limit+reserveDivisor-1)/reserveDivisor:
		*reserve += uint64(records)
	default:
		return CodeGrowthLimit
	}
	s.growthTable.set(c, g)
	return Applied
}

// countProposal counts a new proposal towards its member's daily limit.
func (s *state) countProposal(member crypto.Address) Code {
	if s.protocol() < ProtocolGrowthLimit {
		return Applied
	}
	c := s.growthTable.get(s, member)
	g := c.value.at(s.time)
	if g.Proposals >= MaxDailyProposals {
		return CodeProposalLimit
	}
	g.Proposals++
	s.growthTable.set(c, g)
	return Applied
}

// payRefunds credits the pending refunds to their members' budgets.
func (s *state) payRefunds() {
	for _, r := range s.refunds {
		s.chargeRecords(r.member, -r.records, nil)
	}
}

// reportRefunds moves the pending refunds to BlockResult.Growth, once they can no longer be rolled back.
func (s *state) reportRefunds() {
	for _, r := range s.refunds {
		s.reportGrowth(r.member, -r.records)
	}
	s.refunds = s.refunds[:0]
}

func (s *state) reportGrowth(member crypto.Address, records int64) {
	if records == 0 {
		return
	}
	if s.growth == nil {
		s.growth = map[crypto.Address]int64{}
	}
	s.growth[member] += records
}

// The numbers of records that a hold and an allowance consist of.
const (
	holdRecords      = 2 // the hold and its scheduled expiry
	allowanceRecords = 3 // the allowance, its slot and its scheduled expiry
)

// sponsor returns the member that sponsors an account, or the zero address.
func (s *state) sponsor(account crypto.Address) crypto.Address {
	return s.account(account).value.Member
}

// noteHoldSponsor records which member pays for a new hold, unless it is the payer's member.
func (s *state) noteHoldSponsor(id, sender, payer crypto.Address) {
	switch member := s.sponsor(sender); {
	case member == s.sponsor(payer):
	case s.protocol() >= ProtocolGrowthLimit:
		s.holdSponsorTable.set(s.holdSponsorTable.get(s, id), member)
	default:
		// Earlier versions cannot store the member, so BlockResult.Growth counts the hold for the payer's member.
		s.refunds = append(s.refunds, refund{s.sponsor(payer), -holdRecords})
	}
}

// refundHold refunds the records of a hold that has ended. If its capture has deleted the payer's balance, the
// payer's member is refunded for that too, because some members fund an account separately for each hold.
func (s *state) refundHold(id crypto.Address, h *Hold) {
	if !s.balance(h.From, h.Asset).present {
		s.refunds = append(s.refunds, refund{s.sponsor(h.From), 1})
	}
	r := refund{s.sponsor(h.From), holdRecords}
	if s.protocol() >= ProtocolGrowthLimit {
		if c := s.holdSponsorTable.get(s, id); c.present {
			r = refund{c.value, holdRecords + 1}
			s.holdSponsorTable.remove(c)
		}
	}
	s.refunds = append(s.refunds, r)
}

// refundAllowance refunds the records of an allowance that has ended.
func (s *state) refundAllowance(owner crypto.Address) {
	s.refunds = append(s.refunds, refund{s.sponsor(owner), allowanceRecords})
}
