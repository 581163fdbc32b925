package approvals

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// keySet is an account's keys and threshold.
type keySet struct {
	Threshold uint64       `json:"threshold"`
	Keys      []ledger.Key `json:"keys"`
}

func keysOf(a txfile.AccountProgress) *keySet {
	return &keySet{a.Threshold, slices.Concat(a.Signed, a.Missing)}
}

// newKeys returns the keys that an account has after a change.
func newKeys(account crypto.Address, change *ledger.SetKeys) keySet {
	if len(change.Keys) == 0 {
		return keySet{1, []ledger.Key{{Address: account, Weight: 1}}}
	}
	return keySet{change.Threshold, change.Keys}
}

func (s keySet) weightOf(address crypto.Address) uint32 {
	if i := slices.IndexFunc(s.Keys, func(k ledger.Key) bool { return k.Address == address }); i >= 0 {
		return s.Keys[i].Weight
	}
	return 0
}

// keyChange compares an account's keys before and after a draft.
type keyChange struct {
	Before, After uint64 // the thresholds; Before is 0 if the old keys are unknown
	Keys          []keyFate
}

// keyFate is what a change does to one key.
type keyFate struct {
	Address       crypto.Address
	Fate          string
	Before, After uint32 // its weights
}

// changeOf returns nil unless body changes keys. old is nil if the old keys are unknown.
func changeOf(body *ledger.Body, old *keySet) *keyChange {
	op, ok := body.Op.(*ledger.SetKeys)
	if !ok {
		return nil
	}
	before, after := *cmp.Or(old, &keySet{}), newKeys(body.Sender, op)
	c := &keyChange{Before: before.Threshold, After: after.Threshold}
	for _, k := range after.Keys {
		fate := keyFate{k.Address, "Kept", before.weightOf(k.Address), k.Weight}
		if c.Before == 0 {
			fate.Fate = "In the new keys"
		} else if fate.Before == 0 {
			fate.Fate = "Added"
		}
		c.Keys = append(c.Keys, fate)
	}
	for _, k := range before.Keys {
		if after.weightOf(k.Address) == 0 {
			c.Keys = append(c.Keys, keyFate{k.Address, "Removed", k.Weight, 0})
		}
	}
	order := func(k keyFate) int { return slices.Index([]string{"Added", "Removed", "Kept"}, k.Fate) }
	slices.SortStableFunc(c.Keys, func(a, b keyFate) int { return order(a) - order(b) })
	return c
}

// keyForm is the content of the form that changes an account's keys.
type keyForm struct {
	Account     crypto.Address
	Threshold   string
	Rows, Spare []keyRow // the form shows the spare rows on request
}

type keyRow struct {
	Number      int
	Key, Weight string
	Name        string // from the address book
}

func (s *Service) keysForm(w http.ResponseWriter, r *http.Request) error {
	account, err := crypto.ParseAddress(cmp.Or(r.Form.Get("account"), s.Accounts[0].String()))
	if err != nil || !s.owns(account) {
		return reject(http.StatusNotFound, "that is not one of this service's accounts")
	}
	p := s.newPage(r, "keys", "Change keys")
	p.Keys = &keyForm{Account: account}
	return p.serveForm(w, p.loadKeys, p.postKeys)
}

// loadKeys fills the form with the clerk's input, or else with the account's keys.
func (p *page) loadKeys() {
	form, rows := p.Keys, make([]keyRow, ledger.MaxAuthorityKeys)
	form.Threshold = p.field("threshold")
	for i := range rows {
		rows[i] = keyRow{Number: i + 1, Key: p.field(fmt.Sprint("key", i+1)), Weight: cmp.Or(p.field(fmt.Sprint("weight", i+1)), "1")}
	}
	if p.Request.Method != http.MethodPost {
		current, err := p.authority(p.Request.Context(), form.Account)
		if err != nil {
			p.loadError = err
			return
		}
		form.Threshold = fmt.Sprint(current.Threshold)
		for i, k := range current.Keys[:min(len(current.Keys), len(rows))] {
			rows[i].Key, rows[i].Weight = k.Address.String(), fmt.Sprint(k.Weight)
		}
	}
	shown := 1
	for i, row := range rows {
		if address, err := crypto.ParseAddress(row.Key); err == nil {
			rows[i].Name = p.Account(address)
		}
		if row.Key != "" {
			shown = min(i+2, len(rows))
		}
	}
	form.Rows, form.Spare = rows[:shown], rows[shown:]
}

func (p *page) postKeys(_ *http.Request, d draft) (draft, error) {
	op, err := p.parseKeys()
	if err != nil {
		return d, err
	}
	lifetime, err := p.lifetime()
	if err != nil {
		return d, err
	}
	return p.buildForm(p.Keys.Account, op, lifetime)
}

// parseKeys applies the rules of `tally account keys set` to the form.
func (p *page) parseKeys() (*ledger.SetKeys, error) {
	var keys []ledger.Key
	for _, row := range slices.Concat(p.Keys.Rows, p.Keys.Spare) {
		if row.Key == "" {
			continue
		}
		address, err := p.Book.Resolve(row.Key)
		weight, invalid := strconv.ParseUint(row.Weight, 10, 32)
		switch {
		case err != nil:
			return nil, reject(http.StatusBadRequest, "key %d: %s", row.Number, inFormTerms(err.Error()))
		case invalid != nil || weight == 0:
			return nil, reject(http.StatusBadRequest, "key %d: the weight must be a whole number from 1 to 4294967295", row.Number)
		case keySet{Keys: keys}.weightOf(address) > 0:
			return nil, reject(http.StatusBadRequest, "key %d repeats an earlier key", row.Number)
		}
		keys = append(keys, ledger.Key{Address: address, Weight: uint32(weight)})
	}
	threshold, err := strconv.ParseUint(p.Keys.Threshold, 10, 64)
	if err != nil || len(keys) == 0 {
		return nil, reject(http.StatusBadRequest, "enter at least one key, and a threshold that is a whole number")
	}
	if own := newKeys(p.Keys.Account, &ledger.SetKeys{}); threshold == own.Threshold && slices.Equal(keys, own.Keys) {
		return &ledger.SetKeys{}, nil
	}
	slices.SortFunc(keys, func(a, b ledger.Key) int { return a.Address.Compare(b.Address) })
	authority := ledger.Authority{Threshold: threshold, Keys: keys}
	if err := authority.Check(p.Keys.Account); err != nil {
		return nil, reject(http.StatusBadRequest, "%v", err)
	}
	return &ledger.SetKeys{Threshold: threshold, Keys: keys}, nil
}
