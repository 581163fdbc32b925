//go:build cgo

package pkcs11

import (
	"errors"
	"fmt"

	"github.com/miekg/pkcs11"
)

// errLogin marks a failed login that must not be retried automatically, because each
// attempt may count towards the limit at which the HSM locks.
var errLogin = errors.New("log in")

// loginError classifies the result of C_Login. The error wraps errLogin unless the
// failure was certainly not caused by the PIN.
func loginError(err error, pinFile string) error {
	if err == nil {
		return nil
	}
	code, _ := errors.AsType[pkcs11.Error](err)
	switch code {
	case pkcs11.CKR_USER_ALREADY_LOGGED_IN:
		return nil
	case pkcs11.CKR_DEVICE_REMOVED, pkcs11.CKR_DEVICE_ERROR, pkcs11.CKR_DEVICE_MEMORY, pkcs11.CKR_HOST_MEMORY,
		pkcs11.CKR_TOKEN_NOT_PRESENT, pkcs11.CKR_SESSION_CLOSED, pkcs11.CKR_SESSION_HANDLE_INVALID:
		return fmt.Errorf("log in: %w", err)
	case pkcs11.CKR_PIN_INCORRECT, pkcs11.CKR_PIN_INVALID, pkcs11.CKR_PIN_LEN_RANGE:
		return fmt.Errorf("%w with the PIN in %s: %w; correct the PIN before retrying, or the HSM may lock", errLogin, pinFile, err)
	case pkcs11.CKR_PIN_EXPIRED, pkcs11.CKR_PIN_LOCKED, pkcs11.CKR_USER_PIN_NOT_INITIALIZED:
		return fmt.Errorf("%w: %w; set a new PIN with the HSM's tools and write it to %s", errLogin, err, pinFile)
	}
	return fmt.Errorf("%w: %w; look up this error in the HSM's manual before retrying, because it may count as a failed attempt", errLogin, err)
}
