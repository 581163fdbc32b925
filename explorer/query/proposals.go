package query

import (
	"context"
	"math"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ProposalFilter selects proposals. Its fields are not indexed, so a page can have fewer items than its limit.
type ProposalFilter struct {
	Status   string
	Proposer *crypto.Address
}

// Proposal is a governance proposal with its votes.
type Proposal struct {
	Stamp
	Proposal     uint64                 `json:"proposal"`
	Proposer     crypto.Address         `json:"proposer"`
	ProposerName string                 `json:"proposerName"`
	Status       string                 `json:"status"`
	Actions      ledger.ActionList      `json:"actions"`
	Created      Place                  `json:"created"`
	Due          uint64                 `json:"due"` // expiry time if open; execution time if waiting; otherwise the time it ended
	Delay        uint64                 `json:"delay"`
	Votes        []Vote                 `json:"votes"`
	Tally        wire.Tally             `json:"tally"` // counts currently active members only
	Threshold    wire.ProposalThreshold `json:"threshold"`
	Code         uint32                 `json:"code"`
	Message      string                 `json:"message"`
	FailedAction uint64                 `json:"failedAction"`
}

// Vote is one member's vote.
type Vote struct {
	Member crypto.Address `json:"member"`
	Name   string         `json:"name"`
	Choice string         `json:"choice"` // yes, no or veto
	Cast   Place          `json:"cast"`
}

// Parameters are the settings that members can change by vote.
type Parameters struct {
	Stamp
	Protocol   uint64                    `json:"protocol"`
	Upgrade    *wire.Upgrade             `json:"upgrade"`
	Parameters []wire.Parameter          `json:"parameters"`
	Thresholds []wire.ParameterThreshold `json:"thresholds"`
	Changed    uint64                    `json:"changed"` // height of the last change
}

var proposalStatuses = []ledger.ProposalStatus{ledger.ProposalOpen, ledger.ProposalWaiting, ledger.ProposalExecuted, ledger.ProposalFailed,
	ledger.ProposalRejected, ledger.ProposalExpired, ledger.ProposalVetoed, ledger.ProposalWithdrawn}

// Proposals lists proposals by number.
func (r *Reader) Proposals(ctx context.Context, f ProposalFilter, p Page) (*List[Proposal], error) {
	return view(ctx, r, func(q *reading) *List[Proposal] {
		l := &list{
			letter:  'p',
			what:    "proposals",
			from:    "proposals",
			where:   "1 = 1",
			numbers: []string{"proposal"},
			span:    everything,
			columns: "d.proposal, d.record",
		}
		if f.Status != "" {
			l.only("d.status = ?", int64(status(q, f.Status, proposalStatuses)))
		}
		if f.Proposer != nil {
			l.only("d.proposer = ?", f.Proposer[:])
		}
		rows := page(q, l, q.matchCursor(p, f), scanProposal)
		return &List[Proposal]{rows.Stamp, q.showProposals(rows.Items), rows.Next}
	})
}

// Proposal returns a proposal by number.
func (r *Reader) Proposal(ctx context.Context, id ledger.ProposalID) (*Proposal, error) {
	if uint64(id) > ledger.MaxJSONInteger {
		return nil, ErrNotFound
	}
	return view(ctx, r, func(q *reading) *Proposal {
		p := one(q, "proposal", scanProposal, "SELECT proposal, record FROM proposals WHERE proposal = ?", int64(id))
		return &q.showProposals([]proposal{*p})[0]
	})
}

// proposal is a row of the proposals table.
type proposal struct {
	number uint64
	store.ProposalRecord
}

func scanProposal(scan store.Scanner) (p proposal, err error) {
	err = scan(&p.number, store.Record(&p.ProposalRecord))
	return p, err
}

// showProposals converts rows to proposals, and tallies their votes under the current rules.
func (q *reading) showProposals(list []proposal) []Proposal {
	out := make([]Proposal, len(list))
	if len(list) == 0 {
		return out
	}
	members := map[crypto.Address]*store.MemberRecord{}
	active := uint64(0)
	var member crypto.Address
	var m store.MemberRecord
	for range q.rows("members", "SELECT member, record FROM members", nil, store.Bytes(member[:]), store.Record(&m)) {
		members[member] = new(m)
		if m.Status == ledger.MemberActive {
			active++
		}
	}
	now, _ := versionBefore[store.ParametersRecord](q, store.KindParameters, store.SingleKey, math.MaxInt64)
	var positions []store.Position
	for _, p := range list {
		positions = append(positions, p.Created)
		for _, vote := range p.Votes {
			positions = append(positions, vote.Cast)
		}
	}
	at := q.places(positions...)
	if q.err != nil {
		return out // tallying needs the parameters
	}
	for i := range list {
		out[i].Proposal = list[i].number
		out[i].show(&list[i].ProposalRecord, members, at)
		out[i].count(&list[i].ProposalRecord, members, active, &now.Params)
	}
	return out
}

func (p *Proposal) show(r *store.ProposalRecord, members map[crypto.Address]*store.MemberRecord, at map[store.Position]Place) {
	name := func(a crypto.Address) string {
		if m := members[a]; m != nil {
			return m.Name
		}
		return ""
	}
	p.Proposer = r.Proposer
	p.ProposerName = name(r.Proposer)
	p.Status = r.Status.String()
	p.Actions = r.Actions
	p.Due = uint64(r.Due)
	p.Delay = r.Delay
	p.Created = at[r.Created]
	p.Code, p.FailedAction = uint32(r.Code), r.Failed
	if r.Code != ledger.Applied {
		p.Message = r.Code.Info().Meaning
	}
	p.Votes = []Vote{}
	for _, vote := range r.Votes {
		p.Votes = append(p.Votes, Vote{vote.Member, name(vote.Member), describe.Choice(vote.Choice), at[vote.Cast]})
	}
}

// Proposal.count tallies the votes of currently active members.
func (p *Proposal) count(r *store.ProposalRecord, members map[crypto.Address]*store.MemberRecord, active uint64, params *ledger.Params) {
	p.Tally.Active = active
	for _, vote := range r.Votes {
		if m := members[vote.Member]; m == nil || m.Status != ledger.MemberActive {
			continue
		}
		switch vote.Choice {
		case ledger.ChoiceYes:
			p.Tally.Yes++
		case ledger.ChoiceNo:
			p.Tally.No++
		case ledger.ChoiceVeto:
			p.Tally.Veto++
		}
	}
	need := params.Threshold(r.Actions)
	p.Threshold = wire.ProposalThreshold(need)
	p.Tally.Needed = need.Numerator*active/need.Denominator + 1
}

// Parameters returns the governance parameters at a moment.
func (r *Reader) Parameters(ctx context.Context, at Moment) (*Parameters, error) {
	return view(ctx, r, func(q *reading) *Parameters {
		end := q.before(at)
		record, height := versionBefore[store.ParametersRecord](q, store.KindParameters, store.SingleKey, end)
		out := &Parameters{Stamp: q.stamp(end), Protocol: record.Protocol, Upgrade: (*wire.Upgrade)(record.Upgrade), Changed: height}
		for _, n := range record.Params.List() {
			out.Parameters = append(out.Parameters, wire.Parameter(n))
		}
		if record.MaxNewRecords > 0 {
			out.Parameters = append(out.Parameters, wire.Parameter(ledger.MaxNewRecordsParameter(record.MaxNewRecords)))
		}
		for _, kind := range ledger.ActionKinds() {
			t := record.Params.Thresholds[kind-1]
			out.Thresholds = append(out.Thresholds, wire.ParameterThreshold{Action: kind.String(), Numerator: t.Numerator, Denominator: t.Denominator})
		}
		return out
	})
}
