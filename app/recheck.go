package app

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Reasons for dropping a pending transaction that was not included in a block. Such a
// transaction is no longer includable, and keeping it would make the network produce
// blocks continuously.
const (
	droppedSpent         = "nonceSpent" // another transaction with the same sender and nonce was committed
	droppedExpired       = "expired"
	droppedNotIncludable = "notIncludable" // the state that it depends on has changed
)

// updatePool publishes the state after a block (`now`) and removes the pending transactions that the
// block included or invalidated. Both steps are atomic with respect to admission, so a transaction
// that was validated against the previous state (`before`) is validated again before it is added.
func (a *Application) updatePool(e *execution, before, now *committed) error {
	p := a.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	a.latest.Store(now)
	p.setState(now)
	if err := p.recordTurns(e.block.Txs, now); err != nil {
		return fmt.Errorf("update the mempool: %w", err)
	}
	waited := p.measureLatency(e.block.Txs, time.Now())
	a.dropped(droppedSpent, p.spend(e.block.Txs, e.result.Results))
	a.pacer.committed(waited)
	a.congestion.committed(time.Now(), waited.weight, e.lastRound, now.maxBytes)
	a.dropped(droppedExpired, p.expire(now.time))
	affected, err := p.affected(e.result.Changes, before, now)
	if err != nil {
		return fmt.Errorf("update the mempool: %w", err)
	}
	for _, s := range affected {
		code, err := ledger.Includable(now.net, now.time, now.reader, s.tx)
		if err != nil {
			return fmt.Errorf("recheck a pending transaction: %w", err)
		}
		a.metrics.rechecks.WithLabelValues(code.String()).Inc()
		if code != ledger.Applied {
			p.remove(s)
			a.dropped(droppedNotIncludable, 1)
		}
	}
	return nil
}

func (a *Application) dropped(why string, n int) {
	if n > 0 {
		a.metrics.dropped.WithLabelValues(why).Add(float64(n))
	}
}

// setState sets the state against which pending transactions are validated. The caller
// must hold mu.
func (p *pendingTable) setState(now *committed) {
	p.height = now.height
	p.hasMembers = now.hasMembers
	p.weights = now.weights
}

// measureLatency measures how long a block's transactions were pending. The caller must
// hold mu.
func (p *pendingTable) measureLatency(txs []*ledger.Tx, now time.Time) (w blockLatency) {
	lightLimit := p.pacer.lightMemberLimit()
	for _, tx := range txs {
		w.weight += p.weights.of(tx)
		e := p.hashes[tx.Hash]
		if e == nil {
			continue
		}
		wait := now.Sub(e.since)
		w.all.add(wait)
		if e.sender.group.weight <= lightLimit {
			w.light.add(wait)
		}
	}
	return w
}

// oldest returns the arrival time of the oldest pending transaction, or the zero time
// if there is none.
func (p *pendingTable) oldest() (since time.Time) {
	p.after(0, func(e *pendingTx) bool {
		since = e.since
		return false
	})
	return since
}

// spend removes the block's transactions from the mempool. It also drops any other pending transaction whose
// nonce the block spent, and returns the number dropped. Each sender in the block moves to the back of its
// member's queue. The caller must hold mu.
func (p *pendingTable) spend(txs []*ledger.Tx, results []ledger.TxResult) (dropped int) {
	for i, tx := range txs {
		if s := p.senders[tx.Sender]; s != nil {
			s.group.senders.MoveToBack(s.place)
		}
		if e := p.hashes[tx.Hash]; e != nil {
			p.remove(e)
		}
		if e := p.byID(tx); e != nil && results[i].Code.SpendsNonce() {
			p.remove(e)
			dropped++
		}
	}
	return dropped
}

// expire removes the transactions whose validUntil is before the given block time, and
// returns their number. The caller must hold mu.
func (p *pendingTable) expire(time ledger.UnixTime) (dropped int) {
	for !p.expiring.Empty() {
		e, _ := p.expiring.Peek()
		if e.tx.ValidUntil >= time {
			break
		}
		p.remove(e)
		dropped++
	}
	return dropped
}

// markForRecheck schedules tx to be rechecked at the next commit, because tx failed validation while this node
// was building a block proposal.
func (p *pendingTable) markForRecheck(tx *ledger.Tx) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.hashes[tx.Hash]; e != nil {
		p.toRecheck = append(p.toRecheck, e)
	}
}

