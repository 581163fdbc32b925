package ledger

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// BlockCheck validates a block's transactions one at a time, all against the same
// committed state. The proposer uses it to select transactions, and other validators
// use it to accept or reject the proposal.
type BlockCheck struct {
	s          *state
	seen       map[nonceID]struct{}
	prechecked map[nonceID]struct{} // nil before the first Precheck
	signatures uint64
	legs       uint64
	bytes      uint64
	created    uint64 // upper bound on the accounts that the block creates
}

type nonceID struct {
	sender crypto.Address
	nonce  Nonce
}

// NewBlockCheck starts checking a block with the given time against the state in r.
func NewBlockCheck(net *Network, time UnixTime, r Reader) (*BlockCheck, error) {
	s, err := newState(net, time, r)
	if err != nil {
		return nil, err
	}
	return &BlockCheck{s: s, seen: make(map[nonceID]struct{})}, nil
}

// Precheck performs the checks of Admit that need no signature recovery. A code other than Applied means that a
// block containing tx and the previously prechecked transactions is invalid, regardless of who signed them. A
// validator calls Precheck once for each transaction of a proposal, in order, before it recovers any signer.
//
// An Ethereum envelope identifies its sender only by its signature. Until that sender is recovered, Precheck
// reports only the results of the stateless checks. A call costs a few state reads.
func (c *BlockCheck) Precheck(tx *Tx) (Code, error) {
	if tx.Envelope != EnvelopeNative && (!tx.recovered || tx.sigFault != Applied) {
		if code := c.s.supported(tx); code != Applied {
			return c.s.verdict(code)
		}
		return c.s.verdict(first(tx.fault, tx.sigFault))
	}
	if _, code := c.s.unsigned(tx); code != Applied || c.s.err != nil {
		return c.s.verdict(code)
	}
	id := nonceID{tx.Sender, tx.Nonce}
	if _, twice := c.prechecked[id]; twice {
		return CodeDuplicateNonce, nil
	}
	if c.prechecked == nil {
		c.prechecked = make(map[nonceID]struct{})
	}
	c.prechecked[id] = struct{}{}
	return Applied, nil
}

// Admit checks whether tx can be included with the transactions admitted so far and, if
// so, counts it towards the block's limits. CodeBlockLimit means that tx does not fit
// in this block but may fit in another.
func (c *BlockCheck) Admit(tx *Tx) (Code, error) {
	if code := c.s.includable(tx); code != Applied || c.s.err != nil {
		return c.s.verdict(code)
	}
	id := nonceID{tx.Sender, tx.Nonce}
	if _, twice := c.seen[id]; twice {
		return CodeDuplicateNonce, nil
	}
	created := c.created + c.newAccounts(tx)
	signatures := c.signatures + uint64(tx.SignatureCount())
	legs := c.legs + uint64(tx.Legs())
	bytes := c.bytes + uint64(len(tx.Raw))
	if p := &c.s.params; signatures > p.MaxBlockSignatures || legs > p.MaxBlockLegs || bytes > p.MaxBlockBytes || created > p.MaxNewAccounts {
		return CodeBlockLimit, nil
	}
	c.seen[id] = struct{}{}
	c.signatures = signatures
	c.legs = legs
	c.bytes = bytes
	c.created = created
	return c.s.verdict(Applied)
}

// newAccounts returns an upper bound on the number of accounts that tx creates. If the account policy is
// PolicyOpen or tx admits an account, the bound is the number of distinct recipients that have no account. If
// that number exceeds MaxNewAccounts, tx is certain to be refused, so the result is 0. Earlier transactions
// cannot prevent that refusal by creating some of the accounts, because the limit applies to the whole block.
func (c *BlockCheck) newAccounts(tx *Tx) uint64 {
	if c.s.params.AccountPolicy != PolicyOpen && tx.Op.Kind() != KindAdmitAccount && tx.Op.Kind() != KindAdmitFor {
		return 0
	}
	to := recipients(tx.Op)
	slices.SortFunc(to, crypto.Address.Compare)
	count := uint64(0)
	for _, a := range slices.Compact(to) {
		if !c.s.account(a).present {
			count++
		}
	}
	if count > c.s.params.MaxNewAccounts {
		return 0
	}
	return count
}
