package query

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/rpc/wire"
)

// PendingRecovery is a pending replacement of the keys of a member's admin account.
type PendingRecovery struct {
	Member crypto.Address
	Name   string
	*wire.Recovery
}

// Recoveries lists the pending recoveries by member name. A bound key gets only those of its own accounts.
func (r *Reader) Recoveries(ctx context.Context) ([]PendingRecovery, error) {
	return view(ctx, r, func(q *reading) (list []PendingRecovery) {
		var r PendingRecovery
		var m store.MemberRecord
		for range q.rows("pending recoveries", "SELECT member, name, record FROM members ORDER BY name, member",
			nil, store.Bytes(r.Member[:]), &r.Name, store.Record(&m)) {
			if r.Recovery = recoveryOf(&m); r.Recovery != nil && q.binding().Allows(r.Member) {
				list = append(list, r)
			}
		}
		return list
	})
}

// recoveryOf returns a member's pending recovery, or nil if there is none.
func recoveryOf(m *store.MemberRecord) *wire.Recovery {
	r := m.Recovery
	if r == nil {
		return nil
	}
	return &wire.Recovery{Threshold: r.Threshold, Keys: r.Keys, Started: uint64(r.Started), Effect: uint64(r.Effect)}
}
