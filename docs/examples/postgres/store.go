// Package postgres is an example of a client.IdempotencyStore for servers that share a PostgreSQL database. Copy it into
// your program, and open the database with any database/sql driver.
//
// Connect to the primary server. A record that the database loses can cause a second payment, so keep synchronous_commit
// on, and fail over only to a synchronous standby. When you delete old keys, keep those that start with
// "tallystick-kept-store:", without which new keys need PayOptions.Since once the nodes have pruned blocks.
package postgres

import (
	"context"
	"database/sql"
	"errors"
)

// Schema creates the store's table.
const Schema = `CREATE TABLE IF NOT EXISTS idempotency_records (
	key     text    NOT NULL,
	version integer NOT NULL,
	record  text    NOT NULL,
	PRIMARY KEY (key, version)
)`

// Store keeps idempotency keys in the table of Schema. It takes a database rather than a transaction, because each
// record must be committed before its payment is sent.
type Store struct{ DB *sql.DB }

// Load implements client.IdempotencyStore.
func (s Store) Load(ctx context.Context, key string) (record []byte, version int, err error) {
	const query = `SELECT record, version FROM idempotency_records WHERE key = $1 ORDER BY version DESC LIMIT 1`
	err = s.DB.QueryRowContext(ctx, query, key).Scan(&record, &version)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, 0, nil
	}
	return record, version, err
}

// Create implements client.IdempotencyStore. The primary key lets only one of several concurrent callers succeed.
func (s Store) Create(ctx context.Context, key string, version int, record []byte) (created bool, err error) {
	const insert = `INSERT INTO idempotency_records (key, version, record) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`
	result, err := s.DB.ExecContext(ctx, insert, key, version, string(record))
	if err != nil {
		return false, err
	}
	rows, err := result.RowsAffected()
	return rows == 1, err
}
