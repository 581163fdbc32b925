package app

import (
	"context"
	"errors"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Codespaces of ABCI responses.
const (
	// CodespaceLedger marks a code as a ledger.Code.
	CodespaceLedger = "ledger"
	// CodespaceApp marks a code that this package defines, as opposed to a ledger result.
	CodespaceApp = "app"
)

// Codes of CodespaceApp.
const (
	CodeNotReady          uint32 = 1 // there is no state to validate against yet
	CodeInternal          uint32 = 2 // an environment failure, such as a storage error
	CodeInvalidQuery      uint32 = 3 // the query is not supported
	CodeHeightUnavailable uint32 = 4 // the height is no longer, or not yet, available
	CodeUnsupported       uint32 = 5 // the request is for a feature that is disabled
)

// Token is the only entry in CometBFT's mempool, which contains no real transactions.
// CometBFT produces blocks while Token is present, and CheckTx accepts Token while any
// transaction is pending. See Signal.
var Token = []byte("tallystick: transactions wait")

// CheckTx accepts only Token, because nothing else belongs in CometBFT's mempool.
func (a *Application) CheckTx(_ context.Context, req *abci.RequestCheckTx) (*abci.ResponseCheckTx, error) {
	if string(req.Tx) != string(Token) || a.pending.len() == 0 {
		return &abci.ResponseCheckTx{Code: CodeUnsupported, Codespace: CodespaceApp, Log: "CometBFT's mempool does not accept transactions"}, nil
	}
	return &abci.ResponseCheckTx{}, nil
}

// Errors returned when a transaction cannot be considered for admission.
var (
	ErrNotReady = errors.New("the chain has not started on this node")
	ErrPoolFull = errors.New("the mempool is full")
)

// Admission is the result of submitting a transaction to the mempool.
type Admission struct {
	Hash crypto.Hash
	// Tx is the decoded transaction, or nil if it is too large. Its signers are
	// recovered if validation got that far. It may be shared and must not be modified.
	Tx *ledger.Tx
	// Code is ledger.Applied if the transaction was added or was already pending.
	Code ledger.Code
	// Added is true if this call added the transaction.
	Added bool
	// Holder is the pending transaction with the same nonce, if Code is
	// CodeDuplicateNonce.
	Holder *ledger.Tx
	// NeedsUpgrade is true if the active protocol version does not have the transaction's operation.
	NeedsUpgrade bool
}

// Admit validates a transaction from a client of this node and adds it to the mempool. The transaction
// must be includable now, must not share a nonce with another pending transaction of its sender, and must
// succeed in a simulation. It must not pay an address that is known to have no private key. Admit is safe for
// concurrent use. The error is ErrNotReady, ErrPoolFull, ErrAccountQuota, ErrMemberQuota or an environment
// failure.
func (a *Application) Admit(raw []byte) (Admission, error) {
	return a.admit(raw, Admission{Hash: crypto.Keccak256(raw)}, "", a.checkFromClient)
}

// AdmitDecoded is like Admit, for the results of ledger.Decode. The mempool may keep tx.
func (a *Application) AdmitDecoded(tx *ledger.Tx, code ledger.Code) (Admission, error) {
	if tx.Recovered() { // the order of the checks and the metrics must not depend on the caller's work
		return a.Admit(tx.Raw)
	}
	return a.admit(tx.Raw, Admission{Hash: tx.Hash, Tx: tx, Code: code}, "", a.checkFromClient)
}

func (a *Application) checkFromClient(c *committed, tx *ledger.Tx) (ledger.Code, error) {
	result, err := ledger.Simulate(c.net, c.time, c.reader, tx)
	if err != nil || result.Code != ledger.Applied {
		return result.Code, err
	}
	// Check the recipients last, so that resubmitting a committed transaction reports a spent nonce, not a bad
	// recipient.
	code, _, err := ledger.CheckRecipients(c.net, c.reader, &tx.Body, a.options.HoldHistory)
	return code, err
}

// Offer is like Admit, but handles a transaction from a peer, and skips the simulation and the recipient
// check. The peer has already accepted the transaction, so its sender expects a receipt.
func (a *Application) Offer(raw []byte, peer string) (Admission, error) {
	return a.admit(raw, Admission{Hash: crypto.Keccak256(raw)}, peer, func(c *committed, tx *ledger.Tx) (ledger.Code, error) {
		return ledger.Includable(c.net, c.time, c.reader, tx)
	})
}

// checkFunc validates a transaction against a state.
type checkFunc func(*committed, *ledger.Tx) (ledger.Code, error)

// admit validates a new transaction, cheapest checks first, and adds it to the mempool. `known` has its hash, and
// optionally the results of decoding it.
func (a *Application) admit(raw []byte, known Admission, from string, check checkFunc) (Admission, error) {
	v := Admission{Hash: known.Hash}
	net := a.Network()
	switch {
	case net == nil:
		return v, ErrNotReady
	case len(raw) > a.options.MaxTxBytes:
		v.Code = ledger.CodeTooLarge
		return v, a.countAdmission(v.Code)
	}
	if v.Tx = a.pending.get(v.Hash); v.Tx != nil {
		return v, nil
	}
	if v.Tx = a.cache.get(v.Hash); v.Tx == nil {
		v = known
	}
	if v.Tx == nil {
		v.Tx, v.Code = ledger.DecodeHashed(net, raw, v.Hash)
	}
	c := a.latest.Load()
	if code := v.Tx.CheckProtocol(c.protocol); code != ledger.Applied {
		v.Code, v.NeedsUpgrade = code, true
	}
	if v.Code != ledger.Applied {
		return v, a.countAdmission(v.Code)
	}
	// Ignore an error in looking up the sender's sponsor, because a wrong sponsor affects only this early
	// quota check. The quotas are checked again when the transaction is added.
	member, _ := c.memberOf(v.Tx.Sender)
	if err := a.quotaError(a.pending.precheck(v.Tx, member)); err != nil {
		return v, err
	}
	if !v.Tx.Recovered() {
		a.recovery <- struct{}{} // validation recovers the signers
		defer func() { <-a.recovery }()
		defer a.count(v.Tx)
	}
	err := a.checkAndAdd(&v, from, check)
	return v, err
}

// checkAndAdd validates a transaction and adds it to the mempool. It retries if a block
// is committed between the two steps.
func (a *Application) checkAndAdd(v *Admission, from string, check checkFunc) (err error) {
	for {
		c := a.latest.Load()
		var member crypto.Address
		if v.Code, err = check(c, v.Tx); err == nil && v.Code == ledger.Applied {
			member, err = c.memberOf(v.Tx.Sender)
		}
		if err != nil {
			if a.latest.Load() != c { // c may have been dropped from the store's history
				continue
			}
			return a.fail(fmt.Errorf("validate transaction %s: %w", v.Hash, err))
		}
		if v.Code != ledger.Applied {
			return a.countAdmission(v.Code)
		}
		what, first := addition(0), false
		switch what, v.Holder, first = a.pending.add(v.Tx, member, c.height, from); what {
		case stale:
			continue
		case added:
			v.Added = true
		case nonceConflict:
			v.Code = ledger.CodeDuplicateNonce
		}
		if err := a.quotaError(what); err != nil {
			return err
		}
		if first {
			a.raise()
		}
		return a.countAdmission(v.Code)
	}
}

// quotaError returns the error for an exceeded quota or a full pool, and updates the
// metric. It returns nil for other results.
func (a *Application) quotaError(what addition) error {
	bound, err := "", error(nil)
	switch what {
	case overAccount:
		bound, err = "account", ErrAccountQuota
	case overMember:
		bound, err = "member", ErrMemberQuota
	case full:
		bound, err = "pool", ErrPoolFull
	default:
		return nil
	}
	a.metrics.refused.WithLabelValues(bound).Inc()
	return err
}

// memberOf returns the member that sponsors an account, or zero if there is none.
func (c *committed) memberOf(account crypto.Address) (crypto.Address, error) {
	if !c.hasMembers {
		return crypto.Address{}, nil
	}
	value, err := c.reader.Get(ledger.KeyAccount(account))
	if err != nil || value == nil {
		return crypto.Address{}, err
	}
	record, err := ledger.DecodeAccount(value)
	return record.Member, err
}

// countAdmission records an admission result in the metrics. It always returns nil.
func (a *Application) countAdmission(code ledger.Code) error {
	if code == ledger.Applied {
		a.metrics.admitted.Inc()
	} else {
		a.metrics.admissions.WithLabelValues(code.String()).Inc()
	}
	return nil
}
