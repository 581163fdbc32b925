package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// commandHints replace the node's hints, which name RPC methods, with hints that name
// commands. The key is the error's name.
var commandHints = map[string]string{
	"reasonWithheld":                 "check your own balances and holds, and ask the other parties to check theirs",
	"unknownHeight":                  "`tally status` shows the latest height",
	"notKept":                        "use --rpc to ask a node that retains earlier blocks",
	"noSuchAsset":                    "`tally asset list` shows the assets",
	"catchingUp":                     "wait until `tally status` reports that the node is up to date, or use --rpc to ask another node",
	client.NameUnreachable:           "check that the node is running, or select another node with --rpc or $" + rpcVariable,
	client.NameTimeout:               "increase --timeout, or select another node with --rpc or $" + rpcVariable,
	client.NamePredecessor:           wire.PredecessorHint,
	"rateLimited":                    "try again shortly, or use --rpc to ask another node",
	"methodNotFound":                 "the node's release is incompatible with this binary: compare `tally version` with `tally status`",
	"invalidRequest":                 "the node's release may be incompatible with this binary: compare `tally version` with `tally status`",
	"keyMissing":                     "ask the node's operator for an API key, and pass it with --api-key-file or $TALLY_API_KEY",
	ledger.CodeMalformed.String():    "create the transaction with `tally tx build`",
	ledger.CodeWrongNetwork.String(): "`tally status` shows the node's network",
	ledger.CodeNonceSpent.String(): "check the transaction that spent the nonce with `tally tx get`: " +
		"if it is another draft of this payment, do not pay again",
	ledger.CodeDuplicateNonce.String(): "either transaction may be committed",
	ledger.CodeNonceTooLow.String():    "`tally account show` shows the account's next nonce",
	ledger.CodeNonceTooHigh.String():   "`tally account show` shows the account's next nonce",
	ledger.CodeExpired.String():        "the transaction can be signed again with a later expiry (--valid-for)",
	ledger.CodeUnauthorized.String(): "the sender and every payer must sign (under an allowance, only the sender), " +
		"with --also-sign or `tally tx sign`; `tally tx show` with --rpc lists the missing signatures",
	ledger.CodeSuperfluous.String():          "`tally tx show` with --rpc compares the signatures with the accounts' current keys",
	ledger.CodeTooManySignatures.String():    "`tally tx show` with --rpc compares the signatures with the accounts' current keys",
	ledger.CodeUnknownSender.String():        noAccountHint,
	ledger.CodeInsufficientBalance.String():  "`tally account show` shows the available balance",
	ledger.CodeRecipientNotAdmitted.String(): "a registrar must first admit the account with `tally account admit`",
	ledger.CodeKeylessRecipient.String():     "check the recipient's address; to pay out a hold, use `tally hold capture`",
	ledger.CodeUnknownAsset.String():         "`tally asset list` shows the assets",
	ledger.CodeLifetimeTooLong.String():      lifetimeHint,
	ledger.CodeLifetimeRequired.String():     "use --valid-for; if the transaction is already signed, keep its nonce (--nonce)",
	ledger.CodeNotMember.String():            "send the transaction from a member's admin account; `tally member list` shows these accounts",
	ledger.CodeMissingRole.String():          "`tally member show` shows the member's roles; to change them, use `tally proposal create --set-roles`",
	ledger.CodeNotIssuer.String():            "`tally asset show` shows the issuer; pass the issuer's key with --from",
	ledger.CodeNotDeposit.String():           "`tally asset show` lists the flag deposit for a deposit asset",
	ledger.CodeReserveIsDeposit.String():     "pass that asset's reserve asset, which `tally asset show` shows",
	ledger.CodeIssuerIsAdmin.String():        depositIssuerHint,
	ledger.CodeBankCannotReceive.String():    "try again later, or ask the payee to choose another bank",
	ledger.CodeBankCannotSettle.String():     "ask the payer's bank, which must be active and have enough uncommitted reserves",
	ledger.CodeAssetPaused.String():          "use `tally asset resume`, or `tally proposal create --resume` if the members paused the asset",
	ledger.CodeAssetNotPaused.String():       "`tally asset show` shows whether the issuer or the members paused the asset",
	ledger.CodeCapExceeded.String():          "`tally asset show` shows the cap and the current supply",
	ledger.CodeAssetHasHolds.String():        "`tally asset show` counts the open holds, and `tally asset history` lists them",
	ledger.CodeAccountHasBalances.String():   "`tally account show` lists the balances",
	ledger.CodeAccountHasHolds.String():      "`tally account show` counts the open holds, and `tally account history` lists them",
	ledger.CodeRecipientNotApproved.String(): chooseBankHint,
	ledger.CodeRecipientFrozen.String():      frozenHint,
	ledger.CodeSourceFrozen.String():         frozenHint,
	ledger.CodeBalanceFrozen.String():        "`tally account show` shows the frozen amount; the issuer can change it with `tally asset freeze-balance`",
	ledger.CodeNotIssuerMember.String():      "`tally member list` shows the members' roles; to grant the issuer role, use `tally proposal create --set-roles`",
	ledger.CodeTooManyProposals.String():     "withdraw a proposal with `tally proposal withdraw`, or wait until one ends; `tally proposal list` shows them",
	ledger.CodeUnknownMember.String():        "`tally member list` shows the members and their admin addresses",
	ledger.CodeNoConsensusKey.String():       "the member must first set a key with `tally member rotate-key`",
	ledger.CodeNoNodes.String():              "the member must first list its nodes with `tally member nodes set`",
	ledger.CodeDelayTooShort.String():        "increase --delay; `tally proposal params` shows the minimum",
	ledger.CodeKeyCooldown.String():          "`tally proposal params` shows the minimum time between key rotations",
	ledger.CodeUpgradeScheduled.String():     "cancel the scheduled upgrade first with `tally proposal create --cancel-upgrade`",
	ledger.CodeUnknownHold.String():          "the hold's address is in the receipt of the transaction that created it: see `tally tx get`",
	ledger.CodeExceedsHold.String():          "`tally hold show` shows the remaining amount",
	ledger.CodeNotHoldParty.String():         "`tally hold show` shows the payer, payee and arbiter",
	ledger.CodeUnknownProposal.String():      "`tally proposal list` shows the proposals",
	ledger.CodeProposalClosed.String():       "`tally proposal show` shows the proposal's status",
	ledger.CodeParameterRange.String():       "`tally proposal params` shows each parameter's range",
	ledger.CodeKeyUsed.String():              "generate a new key: see `tally member rotate-key --help`",
	ledger.CodeOddPower.String():             "choose an even power; to admit a member, ask it for a new card (`tally member card --power`)",
	ledger.CodeMemberNotActive.String(): "reinstate a suspended member first with `tally proposal create --reinstate`; " +
		"a removed member cannot be recovered",
	ledger.CodeMemberUnconfirmed.String():  "only the account's current keys can confirm the membership, for example by voting; see docs/recover/admin-keys.md",
	ledger.CodeRecoveryPending.String():    "`tally member show` shows its keys; to replace it, see docs/recover/admin-keys.md#withdrawing-a-wrong-recovery",
	ledger.CodeNoRecovery.String():         "a recovery is pending only after its proposal takes effect: check `tally proposal list` and `tally member show`",
	ledger.CodeUnknownAllowance.String():   "check the owner, spender, purpose and asset; " + listAllowancesHint,
	ledger.CodePayeeNotPermitted.String():  "`tally allowance show` lists the permitted payees",
	ledger.CodeExceedsAllowance.String():   "`tally allowance show` shows the remaining amount, and when it renews",
	ledger.CodeSpenderFrozen.String():      "the issuer can lift the freeze with `tally asset unfreeze`",
	ledger.CodeInvalidSpender.String():     "check --spender; a new key needs an account first, which a registrar creates with `tally account admit`",
	ledger.CodeAllowanceTooLong.String():   "use an earlier --expiry or a shorter --expires-in",
	ledger.CodeTooManyAllowances.String():  listAllowancesHint + ", and `tally allowance revoke` ends one",
	ledger.CodeAllowanceHasTerms.String():  "use `tally allowance grant` or `tally allowance revoke`",
	ledger.CodeUnlimitedAllowance.String(): "use a smaller --amount; with --period, the amount renews",
	ledger.CodeGrowthLimit.String(): "`tally proposal params` shows the limit, " +
		"and `tally proposal create --set-parameter maxNewRecords=N` proposes another; see docs/network/governance.md#state-growth",
	ledger.CodeInvalidField.String(): "no address may be zero, " +
		"a hold or clawback must have a recipient other than the payer, and text must not contain control characters",
	ledger.CodeLimitExceeded.String(): fmt.Sprintf("the limits are %d bytes per memo, %d bytes per reference "+
		"and %d legs per transaction", ledger.MaxMemoBytes, ledger.MaxReferenceBytes, ledger.MaxLegs),
}

