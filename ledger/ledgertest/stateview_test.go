package ledgertest

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// pair is the ID of a state record whose key has two addresses.
type pair = [2]crypto.Address

// stateView is the decoded state. The tests that use it rely on neither events nor the reference model.
type stateView struct {
	accounts  map[crypto.Address]ledger.Account
	assets    map[crypto.Address]ledger.Asset
	deposits  map[crypto.Address]ledger.Deposit // by issuer
	holds     map[crypto.Address]ledger.Hold
	committed map[crypto.Address]bool // by hold
	balances  map[pair]ledger.Balance // by account and asset
	holders   map[pair]ledger.Holder  // by asset and account
	choices   map[pair]crypto.Address // by account and reserve asset
}

func viewOf(t testing.TB, s *State) *stateView {
	one := func(key string) crypto.Address { return crypto.Address([]byte(key)) }
	two := func(key string) pair { return pair{one(key), one(key[crypto.AddressSize:])} }
	return &stateView{
		accounts:  tableOf(t, s, "account/", one, ledger.DecodeAccount),
		assets:    tableOf(t, s, "asset/", one, ledger.DecodeAsset),
		deposits:  tableOf(t, s, "deposit/", one, ledger.DecodeDeposit),
		holds:     tableOf(t, s, "hold/", one, ledger.DecodeHold),
		committed: tableOf(t, s, "commitment/", one, func([]byte) (bool, error) { return true, nil }),
		balances:  tableOf(t, s, "balance/", two, ledger.DecodeBalance),
		holders:   tableOf(t, s, "holder/", two, ledger.DecodeHolder),
		choices:   tableOf(t, s, "choice/", two, ledger.DecodeChoice),
	}
}

func tableOf[K comparable, V any](t testing.TB, s *State, prefix string, id func(string) K, decode func([]byte) (V, error)) map[K]V {
	table := map[K]V{}
	for _, e := range s.Under(prefix) {
		table[id(e.Key)] = decoded(t, decode, e.Value)
	}
	return table
}

// small converts an amount that is known to be small.
func small(a ledger.Amount) int64 { return int64(a.Uint256().Uint64()) }

// total returns an account's balance, including its holds.
func (v *stateView) total(id pair) int64 {
	return small(v.balances[id].Available) + small(v.balances[id].Held)
}

func (v *stateView) supply(asset crypto.Address) int64 { return small(v.assets[asset].Supply) }

// bank returns a deposit asset's record.
func (v *stateView) bank(asset crypto.Address) (d ledger.Deposit, ok bool) {
	d = v.deposits[v.assets[asset].Issuer]
	return d, d.Asset == asset
}

// unbacked returns a bank's supply minus its reserve.
func (v *stateView) unbacked(issuer crypto.Address) int64 {
	d := v.deposits[issuer]
	return v.supply(d.Asset) - v.total(pair{issuer, d.ReserveAsset})
}

// shortfall returns how much of a bank's commitment its unfrozen reserve does not cover.
func (v *stateView) shortfall(issuer crypto.Address) int64 {
	d := v.deposits[issuer]
	h := v.holders[pair{d.ReserveAsset, issuer}]
	if h.Frozen {
		return small(d.Committed)
	}
	return max(0, small(d.Committed)-max(0, small(v.balances[pair{issuer, d.ReserveAsset}].Available)-small(h.FrozenAmount)))
}

// target returns the asset that a payee must receive.
func (v *stateView) target(paid, payee crypto.Address) crypto.Address {
	d, ok := v.bank(paid)
	if chosen, has := v.choices[pair{payee, d.ReserveAsset}]; ok && has {
		return chosen
	}
	return paid
}

// payments returns the legs and captures that an operation orders. ok is false if it is another kind of operation.
func (v *stateView) payments(op ledger.Operation) (legs []ledger.Leg, ok bool) {
	captured := func(id crypto.Address, amount ledger.Amount) ledger.Leg {
		h := v.holds[id]
		return ledger.Leg{From: h.From, To: h.To, Asset: h.Asset, Amount: amount}
	}
	switch op := op.(type) {
	case *ledger.Transfer:
		return op.Legs, true
	case *ledger.TransferFrom:
		return op.Legs, true
	case *ledger.CaptureHold:
		return []ledger.Leg{captured(op.Hold, op.Amount)}, true
	case *ledger.Settle:
		for _, c := range op.Captures {
			legs = append(legs, captured(c.Hold, c.Amount))
		}
		return append(legs, op.Legs...), true
	case *ledger.CreateHold, *ledger.ReleaseHold:
		return nil, true
	}
	return nil, false
}
