// Package indextest indexes test chains, including the hostile chain, for tests that read the
// index.
package indextest

import (
	"context"
	"encoding/hex"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Known maps API parameter names to values that exist in the index.
type Known map[string]string

// Unknown returns well-formed values that do not exist in an empty index.
func Unknown() Known {
	hash, address := crypto.Hash{31: 1}.String(), crypto.Address{19: 1}.String()
	return Known{
		"block":     "5",
		"height":    "5",
		"hash":      hash,
		"account":   address,
		"asset":     "NONE",
		"hold":      address,
		"member":    address,
		"validator": address,
		"proposal":  "1",
		"q":         "NONE",
		"id":        "P5-1-0",
	}
}

// Hostile is the index of explorertest.Hostile.
type Hostile struct {
	*query.Reader
	DB    *store.Store
	Chain *explorertest.Chain
	Known Known
	// Txs are the transactions with hostile content.
	Txs []crypto.Hash
}

// Each runs a test on a hostile chain's index in each kind of database.
func Each(t *testing.T, test func(*testing.T, Hostile)) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) { test(t, HostileIn(t, d)) })
}

// HostileIn indexes a hostile chain of 62 blocks into d.
func HostileIn(t testing.TB, d explorertest.Database) Hostile {
	t.Helper()
	chain := explorertest.Hostile(t, 41, 60)
	h := Hostile{DB: d.Open(t), Chain: chain}
	Update(t, h.DB, chain)
	h.Reader = query.New(h.DB, nil)
	h.Known = knownOf(t, h.Reader, chain)
	for _, tx := range slices.Concat(chain.At(1).Txs, chain.At(chain.Top()).Txs) {
		h.Txs = append(h.Txs, tx.Hash)
	}
	return h
}

// Indexed indexes the whole chain into d.
func Indexed(t testing.TB, d explorertest.Database, chain *explorertest.Chain) *query.Reader {
	t.Helper()
	db := d.Open(t)
	Update(t, db, chain)
	return query.New(db, nil)
}

// Update indexes the blocks that db does not have yet.
func Update(t testing.TB, db *store.Store, chain *explorertest.Chain) {
	t.Helper()
	x := index.New(db, chain.Source(), index.Options{Fatal: true, Reconcile: -1})
	ctx, cancel := context.WithCancel(t.Context())
	var ended error
	var running sync.WaitGroup
	running.Go(func() { ended = x.Run(ctx); cancel() })
	err := db.Wait(ctx, chain.Top())
	cancel()
	running.Wait()
	if err != nil || ended != nil {
		t.Fatal(err, ended)
	}
}

func knownOf(t testing.TB, r *query.Reader, chain *explorertest.Chain) Known {
	t.Helper()
	members, err := r.Members(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	holds, err := r.Holds(t.Context(), query.HoldFilter{}, query.Page{Limit: 1})
	if err != nil || len(holds.Items) == 0 {
		t.Fatal("the chain has no holds", err)
	}
	k := Known{
		"block":    "5",
		"height":   "5",
		"asset":    "GOLD",
		"hold":     holds.Items[0].Hold.String(),
		"account":  holds.Items[0].From.String(),
		"proposal": "1",
		"q":        "GOLD",
	}
	payments, err := r.Payments(t.Context(), query.PaymentFilter{}, query.Page{Limit: 1})
	if err != nil || len(payments.Items) == 0 {
		t.Fatal("the chain has no payments", err)
	}
	k["id"] = payments.Items[0].ID
	for _, m := range members {
		if m.Name == explorertest.HostileName {
			k["member"], k["validator"] = m.Member.String(), "0x"+hex.EncodeToString(m.ConsensusAddress)
		}
	}
	for h := ledger.Height(1); k["hash"] == ""; h++ {
		for i, result := range chain.At(h).Results {
			if result.Code == ledger.Applied && len(result.Events) > 0 {
				k["hash"], k["height"] = chain.At(h).Txs[i].Hash.String(), strconv.FormatUint(uint64(h), 10)
			}
		}
	}
	return k
}
