package index

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// atBase makes two index dumps comparable. Balance, account and asset keys contain a height; atBase replaces heights below
// base with base.
func atBase(all table, base ledger.Height) table {
	out := table{}
	for k, v := range all {
		if since := []byte(k[max(0, len(k)-8):]); bytes.IndexByte([]byte{spaceBalance, spaceAccount, spaceAsset}, k[0]) >= 0 &&
			bytes.Compare(since, height8(base)) < 0 {
			k = k[:len(k)-8] + string(height8(base))
		}
		out[k] = v
	}
	return out
}

// An index that is pruned to a height must equal an index that started from a snapshot at that height.
func TestPrunedIndexEqualsAnIndexBuiltFromASnapshot(t *testing.T) {
	for _, seed := range []uint64{41, 42, 43} {
		c := newChain(t, seed)
		for range 30 {
			c.grow()
		}
		dir := t.TempDir()
		x, stop := followSource(t, dir, c.options(), c)
		for _, base := range []ledger.Height{1, 12, 25} {
			if err := x.Prune(t.Context(), base); err != nil {
				t.Fatal(err)
			}
			growTo(t, x, c, 3)
			kept := atBase(dump(t, x.db), base)
			stop()

			o, other := c.options(), t.TempDir()
			o.Start = func() (*Start, error) { return c.startAt(int(base)), nil }
			started, stopStarted := followSource(t, other, o, c)
			if err := started.WaitHeight(t.Context(), x.Height()); err != nil {
				t.Fatal(err)
			}
			want := dump(t, started.db)
			stopStarted()
			for k, v := range want {
				if got, has := kept[k]; k != string(keyMeta) && (!has || !bytes.Equal(got, v)) {
					t.Errorf("base %d: %x is %x, %v, and not %x", base, k, got, has, v)
				}
			}
			for k := range kept {
				if _, has := want[k]; !has {
					t.Errorf("base %d: %x is still there", base, k)
				}
			}
			if x, stop = followSource(t, dir, c.options(), c); x.Base() != base { // reopening verifies the key counts
				t.Errorf("opened again the index begins at %d, and not at %d", x.Base(), base)
			}
		}
		stop()
	}
}

// Records that are pruned during a read are not reported as damage.
func TestPruningDuringAReadIsNotReportedAsDamage(t *testing.T) {
	c := newChain(t, 44)
	for range 300 {
		c.grow()
	}
	o := c.options()
	o.Failed = func(err error) { t.Error(err) }
	x, stop := followSource(t, t.TempDir(), o, c)
	defer stop()
	if err := x.WaitHeight(t.Context(), 300); err != nil {
		t.Fatal(err)
	}
	go func() { _ = x.Prune(t.Context(), 290) }()
	for x.Base() < 290 {
		at := x.Base() + 1
		for _, tx := range c.blocks[at-1].Txs {
			if r, err := x.Receipt(tx.Hash); err != nil || r == nil && x.Base() < at {
				t.Fatalf("receipt of block %d, while the index begins at %d: %v, %v", at, x.Base(), r, err)
			}
			if _, err := x.ReceiptByNonce(tx.Sender, tx.Nonce); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestRunAdvisesARebuildOnlyIfTheIndexIsBehindTheOldestBlock(t *testing.T) {
	c := newChain(t, 45)
	c.grow()
	for _, test := range []struct {
		height int
		base   ledger.Height
		advise bool
	}{{0, 1, false}, {1, 1, false}, {1, 2, true}, {1, 3, true}} {
		dir := t.TempDir()
		x, err := Open(dir, c.options())
		if err != nil {
			t.Fatal(err)
		}
		if test.height > 0 {
			if err := x.write(c.blocks[0]); err != nil {
				t.Fatal(err)
			}
		}
		err = errors.Join(x.Run(t.Context(), broken{base: test.base, err: errors.New("no results")}), x.Close())
		if err == nil || strings.Contains(err.Error(), "move "+dir+" aside") != test.advise {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
