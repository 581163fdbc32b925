package api

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// MemberParam names a member.
type MemberParam struct {
	Member string `path:"member" pattern:"^0x[0-9a-fA-F]{40}$" doc:"The address of a member's admin account"`

	address crypto.Address // set by resolve
}

func (in *MemberParam) resolve(p *parser) {
	in.address = required(p, "member", in.Member, crypto.ParseAddress)
}

// ValidatorParam names a validator.
type ValidatorParam struct {
	Validator string `path:"validator" pattern:"^0x[0-9a-fA-F]{40}$" doc:"A validator's consensus address"`

	address ledger.ConsensusAddress // set by resolve
}

func (in *ValidatorParam) resolve(p *parser) {
	in.address = required(p, "validator", in.Validator, ParseConsensus)
}

// The member list is not paginated, because the number of members is bounded.
type members struct {
	query.Stamp
	Items []query.Member `json:"items"`
}

const (
	uptimeDoc = "Uptime covers the 90 days up to the newest indexed block, " +
		"and all consensus keys of the validator's member. It excludes the time for which the network was halted."
	outageDoc = "The list covers the 90 days up to the newest indexed block. An outage is a period of at least 10 seconds in which a validator " +
		"neither voted nor proposed, and which was long enough for two of its turns to propose. A halt is a gap of more than three heartbeats " +
		"between blocks, and is listed once it has ended."
)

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
	p := s.parser(ctx)
	return list(p, s.q.Proposals, query.ProposalFilter{Status: in.Status, Proposer: p.address("proposer", in.Proposer)}, in.page())
}

func (s *server) proposal(ctx context.Context, in *struct {
	Proposal uint64 `path:"proposal" minimum:"1" maximum:"9007199254740991" example:"1" doc:"A proposal number"`
}) (*response[query.Proposal], error) {
	return current(s.q.Proposal(ctx, ledger.ProposalID(in.Proposal)))
}

func (s *server) parameters(ctx context.Context, in *MomentParams) (*response[query.Parameters], error) {
	p := s.parser(ctx)
	return get(p, s.q.Parameters, in.moment(p), cacheRevalidate)
}
