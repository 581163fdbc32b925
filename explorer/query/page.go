package query

import (
	"cmp"
	"errors"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Limits on the size of results.
const (
	DefaultLimit = 25
	MaxLimit     = 1000
	MaxEvents    = 100   // events included with a transaction
	MaxPoints    = 400   // samples in a series
	MaxBuckets   = 2000  // periods of statistics
	UptimeWindow = 1000  // blocks that a validator's vote counts cover
	MaxHits      = 50    // search results
	scanned      = 2_000 // rows that a page scans for an unindexed filter
)

// MaxPaymentScan is the number of candidates that the payments list checks in one scan. It exceeds the legs of the
// largest batch.
const MaxPaymentScan = 5_000

// ErrNotFound means that the object is not in the index.
var ErrNotFound = errors.New("not found")

// InvalidError reports an invalid query parameter.
type InvalidError struct {
	Field  string // cursor, limit, or a filter's name as in its JSON tag
	Reason string // a phrase that follows the field's name, such as "must be from 1 to 1000"
}

func (e *InvalidError) Error() string { return e.Field + ": " + e.Reason }

// Page selects a page of a list.
type Page struct {
	Limit     int    // 1..MaxLimit; 0 is DefaultLimit
	Cursor    string // the Next field of the previous page; empty for the first page
	Ascending bool   // oldest first; ignored by lists that are not chronological
	// Height is the block that the first page of a pinned list reflects (see reading.pin). It defaults to the newest block.
	Height *ledger.Height
}

// List is a page of a list.
type List[T any] struct {
	Stamp
	Items []T `json:"items"`
	// Next is the cursor of the next page, or null on the last page. A page can be short or empty
	// without being the last, because an unindexed filter scans a limited number of rows per page.
	Next *string `json:"next"`
}

// Moment selects the state after the block at Height, or after the last block at or before Time.
// The zero value selects the current state.
type Moment struct {
	Height *ledger.Height
	Time   *ledger.UnixTime
}

// Span is a period to sample. From defaults to genesis, and To defaults to now.
type Span struct {
	From, To ledger.UnixTime
	Points   int // 1..MaxPoints; 0 is 100
}

// NewSpan returns the Span of a period whose ends may be nil.
func NewSpan(from, to *ledger.UnixTime, points int) Span {
	var omitted ledger.UnixTime
	return Span{*cmp.Or(from, &omitted), *cmp.Or(to, &omitted), points}
}

// Place is a location in the chain.
type Place struct {
	Height uint64 `json:"height"`
	// Index is the transaction's zero-based index in its block. It is null for block-level events, including
	// genesis.
	Index *uint32 `json:"index"`
	Time  uint64  `json:"time"` // the block time
}

// AssetRef identifies an asset and has the fields needed to display an amount.
type AssetRef struct {
	Asset    crypto.Address `json:"asset"`
	Symbol   string         `json:"symbol"`
	Decimals uint8          `json:"decimals"`
}
