package app

import (
	"container/list"
	"errors"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Errors for a transaction that exceeds a quota. The same transaction can be
// resubmitted later.
var (
	ErrAccountQuota = errors.New("the account has reached its quota of pending transactions")
	ErrMemberQuota  = errors.New("the member has reached its quota of pending transactions")
)

// Divisors of the pool size that give the default account and member quotas.
const (
	accountPart = 8
	memberPart  = 2
)

// The variable `floor` is the smallest default quota. As the pool fills, a member's limit shrinks, but
// not below memberFloor, and an account's limit shrinks, but not below accountFloor.
var (
	floor        = bound{64, 4 << 20}
	memberFloor  = floor
	accountFloor = bound{4, 256 << 10}
)

// PendingBytes returns how many bytes a pending transaction of the given length counts for in the mempool's
// byte limits. The result approximates the most memory that the transaction can use: the raw bytes, the
// decoded form, its index entries and those of its sender. The decoded form takes up to three times the raw
// size (twenty legs in a slice with spare capacity). A 180-byte payment that is its sender's only pending
// transaction uses 1,400 bytes.
//
// The result depends only on the length, so new kinds of operation are covered without
// a change here. TestPendingBytesIsAnUpperBoundOnMemoryUse measures the actual usage.
func PendingBytes(length int) int64 {
	const fixed, times = 1280, 4
	return fixed + times*int64(length)
}

// pendingSize returns PendingBytes for tx.
func pendingSize(tx *ledger.Tx) int64 { return PendingBytes(len(tx.Raw)) }

// bound is a limit on the number of transactions and their size, as measured by
// PendingBytes.
type bound struct {
	txs   int
	bytes int64
}

// fits reports whether one more transaction of the given size fits within b.
func (b bound) fits(txs int, bytes, size int64) bool {
	return txs < b.txs && bytes+size <= b.bytes
}

// halfFree reports whether half of b is free.
func (b bound) halfFree(txs int, bytes int64) bool {
	return 2*txs <= b.txs && 2*bytes <= b.bytes
}

// withDefaults fills in each unset field of b. A field's default is its value in `whole` divided by `part`, but
// at least its value in `floor`.
func (b bound) withDefaults(whole bound, part int) bound {
	if b.txs <= 0 {
		b.txs = max(whole.txs/part, floor.txs)
	}
	if b.bytes <= 0 {
		b.bytes = max(whole.bytes/int64(part), floor.bytes)
	}
	return b
}

// remaining returns the capacity that remains in b after the given usage.
func (b bound) remaining(txs int, bytes int64) bound { return bound{b.txs - txs, b.bytes - bytes} }

// cappedAt returns b with each field capped at the larger of its values in `free` and `floor`.
func (b bound) cappedAt(free, floor bound) bound {
	return bound{min(b.txs, max(free.txs, floor.txs)), min(b.bytes, max(free.bytes, floor.bytes))}
}

// pendingLimits contains the limits for the whole pool, one sender and one member.
type pendingLimits struct{ all, account, member bound }

// limits returns the mempool limits that o configures. Every quota is at least the maximum transaction size,
// so that any valid transaction can be submitted.
func (o *Options) limits() pendingLimits {
	all := bound{o.PendingTxs, o.PendingBytes}
	l := pendingLimits{
		all:     all,
		account: bound{o.AccountTxs, o.AccountBytes}.withDefaults(all, accountPart),
		member:  bound{o.MemberTxs, o.MemberBytes}.withDefaults(all, memberPart),
	}
	largest := PendingBytes(o.MaxTxBytes)
	l.account.bytes, l.member.bytes = max(l.account.bytes, largest), max(l.member.bytes, largest)
	return l
}

// group contains the pending transactions of one member's accounts. All accounts
// without a sponsor share one group.
type group struct {
	member  crypto.Address // zero for accounts without a sponsor
	txs     int
	bytes   int64
	weight  uint64
	senders list.List // of *senderPending, least recently served first
	refused bool      // the member hit its quota, and has not yet freed half of it
}

// precheck checks the pool's capacity and the quotas before the signers are recovered.
// The sender of an Ethereum envelope may not be known yet, in which case only the
// capacity is checked.
func (p *pendingTable) precheck(tx *ledger.Tx, member crypto.Address) addition {
	p.mu.Lock()
	defer p.mu.Unlock()
	if tx.Sender.IsZero() {
		return p.checkCapacity(pendingSize(tx))
	}
	return p.checkQuotas(tx.Sender, member, pendingSize(tx))
}

// checkQuotas returns the limit that one more transaction of the given size from sender
// and member would exceed, or the constant `added` if it fits. The caller must hold mu.
func (p *pendingTable) checkQuotas(sender, member crypto.Address, size int64) addition {
	if g := p.groups[member]; g != nil && p.hasMembers && !p.memberLimit().fits(g.txs, g.bytes, size) {
		g.refused = true
		return overMember
	}
	if s := p.senders[sender]; s != nil && !p.accountLimit(s.group).fits(len(s.nonces), s.bytes, size) {
		s.refused = true
		return overAccount
	}
	return p.checkCapacity(size)
}

// checkCapacity returns `full` if a transaction of the given size does not fit in the
// pool, and `added` otherwise. The caller must hold mu.
func (p *pendingTable) checkCapacity(size int64) addition {
	if p.limits.all.fits(len(p.hashes), p.bytes, size) {
		return added
	}
	p.filled = true
	return full
}

// memberLimit returns a member's current limit: its quota, capped at the pool's free space. No matter how
// many members flood the pool, the space left for the other members is as large as the space that one flooding
// member uses. The caller must hold mu.
func (p *pendingTable) memberLimit() bound {
	return p.limits.member.cappedAt(p.limits.all.remaining(len(p.hashes), p.bytes), memberFloor)
}

// accountLimit returns the current limit for an account in group g: its quota, capped
// at the member's free space. The caller must hold mu.
func (p *pendingTable) accountLimit(g *group) bound {
	free := p.limits.all.remaining(len(p.hashes), p.bytes)
	if p.hasMembers {
		free = p.memberLimit().remaining(g.txs, g.bytes)
	}
	return p.limits.account.cappedAt(free, accountFloor)
}

// join appends a sender and its pending transactions to its member's group. The caller
// must hold mu.
func (p *pendingTable) join(s *senderPending, member crypto.Address) {
	g := p.groups[member]
	if g == nil {
		g = &group{member: member}
		p.groups[member] = g
	}
	s.group, s.place = g, g.senders.PushBack(s)
	g.txs = g.txs + len(s.nonces)
	g.bytes = g.bytes + s.bytes
	g.weight = g.weight + s.weight
}

// leave removes a sender and its pending transactions from its group. The caller must
// hold mu.
func (p *pendingTable) leave(s *senderPending) {
	g := s.group
	g.senders.Remove(s.place)
	g.txs = g.txs - len(s.nonces)
	g.bytes = g.bytes - s.bytes
	g.weight = g.weight - s.weight
	p.releaseQuota(g)
	if g.senders.Len() == 0 {
		delete(p.groups, g.member)
	}
}

// regroup moves a sender to member's group if its sponsor has changed. The caller must
// hold mu.
func (p *pendingTable) regroup(s *senderPending, member crypto.Address) {
	if s.group.member != member {
		p.leave(s)
		p.join(s, member)
	}
}

// updateUsage updates quota usage after a sender's transaction is added or removed. The
// caller must hold mu.
func (p *pendingTable) updateUsage(s *senderPending, txs int, bytes int64) {
	s.bytes += bytes
	s.group.txs, s.group.bytes = s.group.txs+txs, s.group.bytes+bytes
	if s.refused && p.accountLimit(s.group).halfFree(len(s.nonces), s.bytes) {
		s.refused = false
		p.releases++
	}
	p.releaseQuota(s.group)
}

// releaseQuota increments the count of quota releases if a member that exceeded its quota now uses at most
// half of it. The caller must hold mu.
func (p *pendingTable) releaseQuota(g *group) {
	if g.refused && p.memberLimit().halfFree(g.txs, g.bytes) {
		g.refused = false
		p.releases++
	}
}

// largest returns the highest number of pending transactions of any one member.
func (p *pendingTable) largest() (txs int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range p.groups {
		txs = max(txs, g.txs)
	}
	return txs
}
