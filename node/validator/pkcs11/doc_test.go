package pkcs11

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// A call times out if the HSM's library never returns.
func TestHangingHSMCallTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		returns := make(chan struct{})
		defer close(returns)
		if _, err := withTimeout(callTimeout, func() (int, error) { <-returns; return 1, nil }); !errors.Is(err, remotesigner.ErrHSMUnavailable) {
			t.Errorf("it ends with %v", err)
		}
		if got, err := withTimeout(callTimeout, func() (int, error) { return 2, nil }); got != 2 || err != nil {
			t.Errorf("a module that answers: %d, %v", got, err)
		}
	})
}
