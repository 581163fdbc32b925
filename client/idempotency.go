package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	maxKeyBytes     = 255
	keyRecordFormat = "tallystick-idempotency-record-1"
)

// keyRecord is the latest attempt under an idempotency key. docs/reference/formats.md specifies it.
type keyRecord struct {
	Format   string        `json:"format"`
	Key      string        `json:"key"`
	Tx       ledger.Body   `json:"tx"`
	BodyHash crypto.Hash   `json:"bodyHash"`
	Raw      wire.Bytes    `json:"raw"`
	Outcome  string        `json:"outcome"`
	Receipt  *wire.Receipt `json:"receipt,omitempty"`
	Adopted  bool          `json:"adopted,omitempty"` // the attempt was found on a node
}

func keyDigest(key string) crypto.Hash {
	return crypto.Keccak256([]byte("tallystick/idempotency" + key))
}

// TagMemo returns the memo that Pay signs under an idempotency key: memo, followed by a tag derived from the key
// unless it already ends with that tag. The tag keeps the transactions of different keys distinct, even if they have
// the same nonce and a deterministic signer. The error is an *Error with the name NameIdempotencyKey.
func TagMemo(memo, key string) (string, error) {
	if key == "" || len(key) > maxKeyBytes || !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
		return "", invalidKey("an idempotency key must be 1 to %d bytes of UTF-8 without control characters", maxKeyBytes)
	}
	if strings.HasPrefix(key, markPrefix) {
		return "", invalidKey("idempotency keys that start with %q are reserved", markPrefix)
	}
	digest := keyDigest(key)
	tag := fmt.Sprintf("idem:%x", digest[:16])
	switch {
	case memo == "":
		return tag, nil
	case strings.HasSuffix(memo, tag):
		return memo, nil
	case len(memo)+1+len(tag) > ledger.MaxMemoBytes:
		return "", invalidKey("with an idempotency key, the memo is limited to %d bytes", ledger.MaxMemoBytes-1-len(tag))
	}
	return memo + " " + tag, nil
}

func invalidKey(format string, args ...any) *Error {
	return &Error{Name: NameIdempotencyKey, Message: fmt.Sprintf(format, args...), Outcome: wire.OutcomeFailed}
}

// payWithKey makes the payment at most once among all callers that share the store. Only stored bytes are sent, and a
// new attempt is stored only as the successor of a failed one, so at most one attempt can be paid. The store is read
// again before any failure is reported, because a concurrent caller's payment may have caused or superseded it.
func (p *payCall) payWithKey(ctx context.Context) (*wire.Receipt, error) {
	var refusal *wire.Receipt
	var failure *Error // stands unless the store has a version after failedAt
	var failedAt int
	for {
		r, version, e := p.load(ctx)
		switch {
		case e != nil:
			return nil, e
		case r.Outcome == wire.OutcomePaid:
			if e := p.client.checkHistory(ctx, r.Receipt.Height, r.Receipt.BlockHash); e != nil {
				return nil, e
			}
			return r.Receipt, nil
		case version < failedAt: // a cache or a replica hides later attempts, one of which may be paid
			return nil, p.hiddenVersion(failedAt)
		case failure != nil && version == failedAt:
			return refusal, failure
		}
		refusal = nil
		failure = nil
		failedAt = version
		p.keyIsStored = version > 0
		if r.Outcome == wire.OutcomeUnknown {
			receipt, e := p.checkResend(ctx, r, version+1)
			if e != nil && e.Name != NameTimeout { // a store may reject an ended context, which would hide the error
				failure = e
				continue
			}
			if receipt == nil && e == nil {
				receipt, e = p.finishAttempt(ctx, r, version+1)
			}
			if e == nil || e.Outcome != wire.OutcomeFailed {
				return plain(receipt, e)
			}
			if failedAt++; e.lostNonce() {
				p.widenSkip()
				continue
			}
			refusal, failure = receipt, e
		}
		if version > 0 {
			p.failed = append(p.failed, r.BodyHash)
		}
		// The store may be new, or restored from a backup that lacks the attempt that paid.
		found, e := p.adopt(ctx, failedAt+1)
		switch {
		case found != nil && found.Outcome == wire.OutcomePaid:
			return found.Receipt, nil
		case found != nil:
			failure, failedAt = nil, failedAt+1
		case e != nil:
			refusal, failure = nil, e
		case failure == nil:
			failure = p.storeAttempt(ctx, failedAt+1)
		}
	}
}

