package index

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestHeightSinceNeverSkipsABlockThatMayBeInThePeriod(t *testing.T) {
	c := newChain(t, 1)
	var blocks []*ledger.ExecutedBlock
	for i, time := range []ledger.UnixTime{10, 20, 20, 30, 40} {
		blocks = append(blocks, c.payments(ledger.Height(i+1), 1))
		blocks[i].Time = time
	}
	x := indexOf(t, t.TempDir(), c, blocks...)
	defer x.Close()
	for base, heights := range map[uint64]map[ledger.UnixTime]ledger.Height{
		0: {0: 1, 10: 1, 11: 2, 20: 2, 21: 4, 40: 5, 41: 6},
		2: {0: 1, 20: 1, 21: 4, 41: 6}, // the pruned block 2 has the same time as block 3
		5: {41: 1},
	} {
		x.base.Store(base)
		for since, want := range heights {
			if got, err := x.HeightSince(since); got != want || err != nil {
				t.Errorf("base %d, since %d: got %d, %v; want %d", base, since, got, err, want)
			}
		}
	}
}

func TestLargeReceiptsAreDecodedOnlyForTheAccountsThatPaid(t *testing.T) {
	c := newChain(t, 1)
	b := c.payments(1, 2)
	collected := b.Results[1].Events[0]
	b.Results[0].Events = append(slices.Repeat(b.Results[0].Events, 200), collected)
	x := indexOf(t, t.TempDir(), c, b)
	defer x.Close()
	sent := b.Results[0].Events[0]
	count := func(account crypto.Address, places ...ledger.Place) (counts []int, err error) {
		err = x.ScanDebits(account, places, func(_ ledger.Place, _ crypto.Address, events []ledger.Event) bool {
			counts = append(counts, len(events))
			return true
		})
		return counts, err
	}
	for account, want := range map[crypto.Address][]int{sent.From: {1, 201}, collected.From: {1, 201}, sent.To: {1, 0}} {
		if got, err := count(account, ledger.Place{Height: 1, Index: 1}, ledger.Place{Height: 1}); !slices.Equal(got, want) || err != nil {
			t.Errorf("%s: got %v events, %v; want %v", account, got, err, want)
		}
	}
	if _, err := count(sent.From, ledger.Place{Height: 1, Index: 2}); err == nil {
		t.Error("a missing receipt looks like one without debits")
	}
}
