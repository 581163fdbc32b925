package web

import (
	"cmp"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// membersData is the content of the list of members.
type membersData []query.Member

// Recoveries returns the members' pending recoveries.
func (d membersData) Recoveries() (list []query.PendingRecovery) {
	for _, m := range d {
		if m.Recovery != nil {
			list = append(list, query.PendingRecovery{Member: m.Member, Name: m.Name, Recovery: m.Recovery})
		}
	}
	return list
}

// firstRecoveries returns the pending recoveries that a page describes individually.
func firstRecoveries(list []query.PendingRecovery) []query.PendingRecovery {
	const limit = 10
	return list[:min(limit, len(list))]
}

func (s *site) members(r *http.Request) (*view, error) {
	list, err := s.q.Members(r.Context())
	return &view{name: "members", Title: "Members", Nav: "members", Data: membersData(list)}, err
}

type memberData struct {
	*query.Member
	History   []query.MemberChange
	Accounts  *query.List[query.Account]
	Proposals *query.List[query.Proposal]
	Validator *query.Validator // nil if the member has no active validator
	Ballots   []query.Proposal // a page of all proposals, with only this member's votes
	Pager     pager            // of Ballots
}

// Recoveries returns the member's pending recovery, if it has one.
func (d *memberData) Recoveries() []query.PendingRecovery { return membersData{*d.Member}.Recoveries() }

// NoVote describes why the member has no vote on a proposal.
func (d *memberData) NoVote(p query.Proposal) string {
	switch {
	case p.Status == "open" && d.Status == "active":
		return "not yet voted"
	case p.Status == "open":
		return "cannot vote"
	case d.Admitted.Height > 0 && p.Due <= d.Admitted.Time:
		return "not a member then"
	}
	return "did not vote"
}

func (s *site) member(r *http.Request) (*view, error) {
	ctx := r.Context()
	m, err := lookUp(r, "member", crypto.ParseAddress, s.q.Member)
	if err != nil {
		return nil, err
	}
	history, historyErr := s.q.MemberHistory(ctx, m.Member, firstRows(ctx, rows))
	accounts, accountsErr := s.q.Accounts(ctx, query.AccountFilter{Member: &m.Member}, firstRows(ctx, 10))
	proposals, proposalsErr := s.q.Proposals(ctx, query.ProposalFilter{Proposer: &m.Member}, firstRows(ctx, 10))
	ballots, ballotsErr := s.q.Proposals(ctx, query.ProposalFilter{}, query.Page{Limit: fitted(ctx, 10), Cursor: r.URL.Query().Get("cursor")})
	validators, err := s.q.Validators(ctx)
	if err := cmp.Or(historyErr, accountsErr, proposalsErr, ballotsErr, err); err != nil {
		return nil, err
	}
	d := &memberData{Member: m, History: changesOf(history.Items), Accounts: accounts, Proposals: proposals}
	for _, p := range ballots.Items {
		p.Votes = slices.DeleteFunc(p.Votes, func(v query.Vote) bool { return v.Member != m.Member })
		d.Ballots = append(d.Ballots, p)
	}
	d.Pager = pagerOf(r, ballots.Next, ballots.AsOf)
	for i := range validators.Items {
		if v := &validators.Items[i]; v.Member != nil && *v.Member == m.Member {
			d.Validator = v
		}
	}
	return &view{name: "member", Title: m.Name, Nav: "members", Data: d}, nil
}

// changesOf drops versions that differ from the previous one only in counters, which pages do not
// show. The `history` argument must be sorted newest first.
func changesOf(history []query.MemberChange) (list []query.MemberChange) {
	for i, h := range history {
		if i+1 < len(history) {
			b := history[i+1]
			if h.Status == b.Status && slices.Equal(h.Roles, b.Roles) && h.Power == b.Power && h.Target == b.Target && h.Nodes == b.Nodes &&
				h.RecoveryEffect == b.RecoveryEffect && string(h.ConsensusKey) == string(b.ConsensusKey) {
				continue
			}
		}
		list = append(list, h)
	}
	return list
}

// outageList is a page of outages and halts.
type outageList struct {
	Items    []query.Outage
	Pager    pager
	UpToDate bool // if false, the current state of the validators is unknown
}

// outages reads the outages of one validator, or of all validators if `validator` is nil.
func (s *site) outages(r *http.Request, validator *ledger.ConsensusAddress) (*outageList, error) {
	p := parametersOf(r, "cursor")
	page := p.page()
	if p.err != nil {
		return nil, p.err
	}
	l, err := s.q.Outages(r.Context(), validator, page)
	if err != nil {
		return nil, err
	}
	upToDate, err := s.q.UpToDate(r.Context())
	return &outageList{l.Items, pagerOf(r, l.Next, l.AsOf), upToDate}, err
}

type validatorsData struct {
	Validators *query.Validators
	Outages    *outageList
}

func (s *site) validators(r *http.Request) (*view, error) {
	v, validatorsErr := s.q.Validators(r.Context())
	outages, err := s.outages(r, nil)
	return &view{name: "validators", Title: "Validators", Nav: "validators", Data: &validatorsData{v, outages}}, cmp.Or(validatorsErr, err)
}

type validatorData struct {
	*query.HeatMap
	Now     *query.Validator // nil if the key is not in the current validator set
	Uptime  *query.ValidatorUptime
	Outages *outageList
	Heat    template.HTML
	To      uint64
	Power   *query.List[query.PowerPoint]
	Summary string
}

func (s *site) validator(r *http.Request) (*view, error) {
	ctx := r.Context()
	address, err := api.ParseConsensus(r.PathValue("validator"))
	if err != nil {
		return nil, invalidParam("validator", err.Error())
	}
	heatMap, heatMapErr := s.q.HeatMap(ctx, address, query.UptimeWindow)
	uptime, uptimeErr := s.q.Uptime(ctx, address)
	outages, outagesErr := s.outages(r, &address)
	power, powerErr := s.q.PowerHistory(ctx, address, firstRows(ctx, rows))
	all, err := s.q.Validators(ctx)
	if err := cmp.Or(heatMapErr, uptimeErr, outagesErr, powerErr, err); err != nil {
		return nil, err
	}
	d := &validatorData{HeatMap: heatMap, Uptime: uptime, Outages: outages, Power: power, Summary: summarizeVotes(heatMap.Votes)}
	d.Heat, d.To = heat(heatMap.From, heatMap.Votes), heatMap.From+uint64(max(1, len(heatMap.Votes)))-1
	for i := range all.Items {
		if v := &all.Items[i]; string(v.ConsensusAddress) == string(address[:]) {
			d.Now = v
		}
	}
	title := "Validator " + fmt.Sprintf("0x%x", address[:4]) + "…"
	if heatMap.Name != "" {
		title = "Validator of " + heatMap.Name
	}
	return &view{name: "validator", Title: title, Nav: "validators", Data: d}, nil
}

// summarizeVotes describes the letters of a query.HeatMap in one sentence.
func summarizeVotes(votes string) string {
	n := func(letter string) int { return strings.Count(votes, letter) }
	return fmt.Sprintf("Of %d blocks, this validator signed %d (including %d that it proposed), missed %d and voted nil on %d.",
		len(votes)-n("-"), n("s")+n("p"), n("p"), n("m"), n("n"))
}

var proposalStatuses = []string{"open", "waiting", "executed", "failed", "rejected", "vetoed", "expired", "withdrawn"}

func (s *site) proposals(r *http.Request) (*view, error) {
	p := parametersOf(r, "status", "proposer", "cursor")
	f := query.ProposalFilter{Status: p.choice("status", proposalStatuses...), Proposer: p.address("proposer")}
	return list(r, p, view{name: "proposals", Title: "Proposals", Nav: "proposals"}, s.q.Proposals, f)
}

// voteRows is the number of votes per page of a proposal.
const voteRows = 100

type proposalData struct {
	*query.Proposal
	StatusText string         // describes the status in a sentence
	Waiting    []query.Member // active members that have not voted on an open proposal
	Meter      template.HTML
	Window     window // of Votes
}

// Recovers returns the member whose admin keys the proposal would replace, or nil.
func (d *proposalData) Recovers() *crypto.Address {
	for _, action := range d.Actions {
		if a, ok := action.(*ledger.RecoverAdminAction); ok {
			return &a.Member
		}
	}
	return nil
}

func (s *site) proposal(r *http.Request) (*view, error) {
	p, err := lookUp(r, "proposal", parseNumber[ledger.ProposalID], s.q.Proposal)
	if err != nil {
		return nil, err
	}
	d := &proposalData{Proposal: p, Window: windowOf(r, len(p.Votes), voteRows)}
	voted := map[crypto.Address]bool{}
	for _, v := range p.Votes {
		voted[v.Member] = true
	}
	if p.Status == "open" {
		members, err := s.q.Members(r.Context())
		if err != nil {
			return nil, err
		}
		for _, m := range members {
			if m.Status == "active" && !voted[m.Member] {
				d.Waiting = append(d.Waiting, m)
			}
		}
	}
	d.StatusText, d.Meter = proposalStatus(p), meter(p.Tally.Yes, p.Tally.No, p.Tally.Veto, p.Tally.Active, p.Tally.Needed)
	return &view{name: "proposal", Title: fmt.Sprintf("Proposal %d", p.Proposal), Nav: "proposals", Data: d}, nil
}

// countVotes returns the number of votes with a choice, whether or not their members are still active.
func countVotes(votes []query.Vote, choice string) (n int) {
	for _, v := range votes {
		if v.Choice == choice {
			n++
		}
	}
	return n
}

// proposalStatus describes a proposal's status.
func proposalStatus(p *query.Proposal) string {
	text := map[string]string{
		"open": fmt.Sprintf(
			"Voting is open. The proposal needs yes votes from %d of the %d active members, and has %d.",
			p.Tally.Needed, p.Tally.Active, p.Tally.Yes),
		"waiting": fmt.Sprintf(
			"The proposal has passed and takes effect after its delay. Until then, %d of the %d active members can veto it. Vetoes so far: %d.",
			p.Tally.Needed, p.Tally.Active, p.Tally.Veto),
		"executed":  "The proposal passed and has taken effect.",
		"failed":    fmt.Sprintf("The proposal passed but had no effect, because action %d failed: %s.", p.FailedAction+1, p.Message),
		"rejected":  "The proposal was rejected: too many members voted no for it to pass.",
		"vetoed":    "The proposal was vetoed.",
		"expired":   "The proposal expired without enough yes votes.",
		"withdrawn": "The proposer withdrew the proposal.",
	}[p.Status]
	return cmp.Or(text, "The proposal is "+describe.Spaced(p.Status)+".")
}

// meter draws the vote counts as a bar, with a marker at the required number of yes votes.
func meter(yes, no, veto, active, needed uint64) template.HTML {
	if active == 0 {
		return ""
	}
	const width = 600.0
	step := width / float64(active)
	var b strings.Builder
	at := 0.0
	for _, part := range []struct {
		class string
		n     uint64
	}{{"yes", yes}, {"no", no}, {"veto", veto}} {
		size := step * float64(min(part.n, active))
		fmt.Fprintf(&b, `<rect class="meter-%s" x="%s" y="0" width="%s" height="16"/>`, part.class, unit(at), unit(size))
		at += size
	}
	x := unit(min(step*float64(min(needed, active)), width-2))
	return svg("meter", width, 20, `<rect class="meter-room" x="0" y="0" width="600" height="16"/>`+b.String()+
		`<rect class="meter-mark" x="`+x+`" y="0" width="3" height="20"/>`)
}
