// Package operations has one descriptor for each of the ledger's operations: its description in the API reference,
// and what customers can do with it. An operation's name is signed, so it is defined by ledger.Kind.
package operations

import "github.com/tallystick/tallystick/ledger"

// Traits are a set of an operation's properties.
type Traits uint8

const (
	// Customer operations are in the "customer" preset for API keys.
	Customer Traits = 1 << iota
	// Shown operations are shown in full to every party, because all their fields concern every party.
	Shown
	// Simulated operations can be simulated by a bound key on the real state, because the result reveals nothing
	// about other customers except whether a payee can receive.
	Simulated
)

var descriptors = map[ledger.Kind]struct {
	traits      Traits
	description string
}{
	ledger.KindTransfer:    {Customer | Simulated, "Moves assets in one or more legs, atomically."},
	ledger.KindCreateAsset: {Simulated, "Creates an asset whose issuer is the sender."},
	ledger.KindIssue:       {Shown | Simulated, "Creates an amount of an asset; the sender must be its issuer."},
	ledger.KindRedeem: {
		Shown | Simulated,
		"Destroys an amount of an asset, which the `from` account must authorise. " + issuerOr("redeem"),
	},
	ledger.KindPauseAsset:  {Simulated, "Stops every movement of an asset; the sender must be its issuer."},
	ledger.KindResumeAsset: {Simulated, "Resumes a paused asset; the sender must be its issuer."},
	ledger.KindSetKeys:     {Customer | Simulated, "Replaces the sender's keys. An empty list with a threshold of 0 restores the account's own key."},
	ledger.KindAdmitAccount: {
		Shown,
		"Creates an account sponsored by the sender's member, or takes over an account of a removed member; " +
			"the sender must be a registrar.",
	},
	ledger.KindFreezeAccount: {
		Shown,
		"Freezes an account, so that it cannot send or receive. " +
			"The sender's member must be a registrar and must sponsor the account.",
	},
	ledger.KindUnfreezeAccount: {
		Shown,
		"Lifts a registrar's freeze of an account. A freeze imposed by the members' vote stays in effect. " +
			"The sender must be the registrar.",
	},
	ledger.KindCloseAccount: {Shown, "Permanently closes an empty account sponsored by the sender's member, which must be a registrar."},
	ledger.KindRetireAsset: {
		0,
		"Permanently retires an asset, after which it can only be redeemed or clawed back. " +
			"The sender must be the asset's issuer.",
	},
	ledger.KindChangeIssuer: {
		Shown | Simulated,
		"Makes another account the issuer of an asset; the sender must be its issuer, and the `to` account must authorise it.",
	},
	ledger.KindSetMetadata: {
		Simulated,
		"Sets the URI and hash of an asset's terms; an empty URI and a zero hash clear them. " +
			"The sender must be the asset's issuer.",
	},
	ledger.KindApproveHolder:  {Shown, "Lets an account receive a restricted asset. " + issuerOr("approve")},
	ledger.KindRevokeHolder:   {Shown, "Revokes a holder's approval; the account keeps its balance. " + issuerOr("approve")},
	ledger.KindFreezeHolder:   {Shown, "Stops an account from spending and receiving a freezable asset. " + issuerOr("freeze")},
	ledger.KindUnfreezeHolder: {Shown, "Reverses freezeHolder. " + issuerOr("unfreeze")},
	ledger.KindFreezeBalance: {
		Shown,
		"Sets the amount of a freezable asset that an account must keep available; 0 removes the freeze. " +
			issuerOr("freeze") + " Lowering the amount needs its `unfreeze` allowance instead.",
	},
	ledger.KindClawback: {
		Shown,
		"Moves an asset with the clawback flag from one account to another, even if the funds are frozen. " +
			"The sender must be the asset's issuer.",
	},
	ledger.KindCreateHold: {
		Customer | Shown | Simulated,
		"Reserves an amount for the `to` account until expiry. The `from` account must authorise it.",
	},
	ledger.KindCaptureHold: {
		Customer | Shown,
		"Pays all or part of a hold to its payee; the sender must be the arbiter, or the payee if there is no arbiter.",
	},
	ledger.KindReleaseHold: {
		Customer | Shown,
		"Ends a hold and returns its remaining amount to the payer. The sender must be the payee, the arbiter, " +
			"or the issuer of an asset with the clawback flag.",
	},
	ledger.KindSettle: {
		Customer,
		"Atomically applies captures, then legs, then new holds. The three lists must have 1 to 4096 items in total, " +
			"and an empty list can be omitted.",
	},
	ledger.KindPropose: {
		0,
		"Proposes actions that the members vote on and that apply atomically. " +
			"The sender must be a member's admin account, and its proposal counts as a yes vote.",
	},
	ledger.KindCastVote: {
		0,
		"Casts a member's vote: 1 (yes) or 2 (no) on an open proposal, or 3 (veto) on a passed proposal " +
			"during its delay. A vote cannot be changed.",
	},
	ledger.KindWithdrawProposal:   {0, "Withdraws the sender's open proposal."},
	ledger.KindRotateValidatorKey: {0, "Replaces the consensus key of the sender's validator with a key that has never been used."},
	ledger.KindSetNodes:           {0, "Replaces the list of the sender's nodes that may connect to the network."},
	ledger.KindGrantAllowance: {
		Customer | Shown,
		"Lets the spender pay from the sender's balance, issue the sender's asset, " +
			"or admit accounts for the sender's member. The amount renews every `period` seconds (at least 60), " +
			"every calendar month in UTC if `monthly` is true, or never. " +
			"Either `anyPayee` or `payees`, in ascending order, is required. `asset` is omitted for `admit`. " +
			"Replaces an allowance with the same spender, purpose and asset. Needs protocol 3. " +
			"From protocol 5, the purposes `redeem`, `approve`, `freeze` and `unfreeze` let the spender send the issuer's own operations.",
	},
	ledger.KindRevokeAllowance:     {Customer | Shown | Simulated, "Ends one of the sender's allowances. Needs protocol 3."},
	ledger.KindRevokeAllAllowances: {Customer | Shown | Simulated, "Ends every allowance that the sender has granted. Needs protocol 3."},
	ledger.KindApprove: {
		Customer | Shown,
		"ERC-20's approve: sets the remaining amount of a `pay` allowance that permits any payee " +
			"and expires after 366 days. An amount of 0 revokes the allowance. Needs protocol 3.",
	},
	ledger.KindTransferFrom: {
		Customer,
		"Moves assets in one or more legs, atomically. Each leg uses the `pay` allowance that its `from` account " +
			"granted to the sender, so only the sender signs. Needs protocol 3.",
	},
	ledger.KindIssueFor: {Shown, "Issues an asset under the `issue` allowance that its issuer (`owner`) granted to the sender. Needs protocol 3."},
	ledger.KindAdmitFor: {
		Shown,
		"Creates an account under the `admit` allowance that a member's admin account (`owner`) " +
			"granted to the sender. Needs protocol 3.",
	},
	ledger.KindProposeRecovery: {
		0,
		"Proposes to replace the keys of a member's admin account. If the proposal passes, " +
			"the keys are replaced after seven days, unless the current keys cancel the recovery. Needs protocol 3.",
	},
	ledger.KindCancelRecovery: {Simulated, "Cancels the pending recovery of the sender's account. Needs protocol 3."},
	ledger.KindCreateDeposit: {
		Shown | Simulated,
		"Creates a deposit asset, whose issuer is permanently the sender. The sender's balance of `reserveAsset` settles payments " +
			"to other banks. `member` must be another account that sponsors the sender, has the issuer role and authorises the operation. " +
			"Needs protocol 5.",
	},
	ledger.KindChooseDeposit: {
		Customer | Shown | Simulated,
		"Selects the deposit asset that the sender receives when it is paid in any deposit asset with the same reserve asset. " +
			"The sender must be an approved, unfrozen holder. Replaces its earlier choice. `validUntil` is required. Needs protocol 5.",
	},
}

// issuerOr describes who may send an operation that the issuer can delegate with the purpose.
func issuerOr(purpose string) string {
	return "The sender must be the asset's issuer or, from protocol 5, have the issuer's `" + purpose + "` allowance."
}

// Has reports whether an operation has the trait. An operation without a descriptor has none.
func Has(kind ledger.Kind, trait Traits) bool { return descriptors[kind].traits&trait != 0 }

// Description returns an operation's description in the API reference.
func Description(kind ledger.Kind) string { return descriptors[kind].description }

// Names returns the names of the operations that have the trait, in the order of their numbers.
func Names(trait Traits) (names []string) {
	for _, kind := range ledger.Kinds() {
		if Has(kind, trait) {
			names = append(names, kind.String())
		}
	}
	return names
}
