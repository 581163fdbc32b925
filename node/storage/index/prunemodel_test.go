package index

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

var pruneSeeds = flag.Uint64("prune-seeds", 2, "the number of random chains on which to compare pruning with its model")

// prunePlainly is the model of pruning. It removes one block with no cache or batch, and makes no assumption about which
// entries an event or a result writes: it searches for every account, asset and balance that the block mentions.
func prunePlainly(t *testing.T, x *Index) {
	height, mentioned := x.Base()+1, map[string]bool{}
	remove := func(k []byte) {
		x.counts[k[0]]--
		check(t, x.db.Delete(k))
	}
	removeHistory := func(s subjects, events []ledger.Event, at ledger.Place) {
		for i, e := range events {
			s.add(&events[i])
			for _, party := range e.Parties() {
				mentioned[string(key(spaceBalance, party[:], e.Asset[:]))] = true
			}
			mentioned[string(key(spaceAsset, e.Asset[:]))] = true
		}
		for _, a := range s.accounts {
			mentioned[string(key(spaceAccount, a[:]))] = true
		}
		s.histories(position(at), remove)
	}
	if before := checked(x.Block(height - 1))(t); height == 1 {
		removeHistory(subjects{}, x.genesis, ledger.FirstPlace(0))
	} else {
		remove(key(spaceBlock, height8(height-1)))
		remove(key(spaceBlockHash, before.Hash[:]))
	}
	if events := checked(x.BlockEvents(height))(t); len(events) > 0 {
		remove(key(spaceEvents, height8(height)))
		removeHistory(subjects{}, events, ledger.FirstPlace(height))
	}
	for _, r := range checked(x.Receipts(height))(t) {
		if bytes.Equal(checked(x.db.Get(key(spaceTx, r.Hash[:])))(t), placeBytes(r.Place)) {
			remove(key(spaceTx, r.Hash[:]))
		}
		if r.Code.SpendsNonce() {
			remove(key(spaceNonce, r.Sender[:], be64(uint64(r.Nonce))))
		}
		remove(key(spaceReceipt, placeBytes(r.Place)))
		removeHistory(subjects{accounts: []crypto.Address{r.Sender}}, r.Events, r.Place)
	}
	for prefix := range mentioned {
		var err error
		if entry := append([]byte(prefix), height8(height)...); checked(x.db.Has(entry))(t) {
			for it := range scan(x.db.Iterator, []byte(prefix), entry, &err) {
				remove(it.Key())
			}
		}
		check(t, err)
	}
	batch := x.db.NewBatch()
	defer batch.Close()
	x.supplement = checked(x.supplementWithout(batch, height, height, max(x.supplement.Height, height)))(t)
	cursor := checked(rlp.EncodeToBytes(&metaRecord{formatVersion, x.net.Hash, uint64(x.Height()), x.counts.list(), x.unspent, uint64(height)}))(t)
	check(t, errors.Join(batch.Set(keyMeta, cursor), batch.Write()))
	x.base.Store(uint64(height))
}

// checked returns a function that returns the value, or fails the test if there is an error.
func checked[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		check(t, err)
		return value
	}
}

// mixedChain is a chain of executed transactions, with idempotency tags and holds. It adds invented transactions and
// block-level events, for separate accounts and assets, to reach every event type and every way to repeat a transaction.
type mixedChain struct {
	*chain
	// spendsLate lets a repeated transaction spend its nonce. A recount after pruning can then start a needless rebuild.
	spendsLate bool

	recent []*ledger.Tx // invented since the last height that is a multiple of 8
	spent  map[crypto.Hash]bool
	seen   map[ledger.EventType]bool
}

func newMixedChain(t *testing.T, seed uint64) *mixedChain {
	return &mixedChain{chain: newTaggedChain(t, seed), spent: map[crypto.Hash]bool{}, seen: map[ledger.EventType]bool{}}
}

