package index

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// databaseName is the name of the database in the index's directory.
const databaseName = "index"

// openDatabase opens the database, and reports whether keys may be missing from it.
func openDatabase(dir string, bufferBytes int64) (db *pebbledb.DB, mayLackKeys bool, err error) {
	if err := removeDiscarded(dir); err != nil {
		return nil, false, fmt.Errorf("remove the previous database: %w", err)
	}
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return nil, false, err
	}
	if mayLackKeys, err = markUnchecked(dir); err != nil {
		return nil, false, err
	}
	if db, err = pebbledb.OpenCached(databaseName, dir, bufferBytes, filteredPrefix); err != nil {
		return nil, false, fmt.Errorf("open database: %w", err)
	}
	return db, mayLackKeys || db.MayLackKeys(), nil
}

// Tables returns the paths of the database's tables. It is safe to call during Run.
func (x *Index) Tables() []string { return pebbledb.Tables(x.db) }

// HasOldFormat reports whether Open would raise the Pebble format of the index in dir.
func HasOldFormat(dir string) bool { return pebbledb.HasOldFormat(databaseName, dir) }

// CheckCompatible fails if the index in dir belongs to another network or has a newer format. It changes nothing.
func CheckCompatible(dir string, network *ledger.Network) error {
	return pebbledb.Inspect(databaseName, dir, func(db *pebbledb.DB) error {
		raw, err := db.Get(keyMeta)
		if err != nil {
			return err
		}
		if _, err := (&Index{shared: &shared{net: network}}).cursor(raw); errors.Is(err, errNewer) || errors.Is(err, errOtherNetwork) {
			return err
		}
		return nil
	})
}

// LastBlock returns the last block of the closed index in dir, or nil if the index is missing or unreadable. It changes nothing.
func LastBlock(dir string, network *ledger.Network) (last *BlockInfo) {
	_ = pebbledb.Inspect(databaseName, dir, func(db *pebbledb.DB) error {
		raw, err := db.Get(keyMeta)
		if err != nil {
			return err
		}
		x := &Index{shared: &shared{net: network, db: db}}
		m, err := x.cursor(raw)
		if err == nil {
			last, err = x.block(ledger.Height(m.Height))
		}
		return err
	})
	return last
}

var errOtherNetwork = errors.New("it belongs to another network: use a separate directory for each network")

// unreadable reports a failed read as damage, unless the cause is a lack of permission, file descriptors or memory.
func unreadable(what string, cause error) error {
	err := fmt.Errorf("%s cannot be read: %w", what, cause)
	if disk.Exhausted(cause) || errors.Is(cause, fs.ErrPermission) {
		return err
	}
	return &damageError{err.Error()}
}

// damageError describes corruption of the index.
type damageError struct{ what string }

func (e *damageError) Error() string { return e.what }

// lostError means that the index has receipts of blocks that the chain lacks.
type lostError struct{ last BlockInfo }

func (e *lostError) Error() string {
	return fmt.Sprintf("it ends at block %d, which is not in the stored chain, so this node has lost committed blocks", e.last.Height)
}

// open opens the database and loads its cursor. On failure, it closes the database.
func (x *Index) open(dir string, o Options) error {
	db, mayLackKeys, err := openDatabase(dir, o.BufferBytes)
	if err != nil {
		return err
	}
	x.db, x.current = db, newCurrentState(db)
	x.counts, x.unspent = keyCounts{}, 0
	x.base.Store(0)
	x.height.Store(0)
	x.backfilled.Store(false)
	if err = x.begin(o, mayLackKeys); err == nil && o.Successor != nil {
		err = x.loadOpening()
	}
	if damaged, _ := rebuildCause(err); (err == nil || damaged) && o.Lost != nil { // a damaged index can show a loss too
		err = cmp.Or(x.checkLastBlock(o.Lost), err)
	}
	if err == nil {
		err = x.openSupplement(mayLackKeys)
	}
	if err == nil {
		err = markChecked(dir)
	}
	if damaged, older := rebuildCause(err); damaged || older != nil {
		return errors.Join(err, db.CloseToReplace())
	}
	if err != nil {
		return errors.Join(err, db.Close())
	}
	if o.Failed != nil { // not earlier: damage found while opening is repaired by rebuilding
		db.OnFailure(o.Failed)
	}
	return nil
}

// begin loads the cursor, or initialises a new index. If keys may be missing, it counts the keys and compares
// the result with the cursor's counts. Counting is enough, because the database's checksums detect damage to
// the keys that are present.
func (x *Index) begin(o Options, mayLackKeys bool) error {
	raw, err := x.db.Get(keyMeta)
	if err != nil {
		return unreadable("the cursor", err)
	}
	m, err := x.cursor(raw)
	if err != nil {
		return err
	}
	x.height.Store(m.Height)
	if raw == nil || mayLackKeys {
		found, err := x.count(m.Counts)
		if err == nil {
			err = x.correctTxCount(&m, found[spaceTx])
		}
		if err != nil {
			return unreadable("in the index database, the keys", err)
		}
		if differences := compare(&found, m.Counts); differences != "" {
			return &damageError{differences}
		}
	}
	if o.Start == nil && o.Successor != nil {
		o.Start = o.Successor.start
	}
	if raw == nil && o.Start != nil {
		start, err := o.Start()
		if err != nil {
			return err
		}
		return x.start(start, o.Successor)
	}
	if raw == nil {
		return x.write(&ledger.ExecutedBlock{Events: o.Genesis})
	}
	for i, s := range spaces {
		x.counts[s.letter] = m.Counts[i]
	}
	x.unspent = m.Unspent
	x.base.Store(m.Base)
	if m.Format == formatRekeyed {
		return x.rekey(&m, rekeyBatchSize)
	}
	return nil
}

