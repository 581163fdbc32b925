package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Scanner reads the columns of a row.
type Scanner = func(into ...any) error

// Each runs a query and calls `visit` once per row.
func Each(ctx context.Context, r Read, visit func(scan Scanner) error, query string, args ...any) error {
	rows, err := r.Query(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := visit(rows.Scan); err != nil {
			return err
		}
	}
	return rows.Err()
}

// Marks returns n comma-separated placeholders.
func Marks(n int) string { return strings.TrimSuffix(strings.Repeat("?, ", n), ", ") }

// scan adapts a function to sql.Scanner.
type scan func(value any) error

// Scan implements sql.Scanner.
func (s scan) Scan(value any) error { return s(value) }

// Amount reads an amount.
func Amount(into *ledger.Amount) sql.Scanner {
	return scan(func(value any) error {
		b, _ := value.([]byte)
		amount, ok := ParseAmountBytes(b)
		if !ok {
			return fmt.Errorf("corrupt amount %x", b)
		}
		*into = amount
		return nil
	})
}

// Bytes reads exactly len(into) bytes.
func Bytes(into []byte) sql.Scanner {
	return scan(func(value any) error {
		b, _ := value.([]byte)
		if len(b) != len(into) {
			return fmt.Errorf("%x has %d bytes, want %d", b, len(b), len(into))
		}
		copy(into, b)
		return nil
	})
}

// OrNil reads an address or a hash. Its target becomes nil if the value is NULL.
func OrNil[T crypto.Address | crypto.Hash](into **T) sql.Scanner {
	return scan(func(value any) error {
		*into = nil
		if b, _ := value.([]byte); len(b) == len(*new(T)) {
			*into = new(T(b))
		}
		return nil
	})
}

// Record decodes a JSON record into `into`, which must be a pointer. Its target becomes zero if the value is NULL.
func Record(into any) sql.Scanner {
	return scan(func(value any) error {
		reflect.ValueOf(into).Elem().SetZero() // it may hold the previous row
		if value == nil {
			return nil
		}
		text, _ := value.(string)
		if err := json.Unmarshal([]byte(text), into); err != nil {
			return fmt.Errorf("record %.40q: %w", text, err)
		}
		return nil
	})
}
