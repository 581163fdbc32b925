//go:build cgo

package pkcs11

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// Only device failures may return ErrHSMUnavailable, because that error makes the supervisor restart the signer and log in
// again.
func TestOnlyDeviceFailuresAtLoginAreRetried(t *testing.T) {
	for _, c := range []struct {
		code  pkcs11.Error
		retry bool
		says  string
	}{
		{pkcs11.CKR_DEVICE_REMOVED, true, "CKR_DEVICE_REMOVED"},
		{pkcs11.CKR_DEVICE_ERROR, true, "CKR_DEVICE_ERROR"},
		{pkcs11.CKR_TOKEN_NOT_PRESENT, true, "CKR_TOKEN_NOT_PRESENT"},
		{pkcs11.CKR_SESSION_HANDLE_INVALID, true, "CKR_SESSION_HANDLE_INVALID"},
		{pkcs11.CKR_PIN_INCORRECT, false, "correct the PIN"},
		{pkcs11.CKR_PIN_LOCKED, false, "set a new PIN"},
		{pkcs11.CKR_FUNCTION_FAILED, false, "the HSM's manual"},
		{pkcs11.CKR_VENDOR_DEFINED + 1, false, "the HSM's manual"},
	} {
		err := openError(remotesigner.Module{}, loginError(c.code, "/srv/pin"))
		if errors.Is(err, remotesigner.ErrHSMUnavailable) != c.retry || !strings.Contains(err.Error(), c.says) ||
			c.retry && strings.Contains(err.Error(), "PIN") {
			t.Errorf("got %q, want retry = %t and %q", err, c.retry, c.says)
		}
	}
	if err := loginError(pkcs11.Error(pkcs11.CKR_USER_ALREADY_LOGGED_IN), "/srv/pin"); err != nil {
		t.Errorf("an existing login is rejected: %v", err)
	}
}

func TestPINInUnmarkedUTF16IsNotTried(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pin")
	if err := os.WriteFile(file, []byte("1\x002\x003\x004\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := (Modules{}).Open(remotesigner.Module{PINFile: file}); err == nil || !strings.Contains(err.Error(), "iconv") {
		t.Error(err)
	}
}
