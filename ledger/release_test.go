package ledger

import (
	"bytes"
	"testing"

	"github.com/tallystick/tallystick/crypto"
)

// State objects are pooled. After release, a reused object must contain none of its earlier records or changes, however
// many it had.
func TestPooledStateIsEmptyWhenReused(t *testing.T) {
	r := MapState{KeyParams: encodeParams(DefaultParams())}
	for _, count := range []int{1, maxReusedCells, maxReusedCells + 1, 3 * maxReusedCells, 2} {
		s, err := newState(nil, 1, r)
		if err != nil {
			t.Fatal(err)
		}
		for i := range count {
			c := s.account(crypto.Address{byte(i)})
			if c.present || c.touched || c.committed != nil || c.value.Status != 0 {
				t.Fatalf("%d records: account %d starts as %+v", count, i, c)
			}
			s.accountTable.set(c, Account{Status: StatusActive})
		}
		if changes := s.changes(); len(changes) != count || !bytes.Equal(changes[0].Key, KeyAccount(crypto.Address{})) {
			t.Errorf("%d records: %d changes", count, len(changes))
		}
		if s.err != nil || s.created != 0 || len(s.used) != 1 {
			t.Errorf("%d records: error %v, %d created, %d tables used", count, s.err, s.created, len(s.used))
		}
		s.created++
		s.fail(errSupply)
		s.release()
	}
}