// grow adds a block to the chain, and to an index that has every earlier block.
func (c *mixedChain) grow(t *testing.T, x *Index) *ledger.ExecutedBlock {
	b := c.chain.grow()
	var events []ledger.Event // all that were invented for this block
	invent := func(n int) []ledger.Event {
		start := len(events)
		for range n {
			if more := append(events, c.event(b.Height)); c.addsUp(x, more) {
				events, c.seen[more[len(events)].Type] = more, true
			}
		}
		return slices.Clone(events[start:])
	}
	if b.Height%8 == 0 {
		c.recent = nil
	}
	if c.random.IntN(10) == 0 {
		b.Events = append(b.Events, invent(8)...)
	}
	for range c.random.IntN(6) {
		tx := c.transaction()
		codes := []ledger.Code{ledger.Applied, ledger.Applied, ledger.CodeInsufficientBalance, ledger.CodeUnauthorized}
		result := ledger.TxResult{Code: codes[c.random.IntN(len(codes))]}
		if spent, repeated := c.spent[tx.Hash]; spent || repeated && !c.spendsLate {
			result.Code = ledger.CodeNonceSpent
		} else if result.Code == ledger.Applied {
			result.Events = invent(8)
		}
		c.spent[tx.Hash] = c.spent[tx.Hash] || result.Code.SpendsNonce()
		b.Txs, b.Results = append(b.Txs, tx), append(b.Results, result)
	}
	check(t, x.write(b))
	return b
}

// transaction returns a new transaction, or a recent one again.
func (c *mixedChain) transaction() *ledger.Tx {
	if len(c.recent) > 0 && c.random.IntN(3) == 0 {
		return c.recent[c.random.IntN(len(c.recent))]
	}
	n := 1e6 + uint64(len(c.spent))
	tx := &ledger.Tx{Body: ledger.Body{Sender: c.keys[4].Address(), Nonce: ledger.Nonce(n)}, Hash: crypto.Keccak256(be64(n))}
	c.recent = append(c.recent, tx)
	return tx
}

// event returns a random event. Its addresses change slowly with the height, because accounts close and assets retire.
func (c *mixedChain) event(height ledger.Height) ledger.Event {
	address := func(kind byte) crypto.Address { return crypto.Address{kind, byte(int(height)/30 + c.random.IntN(2))} }
	creations := []ledger.EventType{ledger.EventAccountCreated, ledger.EventAssetCreated}
	types := [][]ledger.EventType{ledger.EventTypes(), ledger.EventTypes(), ledger.MovementTypes(), creations}[c.random.IntN(4)]
	e := ledger.Event{
		Type: types[c.random.IntN(len(types))], Account: address(1), From: address(1), To: address(1), Other: address(1), Asset: address(2),
		Amount: ledger.NewAmount(c.random.Uint64N(3)), Reference: fmt.Sprint(c.random.IntN(3)),
	}
	e.Symbol = e.Asset.String()
	return e
}

// addsUp reports whether the index can apply the events. The index does not notice an asset that is created twice.
func (c *mixedChain) addsUp(x *Index, events []ledger.Event) bool {
	w := &writer{writes: new(sortedBatch), state: x.current.begin(nil), db: x.db}
	for i, e := range events {
		if e.Type == ledger.EventAssetCreated {
			if a, _ := w.state.asset(e.Asset); a != nil {
				return false
			}
		}
		w.apply(&events[i])
	}
	return w.err == nil
}

// open opens an index whose buffer is so small that most keys are in tables.
func (c *mixedChain) open(t *testing.T, dir string) *Index {
	o := c.options()
	o.BufferBytes, o.Failed = 256<<10, func(err error) { t.Error(err) }
	o.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	return checked(Open(dir, o))(t)
}

// compareWithModel prunes the model to the index's base, and compares all keys and values.
func compareWithModel(t *testing.T, x, model *Index) {
	t.Helper()
	for model.Base() < x.Base() {
		prunePlainly(t, model)
	}
	got, want := dump(t, x.db), dump(t, model.db)
	for _, keys := range []table{got, want} {
		for k := range keys {
			if (got[k] == nil) != (want[k] == nil) || !bytes.Equal(got[k], want[k]) {
				t.Fatalf("base %d: %x is %#v, want %#v", x.Base(), k, got[k], want[k])
			}
		}
	}
}