const lifetimeHint = "use a --valid-for within maxMultiPartyLifetime, which is 7 days by default (see `tally proposal params`); " +
	"if the transaction is already signed, keep its nonce (--nonce)"

// The hints for recipientNotApproved. In a payment, an approval could make a bank take on another bank's customer.
const (
	approveHint    = "the issuer must first approve the recipient with `tally asset approve`"
	chooseBankHint = "for a deposit asset, the recipient may first need to choose its bank with `tally account choose-deposit`, " +
		"because a bank approves only its own customers; otherwise, " + approveHint
)

const frozenHint = "the issuer can lift the freeze with `tally asset unfreeze`; " +
	"in a payment between banks, `tally asset holder` shows which bank's deposit asset has the freeze"

const listAllowancesHint = "`tally allowance list` shows an account's allowances"

// notFoundHints are the hints for missing items, by client.Error.Missing.
var notFoundHints = map[string]string{
	"asset":    "`tally asset list` shows the assets",
	"hold":     "the hold never existed, or it was captured, was released or has expired",
	"member":   "`tally member list` shows the members and their admin addresses",
	"proposal": "`tally proposal list` shows the proposals",
	"account":  noAccountHint,
}

// The hints for an address that has no account. noAccountHint applies if the network's account policy is unknown.
const (
	admitHint     = "check the address; a registrar creates an account with `tally account admit`"
	noAccountHint = admitHint + ", and a first payment creates one only if the network's account policy is open"
)

