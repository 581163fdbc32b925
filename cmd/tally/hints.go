package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// commandHints say what to do in this program's words, where the node's are
// about its methods.
var commandHints = map[string]string{
	"unknownHeight":                          "`tally status` shows the newest height",
	"notKept":                                "use --rpc to ask a node that retains earlier blocks",
	"noSuchAsset":                            "`tally asset list` shows the assets",
	"catchingUp":                             "`tally status` says when it is up to date; or ask another node with --rpc",
	client.NameUnreachable:                   "check that the node runs, or give the address of another with --rpc or $" + rpcVariable,
	client.NameTimeout:                       "give it more --timeout, or the address of another node with --rpc or $" + rpcVariable,
	"rateLimited":                            "try again shortly, or ask another node with --rpc",
	"methodNotFound":                         "the node's version does not fit this program's: `tally version` shows this one's, `tally status` the node's",
	"invalidRequest":                         "the node's version may not fit this program's: `tally version` shows this one's, `tally status` the node's",
	"keyMissing":                             "ask the node's operator for a key, and give it with --api-key-file or $TALLY_API_KEY",
	ledger.CodeMalformed.String():            "make the transaction with `tally tx build`",
	ledger.CodeWrongNetwork.String():         "`tally status` shows which network this node is of",
	ledger.CodeNonceSpent.String():           "check the transaction that spent the nonce with `tally tx get`: if it is another draft of this payment, do not pay again",
	ledger.CodeDuplicateNonce.String():       "either transaction may be committed",
	ledger.CodeNonceTooLow.String():          "`tally account show` shows the account's next nonce",
	ledger.CodeNonceTooHigh.String():         "`tally account show` shows the account's next nonce",
	ledger.CodeExpired.String():              "it can be signed again with a later expiry (--valid-for)",
	ledger.CodeUnauthorized.String():         "the sender and every account that pays must sign: see --also-sign, and `tally tx sign`; `tally tx show` with --rpc counts",
	ledger.CodeSuperfluous.String():          "`tally tx show` with --rpc says which; take it out of the file's signatures",
	ledger.CodeInsufficientBalance.String():  "`tally account show` shows what there is",
	ledger.CodeRecipientNotAdmitted.String(): "a member's registrar admits it with `tally account admit`",
	ledger.CodeKeylessRecipient.String():     "check the recipient's address; a hold is paid with `tally hold capture`",
	ledger.CodeUnknownAsset.String():         "`tally asset list` shows the assets",
	ledger.CodeLifetimeTooLong.String():      "use a shorter --valid-for; if the transaction is already signed, keep its nonce (--nonce)",
	ledger.CodeLifetimeRequired.String():     "use --valid-for; if the transaction is already signed, keep its nonce (--nonce)",
	ledger.CodeNotMember.String():            "send it from a member's admin account: `tally member list` shows them",
	ledger.CodeMissingRole.String():          "`tally member show` shows the roles; members give others by `tally proposal create --set-roles`",
	ledger.CodeNotIssuer.String():            "`tally asset show` shows the issuer: name its key with --from",
	ledger.CodeAssetPaused.String():          "`tally asset resume`, or `tally proposal create --resume` where the members paused it",
	ledger.CodeAssetNotPaused.String():       "`tally asset show` shows who paused it, if anybody did",
	ledger.CodeCapExceeded.String():          "`tally asset show` shows its cap and how much there is",
	ledger.CodeAssetHasHolds.String():        "`tally asset show` shows how many, and `tally asset history` which",
	ledger.CodeAccountHasBalances.String():   "`tally account show` shows them",
	ledger.CodeAccountHasHolds.String():      "`tally account show` shows how many, and `tally account history` which",
	ledger.CodeRecipientNotApproved.String(): "the issuer approves with `tally asset approve`",
	ledger.CodeRecipientFrozen.String():      "the issuer ends that with `tally asset unfreeze`",
	ledger.CodeSourceFrozen.String():         "the issuer ends that with `tally asset unfreeze`",
	ledger.CodeBalanceFrozen.String():        "`tally account show` shows how much is frozen; the issuer changes it with `tally asset freeze-balance`",
	ledger.CodeNotIssuerMember.String():      "`tally member list` shows the members; they give the role by `tally proposal create --set-roles`",
	ledger.CodeTooManyProposals.String():     "withdraw one with `tally proposal withdraw`, or wait until one has ended: `tally proposal list`",
	ledger.CodeUnknownMember.String():        "`tally member list` shows them, by the addresses of their admin accounts",
	ledger.CodeNoConsensusKey.String():       "it sets one with `tally member rotate-key`",
	ledger.CodeNoNodes.String():              "it lists its nodes with `tally member nodes set`",
	ledger.CodeDelayTooShort.String():        "`tally proposal params` shows the least: give it with --delay",
	ledger.CodeKeyCooldown.String():          "`tally proposal params` shows how long to wait between two changes",
	ledger.CodeUpgradeScheduled.String():     "`tally proposal create --cancel-upgrade`",
	ledger.CodeUnknownHold.String():          "the receipt names it: `tally tx get`",
	ledger.CodeExceedsHold.String():          "`tally hold show` shows what is left",
	ledger.CodeNotHoldParty.String():         "`tally hold show` shows its parties",
	ledger.CodeUnknownProposal.String():      "`tally proposal list` shows them",
	ledger.CodeProposalClosed.String():       "`tally proposal show` shows where it stands",
	ledger.CodeParameterRange.String():       "`tally proposal params` shows each parameter's range",
	ledger.CodeKeyUsed.String():              "make a new one: `tally member rotate-key --help`",
	ledger.CodeInvalidField.String():         "no address may be zero, who pays by a hold or clawback is not who receives, and texts have no control characters",
	ledger.CodeLimitExceeded.String():        fmt.Sprintf("a memo has at most %d bytes, a reference %d, a transaction %d legs", ledger.MaxMemoBytes, ledger.MaxReferenceBytes, ledger.MaxLegs),
}

