package index

import (
	"bytes"
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	ics23 "github.com/cosmos/ics23/go"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// Sample sizes of one comparison.
const (
	recentSample = 16 // recently changed records
	randomSample = 8  // random records
	openSample   = 64 // records with unresolved differences
)

// maxSampleTime bounds one comparison.
const maxSampleTime = 30 * time.Second

// comparison is the result of comparing a sample of records with proofs.
type comparison struct {
	height   ledger.Height // height of the newest proven state
	time     time.Time
	compared int
	found    []difference
	agreed   [][]byte // state keys whose values matched
}

type difference struct {
	height          ledger.Height
	key             []byte
	indexed, proven string
}

// subjectOf splits a state key into its type (balance, asset or account) and its ID. The ID of a balance is its
// account and asset; any other ID is an address.
func subjectOf(key []byte) (subject string, of []byte) {
	before, of, _ := bytes.Cut(key, []byte("/"))
	return string(before), of
}

// comparePeriodically sends comparisons to the writer's goroutine until ctx ends.
func (x *Index) comparePeriodically(ctx context.Context, out chan<- *comparison) {
	for awake.Sleep(ctx, x.o.Reconcile) {
		var c *comparison
		err := recovered(func() (err error) {
			within, cancel := context.WithTimeout(ctx, maxSampleTime)
			defer cancel()
			c, err = x.compare(within)
			return err
		})
		if err != nil && ctx.Err() == nil {
			x.o.Logger.Warn("could not compare the explorer's index with the node's state", "error", err)
		}
		if c != nil && c.compared > 0 {
			select {
			case out <- c:
			case <-ctx.Done():
				return
			}
		}
	}
}

// compare checks a sample of records. It stops early, without an error, if the source cannot supply a proof or
// if ctx times out. A timeout can happen while compare waits for a lagging index.
func (x *Index) compare(ctx context.Context) (*comparison, error) {
	samples, err := x.samples(ctx)
	if err != nil {
		return nil, err
	}
	c := &comparison{time: time.Now()}
	for _, key := range samples {
		if err := x.compareOne(ctx, c, key); err != nil {
			if errors.Is(err, explorer.ErrNoProof) || errors.Is(err, context.DeadlineExceeded) {
				break
			}
			return c, err
		}
	}
	return c, nil
}

func (x *Index) compareOne(ctx context.Context, c *comparison, key []byte) error {
	proof, err := x.src.Proof(ctx, key)
	if err != nil {
		return fmt.Errorf("prove %q: %w", key, err)
	}
	// The state root is in the next block's header, so wait until that block is indexed.
	if err := x.db.Wait(ctx, proof.Height+1); err != nil {
		return err
	}
	var indexed string
	var root crypto.Hash
	err = x.db.View(ctx, func(r store.Read) (err error) {
		if err := r.QueryRow(ctx, "SELECT app_hash FROM blocks WHERE height = ?", int64(proof.Height)+1).Scan(store.Bytes(root[:])); err != nil {
			return fmt.Errorf("read the state root of block %d: %w", proof.Height, err)
		}
		indexed, err = indexedAt(ctx, r, key, proof.Height)
		return err
	})
	if err != nil {
		return err
	}
	c.height, c.compared = max(c.height, proof.Height), c.compared+1
	proven, err := provenValue(proof, key, root)
	if err != nil {
		proven = "no proof: " + err.Error()
	}
	if proven == indexed {
		c.agreed = append(c.agreed, key)
		return nil
	}
	c.found = append(c.found, difference{proof.Height, key, indexed, proven})
	return nil
}

// provenValue verifies a proof and returns its value in the same format as indexedAt.
func provenValue(p *explorer.Proof, key []byte, root crypto.Hash) (string, error) {
	var proof ics23.CommitmentProof
	if err := proof.Unmarshal(p.Proof); err != nil {
		return "", fmt.Errorf("the proof is not well formed: %w", err)
	}
	value := p.Value
	if len(value) == 0 {
		value = nil
	}
	if err := smt.Verify(root, key, value, &proof); err != nil {
		return "", err
	}
	subject, _ := subjectOf(key)
	switch {
	case subject == "balance":
		b, err := ledger.DecodeBalance(value)
		return jsonText(balanceFields{b.Available, b.Held}), err
	case value == nil:
		return "nothing", nil
	case subject == "asset":
		a, err := ledger.DecodeAsset(value)
		return jsonText(assetFields{a.Symbol, a.Issuer, a.Supply, a.Status, a.Holds}), err
	}
	a, err := ledger.DecodeAccount(value)
	return jsonText(accountFields{a.Status, a.Member, a.Authority.Threshold, a.Authority.Keys}), err
}

// The compared fields of each record type.
type (
	balanceFields struct {
		Available ledger.Amount `json:"available"`
		Held      ledger.Amount `json:"held"`
	}
	assetFields struct {
		Symbol string             `json:"symbol"`
		Issuer crypto.Address     `json:"issuer"`
		Supply ledger.Amount      `json:"supply"`
		Status ledger.AssetStatus `json:"status"`
		Holds  uint64             `json:"holds"`
	}
	accountFields struct {
		Status    ledger.AccountStatus `json:"status"`
		Member    crypto.Address       `json:"member"`
		Threshold uint64               `json:"threshold"`
		Keys      []ledger.Key         `json:"keys,omitempty"`
	}
)

func jsonText(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic("index: encode a compared record: " + err.Error())
	}
	return string(text)
}

