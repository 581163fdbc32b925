package app

import (
	"container/list"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
)

// PendingPayment returns the raw bytes of the sender's latest pending transaction that has an idempotency tag and
// the content hash, or nil. An earlier attempt may already have failed on a node that is further ahead.
func (a *Application) PendingPayment(sender crypto.Address, content crypto.Hash) []byte {
	p := a.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	if attempts := p.payments[paymentID{sender, content}]; attempts != nil {
		return attempts.Back().Value.(*ledger.Tx).Raw
	}
	return nil
}

type paymentID struct {
	sender  crypto.Address
	content crypto.Hash
}

// pendingPayments lists the pending attempts (*ledger.Tx) of each payment in order of arrival. No list is empty.
type pendingPayments map[paymentID]*list.List

// attempt is a tagged transaction's entry in pendingPayments.
type attempt struct {
	payment paymentID
	place   *list.Element
}

// attemptOf returns nil if tx has no tag. It hashes the transaction, so the caller should not hold mu.
func (p *pendingTable) attemptOf(tx *ledger.Tx) *attempt {
	if !contenthash.HasTag(tx.Memo) {
		return nil
	}
	return &attempt{payment: paymentID{tx.Sender, contenthash.Of(p.network(), &tx.Body)}}
}

func (m pendingPayments) add(a *attempt, tx *ledger.Tx) {
	if m[a.payment] == nil {
		m[a.payment] = list.New()
	}
	a.place = m[a.payment].PushBack(tx)
}

func (m pendingPayments) remove(a *attempt) {
	attempts := m[a.payment]
	attempts.Remove(a.place)
	if attempts.Len() == 0 {
		delete(m, a.payment)
	}
}
