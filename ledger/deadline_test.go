package ledger

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
)

func TestProposalExpiryIsDetectedBetweenTwoTimestamps(t *testing.T) {
	var w encoder
	member := crypto.Address{1}
	writeRecord(&w, &Proposal{Proposer: member, Actions: ActionList{&SuspendMemberAction{Member: member}}, Status: ProposalOpen, Due: 100})
	state := MapState{string(KeyProposal(1)): w.out}
	for _, op := range []Operation{&CastVote{Proposal: 1, Choice: ChoiceYes}, &WithdrawProposal{Proposal: 1}} {
		for span, want := range map[[2]UnixTime]bool{{90, 99}: false, {99, 100}: true, {100, 110}: false} {
			if got, err := DeadlineBetween(state, &Body{Op: op}, span[0], span[1]); err != nil || got != want {
				t.Errorf("%s in %v: %t, error %v; want %t", op.Kind(), span, got, err, want)
			}
		}
	}
}
