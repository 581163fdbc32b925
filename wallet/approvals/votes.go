package approvals

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// showProposals shows the proposals that can be voted on or vetoed.
func (s *Service) showProposals(w http.ResponseWriter, r *http.Request) error {
	p := s.newPage(r, "proposals", "Proposals")
	_, noMembers := p.members()
	proposals, err := s.Node.OpenProposals(r.Context())
	p.Proposals = proposals
	for _, proposal := range proposals {
		p.Actions(proposal.Actions) // reads the assets now, so that the page can report a failure
	}
	return p.render(w, cmp.Or(noMembers, err, p.loadError))
}

// memberNames adds the members' names to those of the address book. Payments never use it, because a payee that has a
// name appears to be listed.
type memberNames struct{ *page }

// Account implements describe.Names.
func (n memberNames) Account(address crypto.Address) string {
	members, _ := n.members() // without them, the page shows addresses
	if i := slices.IndexFunc(members, func(m wire.Member) bool { return m.Member == address }); i >= 0 {
		return cmp.Or(n.page.Account(address), members[i].Name)
	}
	return n.page.Account(address)
}

// Member is like Party, for a member.
func (p *page) Member(address crypto.Address) describe.Part {
	part := p.Party(address)
	part.Text = cmp.Or(memberNames{p}.Account(address), part.Text)
	return part
}

// Actions describes a proposal.
func (p *page) Actions(actions ledger.ActionList) (sentences []describe.Sentence) {
	for _, action := range actions {
		sentences = append(sentences, describe.Describer{Names: memberNames{p}}.Action(action))
	}
	return sentences
}

// proposal asks the node for a proposal once for each page.
func (p *page) proposal(number uint64) (_ *wire.Proposal, err error) {
	if p.proposals[number] == nil {
		p.proposals[number], err = p.Node.Proposal(p.Request.Context(), ledger.ProposalID(number))
	}
	return p.proposals[number], err
}

// IsVote reports whether the draft casts a vote.
func (d draft) IsVote() bool { return d.File.Body.Op.Kind() == ledger.KindCastVote }

// Choice returns the choice of a draft that is a vote.
func (d draft) Choice() string { return describe.Choice(d.File.Body.Op.(*ledger.CastVote).Choice) }

// votesOn reports whether an open draft is a member's vote, or else its veto, on a proposal.
func (d draft) votesOn(member crypto.Address, proposal uint64, veto bool) bool {
	vote, ok := d.File.Body.Op.(*ledger.CastVote)
	return ok && d.Outcome == "" && d.File.Body.Sender == member && vote.Proposal == proposal && (vote.Choice == ledger.ChoiceVeto) == veto
}

// closedVote says why the ledger will never accept a draft's vote. It returns "" if it may, or if the draft is no vote.
// The result alreadyVoted means that other members can still vote.
func (p *page) closedVote(d draft) (reason string, alreadyVoted bool, err error) {
	vote, ok := d.File.Body.Op.(*ledger.CastVote)
	if !ok {
		return "", false, nil
	}
	proposal, err := p.proposal(vote.Proposal)
	if err != nil {
		return "", false, err
	}
	veto := vote.Choice == ledger.ChoiceVeto
	switch waiting := proposal.Status == ledger.ProposalWaiting.String(); {
	case waiting && !veto:
		return fmt.Sprintf("proposal %d has already passed, and can only be vetoed", vote.Proposal), false, nil
	case !waiting && proposal.Status != ledger.ProposalOpen.String():
		return fmt.Sprintf("proposal %d has closed: its status is %s", vote.Proposal, proposal.Status), false, nil
	}
	for _, cast := range proposal.Votes {
		if cast.Member == d.File.Body.Sender && (cast.Choice == "veto") == veto {
			return fmt.Sprintf("the member has already voted %s on proposal %d", cast.Choice, vote.Proposal), true, nil
		}
	}
	return "", false, nil
}

// ballot is how one of the organisation's members has voted, and how it can vote.
type ballot struct {
	Member  crypto.Address
	Cast    string
	Drafts  []draft // the open drafts of the vote that it can cast
	Choices []string
}

// Ballots applies the ledger's rule: a member votes once while a proposal is open, and can veto once after it passes.
func (p *page) Ballots(proposal wire.Proposal) (ballots []ballot) {
	members, _ := p.members() // showProposals reports the error
	open := proposal.Status == ledger.ProposalOpen.String()
	for _, m := range members {
		if !p.owns(m.Member) {
			continue
		}
		b := ballot{Member: m.Member}
		for _, vote := range proposal.Votes {
			if vote.Member == m.Member {
				b.Cast = vote.Choice
			}
		}
		if open && b.Cast == "" {
			b.Choices = []string{"yes", "no"}
		} else if !open && b.Cast != "veto" {
			b.Choices = []string{"veto"}
		}
		if len(b.Choices) > 0 {
			b.Drafts = slices.DeleteFunc(p.store.list(), func(d draft) bool { return !d.votesOn(m.Member, proposal.Proposal, !open) })
		}
		b.Choices = slices.DeleteFunc(b.Choices, func(choice string) bool {
			return slices.ContainsFunc(b.Drafts, func(d draft) bool { return d.preempts(choice) })
		})
		ballots = append(ballots, b)
	}
	return ballots
}

// preempts reports whether the draft of a vote prevents another draft with a choice. A declined draft permits the opposite
// choice, because directors cannot withdraw it.
func (d draft) preempts(choice string) bool {
	return d.active() && (d.Choice() == choice || len(d.Declines) == 0)
}

// postVote returns the draft of a member's vote. Directors who make the same choice get the same draft.
func (s *Service) postVote(r *http.Request, d draft) (draft, error) {
	member, noMember := crypto.ParseAddress(r.PostForm.Get("member"))
	proposal, err := strconv.ParseUint(r.PostForm.Get("proposal"), 10, 53)
	name := r.PostForm.Get("choice")
	choice, ok := map[string]ledger.Choice{"yes": ledger.ChoiceYes, "no": ledger.ChoiceNo, "veto": ledger.ChoiceVeto}[name]
	if noMember != nil || err != nil || !ok {
		return d, reject(http.StatusBadRequest, "the member, the proposal or the choice is invalid")
	}
	d, err = s.build(r, member, &ledger.CastVote{Proposal: proposal, Choice: choice}, s.ValidFor, "", func(d draft) bool {
		return d.votesOn(member, proposal, choice == ledger.ChoiceVeto) && d.preempts(name)
	})
	if err == nil && d.Choice() != name {
		err = reject(http.StatusConflict, "draft %s already votes %s; to vote %s instead, first decline or withdraw that draft", shortID(d.ID), d.Choice(), name)
	}
	return d, err
}
