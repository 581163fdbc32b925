package index

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// closedIndex adds blocks to the chain, indexes them and closes the index. It returns the directory and all keys and
// values.
func closedIndex(t *testing.T, c *chain, blocks int) (dir string, all table) {
	t.Helper()
	dir = t.TempDir()
	x, stop := follow(t, dir, c)
	growTo(t, x, c, blocks)
	all = dump(t, x.db)
	stop()
	return dir, all
}

func dump(t *testing.T, db dbm.DB) table {
	t.Helper()
	out := table{}
	it, err := db.Iterator(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for ; it.Valid(); it.Next() {
		out[string(it.Key())] = it.Value()
	}
	if err := it.Error(); err != nil {
		t.Fatal(err)
	}
	return out
}

// edit modifies the database of a closed index directly.
func edit(t *testing.T, dir string, change func(dbm.DB) error) {
	t.Helper()
	db, _, err := openDatabase(dir, 0) // the index is not marked as intact, so the next start counts its keys
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(change(db), db.Close()); err != nil {
		t.Fatal(err)
	}
}

// Open detects missing or extra keys by comparing their number with the stored counts. Rebuilding the index from the
// blocks restores the same bytes.
func TestDamagedIndexIsDetectedAndRebuilt(t *testing.T) {
	c := newChain(t, 11)
	dir, all := closedIndex(t, c, 30)
	type damage struct {
		name, want string
		change     func(dbm.DB) error
	}
	tests := []damage{
		{"the cursor", "blocks: 30 of 0", func(db dbm.DB) error { return db.DeleteSync(keyMeta) }},
		{"a junk cursor", "cursor is damaged", func(db dbm.DB) error { return db.SetSync(keyMeta, []byte("junk")) }},
		{"an empty cursor", "cursor is damaged", func(db dbm.DB) error { return db.SetSync(keyMeta, []byte{}) }},
		{"a receipt too many", "receipts: ", func(db dbm.DB) error { return db.SetSync(key(spaceReceipt, be64(99), be32(0)), []byte{1}) }},
	}
	for _, s := range spaces {
		tests = append(tests, damage{"one of " + s.name, s.name + ": ", func(db dbm.DB) error {
			for k := range all {
				if k[0] == s.letter {
					return db.DeleteSync([]byte(k))
				}
			}
			return errors.New("the chain has nothing of " + s.name)
		}})
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			dir := copied(t, dir)
			edit(t, dir, test.change)
			refusesWithoutBlocks(t, dir, c)
			o, log := c.options(), new(bytes.Buffer)
			o.Logger = slog.New(slog.NewTextHandler(log, nil))
			x, err := Open(dir, o)
			if err != nil {
				t.Fatal(err)
			}
			if text := log.String(); !strings.Contains(text, "level=WARN") || !strings.Contains(text, test.want) {
				t.Errorf("the log does not name %q: %s", test.want, text)
			}
			if x.Height() != 0 {
				t.Errorf("height %d before a block is read again", x.Height())
			}
			if err := x.catchUp(t.Context(), c); err != nil {
				t.Fatal(err)
			}
			if !sameTable(dump(t, x.db), all) {
				t.Error("the rebuilt index differs")
			}
			if err := x.Close(); err != nil {
				t.Fatal(err)
			}
			mustNotWarn(t, dir, c)
		})
	}
}

