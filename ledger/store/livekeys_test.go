package store

import (
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// noIterators is a database wrapper that fails the test on any scan. Scans become slow when many keys have been deleted.
type noIterators struct {
	dbm.DB
	t *testing.T
}

func (d noIterators) Iterator(start, end []byte) (dbm.Iterator, error) {
	d.t.Errorf("the database is scanned from %q", start)
	return d.DB.Iterator(start, end)
}

func TestExecutingBlocksAndListingAllowancesNeedNoDatabaseScan(t *testing.T) {
	issuer := crypto.Address{1}
	g, err := (&ledger.Genesis{
		NetworkID: "scans", ChainID: ledger.DeriveChainID("scans"), Settlement: "CASH", Params: ledger.NewGenesisParams(ledger.DefaultParams()),
		Accounts: []ledger.GenesisAccount{{Address: issuer}}, Assets: []ledger.GenesisAsset{{Symbol: "CASH", Name: "Cash", Issuer: issuer}},
	}).Build()
	if err != nil {
		t.Fatal(err)
	}
	s := openTemp(t, onMemory())
	commitNext(t, s, g.Changes)
	s.db = noIterators{s.db, t}
	if _, err := ledger.Apply(g.Network, ledger.Block{Height: 2, Time: timeOf(2)}, s.Latest()); err != nil {
		t.Error(err)
	}
	if err := compareScan(s.Latest(), nil, string(ledger.KeyAllowancesTo(issuer)), nil); err != nil {
		t.Error(err)
	}
}

// The store scans some key prefixes from an in-memory index. These scans must return each height's committed state
// after any sequence of commits, discarded changes, restarts and rollbacks.
func TestInMemoryKeyIndexMatchesTheCommittedState(t *testing.T) {
	random := newRand(t)
	dir := t.TempDir()
	o := onMemory()
	s, contents := mustOpen(t, dir, o), []content{nil}
	changes := func() (out []ledger.Change) {
		for _, prefix := range []string{"allowance/", "due/", "dueFrom"} {
			for _, c := range randomChanges(random.IntN) {
				out = append(out, ledger.Change{Key: append([]byte(prefix), c.Key...), Value: c.Value})
			}
		}
		return out
	}
	for range 100 {
		next := changes()
		contents = append(contents, contents[s.Height()].with(next))
		commitNext(t, s, next)
		if random.IntN(4) == 0 {
			to := ledger.Height(max(1, int(s.Height())-random.IntN(3)))
			mustClose(t, s)
			if err := Rollback(dir, o, to, timeOf(to)); err != nil {
				t.Fatal(err)
			}
			s, contents = mustOpen(t, dir, o), contents[:to+1]
		}
		staged, err := s.Stage(changes())
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range []ledger.Height{s.Height(), ledger.Height(1 + random.IntN(int(s.Height())))} {
			for _, prefix := range []string{"allowance/", "allowance/a", "due/", "due/\xff", "due"} {
				for _, after := range [][]byte{nil, []byte(prefix + universe[random.IntN(len(universe))])} {
					if err := compareScan(&View{s, h}, contents[h], prefix, after); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
		staged.Discard()
	}
}

func TestInMemoryScanIsUnaffectedByConcurrentCommits(t *testing.T) {
	s, got := openTemp(t, onMemory()), ""
	commitNext(t, s, []ledger.Change{set("due/1", "a"), set("due/2", "b"), set("due/3", "c"), set("due/5", "d")})
	err := s.Latest().Scan([]byte("due/"), nil, func(_, value []byte) bool {
		got += string(value)
		commitNext(t, s, []ledger.Change{del("due/3"), set("due/4", "x"), set("due/5", "y")})
		return true
	})
	if err != nil || got != "abcd" {
		t.Errorf("scanned %q: %v", got, err)
	}
}