// indexedAt returns the indexed value of a record after the block at height.
func indexedAt(ctx context.Context, r store.Read, key []byte, height ledger.Height) (string, error) {
	subject, of := subjectOf(key)
	if subject == "balance" {
		b, _, err := lastEntry(ctx, r, balanceID{crypto.Address(of[:20]), crypto.Address(of[20:])}, store.OwnAt(height+1))
		if err != nil {
			return "", err
		}
		return jsonText(balanceFields{b.Available, b.Held}), nil
	}
	var account store.AccountRecord
	var asset store.AssetRecord
	kind, into := store.KindAccount, any(&account)
	if subject == "asset" {
		kind, into = store.KindAsset, &asset
	}
	err := r.QueryRow(ctx,
		"SELECT record FROM versions WHERE kind = ? AND key = ? AND height <= ? ORDER BY height DESC LIMIT 1",
		int64(kind), of, int64(height)).Scan(store.Record(into))
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return "nothing", nil
	case err != nil:
		return "", fmt.Errorf("read a record: %w", err)
	case subject == "asset":
		return jsonText(assetFields{asset.Symbol, asset.Issuer, asset.Supply, asset.Status, asset.Holds}), nil
	}
	return jsonText(accountFields{account.Status, account.Member, account.Threshold, account.Keys}), nil
}

// Index.samples selects the state keys to compare: recent changes, random records and unresolved differences.
func (x *Index) samples(ctx context.Context) (list [][]byte, err error) {
	from := make([]byte, crypto.AddressSize)
	rand.Read(from)
	known := map[string]bool{}
	add := func(key []byte) {
		if !known[string(key)] {
			known[string(key)] = true
			list = append(list, key)
		}
	}
	err = x.db.View(ctx, func(r store.Read) error {
		for _, q := range []struct {
			query string // selects an account and an asset; either may be NULL
			args  []any
		}{
			{"SELECT account, asset FROM holdings WHERE account >= ? ORDER BY account LIMIT ?", []any{from, randomSample}},
			{"SELECT account, asset FROM holdings WHERE account < ? ORDER BY account DESC LIMIT ?", []any{from, randomSample}},
			{"SELECT coalesce(payer, payee), asset FROM movements ORDER BY position DESC, n DESC LIMIT ?", []any{recentSample}},
			{"SELECT coalesce(payee, payer), asset FROM movements ORDER BY position DESC, n DESC LIMIT ?", []any{recentSample}},
			{
				"SELECT CASE kind WHEN 1 THEN key END, CASE kind WHEN 2 THEN key END FROM versions " +
					"WHERE height IN (SELECT height FROM versions ORDER BY height DESC LIMIT ?)" +
					" AND kind IN (1, 2) ORDER BY height DESC LIMIT ?", []any{recentSample, recentSample},
			},
			{"SELECT account, NULL FROM accounts WHERE account >= ? ORDER BY account LIMIT ?", []any{from, randomSample}},
		} {
			err := store.Each(ctx, r, func(scan store.Scanner) error {
				var account, asset []byte
				err := scan(&account, &asset)
				if len(account) > 0 && len(asset) > 0 {
					add(ledger.KeyBalance(crypto.Address(account), crypto.Address(asset)))
				}
				if len(account) > 0 {
					add(ledger.KeyAccount(crypto.Address(account)))
				}
				if len(asset) > 0 {
					add(ledger.KeyAsset(crypto.Address(asset)))
				}
				return err
			}, q.query, q.args...)
			if err != nil {
				return fmt.Errorf("cannot select records to compare with the node's state: %w", err)
			}
		}
		return store.Each(ctx, r, func(scan store.Scanner) error {
			var key []byte
			err := scan(&key)
			add(key)
			return err
		}, "SELECT key FROM differences WHERE resolved = 0 ORDER BY key LIMIT ?", openSample)
	})
	return list, err
}

