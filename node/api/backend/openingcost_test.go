package backend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// counted wraps the index of genesis events. It counts the calls of Find, and the total number of results.
type counted struct {
	feed.Opening
	calls, found int
}

func (c *counted) Find(s feed.Subject, from uint32, limit int) ([]uint32, error) {
	numbers, err := c.Opening.Find(s, from, limit)
	c.calls, c.found = c.calls+1, c.found+len(numbers)
	return numbers, err
}

func newCounted(t *testing.T, customers int) (*successor, *counted) {
	s := newSuccessor(t, openingState(t, customers))
	c := &counted{Opening: s.genesis.Opening}
	s.genesis.Opening = c
	return s, c
}

func TestGenesisEventLookupSkipsDuplicateAndInvalidAddresses(t *testing.T) {
	s, c := newCounted(t, 0)
	var topics []string
	for i := range 10 {
		topics = append(topics, fmt.Sprintf(`"0x%024x%x"`, i+1, payee[:]))
	}
	logs := call[[]eth.Log](s, "all", "eth_getLogs", `{"fromBlock":"0x0","topics":[null,null,[`+strings.Join(topics, ",")+`]]}`)
	if len(logs) != 0 || c.calls != 0 {
		t.Errorf("topics that are not addresses: %d logs and %d lookups", len(logs), c.calls)
	}
	c.calls = 0
	if _, err := feed.FindAny(c, feed.AccountSubjects(slices.Repeat([]crypto.Address{payee}, 10))); err != nil || c.calls != 1 {
		t.Errorf("a repeated account: %d lookups, %v", c.calls, err)
	}
}

func TestGenesisLogQueryForOneHolderDoesNotScanAllHolders(t *testing.T) {
	const customers = 100
	s, c := newCounted(t, customers)
	for _, q := range [][2]string{{"all", "null,null," + topic(payee)}, {"all", "null," + topic(payer)}, {"payee", ""}} {
		c.found = 0
		logs := call[[]eth.Log](s, q[0], "eth_getLogs", fmt.Sprintf(`{"fromBlock":"0x0","address":"%s","topics":[%s]}`, s.asset, q[1]))
		if len(logs) == 0 || c.found >= customers {
			t.Errorf("%v: listed %d events for %d logs", q, c.found, len(logs))
		}
	}
}

func TestGenesisHistoryPageReadsOnlyTheEventsItReturns(t *testing.T) {
	s, c := newCounted(t, native.HistoryEvents+100)
	for options := `{"limit":1}`; ; {
		c.found = 0
		page := call[wire.HistoryPage](s, "all", "ledger_getHistory", fmt.Sprintf(`{"asset":"%s"},%s`, s.asset, options))
		if events := len(page.Items[0].Events); c.found > events+1 {
			t.Errorf("page %s: listed %d events to return %d", options, c.found, events)
		}
		if page.Next == nil {
			return
		}
		options = fmt.Sprintf(`{"limit":1,"cursor":%q}`, *page.Next)
	}
}

func TestAccountFeedLooksUpGenesisEventsOnlyOnce(t *testing.T) {
	s, c := newCounted(t, 2*feed.PartEvents)
	bank := ledgertest.Address("bank")
	want := s.where(func(e *ledger.Event) bool { parties := e.Parties(); return slices.Contains(parties[:], bank) })
	r := s.Feed().ReadBoundNotices(apikey.Bind(bank), nil, &feed.Filter{}, wire.Cursor{Index: wire.IndexBlockBegin})
	for part := range 3 {
		if items, _, err := r.Next(t.Context()); err != nil || len(items) != 1 {
			t.Fatalf("part %d: %d items, %v", part, len(items), err)
		}
	}
	if c.found != len(want) {
		t.Errorf("listed %d events, want %d", c.found, len(want))
	}
}
