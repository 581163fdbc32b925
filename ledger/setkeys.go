package ledger

import (
	"encoding/json"
	"slices"

	"github.com/tallystick/tallystick/internal/jsonfile"
)

// SetKeys replaces the sender's authority, which defines who can sign for the account,
// with effect from the next transaction. The account keeps its address. The current
// authority must authorise this transaction, like any other. The account's allowances stay in effect, and
// a pending recovery is cancelled.
type SetKeys struct {
	Threshold uint64 `json:"threshold"` // 1 to the sum of the weights; 0 without keys
	Keys      []Key  `json:"keys"`      // strictly ascending by address, at most MaxAuthorityKeys; empty for the account's own key
}

func (o *SetKeys) fields(v *visitor) {
	v.uint("threshold", &o.Threshold)
	list(v, "keys", keyType, &o.Keys)
	if v.body != nil {
		authority := o.authority()
		v.limit("keys", len(o.Keys), MaxAuthorityKeys, "items")
		v.refuse(authority.Check(v.body.Sender) != nil, CodeInvalidField)
	}
}

// MarshalJSON writes an empty key list as [], not null.
func (o SetKeys) MarshalJSON() ([]byte, error) {
	type plain SetKeys
	o.Keys = append([]Key{}, o.Keys...)
	return json.Marshal(plain(o))
}

// UnmarshalJSON reads the form that MarshalJSON writes. An empty key list becomes nil,
// as in Decode.
func (o *SetKeys) UnmarshalJSON(data []byte) error {
	type plain SetKeys
	if err := jsonfile.Unmarshal(data, (*plain)(o)); err != nil {
		return err
	}
	if len(o.Keys) == 0 {
		o.Keys = nil
	}
	return nil
}

func (o *SetKeys) authority() Authority { return Authority{o.Keys, o.Threshold} }

// keys writes a list of [address, weight].
func (w *encoder) keys(keys []Key) {
	list := w.list()
	for _, k := range keys {
		item := w.list()
		w.address(k.Address)
		w.uint(uint64(k.Weight))
		w.end(item)
	}
	w.end(list)
}

func (d *decoder) keys() (keys []Key) {
	list := d.list()
	for len(list.rest) > 0 && !list.bad {
		item := list.list()
		keys = append(keys, Key{Address: item.address(), Weight: uint32(item.uintUpTo(maxKeyWeight))})
		list.close(item)
	}
	d.close(list)
	return keys
}

// apply checks that the new authority differs from the account's current authority.
func (o *SetKeys) apply(s *state, b *Body) Code {
	c := s.account(b.Sender)
	if before := &c.value.Authority; before.Threshold == o.Threshold && slices.Equal(before.Keys, o.Keys) {
		return CodeAuthorityUnchanged
	}
	changed := s.accountTable.edit(c)
	changed.Authority = o.authority()
	s.emit(authorityChanged(b.Sender, &changed.Authority))
	s.cancelRecovery(b.Sender, RecoveryKeysChanged)
	return Applied
}

var keyType = typeOf("Key", new(Key))

func (k *Key) fields(v *visitor) {
	v.address("address", &k.Address)
	small(v, "weight", &k.Weight)
}
