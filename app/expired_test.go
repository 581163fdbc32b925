package app

import (
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// The first block after a chain halt has an old timestamp, from when the halt began. The ledger would therefore accept
// transactions that expired during the halt, so the proposer must leave them out.
func TestTransactionExpiredDuringAHaltIsNotProposed(t *testing.T) {
	c := newChain(t, Options{}, nil)
	now := ledger.UnixTime(time.Now().Unix())
	given := func(nonce uint64, until ledger.UnixTime) []byte {
		body := c.transfer("alice", nonce, "bob", 1)
		body.ValidUntil = until
		raw := c.sign(body, ledger.SchemeBodyHash, "alice")
		if v := c.offer(raw); v.Code != ledger.Applied {
			t.Fatalf("%s does not wait: %s", v.Hash, v.Code)
		}
		return raw
	}
	given(0, now-60)
	later, always := given(1, now+3600), given(2, 0)
	wantTxs(t, "after a halt", c.prepare(), later, always)
}