func (p *payCall) newRecord(tx *ledger.Tx) keyRecord {
	return keyRecord{Format: keyRecordFormat, Key: p.options.IdempotencyKey, Tx: tx.Body, BodyHash: tx.BodyHash, Raw: tx.Raw, Outcome: wire.OutcomeUnknown}
}

// storeAttempt signs the payment and stores it as the given version. It sends nothing.
func (p *payCall) storeAttempt(ctx context.Context, version int) *Error {
	tx, e := p.signAttempt(ctx)
	if e != nil {
		return e
	}
	p.lookedUpFor = tx.BodyHash
	created, e := p.store(ctx, p.newRecord(tx), version)
	if created || e != nil {
		return e
	}
	p.options.Nonces.Release(tx.Sender, tx.Nonce)
	return p.hiddenVersion(version)
}

// hiddenVersion returns the error that stands if the store does not return a version that is known to exist.
func (p *payCall) hiddenVersion(version int) *Error {
	return p.storeError(fmt.Errorf("version %d exists, but the store does not return it", version))
}

// finishAttempt sends a stored attempt, and stores its final outcome as the given version.
func (p *payCall) finishAttempt(ctx context.Context, r keyRecord, version int) (*wire.Receipt, *Error) {
	s := p.client.newSubmission(r.Raw, byBody)
	s.keyed, s.inDoubt = true, true // any caller may have sent the bytes
	receipt, e := paymentResult(s.wait(ctx))
	switch {
	case e == nil:
		p.storeReceipt(ctx, r, receipt, version)
	case e.Outcome == wire.OutcomeFailed:
		r.Outcome = wire.OutcomeFailed
		if _, unstored := p.store(ctx, r, version); unstored != nil {
			return nil, unstored
		}
	case e.Name != NamePredecessor:
		e.Hint = sameKeyHint
	}
	return receipt, e
}

// storeReceipt records that an attempt is paid. If that fails, the next call gets the receipt from a node.
func (p *payCall) storeReceipt(ctx context.Context, r keyRecord, receipt *wire.Receipt, version int) {
	receipt.Adopted = r.Adopted
	r.Outcome, r.Receipt = wire.OutcomePaid, receipt
	_, _ = p.store(ctx, r, version)
}

func (p *payCall) store(ctx context.Context, r keyRecord, version int) (created bool, e *Error) {
	data, err := json.Marshal(r)
	if err == nil {
		created, err = p.options.Store.Create(ctx, r.Key, version, data)
	}
	if err != nil {
		return false, p.storeError(err)
	}
	return created, nil
}

// load returns the key's latest record, which is zero if the key is unused. It rejects a record of another payment.
func (p *payCall) load(ctx context.Context) (r keyRecord, version int, e *Error) {
	data, version, err := p.options.Store.Load(ctx, p.options.IdempotencyKey)
	if err == nil && version == 0 {
		return r, 0, nil
	}
	if err == nil {
		r, err = parseKeyRecord(data, p.options.IdempotencyKey)
	}
	if err != nil {
		return r, 0, p.storeError(err)
	}
	network := p.client.network
	tx, code := ledger.Decode(network, r.Raw)
	rawMatches, bodyMatches := code == ledger.Applied && tx.BodyHash == r.BodyHash, network.BodyHash(&r.Tx) == r.BodyHash
	switch {
	case !rawMatches && !bodyMatches:
		return r, 0, r.conflict("on another network", "find its outcome on that network before you use a new key")
	case !rawMatches || !bodyMatches || r.hasForeignReceipt():
		return r, 0, p.storeError(errors.New("the record is corrupt: its fields describe different transactions"))
	case network.BodyHash(withTimesOf(p.body, &r.Tx)) != r.BodyHash:
		return r, 0, r.conflict("for a different payment", "repeat the original payment, or give a new payment a new key")
	}
	return r, version, nil
}

