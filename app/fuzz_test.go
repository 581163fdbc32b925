package app

import (
	"testing"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

// seeds adds valid and invalid transactions to the fuzz corpus.
func seeds(f *fuzztest.F, c *chain) {
	for _, raw := range variety(c) {
		f.Add(raw)
	}
	for _, tc := range hostile(c) {
		for _, raw := range tc.txs {
			if len(raw) < 5_000 {
				f.Add(raw)
			}
		}
	}
}

// FuzzAdmit checks that no input from a client or peer makes admission panic or fail, and that only admitted
// transactions become pending.
func FuzzAdmit(tf *testing.F) {
	f := fuzztest.New(tf)
	c := newChain(f, Options{}, nil)
	c.block(c.pay("dave", 0, "bob", 1))
	seeds(f, c)
	f.Fuzz(func(t *testing.T, raw []byte) {
		c := c.in(t)
		hash := c.Decode(raw).Hash
		for _, offer := range []func([]byte) Admission{c.offer, c.check} {
			c.clear()
			v := offer(raw)
			if c.Err() != nil {
				t.Fatal(c.Err())
			}
			if _, waits := c.Pending(hash); waits != (v.Code == 0) {
				t.Fatalf("code %s, waits %v", v.Code, waits)
			}
		}
	})
}

// clear removes all pending transactions.
func (c *chain) clear() {
	c.pending.mu.Lock()
	defer c.pending.mu.Unlock()
	for _, e := range c.pending.hashes {
		c.pending.remove(e)
	}
}

// FuzzProcessProposal checks that no input makes block validation panic or fail, and that every transaction of an
// accepted block spends a nonce.
func FuzzProcessProposal(tf *testing.F) {
	f := fuzztest.New(tf)
	c := newChain(f, Options{}, nil)
	c.block(c.pay("dave", 0, "bob", 1))
	good := c.pay("bob", 77, "alice", 1)
	seeds(f, c)
	f.Fuzz(func(t *testing.T, raw []byte) {
		c := c.in(t)
		p := c.proposal(good, raw)
		accepted := c.accepts(p)
		res := c.finalize(p)
		if c.Err() != nil {
			t.Fatal(c.Err())
		}
		for i, r := range res.TxResults {
			result, err := ResultFromABCI(r)
			if err != nil {
				t.Fatalf("result %d: %v", i, err)
			}
			if accepted && !result.Code.SpendsNonce() {
				t.Fatalf("accepted, and result %d is %s", i, result.Code)
			}
		}
		c.mu.Lock()
		c.drop() // the next input starts from the same state
		c.mu.Unlock()
	})
}
