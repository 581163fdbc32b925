package query

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Member is an organisation that takes part in the network.
type Member struct {
	Stamp
	Member           crypto.Address `json:"member"` // address of its admin account
	Name             string         `json:"name"`
	Status           string         `json:"status"` // active, suspended or removed
	Roles            []string       `json:"roles"`
	ConsensusKey     wire.Bytes     `json:"consensusKey"`     // 0x if there is none
	ConsensusAddress wire.Bytes     `json:"consensusAddress"` // 0x if there is none
	Power            uint64         `json:"power"`
	Target           uint64         `json:"target"`
	NodeIDs          ledger.NodeIDs `json:"nodeIds"`
	RotatedAt        uint64         `json:"rotatedAt"`
	Accounts         uint64         `json:"accounts"`      // number of sponsored accounts, capped at 1,000
	OpenProposals    uint64         `json:"openProposals"` // open proposals that this member submitted
	Admitted         Place          `json:"admitted"`
	Recovery         *wire.Recovery `json:"recovery,omitempty" doc:"A pending replacement of the admin account's keys, which the current keys can cancel until the time 'effect'; omitted if there is none"`
}

// MemberChange is a member's record after a block that changed it.
type MemberChange struct {
	Height         uint64     `json:"height"`
	Time           uint64     `json:"time"`
	Status         string     `json:"status"`
	Roles          []string   `json:"roles"`
	ConsensusKey   wire.Bytes `json:"consensusKey"`
	Power          uint64     `json:"power"`
	Target         uint64     `json:"target"`
	Nodes          int        `json:"nodes"`
	RecoveryEffect uint64     `json:"recoveryEffect,omitempty" doc:"The time at which the pending recovery of the admin keys takes effect; omitted if there is none"`
}

// memberQuery asks for an order that only the index accounts_member has. With a plain equality, PostgreSQL expects
// early matches if one member sponsors most accounts, and scans the whole table for each of the other members.
const memberQuery = "SELECT d.member, d.record, (SELECT count(*) FROM (SELECT 1 FROM accounts a" +
	" WHERE a.member BETWEEN d.member AND d.member ORDER BY a.member, a.account LIMIT 1000) x) FROM members d"

// members reads members and their admission times.
func (q *reading) members(where string, args ...any) []Member {
	var admitted []store.Position
	out := all(q, "members", func(scan store.Scanner) (m Member, err error) {
		var r store.MemberRecord
		err = scan(store.Bytes(m.Member[:]), store.Record(&r), &m.Accounts)
		m.show(&r)
		admitted = append(admitted, r.Admitted)
		return m, err
	}, memberQuery+where, args...)
	at := q.places(admitted...)
	for i, p := range admitted {
		out[i].Admitted = at[p]
	}
	return out
}

func (m *Member) show(r *store.MemberRecord) {
	m.Name = r.Name
	m.Status = r.Status.String()
	m.Roles = r.Roles.Names()
	m.Power = r.Power
	m.Target = r.Target
	m.ConsensusKey, m.ConsensusAddress = consensus(r.Key)
	m.NodeIDs = r.Nodes
	m.RotatedAt = uint64(r.RotatedAt)
	m.OpenProposals = r.Open
	m.Recovery = recoveryOf(r)
	if m.NodeIDs == nil {
		m.NodeIDs = ledger.NodeIDs{}
	}
}

// consensus returns a key and its address. Both are empty for the zero key.
func consensus(k ledger.ConsensusKey) (key, address wire.Bytes) {
	if k.IsZero() {
		return wire.Bytes{}, wire.Bytes{}
	}
	a := k.Address()
	return append(key, k[:]...), append(address, a[:]...)
}

// Members lists all current and former members (at most ledger.MaxMembers) by name.
func (r *Reader) Members(ctx context.Context) ([]Member, error) {
	return view(ctx, r, func(q *reading) []Member { return q.members(" ORDER BY d.name, d.member") })
}

// Member returns a member by the address of its admin account.
func (r *Reader) Member(ctx context.Context, member crypto.Address) (*Member, error) {
	return view(ctx, r, func(q *reading) *Member {
		for _, m := range q.members(" WHERE d.member = ?", member[:]) {
			return &m
		}
		q.fail(ErrNotFound)
		return nil
	})
}

// MemberHistory lists a member's changes, newest first.
func (r *Reader) MemberHistory(ctx context.Context, member crypto.Address, p Page) (*List[MemberChange], error) {
	return history(ctx, r, store.KindMember, member[:], p, func(m *store.MemberRecord, height, time uint64) MemberChange {
		key, _ := consensus(m.Key)
		c := MemberChange{
			Height:       height,
			Time:         time,
			Status:       m.Status.String(),
			Roles:        m.Roles.Names(),
			ConsensusKey: key,
			Power:        m.Power,
			Target:       m.Target,
			Nodes:        len(m.Nodes),
		}
		if m.Recovery != nil {
			c.RecoveryEffect = uint64(m.Recovery.Effect)
		}
		return c
	})
}
