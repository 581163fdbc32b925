package index

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func anyEvent(*ledger.Event) bool { return true }

func TestScansAndSkimsAgreeWithTheExecutedBlocks(t *testing.T) {
	c := newChain(t, 7)
	x, stop := follow(t, t.TempDir(), c)
	defer stop()
	growTo(t, x, c, 30)
	for height := ledger.Height(1); height <= x.Height(); height++ {
		b, _ := c.Block(height)
		scanned, skimmed := len(b.Txs)/3, 0
		check(t, x.ScanReceipts(height, scanned, -1, func(r *Receipt) bool {
			if r.Hash != b.Txs[scanned].Hash || !slices.Equal(r.Events, b.Results[r.Index].Events) {
				t.Errorf("scanned %+v", r)
			}
			scanned++
			return true
		}))
		check(t, x.SkimReceipts(height, len(b.Txs), anyEvent, func(code ledger.Code, events uint32) {
			if want := b.Results[skimmed]; code != want.Code || int(events) != len(want.Events) {
				t.Errorf("skimmed %s with %d events, want %+v", code, events, want)
			}
			skimmed++
		}))
		if scanned != len(b.Txs) || skimmed != len(b.Txs) {
			t.Errorf("block %d: reached receipts %d and %d of %d", height, scanned, skimmed, len(b.Txs))
		}
	}
}

func TestLostOrDamagedReceiptStopsTheNodeUnlessPruned(t *testing.T) {
	c := newChain(t, 7)
	b := c.grow()
	for len(b.Txs) < 3 {
		b = c.grow()
	}
	failures, o := 0, c.options()
	o.Failed = func(error) { failures++ }
	x, stop := followSource(t, t.TempDir(), o, c)
	defer stop()
	growTo(t, x, c, 2)
	expect := func(name string, want int) {
		failures = 0
		_ = x.ScanReceipts(b.Height, 0, 3, func(*Receipt) bool { return true })
		_ = x.SkimReceipts(b.Height, 3, anyEvent, func(ledger.Code, uint32) {})
		if failures != want {
			t.Errorf("%s: %d failures, want %d", name, failures, want)
		}
	}
	for i := range uint32(3) {
		k := key(spaceReceipt, heightAnd(b.Height, i))
		raw, err := x.db.Get(k)
		check(t, errors.Join(err, x.db.Delete(k)))
		expect("lost", 2)
		check(t, x.db.Set(k, raw[:len(raw)-1]))
		expect("truncated", 2)
		check(t, x.db.Set(k, raw))
		expect("intact", 0)
	}
	check(t, x.Prune(t.Context(), b.Height))
	expect("pruned", 0)
}

// Whatever byte of a record changes, the decoder must accept and return the same as package rlp.
func TestReceiptDecoderAgreesWithReflection(t *testing.T) {
	a := func(b byte) crypto.Address { return crypto.Address{b} }
	intact, err := rlp.EncodeToBytes(&receiptRecord{Nonce: 300, Kind: 1, Events: recordsOf([]ledger.Event{{Type: ledger.EventTransfer}, {
		Type: ledger.EventAllowanceGranted, Account: a(1), From: a(2), To: a(3), Asset: a(4), Other: a(5), Hash: crypto.Hash{6},
		Reference: "a", Symbol: "b", Name: "c", Keys: "d", Nodes: "e", Decimals: 1, Flags: 2, Number: 3, Until: 4,
		Amount: ledger.NewAmount(5), Spent: ledger.NewAmount(6), Remaining: ledger.NewAmount(7),
	}})})
	check(t, err)
	for i := range len(intact) * 256 {
		raw := bytes.Clone(intact)
		raw[i/256] = byte(i)
		var record receiptRecord
		var want *Receipt
		if rlp.DecodeBytes(raw, &record) == nil {
			want, _ = newReceipt(&record, ledger.Place{}, crypto.Hash{}, 0)
		}
		if got, err := decodeReceipt(raw, ledger.Place{}, &BlockInfo{}); !reflect.DeepEqual(got, want) {
			t.Fatalf("%x: got %+v (%v), want %+v", raw, got, err, want)
		}
	}
}