var policyHints = map[ledger.AccountPolicy]string{
	ledger.PolicyAdmitted: admitHint + ", which this network requires before an account can send or receive",
	ledger.PolicyOpen:     "check the address; on this network, an account is created when it first receives a payment",
}

// withPolicyHint converts err to a failure. If the failure is about a missing account, its hint says how accounts
// are created on the node's network.
func withPolicyHint(ctx context.Context, node *client.Client, err error) error {
	err = fromClient(err)
	f, ok := errors.AsType[*failure](err)
	if !ok || f.hint != noAccountHint {
		return err
	}
	f.hint = cmp.Or(policyHints[ledger.AccountPolicy(readParameter(ctx, node, "accountPolicy"))], f.hint)
	return err
}

// readParameter returns the value of one of the network's parameters, or 0 if the node does not report it.
func readParameter(ctx context.Context, node *client.Client, name string) uint64 {
	if params, err := node.Params(ctx); err == nil {
		for _, p := range params.Parameters {
			if p.Name == name {
				return p.Value
			}
		}
	}
	return 0
}

func commandHint(e *client.Error) string {
	if e.Outcome == wire.OutcomeUnknown && (e.Name == client.NameTimeout || e.Temporary()) {
		return "`tally tx pending` lists pending transactions" // the usual hints suggest repeating the command
	}
	if e.Name == client.NameIdempotencyHistory { // repeating the command is not enough
		return e.Hint
	}
	if _, untrusted := errors.AsType[x509.UnknownAuthorityError](e); untrusted {
		return "pass the certificate of the authority that signed the node's certificate with --rpc-ca or $TALLY_RPC_CA"
	}
	if hint, ok := commandHints[e.Name]; ok || e.Pending { // failure.advice covers pending transactions
		return hint
	}
	return e.Hint
}

