package index

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// unreliable is a ledger state that fails every fifth read, as if its height had been pruned.
type unreliable struct {
	table
	reads *int
}

func (u unreliable) Get(key []byte) ([]byte, error) {
	if *u.reads++; *u.reads%5 == 0 {
		return nil, errors.New("the height has expired")
	}
	return u.table.Get(key)
}

func TestIndexIsIdenticalWithOrWithoutLedgerStateReads(t *testing.T) {
	c := newChain(t, 46)
	_, want := closedIndex(t, c, 200)
	o, reads := c.options(), 0
	o.StateAt = func(h ledger.Height) ledger.Reader {
		if h%7 == 6 {
			return nil
		}
		return unreliable{c.states[h], &reads}
	}
	x, err := Open(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer x.Close()
	for _, b := range c.blocks {
		x.current = newCurrentState(x.db) // empties the cache
		if err := x.write(b); err != nil {
			t.Fatal(err)
		}
	}
	if reads == 0 || !sameTable(dump(t, x.db), want) {
		t.Errorf("after %d reads of the ledger, the index must equal one that is built from events alone", reads)
	}
}

func TestAddressesWithHistoryAreFoundAfterTheIndexIsFlushedToDisk(t *testing.T) {
	c := newChain(t, 46)
	dir, _ := closedIndex(t, c, 10)
	x, stop := follow(t, dir, c) // opening flushes Pebble's write-ahead log to an SSTable
	defer stop()
	neighbour := c.captured
	neighbour[crypto.AddressSize-1]++
	have, err := x.HaveHistory([]crypto.Address{c.captured, neighbour, c.keys[0].Address(), {}, c.captured})
	if err != nil || [5]bool(have) != [5]bool{true, false, true, false, true} || len(x.Tables()) == 0 {
		t.Errorf("HaveHistory = %v, %v, with %d tables", have, err, len(x.Tables()))
	}
}
