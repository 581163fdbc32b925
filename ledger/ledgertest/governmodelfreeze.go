package ledgertest

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Members can freeze accounts and pause assets by vote, and registrars and
// issuers can do so independently. Each party can lift only its own freeze or
// pause.

// councilAccount records an account's sponsor, and who has frozen or closed the account.
type councilAccount struct {
	member                       crypto.Address // zero for none
	byRegistrar, byVotes, closed bool
}

// councilAsset records an asset's issuer, and who has paused or retired the asset.
type councilAsset struct {
	issuer                     crypto.Address
	byIssuer, byVotes, retired bool
	settles                    bool // it is the settlement asset
}

func (a *councilAccount) stopped() bool { return a.byRegistrar || a.byVotes || a.closed }

// status returns the name of the account's status.
func (a *councilAccount) status() string {
	if a.closed {
		return "closed"
	}
	return map[[2]bool]string{
		{}:            "active",
		{true, false}: "frozen",
		{false, true}: "frozenByNetwork",
		{true, true}:  "frozenByBoth",
	}[[2]bool{a.byRegistrar, a.byVotes}]
}

// status returns the name of the asset's status.
func (a *councilAsset) status() string {
	if a.retired {
		return map[bool]string{false: "retired", true: "retiredAndPaused"}[a.byVotes]
	}
	return map[[2]bool]string{
		{}:            "active",
		{true, false}: "paused",
		{false, true}: "pausedByNetwork",
		{true, true}:  "pausedByBoth",
	}[[2]bool{a.byIssuer, a.byVotes}]
}

// mayAct reports whether the account exists and is neither frozen nor closed,
// and its member, if any, is active.
func (w *governWorld) mayAct(address crypto.Address) bool {
	a := w.accounts[address]
	if a == nil || a.stopped() {
		return false
	}
	m := w.members[a.member]
	return m == nil || m.status == "active"
}

// freezeByVotes applies the freezeAccount action.
func (w *governWorld) freezeByVotes(address crypto.Address) ledger.Code {
	a := w.accounts[address]
	switch m := w.members[address]; {
	case m != nil && m.status != "removed":
		return ledger.CodeAdminAccount
	case a == nil:
		return ledger.CodeUnknownAccount
	case a.closed:
		return ledger.CodeAccountClosed
	case a.byVotes:
		return ledger.CodeAccountFrozen
	}
	a.byVotes = true
	return ledger.Applied
}

// unfreezeByVotes applies the unfreezeAccount action.
func (w *governWorld) unfreezeByVotes(address crypto.Address) ledger.Code {
	a := w.accounts[address]
	switch {
	case a == nil:
		return ledger.CodeUnknownAccount
	case a.closed:
		return ledger.CodeAccountClosed
	case !a.byVotes:
		return ledger.CodeAccountNotFrozen
	}
	a.byVotes = false
	return ledger.Applied
}

// pauseByVotes applies the pauseAsset or resumeAsset action.
func (w *governWorld) pauseByVotes(address crypto.Address, pause bool, already ledger.Code) ledger.Code {
	a := w.assets[address]
	switch {
	case a == nil:
		return ledger.CodeUnknownAsset
	case a.byVotes == pause:
		return already
	}
	a.byVotes = pause
	return ledger.Applied
}

// registrar applies a registrar's operation on an account.
func (w *governWorld) registrar(sender, address crypto.Address, op ledger.Operation) ledger.Code {
	a := w.accounts[address]
	switch {
	case w.members[sender].roles&ledger.RoleRegistrar == 0:
		return ledger.CodeMissingRole
	case a == nil:
		return ledger.CodeUnknownAccount
	case a.member != sender:
		return ledger.CodeNotOwnAccount
	case address == sender:
		return ledger.CodeAdminAccount
	case a.closed:
		return ledger.CodeAccountClosed
	}
	switch op.(type) {
	case *ledger.FreezeAccount:
		if a.byRegistrar {
			return ledger.CodeAccountFrozen
		}
		a.byRegistrar = true
	case *ledger.UnfreezeAccount:
		if !a.byRegistrar {
			return ledger.CodeAccountNotFrozen
		}
		a.byRegistrar = false
	case *ledger.CloseAccount: // accounts in these tests have no balances
		a.closed = true
	}
	return ledger.Applied
}

// issuer applies an issuer's operation on an asset.
func (w *governWorld) issuer(sender, address crypto.Address, op ledger.Operation) ledger.Code {
	a := w.assets[address]
	switch {
	case a == nil:
		return ledger.CodeUnknownAsset
	case a.issuer != sender:
		return ledger.CodeNotIssuer
	case a.retired:
		return ledger.CodeAssetRetired
	}
	switch op.(type) {
	case *ledger.PauseAsset:
		if a.byIssuer {
			return ledger.CodeAssetPaused
		}
		a.byIssuer = true
	case *ledger.ResumeAsset:
		if !a.byIssuer {
			return ledger.CodeAssetNotPaused
		}
		a.byIssuer = false
	case *ledger.RetireAsset:
		if a.settles {
			return ledger.CodeSettlementAsset
		}
		if a.byIssuer || a.byVotes {
			return ledger.CodeAssetPaused
		}
		a.retired = true
	}
	return ledger.Applied
}
