package store

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// watchedStore records the calls of Options.Failed.
type watchedStore struct {
	*Store
	t        *testing.T
	failures []error
}

func openWatched(t *testing.T) *watchedStore {
	w, o := &watchedStore{t: t}, onMemory()
	o.Failed = func(err error) { w.failures = append(w.failures, err) }
	w.Store = openTemp(t, o)
	return w
}

// overwrite changes the database without the store's knowledge, as a faulty compaction does. A nil value deletes the key.
func overwrite(t *testing.T, s *Store, key, value []byte) {
	t.Helper()
	err := s.db.Delete(key)
	if err == nil && value != nil {
		err = s.db.Set(key, value)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (w *watchedStore) wantCorrupt(what string, err error) {
	w.t.Helper()
	if len(w.failures) != 1 {
		w.t.Fatalf("%s returned %v, and reported %v", what, err, w.failures)
	}
	for _, err := range []error{err, w.failures[0]} {
		if failed, ok := errors.AsType[*pebbledb.FailedError](err); !ok || !failed.Corrupt || failed.Dir != filepath.Join(w.dir, "state.db") {
			w.t.Errorf("%s: %v", what, err)
		}
	}
}

func TestOldValueOfAHoldCannotBeCapturedAgain(t *testing.T) {
	g, err := ledgertest.Genesis(ledger.PolicyAdmitted, "alice", "bob").Build()
	if err != nil {
		t.Fatal(err)
	}
	s := openWatched(t)
	commitNext(t, s.Store, g.Changes)
	apply := func(sender string, nonce ledger.Nonce, op ledger.Operation) error {
		body := ledger.Body{Sender: ledgertest.Address(sender), Nonce: nonce, Op: op}
		tx, _ := ledger.Sign(g.Network, body, ledger.SchemeBodyHash, ledgertest.Key(sender))
		result, err := ledger.Apply(g.Network, ledger.Block{Height: s.Height() + 1, Time: timeOf(s.Height() + 1), Txs: []*ledger.Tx{tx}}, s.Latest())
		if result != nil {
			if code := result.Results[0].Code; code != ledger.Applied {
				t.Fatalf("%s: %s", op.Kind(), code)
			}
			commitNext(t, s.Store, result.Changes)
		}
		return err
	}
	hold := &ledger.CreateHold{
		From: ledgertest.Address("alice"), To: ledgertest.Address("bob"), Asset: g.Network.Settlement,
		Amount: ledger.NewAmount(100), Expiry: timeOf(100), Reference: "too long to be kept inside the tree",
	}
	if err := errors.Join(apply("alice", 0, hold), apply("alice", 1, hold)); err != nil { // the second hold would fund the excess
		t.Fatal(err)
	}
	id := g.Network.HoldID(hold.From, 0, 0)
	old, err := s.Latest().Get(ledger.KeyHold(id))
	if err := errors.Join(err, apply("bob", 0, &ledger.CaptureHold{Hold: id, Amount: ledger.NewAmount(90)})); err != nil {
		t.Fatal(err)
	}
	overwrite(t, s.Store, tableKey(ledger.KeyHold(id)), old)
	s.wantCorrupt("capturing 190 of 100", apply("bob", 1, &ledger.CaptureHold{Hold: id, Amount: ledger.NewAmount(100)}))
}

func readPinned(s *Store) error {
	p, err := s.Pin()
	if err != nil {
		return err
	}
	for range p.Rows() {
	}
	return errors.Join(p.Err(), p.Close())
}

func TestRowsThatContradictTheTreeAreReportedOnce(t *testing.T) {
	rows := []ledger.Change{set("a", long(1)), set("b", "1"), set("due/1", long(1)), set("proposal/1", long(1))}
	want := content{}.with(rows)
	for name, c := range map[string]struct {
		damage    ledger.Change
		get, scan bool // whether these reads fail
	}{
		"stale long value":        {set("a", long(0)), true, true},
		"short instead of long":   {set("a", "0"), true, true},
		"empty value":             {set("a", ""), true, true},
		"stale short value":       {set("b", "0"), false, true},
		"resurrected long value":  {set("c", long(0)), false, true},
		"resurrected short value": {set("c", "0"), false, true},
		"lost long value":         {del("a"), true, false},
		"lost short value":        {del("b"), false, false},
		"lost schedule entry":     {del("due/1"), true, true},
		"lost proposal":           {del("proposal/1"), true, true},
	} {
		t.Run(name, func(t *testing.T) {
			s, key := openWatched(t), c.damage.Key
			commitNext(t, s.Store, rows)
			commitNext(t, s.Store, []ledger.Change{set("z", "1")})
			overwrite(t, s.Store, tableKey(key), c.damage.Value)
			for _, v := range []*View{{s.Store, 1}, s.Latest()} {
				if got, err := v.Get(key); c.get {
					s.wantCorrupt("Get", err)
					_, _, err = s.Prove(v.height, key)
					s.wantCorrupt("Prove", err)
					_, err = s.Stage([]ledger.Change{{Key: key}})
					s.wantCorrupt("Stage", err)
				} else if err != nil || string(got) != want[string(key)] {
					t.Errorf("Get: %q, %v", got, err)
				}
				if c.scan {
					s.wantCorrupt("Scan", v.Scan(key, nil, func(_, value []byte) bool { t.Errorf("visited %q", value); return true }))
				}
			}
			s.wantCorrupt("Pin", readPinned(s.Store))
		})
	}
}

func TestLostOrReplacedUndoRecordIsReported(t *testing.T) {
	for name, raw := range map[string][]byte{"lost": nil, "malformed": {1}, "replaced": {1, 'a', 2, '9'}} {
		s := openWatched(t)
		for _, value := range []string{"1", "2", "3"} {
			commitNext(t, tinyMemory(s.Store), []ledger.Change{set("a", value)})
		}
		overwrite(t, s.Store, heightKey(diskUndo, 2), raw)
		_, err := (&View{s.Store, 1}).Get([]byte("a"))
		s.wantCorrupt(name, err)
	}
}

func TestScanVisitsNoUndoRowsAfterAFailedRead(t *testing.T) {
	s, f := openFaulty(t, t.TempDir())
	commitNext(t, s, []ledger.Change{set("a", "1"), set("b", "1"), set("c", "1")})
	commitNext(t, s, []ledger.Change{del("c")})
	f.failNext("next", 1)
	err := (&View{s, 1}).Scan(nil, nil, func(key, _ []byte) bool {
		if string(key) != "a" {
			t.Errorf("visited %q", key)
		}
		return true
	})
	if !errors.Is(err, errInjected) {
		t.Error(err)
	}
}

func TestCommitsDuringAScanAreNotCorruption(t *testing.T) {
	r, s := newRand(t), tinyMemory(openTemp(t, Options{Failed: func(err error) { t.Error(err) }}))
	commitNext(t, s, lastChanges)
	now := content{}.with(lastChanges)
	for range 10 {
		want, visited := now, 0
		err := s.Latest().Scan(nil, nil, func(key, value []byte) bool {
			if visited++; want[string(key)] != string(value) {
				t.Errorf("%q = %q", key, value)
			}
			changes := randomChanges(r.IntN)
			now = now.with(changes)
			commitNext(t, s, changes)
			return true
		})
		if err := errors.Join(err, readPinned(s)); err != nil || visited != len(want) {
			t.Fatalf("visited %d of %d rows: %v", visited, len(want), err)
		}
	}
}

// A write that fails but persists leaves the table permanently ahead of the tree.
func TestFailedCommitDuringAReadIsNotCorruption(t *testing.T) {
	s, f := openFaulty(t, t.TempDir())
	s.o.Failed = func(err error) { t.Error(err) }
	commitNext(t, s, []ledger.Change{set("a", long(1))})
	f.before = func(string, []byte) {
		f.before, f.persist = nil, true
		f.failNext("write", 1)
		st, err := s.Stage([]ledger.Change{set("a", long(2))})
		if err != nil || s.Commit(2, 2, st) == nil {
			t.Fatalf("the write did not fail: %v", err)
		}
	}
	if _, err := s.Latest().Get([]byte("a")); !errors.Is(err, ErrUnusable) {
		t.Error(err)
	}
}

// Close holds commitMu while it waits for the reader, so the reader must not wait for commits.
func TestReadOfACorruptValueDoesNotWaitForCommitsOrClose(t *testing.T) {
	s := openWatched(t)
	commitNext(t, s.Store, []ledger.Change{set("a", long(1))})
	overwrite(t, s.Store, []byte("ta"), nil)
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	_, err := s.Latest().Get([]byte("a"))
	s.wantCorrupt("Get", err)
}
