package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Read is the query interface of a Store, a View and a Writer. Parameters are written as ? for both
// databases.
type Read interface {
	Query(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRow(ctx context.Context, query string, args ...any) *sql.Row
}

// Query reads rows of the last commit.
func (s *Store) Query(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return s.read.QueryContext(ctx, s.d.bind(query), args...)
}

// QueryRow runs a single-row query against committed data.
func (s *Store) QueryRow(ctx context.Context, query string, args ...any) *sql.Row {
	return s.read.QueryRowContext(ctx, s.d.bind(query), args...)
}

// View calls the `read` function in a read-only transaction, so that all of its queries see the same snapshot.
// The caller must not use the results unless View returns nil, because it can still fail with ErrSchemaChanged.
func (s *Store) View(ctx context.Context, read func(Read) error) error {
	err := s.inSnapshot(ctx, read)
	if errors.Is(err, errBegin) {
		return err // the check would wait for an unreachable server again
	}
	return cmp.Or(s.CheckSchema(ctx), err)
}

var errBegin = errors.New("begin read transaction")

func (s *Store) inSnapshot(ctx context.Context, read func(Read) error) error {
	tx, err := s.read.BeginTx(ctx, &sql.TxOptions{Isolation: s.d.snapshot, ReadOnly: true})
	if err != nil {
		return fmt.Errorf("%w: %w", errBegin, err)
	}
	defer tx.Rollback()
	return read(view{s.d, tx})
}

type view struct {
	d  *dialect
	tx *sql.Tx
}

func (v view) Query(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return v.tx.QueryContext(ctx, v.d.bind(query), args...)
}

func (v view) QueryRow(ctx context.Context, query string, args ...any) *sql.Row {
	return v.tx.QueryRowContext(ctx, v.d.bind(query), args...)
}

// Memos returns the query that selects the positions of matching memos, newest first. Its
// parameters are the result of Words, an upper bound on the position, and a limit.
func (s *Store) Memos() string { return s.d.match }

// MinPrefix is the minimum length, in characters, of a word that is matched as a prefix. Shorter
// prefixes match too many words.
const MinPrefix = 3

// Words builds the full-text query for Memos. It requires every word, and matches the last word as a prefix if
// that word is long enough. The `words` argument must be a non-empty result of Tokens.
func (s *Store) Words(words []string) string {
	quote := `"`
	and := " "
	prefix := "*"
	if s.d == &postgres {
		quote = "'"
		and = " & "
		prefix = ":*"
	}
	if utf8.RuneCountInString(words[len(words)-1]) < MinPrefix {
		prefix = ""
	}
	return quote + strings.Join(words, quote+and+quote) + quote + prefix
}

// Height returns the last indexed height known to this process. ok is false until genesis is
// indexed.
func (s *Store) Height() (h ledger.Height, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.height, s.indexed
}

// Wait waits until this process has indexed height, or until ctx ends.
func (s *Store) Wait(ctx context.Context, height ledger.Height) error {
	for {
		s.mu.Lock()
		reached, advanced := s.indexed && s.height >= height, s.advanced
		s.mu.Unlock()
		if reached {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-advanced:
		}
	}
}

// Cursor returns the last indexed height. ok is false until genesis is indexed.
func Cursor(ctx context.Context, r Read) (h ledger.Height, ok bool, err error) {
	var height int64
	err = r.QueryRow(ctx, "SELECT height FROM progress WHERE id = 1").Scan(&height)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("read the cursor: %w", err)
	}
	return ledger.Height(height), true, nil
}

func (s *Store) publish(height ledger.Height, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.height, s.indexed = height, ok
	s.synced = min(s.synced, height)
	close(s.advanced)
	s.advanced = make(chan struct{})
}

// Network returns the network whose blocks the database contains, or nil if it is empty.
func (s *Store) Network(ctx context.Context) (*ledger.Network, error) { return Network(ctx, s) }

// Network is like Store.Network, but reads from r.
func Network(ctx context.Context, r Read) (*ledger.Network, error) {
	var id string
	var chain int64
	var settlement crypto.Address
	var asset AssetRecord // stays zero if the network has no settlement asset
	err := r.QueryRow(ctx, "SELECT network_id, chain_id, settlement, record FROM progress LEFT JOIN assets ON asset = settlement WHERE id = 1").
		Scan(&id, &chain, Bytes(settlement[:]), Record(&asset))
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the network: %w", err)
	}
	return ledger.NewNetwork(id, uint64(chain), settlement, asset.Decimals)
}
