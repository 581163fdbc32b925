package backend

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/native"
)

func TestReceiptByNonceReportsNoncesSpentOnThePreviousNetwork(t *testing.T) {
	state := openingState(t, 0)
	x, err := index.Open(t.TempDir(), index.Options{Network: state.Network, Successor: &index.Successor{
		State:  func() (*ledger.GenesisState, error) { return state, nil },
		Events: func() (ledger.EventList, error) { return ledger.NewOpeningEvents(state.Changes) },
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer x.Close()
	b := &Backend{Index: x, History: History{Predecessor: &ledger.Predecessor{}}}
	for nonce, spent := range []bool{true, true, false} { // the payer has sent two transactions
		receipt, err := b.ReceiptByNonce(payer, ledger.Nonce(nonce))
		if missing, is := errors.AsType[*native.NotKeptError](err); receipt != nil || is != spent || is && missing.Predecessor == nil {
			t.Errorf("nonce %d: %v, %v", nonce, receipt, err)
		}
	}
}