// kindHints override commandHints for one kind of operation.
var kindHints = map[ledger.Kind]map[string]string{
	ledger.KindPauseAsset: {ledger.CodeAssetPaused.String(): "there is nothing to do"},
	ledger.KindRedeem: {
		ledger.CodeNotIssuer.String(): "the issuer must send the redemption (--from), unless the sender has its allowance to redeem, " +
			"and the holder must also sign it (--holder and --also-sign)",
	},
	ledger.KindApproveHolder:  delegateHints("approve"),
	ledger.KindRevokeHolder:   delegateHints("approve"),
	ledger.KindFreezeHolder:   delegateHints("freeze"),
	ledger.KindUnfreezeHolder: delegateHints("unfreeze"),
	ledger.KindFreezeBalance:  delegateHints("freeze, or unfreeze to lower the amount"),
	ledger.KindCreateDeposit:  {ledger.CodeUnauthorized.String(): cosignHelp("the admin account of the sender's member")},
	ledger.KindCreateHold:     {ledger.CodeInvalidField.String(): "payer, payee and arbiter must differ, and none can be the zero address"},
	ledger.KindChangeIssuer:   {ledger.CodeInvalidField.String(): "the new issuer must be another account"},
	ledger.KindClawback: {
		ledger.CodeInvalidField.String():         "--holder and --to (by default the issuer) must differ, and --reason must be positive",
		ledger.CodeRecipientNotApproved.String(): approveHint, // a clawback never converts
	},
	ledger.KindChooseDeposit: {
		client.NameNotFound:                      "to sign a choice before the bank has admitted the account, use --build",
		ledger.CodeRecipientNotApproved.String(): "the chosen bank must first approve the account with `tally asset approve`",
	},
	ledger.KindTransferFrom: {
		ledger.CodeInsufficientBalance.String(): "an allowance does not reserve funds: try again when the owner's balance covers the amount",
		"reasonWithheld":                        "ask the allowance's owner to check that its balance covers the amount, and is not frozen",
	},
	ledger.KindIssue: {
		ledger.CodeRecipientNotApproved.String(): approveHint, // an issue never converts
		ledger.CodeNotIssuer.String(): "pass the issuer's key with --from or, to use an allowance, " +
			"the issuer's address with --owner; `tally asset show` shows the issuer",
	},
	ledger.KindAdmitAccount: {
		ledger.CodeNotMember.String(): "pass the key of a member's admin account with --from or, " +
			"to use an allowance, that account's address with --owner; `tally member list` shows these accounts",
	},
	ledger.KindRevokeAllowance: {
		ledger.CodeUnknownAllowance.String(): "check --from, --spender, --asset and --purpose, which defaults to pay; " +
			listAllowancesHint,
	},
	ledger.KindCancelRecovery: {
		ledger.CodeNoRecovery.String(): "check that --from is the admin account that is being recovered; " +
			commandHints[ledger.CodeNoRecovery.String()],
	},
	ledger.KindIssueFor: {
		ledger.CodeNotIssuer.String(): "the allowance's owner is no longer the issuer; " +
			"`tally asset show` shows who can grant a new allowance",
	},
	ledger.KindProposeRecovery: {
		ledger.CodeInvalidField.String(): "the voting period must be 60s to 90d, " +
			"the delay must be at most 90d, and the member must not be the zero address",
		ledger.CodeAuthorityUnchanged.String(): "a recovery needs new keys; `tally account keys show` lists the current ones",
	},
	ledger.KindPropose: {ledger.CodeInvalidField.String(): "the voting period must be 60s to 90d; " +
		"the delay must be at most 90d; a voting power must be 0, or from 1000000 to 2^50; " +
		"a threshold must be at least 1/2 and below 1; the text of a resolution must be 1 to 1024 bytes"},
}

// delegateHints returns the hints of an operation that an issuer can delegate.
func delegateHints(purpose string) map[string]string {
	notIssuer := ledger.CodeNotIssuer.String()
	return map[string]string{notIssuer: commandHints[notIssuer] + ", or a key that has the issuer's allowance with the purpose " + purpose}
}

// withKindHint converts err to a failure and applies kindHints.
func withKindHint(kind ledger.Kind, err error) error {
	err = fromClient(err)
	if f, ok := errors.AsType[*failure](err); ok && kindHints[kind][f.name] != "" {
		f.hint = kindHints[kind][f.name]
	}
	return err
}

// withHint converts err to a failure. If the failure has the given name, a non-empty hint replaces the
// failure's hint.
func withHint(err error, name, hint string) error {
	err = fromClient(err)
	if f, ok := errors.AsType[*failure](err); ok && f.name == name {
		f.hint = cmp.Or(hint, f.hint)
	}
	return err
}
