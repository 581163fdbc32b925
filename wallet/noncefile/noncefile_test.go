package noncefile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func tempFile(t *testing.T) File { return File(filepath.Join(t.TempDir(), "nonces.json")) }

func TestSendersThatShareANonceFileGetDistinctNonces(t *testing.T) {
	file := tempFile(t)
	file.Claim(&ledger.Body{Nonce: 0})
	abandoned, started := file.Allocator(0, 0), file.Allocator(0, 0)
	if nonce := started.Reserve(crypto.Address{}, 0, 0, 0); abandoned.First != 1 || nonce != 2 {
		t.Fatalf("the payments got nonces %d and %d", abandoned.First, nonce)
	}
	abandoned.Close()
	started.Close()
	for _, want := range []ledger.Nonce{1, 3} {
		if nonce, err := file.ReserveDraft(0, 0); nonce != want || err != nil {
			t.Errorf("a draft got nonce %d, want %d: %v", nonce, want, err)
		}
	}
}

func TestFullOrCorruptNonceFileDoesNotBlockPayments(t *testing.T) {
	file := tempFile(t)
	if err := file.update(func(r nonces.Reservations) {
		for range nonces.MaxDrafts {
			r.Reserve(0, 0, 0)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if nonce, err := file.ReserveDraft(0, 0); !errors.Is(err, ErrTooManyDrafts) {
		t.Errorf("a draft above the limit got nonce %d: %v", nonce, err)
	}
	if nonce := file.Allocator(0, 0).First; nonce != nonces.MaxDrafts {
		t.Errorf("a payment after abandoned drafts got nonce %d", nonce)
	}
	if err := os.WriteFile(string(file), []byte("null"), 0o600); err != nil {
		t.Fatal(err)
	}
	if nonce, err := file.ReserveDraft(7, 0); nonce < 7 || err == nil || !strings.Contains(err.Error(), "corrupt") {
		t.Errorf("a draft with a corrupt file got nonce %d: %v", nonce, err)
	}
	if nonce := file.Allocator(7, 0).First; nonce != 7 {
		t.Errorf("a payment with a corrupt file got nonce %d", nonce)
	}
}
