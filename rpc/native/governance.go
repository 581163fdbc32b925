package native

import (
	"context"
	"slices"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The `reading` function returns a handler that calls its `read` argument with the latest state and the call's
// parameter.
func reading[P, R any](a *API, take func(*jsonrpc.Request) P, read func(ledger.Reader, P) (R, error)) jsonrpc.Handler {
	return func(_ context.Context, req *jsonrpc.Request) (any, error) {
		state, err := a.node.State()
		if err != nil {
			return nil, err
		}
		which := take(req)
		if req.Err != nil {
			return nil, req.Err
		}
		return read(state, which)
	}
}

// none is the parameter type of a method without parameters.
type none struct{}

func takeNone(*jsonrpc.Request) none { return none{} }

func listMembers(r ledger.Reader, p page[crypto.Address]) (*wire.MemberPage, error) {
	addresses, err := ledger.ReadMembers(r)
	if err != nil {
		return nil, err
	}
	at, found := slices.BinarySearchFunc(addresses, p.after, crypto.Address.Compare)
	if found {
		at++
	}
	out := &wire.MemberPage{Items: []wire.Member{}}
	for _, address := range addresses[at:] {
		if len(out.Items) == p.limit {
			out.Next = new(out.Items[p.limit-1].Member.String())
			break
		}
		m, err := readMember(r, address)
		if err != nil {
			return nil, err
		}
		out.Items = append(out.Items, *m)
	}
	return out, nil
}

// readMember returns a member, or nil if it does not exist.
func readMember(r ledger.Reader, address crypto.Address) (*wire.Member, error) {
	m, ok, err := ledger.ReadMember(r, address)
	if err != nil || !ok {
		return nil, err
	}
	out := &wire.Member{
		Member: address, Name: m.Name, Status: m.Status.String(), Roles: m.Roles.Names(), ConsensusAddress: wire.Bytes{},
		Power: m.Power, Target: m.Target, NodeIDs: m.Nodes,
		RotatedAt: uint64(m.RotatedAt), OpenProposals: m.Open,
	}
	if !m.Key.IsZero() {
		address := m.Key.Address()
		out.ConsensusKey, out.ConsensusAddress = &m.Key, address[:]
	}
	recovery, pending, err := ledger.ReadRecovery(r, address)
	if err != nil {
		return nil, err
	}
	if pending {
		out.Recovery = wire.RecoveryOf(&recovery)
	}
	out.Unconfirmed, err = ledger.ReadUnconfirmed(r, address)
	return out, err
}

func (a *API) listValidators(state ledger.Reader, _ none) (*wire.Validators, error) {
	out, err := a.node.Validators()
	if err != nil {
		return nil, err
	}
	return out, forEachMember(state, func(address crypto.Address, m *ledger.Member) {
		for i := range out.Items {
			if v := &out.Items[i]; string(v.ConsensusKey) == string(m.Key[:]) {
				v.Member = &address
				v.Name = m.Name
				v.Target = m.Target
			}
		}
	})
}

func forEachMember(r ledger.Reader, visit func(crypto.Address, *ledger.Member)) error {
	members, err := ledger.ReadMembers(r)
	for _, address := range members {
		m, _, err := ledger.ReadMember(r, address)
		if err != nil {
			return err
		}
		visit(address, &m)
	}
	return err
}

// listProposals lists proposals, newest first.
func listProposals(r ledger.Reader, p page[uint64]) (*wire.ProposalPage, error) {
	last, err := ledger.ReadLastProposal(r)
	if err != nil {
		return nil, err
	}
	below := ledger.ProposalID(p.after)
	if below == 0 || below > last {
		below = last + 1
	}
	out := &wire.ProposalPage{Items: []wire.Proposal{}}
	standings := ledger.NewStandings(r)
	for id := below - 1; id > 0; id-- {
		if len(out.Items) == p.limit {
			out.Next = new(strconv.FormatUint(uint64(id)+1, 10))
			break
		}
		proposal, err := readProposal(r, standings, id)
		if err != nil {
			return nil, err
		}
		out.Items = append(out.Items, *proposal)
	}
	return out, nil
}

// listOpenProposals lists the proposals that have not ended, newest first. They always fit on one page.
func listOpenProposals(r ledger.Reader, _ none) (*wire.ProposalPage, error) {
	ids, err := ledger.ReadOpenProposals(r)
	if err != nil {
		return nil, err
	}
	out := &wire.ProposalPage{Items: []wire.Proposal{}}
	standings := ledger.NewStandings(r)
	for _, id := range slices.Backward(ids) {
		proposal, err := readProposal(r, standings, id)
		if err != nil {
			return nil, err
		}
		out.Items = append(out.Items, *proposal)
	}
	return out, nil
}

// getProposal adds a dry run to a pending proposal. The lists omit it, because one call could then run 1,024 actions.
func (a *API) getProposal(r ledger.Reader, id ledger.ProposalID) (*wire.Proposal, error) {
	out, err := readProposal(r, ledger.NewStandings(r), id)
	if err != nil || out == nil || out.Status != ledger.ProposalOpen.String() && out.Status != ledger.ProposalWaiting.String() {
		return out, err
	}
	// No action's result depends on the time, so the due time serves as the next block's.
	code, failed, err := ledger.SimulateActions(a.node.Network(), a.node.Height()+1, ledger.UnixTime(out.Due), r, out.Actions)
	if err != nil {
		return nil, err
	}
	out.DryRun = &wire.ProposalDryRun{Code: uint32(code), Failed: uint64(failed)}
	if code != ledger.Applied {
		out.DryRun.Message = code.Info().Meaning
	}
	return out, nil
}

// choiceNames maps vote choices to their names.
var choiceNames = map[ledger.Choice]string{ledger.ChoiceYes: "yes", ledger.ChoiceNo: "no", ledger.ChoiceVeto: "veto"}

// readProposal returns a proposal, or nil if it does not exist.
func readProposal(r ledger.Reader, standings *ledger.Standings, id ledger.ProposalID) (*wire.Proposal, error) {
	p, ok, err := ledger.ReadProposal(r, id)
	if err != nil || !ok {
		return nil, err
	}
	standing, err := standings.Of(&p)
	if err != nil {
		return nil, err
	}
	out := &wire.Proposal{
		Proposal: uint64(id), Proposer: p.Proposer, Status: p.Status.String(), Actions: p.Actions,
		Created: uint64(p.Created), Due: uint64(p.Due), Delay: p.Delay, Votes: make([]wire.ProposalVote, len(p.Votes)),
		Tally: wire.Tally{
			Active: uint64(standing.Active), Yes: uint64(standing.Yes), No: uint64(standing.No),
			Veto: uint64(standing.Veto), Needed: uint64(standing.Needed),
		},
		Threshold: wire.ProposalThreshold(standing.Threshold), Code: uint32(p.Code), Failed: p.Failed,
	}
	if p.Code != ledger.Applied {
		out.Message = p.Code.Info().Meaning
	}
	for i, v := range p.Votes {
		out.Votes[i] = wire.ProposalVote{Member: v.Member, Choice: choiceNames[v.Choice]}
	}
	return out, nil
}

func readParams(r ledger.Reader, _ none) (*wire.Params, error) {
	p, err := ledger.ReadParams(r)
	if err != nil {
		return nil, err
	}
	protocol, err := ledger.ReadProtocol(r)
	if err != nil {
		return nil, err
	}
	next, scheduled, err := ledger.ReadUpgrade(r)
	if err != nil {
		return nil, err
	}
	out := ParamsOf(protocol, &p)
	if scheduled {
		out.Upgrade = &wire.Upgrade{Version: next.Version, Height: uint64(next.Height), Name: next.Name}
	}
	limit, err := ledger.ReadMaxNewRecords(r)
	if limit > 0 {
		out.Parameters = append(out.Parameters, wire.Parameter(ledger.MaxNewRecordsParameter(limit)))
	}
	return out, err
}

// ParamsOf returns the parameters in their wire format, without maxNewRecords or a scheduled upgrade.
func ParamsOf(protocol uint64, p *ledger.Params) *wire.Params {
	out := &wire.Params{Protocol: protocol}
	for _, n := range p.List() {
		out.Parameters = append(out.Parameters, wire.Parameter(n))
	}
	for i, t := range p.Thresholds {
		out.Thresholds = append(out.Thresholds, wire.ParameterThreshold{
			Action: ledger.ActionKind(i + 1).String(), Numerator: t.Numerator, Denominator: t.Denominator,
		})
	}
	return out
}