// affected returns, without duplicates, the pending transactions that the block's
// changes may have made non-includable. It also regroups senders whose sponsor changed.
//
// ledger.Includable depends only on the parameters, accounts and their sponsors. Specifically, it depends on the
// sender's nonces and on who can sign for the sender and the other authorising accounts. The caller must hold mu.
func (p *pendingTable) affected(changes []ledger.Change, before, now *committed) ([]*pendingTx, error) {
	found, anyMoved := p.toRecheck, false
	p.toRecheck = nil
	for _, c := range changes {
		if all, err := needsFullRecheck(before.reader, c); err != nil {
			return nil, err
		} else if all {
			found = slices.AppendSeq(found, maps.Values(p.hashes))
			continue
		}
		address, isAccount := accountOf(c.Key)
		s := p.senders[address]
		if !isAccount || s == nil && len(p.shared) == 0 {
			continue
		}
		account, moved, err := compareAccounts(before.reader, c)
		if err != nil {
			return nil, err
		}
		if s != nil && moved {
			p.regroup(s, account.Member)
		}
		if s != nil && (moved || s.lowest+ledger.WindowBelow < account.Window.Next) {
			found = s.all(found)
		}
		anyMoved = anyMoved || moved
	}
	if anyMoved {
		found = slices.AppendSeq(found, maps.Keys(p.shared))
	}
	return distinct(found), nil
}

// needsFullRecheck reports whether a change requires every pending transaction to be
// rechecked. This is true of a change to the parameters or to a member's status. A
// member's other fields, such as its open proposals and its power, change too often to
// justify a full recheck, and a single member can trigger such changes at will.
func needsFullRecheck(before ledger.Reader, c ledger.Change) (bool, error) {
	if string(c.Key) == ledger.KeyParams {
		return true, nil
	}
	if !bytes.HasPrefix(c.Key, memberKey) {
		return false, nil
	}
	was, err := before.Get(c.Key)
	if err != nil || was == nil { // a new member sponsored no accounts before
		return false, err
	}
	old, err := ledger.DecodeMember(was)
	if err != nil {
		return false, err
	}
	now, err := ledger.DecodeMember(c.Value)
	return old.Status != now.Status, err
}

// distinct removes duplicates and entries that are no longer pending, and sorts the
// rest by arrival.
func distinct(found []*pendingTx) []*pendingTx {
	found = slices.DeleteFunc(found, func(e *pendingTx) bool { return e.removed })
	slices.SortFunc(found, func(x, y *pendingTx) int { return cmp.Compare(x.seq, y.seq) })
	return slices.Compact(found)
}

// The `all` method appends the sender's pending transactions to `found`, and recomputes the sender's
// lowest nonce.
func (s *senderPending) all(found []*pendingTx) []*pendingTx {
	first := true
	for nonce, e := range s.nonces {
		if first || nonce < s.lowest {
			s.lowest, first = nonce, false
		}
		found = append(found, e)
	}
	return found
}

var accountPrefix = ledger.KeyAccounts()

// memberKey is the key prefix of member records.
var memberKey = ledger.KeyMember(crypto.Address{})[:len(ledger.KeyMember(crypto.Address{}))-crypto.AddressSize]

// accountOf returns the address in key, if it is the key of an account record.
func accountOf(key []byte) (address crypto.Address, ok bool) {
	rest, ok := bytes.CutPrefix(key, accountPrefix)
	if !ok || len(rest) != crypto.AddressSize {
		return address, false
	}
	return crypto.Address(rest), true
}

// compareAccounts decodes the account record in the change c. The result `moved` is true if the account's
// status, sponsor or authority changed.
func compareAccounts(before ledger.Reader, c ledger.Change) (now ledger.Account, moved bool, err error) {
	was, err := before.Get(c.Key)
	if err != nil || was == nil { // a new account cannot have pending transactions
		return now, false, err
	}
	old, err := ledger.DecodeAccount(was)
	if err != nil {
		return now, false, err
	}
	now, err = ledger.DecodeAccount(c.Value)
	if err != nil {
		return now, false, err
	}
	return now, !sameAuthorisation(&old, &now), nil
}

// sameAuthorisation reports whether two accounts have the same status, sponsor and
// authority.
func sameAuthorisation(x, y *ledger.Account) bool {
	return x.Status == y.Status && x.Member == y.Member && x.Authority.Threshold == y.Authority.Threshold &&
		slices.Equal(x.Authority.Keys, y.Authority.Keys)
}
