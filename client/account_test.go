package client

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Another member can make the results of ledger_getAccount and ledger_listProposals huge.
func TestBoundedReadsDoNotDownloadWholeListsIfTheirMethodIsMissing(t *testing.T) {
	n := newFake(t, "net-a")
	n.returns("ledger_getAccount", wire.Account{})
	n.returns("ledger_listProposals", wire.ProposalPage{})
	c := dial(t, n)
	_, infoErr := c.AccountInfo(t.Context(), crypto.Address{1}, nil)
	_, balancesErr := c.Balances(t.Context(), crypto.Address{1}, wire.Page{}, nil)
	_, proposalsErr := c.OpenProposals(t.Context())
	for _, err := range []error{infoErr, balancesErr, proposalsErr} {
		if !IsMethodNotFound(err) {
			t.Errorf("got %v", err)
		}
	}
	if n.count("ledger_getAccount")+n.count("ledger_listProposals") != 0 {
		t.Error(n.calls)
	}
}
