package apikey

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/internal/operations"
)

// Operations is the set of operations that a key can submit, with one bit per ledger.Kind. The zero value
// belongs to a key without a list, which can submit every operation; but see Key.WithDefaults.
type Operations uint64

// CustomerOperations let a key pay, hold funds, grant and use allowances, and change its accounts' signing keys and banks.
var CustomerOperations = operations.Names(operations.Customer)

// ParseOperations parses operation names. It requires at least one.
func ParseOperations(names []string) (o Operations, err error) {
	kinds := ledger.Kinds()
	for _, name := range names {
		i := slices.IndexFunc(kinds, func(k ledger.Kind) bool { return k.String() == name })
		if i < 0 {
			return 0, fmt.Errorf("unknown operation %s: want one of %s", quoted(name), strings.Join(ledger.KindNames(), ", "))
		}
		o |= 1 << kinds[i]
	}
	if o == 0 {
		return 0, errors.New("the list is empty: list the operations, or remove both the list and the submit scope")
	}
	return o, nil
}

// Allows reports whether the key can submit an operation.
func (o Operations) Allows(k ledger.Kind) bool { return o == 0 || o&(1<<k) != 0 }

// Names lists the operations' names. It returns nil for a key without a list.
func (o Operations) Names() (names []string) {
	for _, k := range ledger.Kinds() {
		if o&(1<<k) != 0 {
			names = append(names, k.String())
		}
	}
	return names
}

// Limits bound a key's load on each server. A zero field means that the key has no such limit.
type Limits struct {
	LegRate          int `json:"legRate,omitempty"`        // legs per second, as counted by ledger.Tx.Legs
	MaxConnections   int `json:"maxConnections,omitempty"` // WebSockets, and HTTP connections with a request in progress
	MaxSubscriptions int `json:"maxSubscriptions,omitempty"`
	MaxWaiting       int `json:"maxWaiting,omitempty"` // calls that wait for a receipt
}

// CustomerLimits are the defaults of a bound key.
var CustomerLimits = Limits{LegRate: 20, MaxConnections: 32, MaxSubscriptions: 16, MaxWaiting: 16}

// customerOperations is the set of CustomerOperations.
var customerOperations, _ = ParseOperations(CustomerOperations)

// WithDefaults returns the key as a server enforces it. A bound key gets CustomerOperations and CustomerLimits for the
// fields that its entry omits, so that a customer cannot create assets or lock out other customers.
func (k Key) WithDefaults() Key {
	if k.Binding == nil {
		return k
	}
	if k.Scopes.Has(Submit) {
		k.Operations = cmp.Or(k.Operations, customerOperations)
		k.LegRate = cmp.Or(k.LegRate, CustomerLimits.LegRate)
	}
	k.MaxConnections = cmp.Or(k.MaxConnections, CustomerLimits.MaxConnections)
	k.MaxSubscriptions = cmp.Or(k.MaxSubscriptions, CustomerLimits.MaxSubscriptions)
	k.MaxWaiting = cmp.Or(k.MaxWaiting, CustomerLimits.MaxWaiting)
	return k
}

// Restrictions returns the lines of the key's entry that contain its operations and its Limits.
func (k Key) Restrictions() (lines []string) {
	if k.Operations != 0 {
		lines = append(lines, `operations = ["`+strings.Join(k.Operations.Names(), `", "`)+`"]`)
	}
	for _, f := range new(entry).limits(&k.Limits) {
		if *f.value != 0 {
			lines = append(lines, fmt.Sprintf("%s = %d", f.name, *f.value))
		}
	}
	return lines
}

// Quota divides one of a server's pools between keys. It enforces each key's own limit, and lets bound keys
// together use three quarters of the pool, which keeps the rest for staff. It identifies keys by hash, so usage
// survives a reload. It is safe for concurrent use.
type Quota struct {
	items string

	mu        sync.Mutex   // guards the fields below
	used      map[Hash]int // has no zero values
	boundFree int          // slots that bound keys can still take
}

// NewQuota returns the quota for a pool of the given size. Errors refer to its slots by the plural noun `items`.
func NewQuota(items string, size int) *Quota {
	return &Quota{items: items, used: map[Hash]int{}, boundFree: max(1, size*3/4)}
}

// Acquire counts a slot against a key, whose own limit is given, or 0 if it has none. On success, the caller must
// call release once. The error is a message for the client.
func (q *Quota) Acquire(k *Key, limit int) (release func(), err error) {
	return q.AcquireN(k, limit, 1)
}

// AcquireN is Acquire for n slots. They may take a key that is below its own limit beyond it.
func (q *Quota) AcquireN(k *Key, limit, n int) (release func(), err error) {
	bound := 0
	if k.Binding != nil {
		bound = n
	} else if limit == 0 {
		return func() {}, nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if limit != 0 && q.used[k.Hash] >= limit {
		return nil, fmt.Errorf("this API key has reached its limit of %d %s", limit, q.items)
	}
	if q.boundFree < bound {
		return nil, fmt.Errorf("the server has reached its limit of %s for customers", q.items)
	}
	q.used[k.Hash] += n
	q.boundFree -= bound
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.boundFree += bound
		if q.used[k.Hash] -= n; q.used[k.Hash] == 0 {
			delete(q.used, k.Hash)
		}
	}, nil
}
