package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// refold migrates the schema from version 1 to 2. Version 2 searches references, memos, names and proposals in
// normalized form (see fold), whereas version 1 indexed them as written. refold reads the non-ASCII strings, and
// rewrites the search keys of those that are not normalized.
func (d *dialect) refold(ctx context.Context, tx *sql.Tx) error {
	r := &refolding{ctx, tx, d}
	for _, t := range []struct {
		name, text string
		keys       []string
		change     func(text string, key []any) error
	}{
		{"movements", "reference", []string{"position", "n"}, func(reference string, key []any) error {
			return r.exec("UPDATE movements SET reference_key = ? WHERE position = ? AND n = ?", ReferenceKey(reference), key[0], key[1])
		}},
		{"transactions", "memo", []string{"position"}, func(memo string, key []any) error {
			return r.exec("UPDATE memos SET words = ? WHERE "+d.memoColumn+" = ?", MemoWords(memo), key[0])
		}},
		{"assets", "record", []string{"asset"}, func(record string, key []any) error {
			var a AssetRecord
			if err := json.Unmarshal([]byte(record), &a); err != nil {
				return err
			}
			return r.trigrams(TrigramAsset, key[0], a.Symbol, a.Name)
		}},
		{"members", "record", []string{"member"}, func(record string, key []any) error {
			var m MemberRecord
			if err := json.Unmarshal([]byte(record), &m); err != nil {
				return err
			}
			return r.trigrams(TrigramMember, key[0], m.Name)
		}},
		{"proposals", "record", []string{"proposal"}, r.proposal},
	} {
		if err := r.texts(t.name, t.text, t.keys, t.change); err != nil {
			return fmt.Errorf("normalize column %s of table %s: %w", t.text, t.name, err)
		}
	}
	return nil
}

type refolding struct {
	ctx context.Context
	tx  *sql.Tx
	d   *dialect
}

func (r *refolding) exec(query string, args ...any) error {
	_, err := r.tx.ExecContext(r.ctx, r.d.bind(query), args...)
	return err
}

// refoldBatchSize limits the strings held in memory.
const refoldBatchSize = 1000

// The stale type holds a string that is not normalized, with its row's key.
type stale struct {
	text string
	key  []any
}

// refolding.texts calls the `change` function for each unnormalized string in a column, in key order.
func (r *refolding) texts(table, column string, keys []string, change func(text string, key []any) error) error {
	order := strings.Join(keys, ", ")
	query := "SELECT " + column + ", " + order + " FROM " + table + " WHERE " + fmt.Sprintf(r.d.notASCII, column)
	for after := []any(nil); ; {
		beyond := ""
		if after != nil {
			beyond = " AND (" + order + ") > (" + Marks(len(keys)) + ")"
		}
		list, err := r.stale(query+beyond+" ORDER BY "+order, len(keys), after)
		if err != nil {
			return err
		}
		for _, s := range list {
			if err := change(s.text, s.key); err != nil {
				return fmt.Errorf("row %v: %w", s.key, err)
			}
			after = s.key
		}
		if len(list) < refoldBatchSize {
			return nil
		}
	}
}

// refolding.stale runs a query and returns up to refoldBatchSize strings that are not normalized.
func (r *refolding) stale(query string, keys int, args []any) (list []stale, err error) {
	rows, err := r.tx.QueryContext(r.ctx, r.d.bind(query), args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() && len(list) < refoldBatchSize {
		s := stale{key: make([]any, keys)}
		into := []any{&s.text}
		for i := range s.key {
			into = append(into, &s.key[i])
		}
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		if !norm.NFC.IsNormalString(s.text) {
			list = append(list, s)
		}
	}
	return list, rows.Err()
}

func (r *refolding) trigrams(kind int, key any, names ...string) error {
	if err := r.exec("DELETE FROM trigrams WHERE kind = ? AND key = ?", kind, key); err != nil {
		return err
	}
	for _, name := range names {
		for _, t := range Trigrams(name) {
			if err := r.exec(
				"INSERT INTO trigrams (trigram, kind, key) VALUES (?, ?, ?) ON CONFLICT (trigram, kind, key) DO NOTHING",
				[]byte(t), kind, key); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *refolding) proposal(record string, key []any) error {
	var p ProposalRecord
	if err := json.Unmarshal([]byte(record), &p); err != nil {
		return err
	}
	if err := r.exec("DELETE FROM proposal_words WHERE proposal = ?", key[0]); err != nil {
		return err
	}
	for _, word := range ProposalWords(p.Actions) {
		if err := r.exec("INSERT INTO proposal_words (word, proposal) VALUES (?, ?)", []byte(word), key[0]); err != nil {
			return err
		}
	}
	return nil
}
