package query

import "github.com/tallystick/tallystick/crypto"

// firstEntry selects the index of an account's first entry at a position, or NULL. It reads only the account's rows,
// because a batch can have thousands of other legs.
const firstEntry = "SELECT min((SELECT e.n FROM entries e WHERE e.account = h.account AND e.asset = h.asset AND e.position = ?" +
	" ORDER BY e.n LIMIT 1)) FROM holdings h WHERE h.account = ?"

// addFirstOfAccount sets FirstOfAccount in a list of an account's transactions.
func (q *reading) addFirstOfAccount(list []Transaction, account crypto.Address) {
	var legs []match
	var firsts []*Movement
	own := viewpoint{accounts: []crypto.Address{account}}
	batches := map[int64]*Transaction{}
	isAccount := func(party *crypto.Address) bool { return party != nil && *party == account }
	for i := range list {
		switch t := &list[i]; {
		case t.First != nil && (isAccount(t.First.From) || isAccount(t.First.To)):
			t.FirstOfAccount = new(*t.First)
			firsts = append(firsts, t.FirstOfAccount)
		case t.Movements > 1 || t.First != nil && t.First.Conversion != nil: // the account can be one of the banks
			var n *int64
			if q.find("an account's leg", firstEntry, []any{t.position(), account[:]}, &n); n != nil {
				legs, batches[t.position()] = append(legs, match{movementKey: movementKey{t.position(), *n}}), t
			}
		}
	}
	q.present(own, firsts...)
	for _, m := range q.movementsOf(legs, Page{}, own) {
		batches[m.position()].FirstOfAccount = &m
	}
}