// notThere says of things that are not on the ledger where to look for others.
var notThere = map[string]string{
	"asset":    "`tally asset list` shows the assets",
	"hold":     "it never was, or it has ended: captured, released or expired",
	"member":   "`tally member list` shows the members, by the addresses of their admin accounts",
	"proposal": "`tally proposal list` shows them",
	"account":  "it begins with what it first receives, or when a member admits it",
}

// whereToLook is the hint of what a message begins with.
func whereToLook(message string) string {
	thing, _, _ := strings.Cut(message, " ")
	return notThere[thing]
}

func commandHint(e *client.Error) string {
	if e.Outcome == wire.OutcomeUnknown && (e.Name == client.NameTimeout || e.Temporary()) {
		return "`tally tx pending` lists pending transactions" // the usual hints suggest repeating the command
	}
	if hint, ok := commandHints[e.Name]; ok || e.Pending { // failure.advice covers pending transactions
		return hint
	}
	return e.Hint
}

// kindHints say it where the operation makes a difference: by its kind, and the name of
// what stands against it.
var kindHints = map[ledger.Kind]map[string]string{
	ledger.KindPauseAsset:   {ledger.CodeAssetPaused.String(): "there is nothing to do"},
	ledger.KindRedeem:       {ledger.CodeNotIssuer.String(): "the issuer sends the redemption (--from), and the holder signs it too (--holder and --also-sign)"},
	ledger.KindClawback:     {ledger.CodeInvalidField.String(): "who loses it and who receives it must differ (--to, left out, is the issuer), and --reason is above 0"},
	ledger.KindCreateHold:   {ledger.CodeInvalidField.String(): "payer, payee and arbiter must differ, and none of them be zero"},
	ledger.KindChangeIssuer: {ledger.CodeInvalidField.String(): "the new issuer must be another account"},
	ledger.KindPropose: {ledger.CodeInvalidField.String(): "voting takes from 60s to 90d and the delay is at most 90d; a power is 0 or from 1000000 to 2^50, " +
		"a threshold from 1/2 to below 1, a resolution from 1 to 1024 bytes"},
}

// hintedFor gives an error about an operation the hint that its kind has.
func hintedFor(kind ledger.Kind, err error) error {
	err = fromClient(err)
	if f, is := errors.AsType[*failure](err); is && kindHints[kind][f.name] != "" {
		f.hint = kindHints[kind][f.name]
	}
	return err
}
