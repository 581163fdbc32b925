package ledgertest

import (
	"math/big"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// This file models deposit assets. Unlike the ledger, the model stores no commitment: it adds up the committed holds.

const depositFlags = 8 + restricted + freezable + clawback

// modelBank is what a deposit asset has in addition to an ordinary asset. It never changes.
type modelBank struct{ member, reserveAsset crypto.Address }

// depositOf returns the deposit asset that an account has created.
func (w *world) depositOf(issuer crypto.Address) (asset crypto.Address, ok bool) {
	for address, a := range w.assets {
		if a.bank != nil && a.issuer == issuer {
			return address, true
		}
	}
	return asset, false
}

func (m *Model) createDeposit(b *ledger.Body, op *ledger.CreateDeposit) ledger.Code {
	member, reserve := m.world.members[op.Member], m.world.assets[op.ReserveAsset]
	_, hasOne := m.world.depositOf(b.Sender)
	switch {
	case member == nil || m.world.accounts[b.Sender].member != op.Member:
		return ledger.CodeNotOwnAccount
	case b.Sender == op.Member:
		return ledger.CodeIssuerIsAdmin
	case !member.roles["issuer"]:
		return ledger.CodeNotIssuerMember
	case reserve == nil:
		return ledger.CodeUnknownAsset
	case reserve.retired:
		return ledger.CodeAssetRetired
	case reserve.bank != nil:
		return ledger.CodeReserveIsDeposit
	case hasOne:
		return ledger.CodeDepositIssuer
	}
	if code := m.createAsset(b, &ledger.CreateAsset{Symbol: op.Symbol}); code != ledger.Applied {
		return code
	}
	a := m.world.assets[m.assetAddress(b.Sender, uint64(b.Nonce))]
	a.flags, a.bank = depositFlags, &modelBank{op.Member, op.ReserveAsset}
	m.world.paidFor[[2]crypto.Address{b.Sender, op.ReserveAsset}] = true
	return ledger.Applied
}

func (m *Model) chooseDeposit(sender, asset crypto.Address) ledger.Code {
	a := m.world.assets[asset]
	if a == nil || a.bank == nil {
		return ledger.CodeNotDeposit
	}
	if a.retired {
		return ledger.CodeAssetRetired
	}
	m.world.choices[[2]crypto.Address{sender, a.bank.reserveAsset}] = asset
	return m.receiveAsset(asset, sender)
}

// target returns the asset that a payee receives when it is paid in the given asset.
func (w *world) target(paid, payee crypto.Address) crypto.Address {
	if a := w.assets[paid]; a != nil && a.bank != nil {
		if chosen, ok := w.choices[[2]crypto.Address{payee, a.bank.reserveAsset}]; ok {
			return chosen
		}
	}
	return paid
}

func (m *Model) bankActs(a *modelAsset) bool {
	return m.world.members[a.bank.member].status == ledger.MemberActive && m.acts(m.world.accounts[a.issuer])
}

// mayConvert checks the payee's bank, and both banks' controls on the two customers.
func (m *Model) mayConvert(paid, payer, payee crypto.Address) ledger.Code {
	if code := m.receive(payee); code != ledger.Applied {
		return code
	}
	target := m.world.target(paid, payee)
	to := m.world.assets[target]
	if to.stands() != ledger.Applied || !m.bankActs(to) || m.receiveAsset(to.bank.reserveAsset, to.issuer) != ledger.Applied {
		return ledger.CodeBankCannotReceive
	}
	if m.world.holder(paid, payee).frozen {
		return ledger.CodeRecipientFrozen
	}
	if m.world.holder(target, payer).frozen {
		return ledger.CodeSourceFrozen
	}
	return m.receiveAsset(target, payee)
}

// commitment adds up the committed holds of a deposit asset.
func (w *world) commitment(asset crypto.Address) *big.Int {
	sum := new(big.Int)
	for _, h := range w.holds {
		if h.committed && h.asset == asset {
			sum.Add(sum, h.left)
		}
	}
	return sum
}

// unfrozenReserve returns how much of its reserve a bank can spend.
func (w *world) unfrozenReserve(a *modelAsset) *big.Int {
	available, h := w.balances[[2]crypto.Address{a.issuer, a.bank.reserveAsset}], w.holder(a.bank.reserveAsset, a.issuer)
	if available == nil || h.frozen || available.Cmp(h.amount) < 0 {
		return zero
	}
	return new(big.Int).Sub(available, h.amount)
}

// maySettle checks that the two banks can settle an amount, and leave the reserve that other holds need.
func (m *Model) maySettle(paid, target crypto.Address, amount, needed *big.Int) ledger.Code {
	from, to := m.world.assets[paid], m.world.assets[target]
	if new(big.Int).Add(to.supply, amount).Cmp(to.limit) > 0 {
		return ledger.CodeBankCannotReceive
	}
	covered := m.world.unfrozenReserve(from).Cmp(new(big.Int).Add(amount, needed)) >= 0
	if !m.bankActs(from) || m.world.assets[from.bank.reserveAsset].stands() != ledger.Applied || !covered {
		return ledger.CodeBankCannotSettle
	}
	return ledger.Applied
}

// deliver credits a payee with an amount that has left its payer. Only a committed hold may use committed reserves.
func (m *Model) deliver(paid, payee crypto.Address, amount *big.Int, committed bool) ledger.Code {
	w, target := &m.world, m.world.target(paid, payee)
	if target != paid {
		needed := zero
		if !committed {
			needed = w.commitment(paid)
		}
		if code := m.maySettle(paid, target, amount, needed); code != ledger.Applied {
			return code
		}
		from, to := w.assets[paid], w.assets[target]
		from.supply.Sub(from.supply, amount)
		w.take(from.issuer, from.bank.reserveAsset, amount)
		w.add(to.issuer, to.bank.reserveAsset, amount)
		to.supply.Add(to.supply, amount)
	}
	w.add(payee, target, amount)
	return ledger.Applied
}

// spentCommitment reports whether an account that has just paid in an asset lacks reserves that it has committed.
func (w *world) spentCommitment(payer, paid crypto.Address) bool {
	asset, ok := w.depositOf(payer)
	return ok && w.assets[asset].bank.reserveAsset == paid && w.unfrozenReserve(w.assets[asset]).Cmp(w.commitment(asset)) < 0
}

func (m *Model) compareDeposits(t testing.TB, c *Chain) {
	t.Helper()
	banks, committed := 0, 0
	for address, a := range m.world.assets {
		got, ok, err := ledger.ReadDeposit(c.State, address)
		if err != nil || ok != (a.bank != nil) {
			t.Fatalf("%s has the deposit record %+v (error %v), in the model %+v", a.symbol, got, err, a.bank)
		}
		if !ok {
			continue
		}
		banks++
		if want := m.world.commitment(address); (modelBank{got.Member, got.ReserveAsset}) != *a.bank || bigOf(got.Committed).Cmp(want) != 0 {
			t.Fatalf("%s has the deposit record %+v, in the model %+v with %s committed", a.symbol, got, a.bank, want)
		}
	}
	for id, want := range m.world.choices {
		if got, err := ledger.ReadChoice(c.State, id[0], id[1]); err != nil || got != want {
			t.Fatalf("%s has chosen %s (error %v), in the model %s", id[0], got, err, want)
		}
	}
	for id, h := range m.world.holds {
		if got, err := ledger.ReadCommitted(c.State, id); err != nil || got != h.committed {
			t.Fatalf("hold %s has committed=%t (error %v), in the model %t", id, got, err, h.committed)
		}
		if h.committed {
			committed++
		}
	}
	for prefix, want := range map[string]int{"deposit/": banks, "choice/": len(m.world.choices), "commitment/": committed} {
		if got := len(c.State.Under(prefix)); got != want {
			t.Fatalf("the state has %d records under %q, the model %d", got, prefix, want)
		}
	}
}
