package query

import (
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// hideMemos removes the memos and case references that the key may not see, and marks their lines as partial.
func (q *reading) hideMemos(lines []StatementLine) {
	if q.binding() == nil {
		return
	}
	hidden := map[int64]bool{}
	for part := range slices.Chunk(distinctPositions(lines), batchSize) {
		q.findHiddenMemos(hidden, part)
	}
	for i := range lines {
		line := &lines[i]
		if !hidden[line.position()] {
			continue
		}
		line.Partial, line.Memo = true, ""
		if isClawback(line.Type) {
			line.Reference = ""
		}
	}
}

// findHiddenMemos marks the positions of the transactions whose memo the key may not see. One movement between
// strangers hides the memo, so a batch is read only up to the first such movement.
func (q *reading) findHiddenMemos(hidden map[int64]bool, positions []any) {
	// The subquery gives NULL without such a movement, and otherwise its stored event, if any, which can name an arbiter.
	query := joinSQL([]fragment{
		sqlOf("SELECT " + outlineColumns + ", (SELECT coalesce((SELECT body FROM events e WHERE e.position = m.position AND e.n = m.n), '')"),
		q.namesKey().inside("FROM movements m WHERE m.position = t.position AND (", ") IS NOT TRUE ORDER BY m.n LIMIT 1)"),
		q.sentByOthers(positions),
	}, " ")
	var undecided []outline
	var t outline
	var foreign *string
	for range q.rows("other customers' legs", query.text, query.args, append(t.into(), &foreign)...) {
		switch {
		case foreign != nil && !q.mentionsKey(*foreign):
			hidden[t.position] = true
		case foreign == nil && t.kind == ledger.KindTransferFrom: // visible.SeesEveryUse
		default:
			undecided = append(undecided, t)
		}
	}
	for position, seen := range q.viewsOf(undecided) {
		hidden[position] = !seen.keepsMemo
	}
}
