package app

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
)

func TestMempoolFindsTheLatestAttemptOfAnIdempotentPayment(t *testing.T) {
	c, random := newChain(t, Options{}, nil), rand.New(rand.NewPCG(1, 0))
	var payments []ledger.Body
	for i := range 6 {
		body := c.transfer([]string{"alice", "bob"}[i%2], 0, "bob", uint64(1+i/2))
		if i < 4 {
			body.Memo = fmt.Sprintf("idem:%032x", 1)
		}
		payments = append(payments, body)
	}
	pending := make([][][]byte, len(payments))
	for nonce := range ledger.Nonce(80) {
		if i := random.IntN(len(payments)); len(pending[i]) > 0 && random.IntN(2) == 0 {
			at := random.IntN(len(pending[i]))
			c.block(pending[i][at])
			pending[i] = slices.Delete(pending[i], at, at+1)
		} else {
			payments[i].Nonce = nonce
			raw := c.sign(payments[i], ledger.SchemeBodyHash, []string{"alice", "bob"}[i%2])
			wantCode(t, "an attempt", c.offer(raw), ledger.Applied)
			pending[i] = append(pending[i], raw)
		}
		for i, body := range payments {
			var want []byte
			if body.Memo != "" && len(pending[i]) > 0 {
				want = pending[i][len(pending[i])-1]
			}
			content := contenthash.Of(c.Network(), &body)
			if got := c.PendingPayment(body.Sender, content); !bytes.Equal(got, want) || c.PendingPayment(address("carol"), content) != nil {
				t.Fatalf("step %d, payment %d: got %x, want %x and only for its sender", nonce, i, got, want)
			}
		}
	}
	if c.block(slices.Concat(pending...)...); len(c.pending.payments) != 0 {
		t.Errorf("%d payments remain in an empty mempool", len(c.pending.payments))
	}
}
