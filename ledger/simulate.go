package ledger

import (
	"slices"

	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
)

// SimulateBody is like Simulate for an unsigned body. It returns the result that the
// body would have as a signed native transaction, alone in the next block. The signers
// are the addresses assumed to sign it. If signers is nil, it assumes a minimal set of
// keys that satisfies every authorising account.
//
// The body follows the same code path as a transaction, except that signatures are not
// verified. Even a signer for which no key exists is accepted, so that the result
// depends only on the state.
func SimulateBody(net *Network, time UnixTime, r Reader, body *Body, signers []crypto.Address) (TxResult, error) {
	s, err := newState(net, time, r)
	if err != nil {
		return TxResult{}, err
	}
	tx := &Tx{Envelope: EnvelopeNative, Body: *body, net: net, recovered: true, fault: CheckBody(net, body)}
	if body.Op != nil {
		tx.kind = body.Op.Kind()
	}
	if tx.fault != Applied {
		return s.runAlone(tx)
	}
	if signers == nil {
		signers = s.minimalSigners(body)
	}
	return s.simulate(tx, signers)
}

// SimulateActions returns the result that a stored proposal's actions would have if they took effect in a block with
// the given height and time, and the index of the action that would fail. It changes nothing.
func SimulateActions(net *Network, height Height, time UnixTime, r Reader, list ActionList) (code Code, failed int, err error) {
	s, err := newState(net, time, r)
	if err != nil {
		return 0, 0, err
	}
	s.height = height
	code, failed = s.perform(list)
	return code, failed, s.err
}

// simulate runs a transaction as if signers had signed it.
func (s *state) simulate(tx *Tx, signers []crypto.Address) (TxResult, error) {
	tx.BodyHash = tx.net.BodyHash(&tx.Body)
	tx.Signers = slices.Clone(signers)
	slices.SortFunc(tx.Signers, crypto.Address.Compare)
	switch {
	case len(signers) > MaxSignatures:
		tx.fault = CodeLimitExceeded
	case len(slices.Compact(slices.Clone(tx.Signers))) < len(signers):
		tx.sigFault = CodeSignatureOrder // a signer is listed twice
	}
	tx.Signatures = make([]Signature, len(signers)) // only their number is used
	return s.runAlone(tx)
}

// minimalSigners returns a minimal set of signers for a body: every authorising account reaches its threshold,
// and no signer can be removed. It prefers to keep the sender's keys, because another account's signature
// limits how late validUntil may be. An account that does not exist has no keys. The cost is proportional to
// the total number of keys of the authorising accounts.
func (s *state) minimalSigners(body *Body) []crypto.Address {
	others := authorisers(body.Op, body.Sender)
	slices.SortFunc(others, crypto.Address.Compare)
	p := pool{shares: map[crypto.Address][]poolShare{}}
	for _, address := range append([]crypto.Address{body.Sender}, slices.Compact(others)...) {
		if account := s.account(address); account.present {
			p.add(address, &account.value.Authority)
		}
	}
	return p.needed()
}

// pool contains the keys of several accounts, with each key's weight in each account.
type pool struct {
	order  []crypto.Address // distinct keys, in insertion order
	shares map[crypto.Address][]poolShare
	spare  []uint64 // per account, the weight in excess of its threshold
}

// poolShare is a key's weight for one account.
type poolShare struct {
	account int
	weight  uint64
}

// add adds an account's keys to the pool. self is the account's address.
func (p *pool) add(self crypto.Address, a *Authority) {
	keys := a.Keys
	if len(keys) == 0 {
		keys = []Key{{self, 1}}
	}
	var total uint64
	for _, k := range keys {
		if _, known := p.shares[k.Address]; !known {
			p.order = append(p.order, k.Address)
		}
		p.shares[k.Address] = append(p.shares[k.Address], poolShare{len(p.spare), uint64(k.Weight)})
		total += uint64(k.Weight)
	}
	p.spare = append(p.spare, total-a.threshold())
}

// needed visits the keys in reverse order, drops each key that no account needs to reach its threshold, and
// returns the remaining keys.
func (p *pool) needed() (signers []crypto.Address) {
	for _, key := range slices.Backward(p.order) {
		shares := p.shares[key]
		if slices.ContainsFunc(shares, func(s poolShare) bool { return s.weight > p.spare[s.account] }) {
			signers = append(signers, key)
			continue
		}
		for _, s := range shares {
			p.spare[s.account] -= s.weight
		}
	}
	return signers
}

// SimulateCall returns the result of an Ethereum transaction that calls transfer(address,uint256) for the
// given leg (see EthereumLeg). It assumes that the key of leg.From signed the transaction, and that the
// transaction is alone in the next block.
func SimulateCall(net *Network, time UnixTime, r Reader, nonce Nonce, leg Leg) (TxResult, error) {
	s, err := newState(net, time, r)
	if err != nil {
		return TxResult{}, err
	}
	tx := &Tx{Envelope: EnvelopeNative, net: net, recovered: true, call: true}
	tx.Body = Body{Sender: leg.From, Nonce: nonce, Op: &Transfer{Legs: []Leg{leg}}}
	if tx.fault = tx.checkEthereum(&tx.Body); tx.fault != Applied {
		return TxResult{Code: tx.fault}, nil
	}
	return s.simulate(tx, []crypto.Address{leg.From})
}

// EthereumLeg returns the leg for an Ethereum transaction with the given recipient,
// value and call data, or the code that explains why the transaction is unsupported. A
// nil recipient means contract creation. The leg's From is zero. Decode uses the same
// rule.
func EthereumLeg(net *Network, to *crypto.Address, value *uint256.Int, data []byte) (Leg, Code) {
	f := ethFields{value: value, data: data}
	if to != nil {
		f.to = to[:]
	}
	return f.movement(net)
}
