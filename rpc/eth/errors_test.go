package eth

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
)

// If the node does not know which transaction spent a nonce, the error implies
// neither that the payment was made nor that it failed.
func TestNonceTooLowErrorSaysPaymentMayHaveBeenMade(t *testing.T) {
	for _, code := range []ledger.Code{ledger.CodeNonceSpent, ledger.CodeNonceTooLow} {
		e := sendRefusal(native.Verdict{Hash: crypto.Hash{1}, Code: code}, &ledger.Tx{}, nil, 5000)
		if !strings.HasPrefix(e.Message, "nonce too low: ") || !strings.Contains(e.Message, "may have been paid") || e.Data.Hash != nil {
			t.Errorf("%s: %q, data %+v", code, e.Message, e.Data)
		}
	}
}