// StoredReceipt returns the receipt that a store has for a key, or nil unless the key has paid the same payment as body.
// It is for programs that cannot connect to a node, so unlike Pay it checks neither the network nor its history.
func StoredReceipt(ctx context.Context, store IdempotencyStore, key string, body ledger.Body) (_ *wire.Receipt, err error) {
	if body.Memo, err = TagMemo(body.Memo, key); err != nil {
		return nil, err
	}
	data, version, err := store.Load(ctx, key)
	if err != nil || version == 0 {
		return nil, err
	}
	r, err := parseKeyRecord(data, key)
	if err != nil || r.Outcome != wire.OutcomePaid || !r.ownsReceipt() {
		return nil, err
	}
	stored, err := json.Marshal(r.Tx)
	if err != nil {
		return nil, err
	}
	requested, err := json.Marshal(withTimesOf(body, &r.Tx))
	if err != nil || !bytes.Equal(requested, stored) {
		return nil, err
	}
	return r.Receipt, nil
}

// ownsReceipt reports whether a paid record's receipt is for its transaction. A partial receipt can lack the body hash.
func (r keyRecord) ownsReceipt() bool {
	return r.Receipt.BodyHash == r.BodyHash || r.Receipt.Hash == crypto.Keccak256(r.Raw)
}

// hasForeignReceipt reports whether the record claims to be paid, but with the receipt of another transaction.
func (r keyRecord) hasForeignReceipt() bool {
	return r.Outcome == wire.OutcomePaid && !r.ownsReceipt()
}

func parseKeyRecord(data []byte, key string) (r keyRecord, err error) {
	if len(data) > maxKeyRecordBytes {
		return r, fmt.Errorf("the record exceeds %d bytes", maxKeyRecordBytes)
	}
	if err := json.Unmarshal(data, &r); err != nil {
		return r, fmt.Errorf("the record is corrupt: %w", err)
	}
	paid := r.Outcome == wire.OutcomePaid && showsApplied(r.Receipt)
	validOutcome := paid || r.Outcome == wire.OutcomeFailed || r.Outcome == wire.OutcomeUnknown
	isRecordOfKey := r.Format == keyRecordFormat && r.Key == key
	if !isRecordOfKey || r.Tx.Op == nil || !validOutcome {
		return r, errors.New("the record is corrupt, or was written by a newer release")
	}
	return r, nil
}

// withTimesOf returns body with the fields of first that change when a caller repeats a request: the nonce, and the
// deadlines that callers compute from their clocks.
func withTimesOf(body ledger.Body, first *ledger.Body) *ledger.Body {
	body.Nonce, body.ValidUntil = first.Nonce, first.ValidUntil
	switch recorded := first.Op.(type) {
	case *ledger.CreateHold:
		if op, same := body.Op.(*ledger.CreateHold); same {
			hold := *op
			hold.Expiry, body.Op = recorded.Expiry, &hold
		}
	case *ledger.GrantAllowance:
		if op, same := body.Op.(*ledger.GrantAllowance); same {
			grant := *op
			grant.Expiry, body.Op = recorded.Expiry, &grant
		}
	}
	return &body
}

// conflict returns an error without an outcome: "failed" would invite a second payment, and "unknown" endless repeats.
func (r keyRecord) conflict(use, hint string) *Error {
	return &Error{Name: NameIdempotencyConflict, Hint: hint,
		Message: fmt.Sprintf("the idempotency key %q was already used %s, in transaction %s", r.Key, use, crypto.Keccak256(r.Raw))}
}

func (p *payCall) storeError(err error) *Error {
	return &Error{Name: NameIdempotencyStore, Message: fmt.Sprintf("the store of the idempotency key %q: %v", p.options.IdempotencyKey, err),
		Hint: "repair the store without deleting the key's records", Outcome: wire.OutcomeUnknown, cause: err}
}

const sameKeyHint = "repeat the call with the same idempotency key, which cannot pay twice"