// A bit flip in Pebble's MANIFEST file must never cause silent data loss. The index must be complete
// after it has caught up.
func TestIndexNeverLosesDataSilentlyIfPebblesManifestIsCorrupt(t *testing.T) {
	c := newChain(t, 14)
	dir := t.TempDir()
	all := table(nil)
	for range 8 { // each start flushes the previous run's log to a table
		x, stop := follow(t, dir, c)
		growTo(t, x, c, 10)
		all = dump(t, x.db)
		stop()
	}
	manifests, err := filepath.Glob(filepath.Join(dir, databaseName+dbm.DBFileSuffix, "MANIFEST-*"))
	if err != nil || len(manifests) == 0 {
		t.Fatal(manifests, err)
	}
	manifest := filepath.Base(manifests[len(manifests)-1])
	whole, err := os.ReadFile(filepath.Join(dir, databaseName+dbm.DBFileSuffix, manifest))
	if err != nil {
		t.Fatal(err)
	}
	rebuilt := 0
	for at := 0; at < len(whole); at += 1 + len(whole)/60 {
		dir := copied(t, dir)
		changed := bytes.Clone(whole)
		changed[at] ^= 1
		if err := os.WriteFile(filepath.Join(dir, databaseName+dbm.DBFileSuffix, manifest), changed, 0o600); err != nil {
			t.Fatal(err)
		}
		x, err := Open(dir, c.options())
		if err != nil {
			t.Fatalf("byte %d: %v", at, err)
		}
		if x.Height() < c.blocks[len(c.blocks)-1].Height {
			rebuilt++
		}
		if err := x.catchUp(t.Context(), c); err != nil {
			t.Errorf("byte %d: %v", at, err)
		}
		if !sameTable(dump(t, x.db), all) {
			t.Errorf("byte %d: the index has other keys", at)
		}
		if err := x.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if rebuilt == 0 {
		t.Error("no damage was found")
	}
}

func copied(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

func sameTable(a, b table) bool {
	for k, v := range a {
		if other, ok := b[k]; !ok || !bytes.Equal(v, other) {
			return false
		}
	}
	return len(a) == len(b)
}

// refusesWithoutBlocks checks that a damaged index is not discarded if the blocks to rebuild it are missing.
func refusesWithoutBlocks(t *testing.T, dir string, c *chain) {
	t.Helper()
	o := c.options()
	o.Start = func() (*Start, error) { return nil, errors.New("there is no snapshot") }
	if _, err := Open(dir, o); err == nil || !strings.Contains(err.Error(), "cannot be rebuilt: there is no snapshot") {
		t.Errorf("Open without the first block: %v", err)
	}
}

// mustNotWarn checks that the index in dir opens without a warning.
func mustNotWarn(t *testing.T, dir string, c *chain) {
	t.Helper()
	o, log := c.options(), new(bytes.Buffer)
	o.Logger = slog.New(slog.NewTextHandler(log, nil))
	x, err := Open(dir, o)
	if err != nil {
		t.Fatal(err)
	}
	if err := x.Close(); err != nil || log.Len() > 0 {
		t.Errorf("opened whole: %s (%v)", log, err)
	}
}

// Faulty validators could commit a block with a duplicate transaction. The index counts it once, at the position where
// it took effect.
func TestDuplicateTransactionIsIndexedOnce(t *testing.T) {
	c := newChain(t, 12)
	dir := t.TempDir()
	x, err := Open(dir, c.options())
	if err != nil {
		t.Fatal(err)
	}
	tx := c.transaction()
	early := ledger.TxResult{Code: ledger.CodeNonceTooHigh, BodyHash: tx.BodyHash}
	refused := ledger.TxResult{Code: ledger.CodeNotIssuer, BodyHash: tx.BodyHash}
	late := ledger.TxResult{Code: ledger.CodeNonceSpent, BodyHash: tx.BodyHash}
	for i, results := range [][]ledger.TxResult{{early, early}, {refused, late}, {late}} {
		b := &ledger.ExecutedBlock{Height: ledger.Height(i + 1), Hash: crypto.Hash{byte(i + 1)}, Results: results}
		for range results {
			b.Txs = append(b.Txs, tx)
		}
		if err := x.write(b); err != nil {
			t.Fatal(err)
		}
	}
	if r, err := x.Receipt(tx.Hash); err != nil || r == nil || r.Height != 2 || r.Index != 0 || r.Code != ledger.CodeNotIssuer {
		t.Errorf("receipt %+v, %v", r, err)
	}
	if err := x.Close(); err != nil {
		t.Fatal(err)
	}
	mustNotWarn(t, dir, c)
}

func TestEveryFailedIndexReadIsReported(t *testing.T) {
	c := newChain(t, 13)
	dir, all := closedIndex(t, c, 30)
	holder := c.keys[0].Address()
	for name, test := range map[string]struct {
		space byte
		read  func(*Index, string) error
	}{
		"block":         {spaceBlock, func(x *Index, _ string) error { _, err := x.Block(1); return err }},
		"block by hash": {spaceBlockHash, func(x *Index, k string) error { _, _, err := x.HeightOf(crypto.Hash([]byte(k[1:]))); return err }},
		"place":         {spaceTx, func(x *Index, k string) error { _, err := x.Receipt(crypto.Hash([]byte(k[1:]))); return err }},
		"receipt":       {spaceReceipt, func(x *Index, _ string) error { _, err := x.Receipt(firstTx(c).Hash); return err }},
		"nonce": {spaceNonce, func(x *Index, _ string) error {
			_, err := x.ReceiptByNonce(firstTx(c).Sender, firstTx(c).Nonce)
			return err
		}},
		"balance":          {spaceBalance, func(x *Index, _ string) error { _, err := balancesAt(x, holder, 30); return err }},
		"account":          {spaceAccount, func(x *Index, _ string) error { _, _, err := x.AccountAt(holder, 30); return err }},
		"events of blocks": {spaceEvents, func(x *Index, _ string) error { _, err := x.BlockEvents(2); return err }},
		"asset": {spaceAsset, func(x *Index, _ string) error {
			return x.AssetsAt(crypto.Address{}, 30, func(crypto.Address, *ledger.Asset) bool { return true })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir, sample := copied(t, dir), ""
			edit(t, dir, func(db dbm.DB) error {
				for k := range all {
					if k[0] == test.space {
						sample = k
						if err := db.Set([]byte(k), []byte{0xff}); err != nil {
							return err
						}
					}
				}
				return nil
			})
			var told error
			o := c.options()
			o.Failed = func(err error) { told = err }
			x, err := Open(dir, o)
			if err != nil {
				t.Fatal(err)
			}
			defer x.Close()
			if err := test.read(x, sample); err == nil || told == nil || !strings.Contains(told.Error(), dir) {
				t.Errorf("read %v, told %v", err, told)
			}
		})
	}
}

// firstTx is the chain's first transaction that spent its nonce.
func firstTx(c *chain) *ledger.Tx {
	for _, b := range c.blocks {
		for i, tx := range b.Txs {
			if b.Results[i].Code.SpendsNonce() {
				return tx
			}
		}
	}
	panic("the chain is empty")
}

// Pebble reads footers in the background, so any step of Open can be the first to fail.
func TestCorruptionFoundAtAnyStepOfOpeningRebuildsTheIndex(t *testing.T) {
	c := newChain(t, 11)
	dir, _ := closedIndex(t, c, 3)
	x, err := Open(dir, c.options())
	check(t, err)
	check(t, x.Close())
	check(t, x.rebuild(dir, c.options(), &pebbledb.FailedError{Corrupt: true, Err: errors.New("bad magic number")}))
	defer x.Close()
	if x.Height() != 0 {
		t.Errorf("the index is still at height %d", x.Height())
	}
}
