// Package query reads the explorer's index for the REST API and the web pages. It works with both
// SQLite and PostgreSQL.
//
// Lists use keyset pagination: a cursor holds the last key of the previous page, so every page has
// the same cost and new rows do not shift later pages. Every result is bounded and read through a
// database index, which a test verifies in the query plans of both databases. A cursor is valid only with the filter
// and order of its first page (cursor.go).
//
// Lists of balances and payments are pinned: their cursors carry the height of the first
// page, and later pages reflect that block (snapshot.go). A query for a past time fails
// if the index has not reached that time (coverage.go).
//
// If a context carries an API key that is bound to accounts, the methods that customers need return only that key's
// data (bound.go, partial.go). The other methods, such as Search and Blocks, do not filter, so their routes must be
// denied to such a key.
//
// In JSON, times are Unix seconds, addresses use EIP-55, and hashes are 0x-prefixed hex. Amounts
// are decimal strings in the asset's smallest unit, accompanied by its decimals. A null or empty
// field means that the value is absent.
package query

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common/lru"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Follower reports indexing progress. *index.Index implements it.
type Follower interface {
	// Head is the highest block that the node is known to have.
	Head() ledger.Height
	// Problem returns the reason why indexing is stalled, safe to show to users, or "" if it is not.
	Problem() string
}

// database is the part of *store.Store that a Reader uses.
type database interface {
	store.Read
	View(ctx context.Context, read func(store.Read) error) error
	Wait(ctx context.Context, height ledger.Height) error
	CheckSchema(ctx context.Context) error
	EverySegment(t *store.Table) string
	HashPositions(condition string) string
	IndexedBy(index string) string
	LeastKeys(index, columns, condition string, limit int) string
	JoinEntries(condition string) string
	JoinMovement() string
	Merge(queries []string, orderBy string, limit int) string
	Memos() string
	Positions(positions []int64) (table string, arg any)
	SelectForEach(columns string, n int) string
	Words(words []string) string
}

// Reader queries the index. It is safe for concurrent use, and each method runs only a few SQL
// queries.
//
// Methods return ErrNotFound for a missing object, an *InvalidError for an invalid cursor, limit or
// filter, a *NotIndexedError if the index is behind, and ErrForbidden or ErrPartial if the request's key does
// not permit the query. They return a *budget.FullError if other requests hold the memory that a large
// result needs (memory.go). Any other error comes from the database.
type Reader struct {
	db       database
	follower Follower // may be nil

	now         func() time.Time
	rewindLimit int // maxRewind, except in tests
	scanLimit   int // MaxPaymentScan, except in tests

	readers    *limit.Shares // of the database's connections
	nodeCalls  chan struct{} // a semaphore; see askNode
	nodeShares *limit.Shares // of nodeCalls

	assets *lru.Cache[crypto.Address, AssetRef] // symbols and decimals never change

	cachedOrigin     atomic.Pointer[origin]         // nil until genesis is indexed
	cachedNetwork    atomic.Pointer[ledger.Network] // nil until first used
	cachedValidators atomic.Pointer[validatorsAt]   // nil until first used
}

// cachedAssets is the size of the asset cache.
const cachedAssets = 10_000

// New returns a reader of db. If follower is nil, the index is assumed to be up to date.
func New(db *store.Store, follower Follower) *Reader {
	return &Reader{
		db: db, follower: follower, now: time.Now, rewindLimit: maxRewind, scanLimit: MaxPaymentScan,
		assets: lru.NewCache[crypto.Address, AssetRef](cachedAssets), nodeCalls: make(chan struct{}, maxNodeCalls),
		readers: limit.NewShares(db.Readers()), nodeShares: limit.NewShares(maxNodeCalls),
	}
}

// Network returns the identity of the indexed network, or nil if the index is empty.
func (r *Reader) Network(ctx context.Context) (*ledger.Network, error) {
	if cached := r.cachedNetwork.Load(); cached != nil {
		return cached, nil
	}
	return peek(ctx, r, (*reading).network)
}

// network returns the network's identity, which is needed to decode transactions.
func (q *reading) network() *ledger.Network {
	if cached := q.cachedNetwork.Load(); cached != nil {
		return cached
	}
	net, err := store.Network(q.ctx, q.v)
	q.fail(err)
	q.cachedNetwork.Store(net)
	return net
}

// ErrSchemaChanged means that this process can no longer read the index. Its own text is safe to show to users.
var ErrSchemaChanged = store.ErrSchemaChanged

// ErrCorrupt reports a row that the indexer cannot have written. Its own text is safe to show to any client.
var ErrCorrupt = errors.New("the explorer's index is corrupt; to rebuild it, the operator must stop the explorer, " +
	"delete its database (or empty it, on PostgreSQL) and start the explorer again")
