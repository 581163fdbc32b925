package query

import (
	"maps"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// This file applies the rules of package visible for controls: it hides other banks' freezes, and the references of clawbacks.

// holdingBefore returns an account's holding of an asset before a position.
func (q *reading) holdingBefore(asset, account crypto.Address, end int64) visible.Holding {
	record := recordBefore[store.AssetRecord](q, store.KindAsset, asset[:], end)
	holder := recordBefore[store.HolderRecord](q, store.KindHolder, slices.Concat(asset[:], account[:]), end)
	return visible.Holding{
		Issuer: record.Issuer, Flags: record.Flags, Approved: holder.Approved, Funded: !q.entryBefore(account, asset, end).Total.IsZero(),
	}
}

// hiddenAmong returns those of the positions whose transactions are visible.Hidden.
func (q *reading) hiddenAmong(positions []int64) map[int64]bool {
	if q.binding() == nil || len(positions) == 0 {
		return nil
	}
	known := map[[2]crypto.Address]visible.Holding{}
	holdings := func(asset, account crypto.Address) (visible.Holding, error) {
		key := [2]crypto.Address{asset, account}
		if _, ok := known[key]; !ok {
			known[key] = q.holdingBefore(asset, account, math.MaxInt64)
		}
		return known[key], q.err
	}
	hidden := map[int64]bool{}
	for position, t := range q.freezesAt(positions) {
		var err error
		hidden[position], err = visible.Hidden(q.binding(), holdings, t.sender, t.events)
		q.fail(err)
	}
	return hidden
}

// freezeTransaction is a transaction of one of visible.FreezeKinds.
type freezeTransaction struct {
	sender crypto.Address
	events []wire.Event
}

// freezesAt returns the freezes among the transactions at the positions. It reads no other transaction's events.
func (q *reading) freezesAt(positions []int64) map[int64]freezeTransaction {
	table, arg := q.db.Positions(positions)
	args := []any{arg}
	for _, kind := range visible.FreezeKinds {
		args = append(args, int64(kind))
	}
	freezes := map[int64]freezeTransaction{}
	var position int64
	var sender crypto.Address
	for range q.rows("freezes", "SELECT position, sender FROM transactions WHERE position IN (SELECT position FROM "+table+
		") AND kind + 0 IN ("+store.Marks(len(visible.FreezeKinds))+")", args, &position, store.Bytes(sender[:])) {
		freezes[position] = freezeTransaction{sender: sender}
	}
	if len(freezes) == 0 {
		return nil
	}
	table, arg = q.db.Positions(slices.Collect(maps.Keys(freezes)))
	q.each("freezes' events", func(scan store.Scanner) error {
		var e wire.Event
		err := scan(&position, store.Record(&e))
		freezes[position] = freezeTransaction{freezes[position].sender, append(freezes[position].events, e)}
		return err
	}, "SELECT position, body FROM events WHERE position IN (SELECT position FROM "+table+") ORDER BY position, n", arg)
	return freezes
}

// isClawback reports whether a movement's type is that of the only movement that is a control.
func isClawback(movementType string) bool { return movementType == ledger.EventClawback.Name() }

// hideCaseReferences removes the references of the clawbacks that the key's accounts did not send. It skips nil movements.
func (q *reading) hideCaseReferences(movements []*Movement) {
	if q.binding() == nil {
		return
	}
	for _, m := range movements {
		if m == nil || m.Reference == "" || !isClawback(m.Type) {
			continue
		}
		var position int64
		if from := q.sentByOthers([]any{m.position()}); q.find("a clawback's sender", "SELECT t.position "+from.text, from.args, &position) {
			m.Reference = ""
		}
	}
}

// withVisibleReference restricts a condition on the reference of the movement m to the references that the key can see.
func (q *reading) withVisibleReference(condition fragment) fragment {
	if q.binding() == nil {
		return condition
	}
	sent := oneOf("c.sender", q.binding().Accounts()).inside("EXISTS (SELECT 1 FROM transactions c WHERE c.position = m.position AND ", ")")
	return joinSQL([]fragment{condition, anyOf([]fragment{sqlOf("NOT (" + hasType(ledger.EventClawback) + ")"), sent})}, " AND ")
}
