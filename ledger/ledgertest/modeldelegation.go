package ledgertest

import (
	"maps"
	"math/big"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// This file models the allowances with which an issuer delegates its own operations.

// beforeProtocol5 returns the code of an operation that protocols 3 and 4 lack, or Applied.
func beforeProtocol5(op ledger.Operation) ledger.Code {
	purpose := ledger.PurposePay
	switch op := op.(type) {
	case *ledger.CreateDeposit, *ledger.ChooseDeposit:
		return ledger.CodeMalformed
	case *ledger.GrantAllowance:
		purpose = op.Purpose
	case *ledger.RevokeAllowance:
		purpose = op.Purpose
	}
	if slices.Contains([]ledger.Purpose{"pay", "issue", "admit"}, purpose) {
		return ledger.Applied
	}
	return ledger.CodeInvalidField
}

// modelWork is an operation that an issuer can delegate.
type modelWork struct {
	purpose        ledger.Purpose
	asset, account crypto.Address
	amount         *big.Int
}

func (m *Model) workOf(op ledger.Operation) (work modelWork, ok bool) {
	one := big.NewInt(1)
	switch op := op.(type) {
	case *ledger.Redeem:
		return modelWork{"redeem", op.Asset, op.From, bigOf(op.Amount)}, true
	case *ledger.ApproveHolder:
		return modelWork{"approve", op.Asset, op.Account, one}, true
	case *ledger.RevokeHolder:
		return modelWork{"approve", op.Asset, op.Account, one}, true
	case *ledger.FreezeHolder:
		return modelWork{"freeze", op.Asset, op.Account, one}, true
	case *ledger.UnfreezeHolder:
		return modelWork{"unfreeze", op.Asset, op.Account, one}, true
	case *ledger.FreezeBalance:
		if bigOf(op.Amount).Cmp(m.world.holder(op.Asset, op.Account).amount) < 0 {
			return modelWork{"unfreeze", op.Asset, op.Account, one}, true
		}
		return modelWork{"freeze", op.Asset, op.Account, one}, true
	}
	return work, false
}

// actForIssuer applies an operation as the issuer's, if the sender has the current issuer's allowance for it.
func (m *Model) actForIssuer(b *ledger.Body) (code ledger.Code, delegated bool) {
	work, ok := m.workOf(b.Op)
	asset := m.world.assets[work.asset]
	if !ok || asset == nil {
		return 0, false
	}
	id := ledger.AllowanceID{Owner: asset.issuer, Spender: b.Sender, Purpose: work.purpose, Asset: work.asset}
	if _, exists := m.world.allowances[id]; !exists {
		return 0, false
	}
	if code := m.use(id, work.account, work.amount); code != ledger.Applied {
		return code, true
	}
	if !m.acts(m.world.accounts[asset.issuer]) {
		return ledger.CodeSourceInactive, true
	}
	maps.DeleteFunc(m.world.allowances, func(_ ledger.AllowanceID, a modelAllowance) bool { return a.usedUp() })
	return m.apply(&ledger.Body{Sender: asset.issuer, Op: b.Op}), true
}
