package txfile

import (
	"context"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// anyOf returns an account whose keys have weight 1.
func anyOf(threshold uint64, keys ...crypto.Address) AccountProgress {
	a := AccountProgress{Threshold: threshold}
	for _, key := range keys {
		a.Missing = append(a.Missing, ledger.Key{Address: key, Weight: 1})
	}
	return a
}

func TestSurplusSignaturesAreDroppedFromLateSignersAndCoSignersFirst(t *testing.T) {
	a := crypto.Address{1}
	b := crypto.Address{2}
	c := crypto.Address{3}
	for name, test := range map[string]struct {
		accounts      []AccountProgress
		signers, want []crypto.Address
	}{
		"the last of three":           {[]AccountProgress{anyOf(2, a, b, c)}, []crypto.Address{c, a, b}, []crypto.Address{b}},
		"a key of the other account":  {[]AccountProgress{anyOf(1, a, b), anyOf(1, b, c)}, []crypto.Address{c, b}, []crypto.Address{c}},
		"a key that another needs":    {[]AccountProgress{anyOf(1, a, b), anyOf(1, b)}, []crypto.Address{a, b}, []crypto.Address{a}},
		"a key that another may need": {[]AccountProgress{anyOf(1, a, b), anyOf(2, b, c)}, []crypto.Address{a, b}, []crypto.Address{a}},
	} {
		if got := (&Progress{Accounts: test.accounts}).Surplus(test.signers); !slices.Equal(got, test.want) {
			t.Errorf("%s: dropped %v, want %v", name, got, test.want)
		}
	}
}

// ledgerRule applies the ledger's signature rules. reached is true if the signers meet every account's threshold.
// accepted is true if, in addition, no signer is redundant.
func ledgerRule(accounts []AccountProgress, signers []crypto.Address) (reached, accepted bool) {
	var needed []crypto.Address
	for _, a := range accounts {
		keys, ok := (&ledger.Authority{Keys: a.Missing, Threshold: a.Threshold}).NeededSigners(a.Account, signers)
		if !ok {
			return false, false
		}
		needed = append(needed, keys...)
	}
	return true, !slices.ContainsFunc(signers, func(s crypto.Address) bool { return !slices.Contains(needed, s) })
}

func TestDroppingExtraSignaturesLeavesAValidSignerSet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pool := []crypto.Address{{1}, {2}, {3}, {4}, {5}, {6}}
		p := &Progress{}
		for range rapid.IntRange(1, 3).Draw(t, "accounts") {
			var a AccountProgress
			for i, key := range pool[:5] { // the sixth key belongs to no account
				if weight := rapid.Uint32Max(3).Draw(t, "weight"); weight > 0 || i == 4 && a.Missing == nil {
					a.Missing = append(a.Missing, ledger.Key{Address: key, Weight: max(weight, 1)})
				}
			}
			a.Threshold = rapid.Uint64Range(1, a.weightOf(pool...)).Draw(t, "threshold")
			p.Accounts = append(p.Accounts, a)
		}
		signers := rapid.Permutation(pool).Draw(t, "signers")[rapid.IntRange(0, 4).Draw(t, "absent"):]
		surplus := p.Surplus(signers)
		kept := slices.DeleteFunc(slices.Clone(signers), func(s crypto.Address) bool { return slices.Contains(surplus, s) })
		reached, acceptedBefore := ledgerRule(p.Accounts, signers)
		_, accepted := ledgerRule(p.Accounts, kept)
		if p.Sufficient(signers) != reached || accepted != reached || acceptedBefore && len(surplus) > 0 {
			t.Fatalf("dropped %v: thresholds reached %t, accepted %t", surplus, reached, accepted)
		}
	})
}

func TestPaymentRecordWithAnExtraSignatureIsNotComplete(t *testing.T) {
	record := signedBy(t, "alice", "bob")
	record.IsRecord = true
	p, err := record.Progress(t.Context(), func(context.Context, crypto.Address) (*wire.Authority, error) {
		return &wire.Authority{Threshold: 1, Keys: []ledger.Key{{Address: ledgertest.Address("alice"), Weight: 1}}}, nil
	})
	if err != nil || p.Complete {
		t.Errorf("%+v, %v", p, err)
	}
}
