package rpc

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// withoutHistory is a node that has the current state and no receipts.
type withoutHistory struct{ *memory }

func (n withoutHistory) ReceiptByNonce(crypto.Address, ledger.Nonce) (*wire.Receipt, error) {
	return nil, &native.NotKeptError{From: n.Height() + 1}
}

func TestGetOutcomeReportsUnknownIfTheReceiptItNeedsWasPruned(t *testing.T) {
	full := newHarness(t, jsonrpc.Options{})
	pruned := newHarnessOver(t, jsonrpc.Options{}, full.node, withoutHistory{full.node})
	payment := func(nonce, amount uint64, lastBlock ledger.UnixTime) ledger.Body {
		body := full.payment(nonce, amount)
		body.ValidUntil = genesisTime + lastBlock // block n has the time genesisTime + n
		return body
	}
	old := payment(0, 1, 1)
	recent := payment(5000, 1, 6)
	refused := payment(5002, 1<<60, 7)
	for _, body := range []ledger.Body{old, payment(1000, 1, 9), payment(2000, 1, 9), payment(3000, 1, 9), payment(4000, 1, 9), recent, refused} {
		full.node.pending = []*ledger.Tx{full.signed(t, body)}
		full.node.commit(t)
	}
	neverExpires := payment(5003, 1, 0)
	neverExpires.ValidUntil = 0
	for name, c := range map[string]struct {
		body         ledger.Body
		full, pruned string
	}{
		"paid below the nonce window": {old, "paid applied", "unknown notRetained"},
		"paid and since expired":      {recent, "paid applied", "unknown notRetained"},
		"refused in a block":          {refused, "failed refused", "unknown notRetained"},
		"nonce spent by another":      {payment(5000, 2, 9), "failed nonceSpent", "unknown notRetained"},
		"nonce skipped":               {payment(1, 1, 9), "failed nonceSkipped", "unknown notRetained"},
		"expired in a gap":            {payment(5001, 1, 6), "failed expired", "failed expired"},
		"expired above the window":    {payment(9000, 1, 6), "failed expired", "failed expired"},
		"in its last second":          {payment(5003, 1, 7), "unknown open", "unknown open"},
		"above the window":            {payment(9000, 1, 9), "unknown open", "unknown open"},
		"without an expiry":           {neverExpires, "unknown open", "unknown open"},
	} {
		for h, want := range map[*harness]string{full: c.full, pruned: c.pruned} {
			var o wire.Outcome
			h.result(t, &o, "ledger_getOutcome", c.body)
			if o.Outcome+" "+o.Reason != want || o.BodyHash != full.node.net.BodyHash(&c.body) || o.Message == "" {
				t.Errorf("%s (pruned: %t): %+v, want %s", name, h == pruned, o, want)
			}
		}
	}
}