func TestPruningMatchesItsModelAcrossCrashesAndRollbacks(t *testing.T) {
	seen := map[ledger.EventType]bool{}
	for seed := range *pruneSeeds {
		c := newMixedChain(t, seed)
		c.seen, c.spendsLate = seen, seed%2 == 1
		x, model := c.open(t, t.TempDir()), c.open(t, t.TempDir())
		for x.Height() < 200 {
			for range 1 + c.random.IntN(20) {
				check(t, x.write(c.grow(t, model)))
			}
			x.pruneTo.Store(uint64(x.Base()) + c.random.Uint64N(30))
			crashes := !c.spendsLate && c.random.IntN(3) == 0
			if crashes {
				x.db = &mortal{DB: x.db, writes: c.random.IntN(2)}
			} else if c.random.IntN(4) == 0 {
				last := c.blocks[len(c.blocks)-1]
				check(t, errors.Join(x.Undo(last), x.write(last), model.Undo(last), model.write(last)))
			}
			more, err := x.prune()
			for ; more; more, err = x.prune() {
				compareWithModel(t, x, model)
			}
			if !errors.Is(err, errKilled) {
				check(t, err)
			}
			if crashes {
				height := x.Height()
				check(t, errors.Join(x.Close(), model.Close(), Doubt(x.dir), Doubt(model.dir)))
				if x, model = c.open(t, x.dir), c.open(t, model.dir); x.Height() != height {
					t.Fatal("the key counts are wrong, so the index is rebuilt")
				}
			}
			compareWithModel(t, x, model)
		}
		check(t, errors.Join(x.Close(), model.Close())) // fails if an iterator is open
	}
	for _, kind := range ledger.EventTypes() {
		if !seen[kind] {
			t.Errorf("no chain has the event %s", kind.Name())
		}
	}
}

func TestPruningMatchesItsModelDuringIndexingAndReads(t *testing.T) {
	const top, base = 150, 140
	for seed := range *pruneSeeds {
		c := newMixedChain(t, 1000+seed)
		c.spendsLate = true
		model := c.open(t, t.TempDir())
		o := c.options()
		o.Failed = func(err error) { t.Error(err) }
		source := &paced{Source: c}
		for range top {
			c.grow(t, model)
		}
		x, stop := followSource(t, t.TempDir(), o, source)
		var reader sync.WaitGroup
		reader.Go(func() {
			for x.Base() < base && !t.Failed() {
				c.checkOldestBalances(x)
			}
		})
		for released := 0; released < top; {
			released = min(top, released+1+c.random.IntN(10))
			source.height.Store(uint64(released))
			check(t, x.Prune(t.Context(), ledger.Height(max(released-(top-base), 0))))
		}
		check(t, x.WaitHeight(t.Context(), top))
		reader.Wait()
		compareWithModel(t, x, model)
		stop()
		check(t, model.Close())
	}
}

// paced is a source that has only the blocks up to a height.
type paced struct {
	Source
	height atomic.Uint64
}

func (p *paced) Block(h ledger.Height) (*ledger.ExecutedBlock, error) {
	if uint64(h) > p.height.Load() {
		return nil, nil
	}
	return p.Source.Block(h)
}

// checkOldestBalances compares the balances at the base with the ledger's, unless the base moves meanwhile.
func (c *chain) checkOldestBalances(x *Index) {
	base, asset := x.Base(), c.genesis.Network.Settlement
	for _, k := range c.keys {
		want, _ := ledger.DecodeBalance(c.states[base][string(ledger.KeyBalance(k.Address(), asset))])
		if got, err := x.BalanceAt(k.Address(), asset, base); err != nil || got != want && x.Base() == base {
			c.t.Errorf("balance of %s at base %d: %v, want %v: %v", k.Address(), base, got, want, err)
		}
	}
}
