// Package pkcs11 signs with keys in a hardware security module (HSM), through the vendor's PKCS #11 library:
// Ed25519 consensus keys (CKM_EDDSA) and secp256k1 account keys (CKM_ECDSA). The private key never leaves the HSM.
//
// Loading the library requires cgo; without it, every call fails. Only cmd/tally-signer imports this
// package, so that tally remains a static binary.
package pkcs11

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// Modules opens and creates keys in HSMs.
type Modules struct{}

var _ remotesigner.Modules = Modules{}

// callTimeout limits a library call, which may never return if the HSM is disconnected. It is much longer
// than the two seconds for which a node waits for a vote.
const callTimeout = 10 * time.Second

// withTimeout runs a library call with a time limit. The call cannot be cancelled, so the process must
// exit after a timeout.
func withTimeout[T any](limit time.Duration, call func() (T, error)) (T, error) {
	type answer struct {
		value T
		err   error
	}
	answered := make(chan answer, 1)
	go func() {
		value, err := call()
		answered <- answer{value, err}
	}()
	select {
	case a := <-answered:
		return a.value, a.err
	case <-time.After(limit):
		var none T
		return none, fmt.Errorf("%w: no response within %s", remotesigner.ErrHSMUnavailable, limit)
	}
}
