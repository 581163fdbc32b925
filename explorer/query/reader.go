// Package query answers what the REST API and the pages ask of the explorer's
// index. Reader reads SQLite and PostgreSQL alike.
//
// Every list goes in pages by a cursor, which says where the page before ended and
// not how many there were, so that page one thousand costs what page one does, and
// what is added meanwhile moves nothing. Every answer is bounded, and read along an
// index: a test asks both databases for their plans.
//
// Lists of balances and payments are pinned: their cursors carry the height of the first
// page, and later pages reflect that block (snapshot.go). A query for a past time fails
// if the index has not reached that time (coverage.go).
//
// In JSON times are Unix seconds, addresses EIP-55, hashes 0x hex, and amounts
// decimal strings in the asset's smallest unit with the asset's decimals beside
// them. What is null or empty means that there is none.
package query

import (
	"context"
	"errors"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Follower says how the index gets on; *index.Index does.
type Follower interface {
	// Head is the highest block that the node is known to have.
	Head() ledger.Height
	// Problem is what readers may know of why the index does not go on, while it does
	// not; else "".
	Problem() string
}

// database is what is read of *store.Store.
type database interface {
	store.Read
	View(ctx context.Context, read func(store.Read) error) error
	Wait(ctx context.Context, height ledger.Height) error
	Memos() string
	Words(words []string) string
}

// Reader answers from a database. All methods may be called from many goroutines, and ask
// the database once or a few times each.
//
// Single objects: ErrNotFound where the index has none. Lists and filters: an
// *InvalidError says what is wrong with a cursor, a limit or a filter. A *NotIndexedError
// means that the index is behind. Any other error is the database's.
type Reader struct {
	db       database
	follower Follower // or nil

	now         func() time.Time
	rewindLimit int // maxRewind, except in tests

	assets *lru.Cache[crypto.Address, AssetRef] // symbols and decimals never change

	mu         sync.Mutex
	validators *Validators     // the last answer; owned by mu
	of         ledger.Height   // of validators; owned by mu
	net        *ledger.Network // nil until it was asked for; owned by mu
}

// cachedAssets is how many assets' symbols are kept.
const cachedAssets = 10_000

// New reads from db. follower may be nil: then the index is taken to be where the
// node is.
func New(db *store.Store, follower Follower) *Reader {
	assets, err := lru.New[crypto.Address, AssetRef](cachedAssets)
	if err != nil {
		panic("query: " + err.Error())
	}
	return &Reader{db: db, follower: follower, now: time.Now, rewindLimit: maxRewind, assets: assets}
}

// network is the identity of the ledger, as transactions are decoded by it.
func (q *reading) network() *ledger.Network {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.net == nil {
		net, err := store.Network(q.ctx, q.v)
		if err != nil {
			q.fail(err)
		}
		q.net = net
	}
	return q.net
}

// errDamaged: a row that no index of ours has written.
var errDamaged = errors.New("a row of the index is damaged: index again with --from 0")
