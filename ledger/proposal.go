package ledger

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

// ProposalStatus is the stage that a proposal has reached.
type ProposalStatus uint8

// Proposal statuses. All except the first two are final.
const (
	ProposalOpen      ProposalStatus = 1 // members vote
	ProposalWaiting   ProposalStatus = 2 // passed; members may veto until it takes effect
	ProposalExecuted  ProposalStatus = 3
	ProposalFailed    ProposalStatus = 4 // passed, but an action was no longer valid; nothing was changed
	ProposalRejected  ProposalStatus = 5 // it could no longer pass
	ProposalExpired   ProposalStatus = 6
	ProposalVetoed    ProposalStatus = 7
	ProposalWithdrawn ProposalStatus = 8
)

var proposalStatusNames = []string{"open", "waiting", "executed", "failed", "rejected", "expired", "vetoed", "withdrawn"}

// String returns the status's name in JSON.
func (s ProposalStatus) String() string { return enumName(s, proposalStatusNames) }

// Choice is a member's vote on a proposal.
type Choice uint8

// The choices.
const (
	ChoiceYes  Choice = 1
	ChoiceNo   Choice = 2
	ChoiceVeto Choice = 3 // against a proposal that has passed but not yet taken effect
)

// Vote is one member's choice.
type Vote struct {
	Member crypto.Address
	Choice Choice
}

// Proposal is a proposal's record. Records are never deleted.
type Proposal struct {
	Proposer crypto.Address // a member
	Actions  ActionList
	Status   ProposalStatus
	Created  UnixTime // the block's time
	Due      UnixTime // open: when it expires; waiting: when it takes effect; else when it ended
	Delay    uint64   // minimum seconds between passing and taking effect; see pass
	Votes    []Vote   // in the order cast; at most one vote and one veto per member
	Code     Code     // if failed: the reason
	Failed   uint64   // if failed: the zero-based index of the action
}

// ProposalID numbers a proposal, from 1.
type ProposalID uint64

func (p *Proposal) ended() bool { return p.Status > ProposalWaiting }

// cast reports whether member has already voted on the proposal. If the `veto` argument is true, it reports
// whether the member has cast a veto.
func (p *Proposal) cast(member crypto.Address, veto bool) bool {
	return slices.ContainsFunc(p.Votes, func(v Vote) bool { return v.Member == member && (v.Choice == ChoiceVeto) == veto })
}

func (p *Proposal) fields(v *visitor) {
	v.address("proposer", &p.Proposer)
	v.actions(&p.Actions, lastAction)
	small(v, "status", &p.Status)
	v.uint("created", (*uint64)(&p.Created))
	v.uint("due", (*uint64)(&p.Due))
	v.uint("delay", &p.Delay)
	list(v, "votes", nil, &p.Votes)
	small(v, "code", &p.Code)
	v.uint("failed", &p.Failed)
	v.refuse(p.Status.String() == "unknown", CodeInvalidField)
}

func (o *Vote) fields(v *visitor) {
	v.address("member", &o.Member)
	small(v, "choice", &o.Choice)
	v.refuse(o.Choice < ChoiceYes || o.Choice > ChoiceVeto, CodeInvalidField)
}

// DecodeProposal decodes a proposal's state record.
func DecodeProposal(value []byte) (Proposal, error) {
	return decodeRecord[Proposal]("proposal", value)
}

// proposalList is the record at KeyProposals.
type proposalList struct {
	last ProposalID   // the highest ID assigned
	open []ProposalID // proposals that have not ended, ascending
}

func (p *proposalList) fields(v *visitor) {
	v.uint("last", (*uint64)(&p.last))
	values(v, &p.open, func(id *ProposalID) { v.uint("proposal", (*uint64)(id)) })
	v.refuse(len(p.open) > MaxOpenProposals || !p.ascending(), CodeInvalidField)
}

func decodeProposalList(value []byte) (proposalList, error) {
	return decodeRecord[proposalList]("proposals", value)
}

// ascending reports whether the open proposals' IDs are strictly ascending and have all
// been assigned.
func (p *proposalList) ascending() bool {
	before := ProposalID(0)
	for _, id := range p.open {
		if id <= before || id > p.last {
			return false
		}
		before = id
	}
	return true
}

// proposalCreated returns the event that fully describes a new proposal. The event contains the actions in
// their RLP encoding, as hex text; see ParseActions.
func proposalCreated(id ProposalID, p *Proposal) Event {
	var w encoder
	p.Actions.encode(&w)
	return Event{
		Type: EventProposalCreated, Number: uint64(id), Other: p.Proposer, Until: p.Due, Flags: uint32(p.Delay),
		Reference: "0x" + hex.EncodeToString(w.out),
	}
}

// ParseActions parses the actions of a proposalCreated event.
func ParseActions(text string) (ActionList, error) {
	digits, ok := strings.CutPrefix(text, "0x")
	raw, err := hex.DecodeString(digits)
	d := decoder{rest: raw}
	actions := d.actions(lastAction)
	if !ok || err != nil || !d.done() {
		return nil, fmt.Errorf("actions %q are not well formed", text)
	}
	return actions, nil
}

// ReadProposal reads a proposal from committed state. ok is false if it does not exist.
func ReadProposal(r Reader, id ProposalID) (p Proposal, ok bool, err error) {
	return readRecord(r, KeyProposal(id), DecodeProposal)
}

// ReadLastProposal returns the highest proposal ID, or 0 if there are no proposals.
func ReadLastProposal(r Reader) (ProposalID, error) {
	list, _, err := readRecord(r, []byte(KeyProposals), decodeProposalList)
	return list.last, err
}

// ReadOpenProposals returns the IDs of the proposals that have not ended, ascending. There are at most
// MaxOpenProposals.
func ReadOpenProposals(r Reader) ([]ProposalID, error) {
	list, _, err := readRecord(r, []byte(KeyProposals), decodeProposalList)
	return list.open, err
}

// dueProposal is the kind of scheduled item for a proposal's expiry or execution.
const dueProposal dueKind = 2

func (p *Proposal) dueID(id ProposalID) dueID {
	return dueID{p.Due, dueProposal, string(binary.BigEndian.AppendUint64(nil, uint64(id)))}
}