// Index.record stores the result of a comparison. Each unresolved difference has one row.
func (x *Index) record(ctx context.Context, w *store.Writer, c *comparison) error {
	if err := w.Begin(ctx); err != nil {
		return err
	}
	for _, key := range c.agreed {
		if err := w.Exec(ctx, "UPDATE differences SET resolved = 1 WHERE resolved = 0 AND key = ?", key); err != nil {
			return fmt.Errorf("cannot mark a reconciliation difference as resolved: %w", err)
		}
	}
	for _, d := range c.found {
		subject, _ := subjectOf(d.key)
		x.o.Logger.Error("the explorer's index differs from the node's proven state: reindex with --from 0, and report a bug if the difference returns",
			"subject", subject, "key", fmt.Sprintf("%q", d.key), "height", d.height, "index", d.indexed, "proven", d.proven)
		if err := recordDifference(ctx, w, c, subject, d); err != nil {
			return err
		}
	}
	open, err := countDifferences(ctx, w)
	if err != nil {
		return err
	}
	var runs int64
	err = w.QueryRow(ctx, "SELECT runs FROM reconciliation WHERE id = 1").Scan(&runs)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return fmt.Errorf("read the last comparison: %w", err)
	}
	w.Add(store.Reconciliation, int64(1), int64(c.height), c.time.Unix(), int64(c.compared), int64(len(c.found)), runs+1)
	if err := w.CommitAside(ctx); err != nil {
		return err
	}
	x.metrics.differences.Set(float64(open))
	x.metrics.compared.Add(float64(c.compared))
	x.metrics.found.Add(float64(len(c.found)))
	return nil
}

// countDifferences returns the number of unresolved differences.
func countDifferences(ctx context.Context, w *store.Writer) (open int64, err error) {
	if err := w.QueryRow(ctx, "SELECT count(*) FROM differences WHERE resolved = 0").Scan(&open); err != nil {
		return 0, fmt.Errorf("count differences: %w", err)
	}
	return open, nil
}

func recordDifference(ctx context.Context, w *store.Writer, c *comparison, subject string, d difference) error {
	var known, last int64
	if err := w.QueryRow(ctx, "SELECT count(*) FROM differences WHERE resolved = 0 AND key = ?", d.key).Scan(&known); err != nil {
		return fmt.Errorf("look up a difference: %w", err)
	}
	if known > 0 {
		return w.Exec(ctx, "UPDATE differences SET height = ?, indexed = ?, proven = ? WHERE resolved = 0 AND key = ?",
			int64(d.height), d.indexed, d.proven, d.key)
	}
	if err := w.QueryRow(ctx, "SELECT coalesce(max(id), 0) FROM differences").Scan(&last); err != nil {
		return fmt.Errorf("allocate a difference ID: %w", err)
	}
	return w.Exec(ctx, "INSERT INTO differences (id, time, height, subject, key, indexed, proven, resolved) VALUES (?, ?, ?, ?, ?, ?, ?, 0)",
		last+1, c.time.Unix(), int64(d.height), subject, d.key, d.indexed, d.proven)
}
