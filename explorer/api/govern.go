package api

import (
	"context"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// MemberParam names a member.
type MemberParam struct {
	Member string `path:"member" pattern:"^0x[0-9a-fA-F]{40}$" doc:"The address of a member's admin account"`

	address crypto.Address // set by resolve
}

func (p *MemberParam) resolve(context.Context, *server) (err error) {
	p.address, err = address("member", p.Member)
	return err
}

// ValidatorParam names a validator.
type ValidatorParam struct {
	Validator string `path:"validator" pattern:"^0x[0-9a-fA-F]{40}$" doc:"A validator's consensus address"`

	address ledger.ConsensusAddress // set by resolve
}

func (p *ValidatorParam) resolve(context.Context, *server) (err error) {
	p.address, err = consensusOf("validator", p.Validator)
	return err
}

// The member list is not paginated, because the number of members is bounded.
type members struct {
	query.Stamp
	Items []query.Member `json:"items"`
}

const (
	uptimeDoc = "Uptime covers the 90 days up to the newest indexed block, and all consensus keys of the validator's member. It excludes the time for which the network was halted."
	outageDoc = "The list covers the 90 days up to the newest indexed block. An outage is a period of at least 10 seconds in which a validator " +
		"neither voted nor proposed, and which was long enough for two of its turns to propose. A halt is a gap of more than three heartbeats " +
		"between blocks, and is listed once it has ended."
)

// server.govern registers the member, validator and proposal operations.
func (s *server) govern(a huma.API) {
	read(a, s, huma.Operation{OperationID: "listMembers", Path: "/members", Tags: []string{"Members"}, Summary: "List all current and former members by name"}, s.members)
	read(a, s, huma.Operation{OperationID: "getMember", Path: "/members/{member}", Tags: []string{"Members"}, Summary: "Get a member"}, s.member)
	read(a, s, huma.Operation{OperationID: "listMemberHistory", Path: "/members/{member}/history", Tags: []string{"Members"}, Summary: "List changes to a member"}, s.memberHistory)
	read(a, s, huma.Operation{OperationID: "listValidators", Path: "/validators", Tags: []string{"Validators"}, Summary: "List validators with their power, uptime and missed blocks",
		Description: "The block counts cover the last 1,000 blocks. A healthy validator can miss many blocks because its vote arrived slightly late, which does not reduce its uptime. " + uptimeDoc}, s.validators)
	read(a, s, huma.Operation{OperationID: "getValidatorUptime", Path: "/validators/{validator}/uptime", Tags: []string{"Validators"}, Summary: "Get the uptime of a current or former validator",
		Description: uptimeDoc}, s.uptime)
	read(a, s, huma.Operation{OperationID: "listValidatorOutages", Path: "/validators/{validator}/outages", Tags: []string{"Validators"}, Summary: "List a validator's outages, newest first",
		Description: "Includes the outages of the member's other consensus keys, and the halts while one of its keys was in the validator set. " + outageDoc}, s.validatorOutages)
	read(a, s, huma.Operation{OperationID: "listOutages", Path: "/outages", Tags: []string{"Validators"}, Summary: "List the outages of all validators and the network's halts, newest first",
		Description: outageDoc}, s.outages)
	read(a, s, huma.Operation{OperationID: "getValidatorVotes", Path: "/validators/{validator}/votes", Tags: []string{"Validators"}, Summary: "Get a validator's votes on recent blocks"}, s.votes)
	read(a, s, huma.Operation{OperationID: "listValidatorPower", Path: "/validators/{validator}/power", Tags: []string{"Validators"}, Summary: "List changes to a validator's power"}, s.power)
	read(a, s, huma.Operation{OperationID: "listProposals", Path: "/proposals", Tags: []string{"Proposals"}, Summary: "List proposals and their votes, newest first"}, s.proposals)
	read(a, s, huma.Operation{OperationID: "getProposal", Path: "/proposals/{proposal}", Tags: []string{"Proposals"}, Summary: "Get a proposal and its votes"}, s.proposal)
	read(a, s, huma.Operation{OperationID: "getParameters", Path: "/parameters", Tags: []string{"Proposals"}, Summary: "Get the parameters that members can change by vote",
		Description: "Returns the current values, or those at a past height or time."}, s.parameters)
}

func (s *server) members(ctx context.Context, _ *struct{}) (*response[members], error) {
	list, err := s.q.Members(ctx)
	return current(&members{Items: list}, err)
}

func (s *server) member(ctx context.Context, in *MemberParam) (*response[query.Member], error) {
	return current(s.q.Member(ctx, in.address))
}

func (s *server) memberHistory(ctx context.Context, in *struct {
	MemberParam
	PageParams
}) (*response[query.List[query.MemberChange]], error) {
	return current(s.q.MemberHistory(ctx, in.address, in.page()))
}

func (s *server) validators(ctx context.Context, _ *struct{}) (*response[query.Validators], error) {
	return current(s.q.Validators(ctx))
}

func (s *server) uptime(ctx context.Context, in *ValidatorParam) (*response[query.ValidatorUptime], error) {
	return current(s.q.Uptime(ctx, in.address))
}

func (s *server) validatorOutages(ctx context.Context, in *struct {
	ValidatorParam
	PageParams
}) (*response[query.List[query.Outage]], error) {
	return current(s.q.Outages(ctx, &in.address, in.page()))
}

func (s *server) outages(ctx context.Context, in *PageParams) (*response[query.List[query.Outage]], error) {
	return current(s.q.Outages(ctx, nil, in.page()))
}

func (s *server) votes(ctx context.Context, in *struct {
	ValidatorParam
	Blocks int `query:"blocks" minimum:"1" maximum:"1000" default:"1000" doc:"The number of recent blocks"`
}) (*response[query.HeatMap], error) {
	return current(s.q.HeatMap(ctx, in.address, in.Blocks))
}

func (s *server) power(ctx context.Context, in *struct {
	ValidatorParam
	PageParams
}) (*response[query.List[query.PowerPoint]], error) {
	return current(s.q.PowerHistory(ctx, in.address, in.page()))
}

func (s *server) proposals(ctx context.Context, in *struct {
	PageParams
	Status   string `query:"status" pattern:"^[a-zA-Z]{1,32}$" example:"open" doc:"Only proposals with this status"`
	Proposer string `query:"proposer" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only proposals by this member"`
}) (*response[query.List[query.Proposal]], error) {
	proposer, err := optionalAddress("proposer", in.Proposer)
	if err != nil {
		return nil, err
	}
	return current(s.q.Proposals(ctx, query.ProposalFilter{Status: in.Status, Proposer: proposer}, in.page()))
}

func (s *server) proposal(ctx context.Context, in *struct {
	Proposal uint64 `path:"proposal" minimum:"1" maximum:"9007199254740991" example:"1" doc:"A proposal number"`
}) (*response[query.Proposal], error) {
	return current(s.q.Proposal(ctx, ledger.ProposalID(in.Proposal)))
}

func (s *server) parameters(ctx context.Context, in *MomentParams) (*response[query.Parameters], error) {
	at, err := in.moment()
	if err != nil {
		return nil, err
	}
	return current(s.q.Parameters(ctx, at))
}
