package nonces

import (
	"maps"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestReserveNeverRepeatsANonceWithTheSameExpiry(t *testing.T) {
	r := Reservations{}
	for i := range ledger.Nonce(ledger.WindowAbove) {
		if got, want := r.Reserve(7, 1000, 50), 7+(1000+i)%ledger.WindowAbove; got != want {
			t.Fatalf("reservation %d: nonce %d, want %d", i, got, want)
		}
	}
	if got := r.Reserve(7, 0, 50); got != 7+ledger.WindowAbove {
		t.Errorf("full window, same expiry: nonce %d, want the first above the window", got)
	}
	if a, b := r.Reserve(7, 0, 51), r.Reserve(7, 0, 51); a != 7 || b != 8 {
		t.Errorf("full window, later expiry: nonces %d and %d, want 7 and 8", a, b)
	}
}

func TestPruneKeepsUsableAndRecentlySpentNonces(t *testing.T) {
	r := Reservations{3: 0, 4: 0, 4099: 50, 4100: 49, 4101: 0}
	r.Prune(4100, 50)
	if want := (Reservations{4: 0, 4099: 50, 4101: 0}); !maps.Equal(r, want) {
		t.Errorf("%v, want %v", r, want)
	}
}

func TestDraftTransactionsCannotReserveAllAvailableNonces(t *testing.T) {
	r := Reservations{}
	for i := range 2 * MaxDrafts {
		if _, ok := r.ReserveDraft(0, 0); ok != (i < MaxDrafts) {
			t.Fatalf("draft %d: reserved: %t", i, ok)
		}
	}
	if nonce := r.Reserve(0, 0, 50); nonce >= ledger.WindowAbove {
		t.Errorf("a payment got the unusable nonce %d", nonce)
	}
}