// checkLastBlock returns a lostError if the index has outlived the blocks from which it was built.
func (x *Index) checkLastBlock(isLost func(BlockInfo) (bool, error)) error {
	last, err := x.block(x.Height())
	if err != nil {
		return unreadable("the last block", err)
	}
	if last == nil {
		return nil
	}
	if lost, err := isLost(*last); err != nil || !lost {
		return err
	}
	return &lostError{*last}
}

// cursor decodes the cursor and checks its format and network. It returns the zero record if raw is
// nil.
func (x *Index) cursor(raw []byte) (m metaRecord, err error) {
	if raw == nil {
		return m, nil
	}
	m, err = decodeMeta(raw)
	network := m.Network
	older, isOlder := errors.AsType[*olderError](err)
	switch {
	case isOlder:
		network = older.network
	case errors.Is(err, errNewer):
		return m, err
	case err != nil:
		return m, &damageError{fmt.Sprintf("the cursor is damaged: %v", err)}
	}
	if network != x.net.Hash {
		return m, errOtherNetwork
	}
	return m, err
}

// progressEvery is how often progress is logged while keys are counted.
const progressEvery = time.Second

// count counts the keys of all key spaces in parallel. `expected` is used only to log progress.
func (x *Index) count(expected []uint64) (found keyCounts, err error) {
	var n atomic.Uint64
	problems := make([]error, len(spaces))
	var group sync.WaitGroup
	for i, s := range spaces {
		group.Go(func() { found[s.letter], problems[i] = countSpace(x.db, s.letter, &n) })
	}
	counted := make(chan struct{})
	go func() {
		group.Wait()
		close(counted)
	}()
	var all uint64
	for _, c := range expected {
		all += c
	}
	progress := time.NewTicker(progressEvery)
	defer progress.Stop()
	for {
		select {
		case <-progress.C:
			x.log.Info("checking the receipt index", "keys", n.Load(), "of", all)
		case <-counted:
			return found, errors.Join(problems...)
		}
	}
}

// countSpace counts the keys that start with the given letter, and periodically adds its progress to n.
func countSpace(db dbm.DB, letter byte, n *atomic.Uint64) (keys uint64, err error) {
	const step = 4096
	for range scan(db.Iterator, []byte{letter}, []byte{letter + 1}, &err) {
		if keys++; keys%step == 0 {
			n.Add(step)
		}
	}
	return keys, err
}

// compare describes each key space in which the number of keys found differs from `counted`, the cursor's
// counts. If `counted` is nil, no keys are expected.
func compare(found *keyCounts, counted []uint64) string {
	var differences []string
	for i, s := range spaces {
		want := uint64(0)
		if counted != nil {
			want = counted[i]
		}
		if got := found[s.letter]; got != want {
			differences = append(differences, fmt.Sprintf("%s: %d of %d", s.name, got, want))
		}
	}
	return strings.Join(differences, ", ")
}

// rebuildCause finds the two kinds of error that a rebuild repairs.
func rebuildCause(err error) (damaged bool, older *olderError) {
	_, damaged = errors.AsType[*damageError](err)
	_, lost := errors.AsType[*lostError](err)
	older, _ = errors.AsType[*olderError](err)
	return damaged || lost || pebbledb.IsCorrupt(err), older
}

// rebuild empties the index if the error `cause` reports damage or an outdated format. It returns any other error
// unchanged.
func (x *Index) rebuild(dir string, o Options, cause error) error {
	damaged, older := rebuildCause(cause)
	if !damaged && older == nil {
		return cause
	}
	if o.Start != nil { // keep the old index if it cannot be rebuilt
		start, err := o.Start()
		if err != nil {
			return fmt.Errorf("%w; the index cannot be rebuilt: %w", cause, err)
		}
		o.Start = func() (*Start, error) { return start, nil }
	}
	to := damagedDir(dir)
	if lost, is := errors.AsType[*lostError](cause); is {
		to = unusedLostDir(dir, lost.last.Height)
		x.log.Warn("the receipt index does not match the blocks; keeping a copy, and rebuilding it", "copy", to, "found", cause.Error())
	} else if damaged {
		x.log.Warn("the receipt index is damaged; rebuilding it from the blocks", "directory", dir, "found", cause.Error())
	} else {
		x.log.Info("the receipt index was written by an earlier version; rebuilding it from the blocks; each block can be queried once it is reindexed",
			"directory", dir, "format", older.format, "newFormat", formatVersion)
	}
	if err := moveDatabase(dir, to); err != nil {
		return err
	}
	return x.open(dir, o)
}
