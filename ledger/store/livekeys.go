package store

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/tallystick/tallystick/ledger"
)

// livePrefixes name the tables whose keys are scanned in memory, for two reasons:
//
//   - Block execution scans the schedule and the proposals, and must not miss a row that the database has lost.
//   - Most keys of the schedule and the allowances are soon deleted. A database iterator steps over each deleted key until
//     a compaction drops it, which may never happen on a quiet network.
var livePrefixes = [][]byte{[]byte("due/"), []byte("allowance/"), []byte("proposal/")}

func hasLivePrefix(key []byte) bool {
	return slices.ContainsFunc(livePrefixes, func(prefix []byte) bool { return bytes.HasPrefix(key, prefix) })
}

// liveKeys is the ordered set of the table's keys within livePrefixes, in their database form. Like the Merkle tree, it is
// rebuilt by Open and changed only by a commit.
type liveKeys struct {
	next      btree.Set[string]                 // owned by Open, then guarded by commitMu
	published atomic.Pointer[btree.Set[string]] // an immutable copy, which shares unchanged nodes with next
}

// apply records a change of any state key. Scans see it after the next call to publish.
func (l *liveKeys) apply(c ledger.Change) {
	if !hasLivePrefix(c.Key) {
		return
	}
	if key := string(tableKey(c.Key)); c.Value == nil {
		l.next.Delete(key)
	} else {
		l.next.Insert(key)
	}
}

func (l *liveKeys) publish() { l.published.Store(l.next.Copy()) }

// liveIterator is a tableIterator over a snapshot of liveKeys. It reads the values from a view.
type liveIterator struct {
	keys     *btree.Set[string]
	view     *View
	key, end string // key is empty at the end of the range
	err      error
}

func (l *liveKeys) iterator(v *View, start, end []byte) *liveIterator {
	it := &liveIterator{keys: l.published.Load(), view: v, end: string(end)}
	it.seek(string(start))
	return it
}

func (it *liveIterator) seek(from string) {
	it.key = ""
	it.keys.Ascend(from, func(key string) bool {
		if key < it.end {
			it.key = key
		}
		return false
	})
}

func (it *liveIterator) Valid() bool  { return it.key != "" && it.err == nil }
func (it *liveIterator) Next()        { it.seek(it.key + "\x00") }
func (it *liveIterator) Key() []byte  { return []byte(it.key) }
func (it *liveIterator) Error() error { return it.err }
func (it *liveIterator) Close() error { return nil }

func (it *liveIterator) Value() (value []byte) {
	value, it.err = it.view.Get(it.Key()[1:])
	return value
}
