package describe

import (
	"strings"

	"github.com/tallystick/tallystick/ledger"
)

// events holds the sentence template for each event type. A name in braces is a
// key of eventFields.
var events = map[ledger.EventType]string{
	ledger.EventTransfer: "{from} paid {money} to {to}{reference}",
	ledger.EventIssue:    "{money} was issued to {to}{reference}",
	ledger.EventRedeem:   "{money} held by {from} was redeemed{reference}",
	ledger.EventClawback: "The issuer clawed back {money} from {from} to {to}, reason {number}{reference}",

	ledger.EventHoldCreated:  "{from} reserved {money} for {to} until {until}, in hold {hold}{arbiter}{reference}",
	ledger.EventHoldCaptured: "{money} was captured from hold {hold} and paid from {from} to {to}{reference}",
	ledger.EventHoldReleased: "{money} was released from hold {hold} to {from}{expired}",

	ledger.EventDepositCreated: "{asset} is a deposit asset of the member {member}, and settles with other banks in {reserveAsset}",
	ledger.EventDepositChosen:  "{account} chose to receive {asset} for payments in any deposit asset with the same reserve asset",
	ledger.EventPaidOut:        "{from} paid {money} to {payee} at another bank{reference}",
	ledger.EventHoldPaidOut:    "{money} was captured from hold {hold} and paid from {from} to {payee} at another bank{reference}",
	ledger.EventReservesMoved:  "Reserves of {money} moved from {from} to {to}, to settle the payment from {payer} to {payee}",
	ledger.EventPaidIn:         "{to} received {money} from {payer} at another bank{fromHold}{reference}",
	ledger.EventHoldCommitted:  "The issuer of {asset} has reserves committed to hold {hold}, from {from} to {to} at another bank",

	ledger.EventAllowanceGranted: "{from} granted {to} an allowance to {granted}",
	ledger.EventAllowanceUsed:    "{to} used {quantity} of the allowance that {from} granted it to {right}, leaving {remaining}",
	ledger.EventAllowanceEnded:   "The allowance from {from} for {to} to {right} {allowanceEnd}",

	ledger.EventAccountCreated:   "The account {account} was opened",
	ledger.EventAccountAdmitted:  "{member} admitted the account {account}",
	ledger.EventAccountFrozen:    "The account {account} was frozen by {who}{reference}",
	ledger.EventAccountUnfrozen:  "The account {account} was unfrozen by {who}{reference}",
	ledger.EventAccountClosed:    "The account {account} was closed by {who}",
	ledger.EventAuthorityChanged: "{account} is now controlled by these keys, with a threshold of {number}: {keys}",

	ledger.EventAssetCreated:          "{account} created the asset {symbol}, named {name}{terms}",
	ledger.EventAssetPaused:           "{asset} was paused by its issuer",
	ledger.EventAssetResumed:          "{asset} was resumed by its issuer",
	ledger.EventAssetPausedByNetwork:  "{asset} was paused by the network",
	ledger.EventAssetResumedByNetwork: "{asset} was resumed by the network",
	ledger.EventAssetRetired:          "{asset} was permanently retired",
	ledger.EventIssuerChanged:         "{account} became the issuer of {asset}",
	ledger.EventMetadataChanged:       "The description of {asset} is now {description}",

	ledger.EventHolderApproved: "{account} was approved as a holder of {asset}",
	ledger.EventHolderRevoked:  "{account} is no longer approved as a holder of {asset}",
	ledger.EventHolderFrozen:   "{account} was frozen as a holder of {asset}{reference}",
	ledger.EventHolderUnfrozen: "{account} was unfrozen as a holder of {asset}{reference}",
	ledger.EventBalanceFrozen:  "{account} must keep at least {money}{reference}",

	ledger.EventMemberAdmitted:      "{newcomer} was admitted as a member, with {membership}",
	ledger.EventMemberSuspended:     "The member {member} was suspended",
	ledger.EventMemberReinstated:    "The member {member} was reinstated",
	ledger.EventMemberRemoved:       "The member {member} was permanently removed",
	ledger.EventRolesChanged:        "The member {member} now has the roles {roles}",
	ledger.EventPowerChanged:        "The voting power of {member} will be {power}",
	ledger.EventPowerMoved:          "The voting power of {member} moved to {power}",
	ledger.EventValidatorKeyChanged: "The validator of {member} has the new consensus key {key}",
	ledger.EventNodesChanged:        "{member} set its authorised nodes to: {nodes}",
	ledger.EventValidatorPunished:   "The validator of {member} double-signed and lost its voting power",

	ledger.EventRecoveryStarted: "A recovery of the admin account of {member} started: at {until}, " +
		"unless its current keys cancel the recovery, they are replaced with these keys, with a threshold of {number}: {keys}",
	ledger.EventRecoveryPostponed: "The recovery of the admin account of {member} was postponed until {until}, because the chain was halted",
	ledger.EventRecoveryEnded:     "The recovery of the admin account of {member} {recoveryEnd}",

	ledger.EventProposalCreated: "{member} created {proposal}, open until {until}{actions}",
	ledger.EventVoteCast:        "{member} voted {choice} on {proposal}",
	ledger.EventProposalPassed:  "The {proposal} passed and takes effect at {until}",
	ledger.EventProposalEnded:   "The {proposal} ended: {status}{failure}",

	ledger.EventParameterChanged: "The parameter {status} is now {setting}",
	ledger.EventThresholdChanged: "{status} now needs more than {number}/{second} of the active members",
	ledger.EventUpgradeScheduled: "An upgrade to protocol version {number} was scheduled for {height}, release {name}",
	ledger.EventUpgradeCancelled: "The upgrade to protocol version {number} was cancelled",
	ledger.EventUpgradeApplied:   "Protocol version {number} took effect ({name})",
	ledger.EventResolution:       "The members resolved {text}{document}",
}

// eventFields renders the placeholders in the events templates.
var eventFields = map[string]func(d Describer, e *ledger.Event) Sentence{
	"from":    func(d Describer, e *ledger.Event) Sentence { return Sentence{d.account(e.From)} },
	"to":      func(d Describer, e *ledger.Event) Sentence { return Sentence{d.account(e.To)} },
	"payer":   func(d Describer, e *ledger.Event) Sentence { return Sentence{d.account(e.Payer())} },
	"payee":   func(d Describer, e *ledger.Event) Sentence { return Sentence{d.account(e.Payee())} },
	"account": func(d Describer, e *ledger.Event) Sentence { return Sentence{d.account(e.Account)} },
	"member":  func(d Describer, e *ledger.Event) Sentence { return Sentence{d.account(e.Other)} },
	"asset":   func(d Describer, e *ledger.Event) Sentence { return Sentence{d.asset(e.Asset)} },
	"money":   func(d Describer, e *ledger.Event) Sentence { return Sentence{d.money(e.Amount, e.Asset)} },
	"hold":    func(_ Describer, e *ledger.Event) Sentence { return Sentence{hold(e.Other)} },
	"number":  func(_ Describer, e *ledger.Event) Sentence { return Sentence{plain(e.Number)} },
	"power":   func(_ Describer, e *ledger.Event) Sentence { return Sentence{plain(whole(e.Number))} },
	"until":   func(_ Describer, e *ledger.Event) Sentence { return Sentence{when(e.Until)} },
	"second":  func(_ Describer, e *ledger.Event) Sentence { return Sentence{plain(uint64(e.Until))} },
	"height":  func(_ Describer, e *ledger.Event) Sentence { return Sentence{height(uint64(e.Until))} },
	"name":    func(_ Describer, e *ledger.Event) Sentence { return Sentence{quote(e.Name)} },
	"text":    func(_ Describer, e *ledger.Event) Sentence { return Sentence{quote(e.Reference)} },
	"status":  func(_ Describer, e *ledger.Event) Sentence { return Sentence{plain(e.Name)} }, // defined by the ledger, so it needs no quoting
	"roles":   func(_ Describer, e *ledger.Event) Sentence { return Sentence{plain(roleNames(ledger.Roles(e.Flags)))} },
	"setting": func(_ Describer, e *ledger.Event) Sentence { return Sentence{plain(Setting(e.Name, e.Number))} },
	"choice": func(_ Describer, e *ledger.Event) Sentence {
		return Sentence{plain(Choice(ledger.Choice(e.Decimals)))}
	},
	"key":       func(_ Describer, e *ledger.Event) Sentence { return Sentence{{Kind: Hash, Text: e.Keys, ID: e.Keys}} },
	"proposal":  func(_ Describer, e *ledger.Event) Sentence { return Sentence{proposal(e.Number)} },
	"document":  func(_ Describer, e *ledger.Event) Sentence { return document(e.Hash) },
	"reference": func(_ Describer, e *ledger.Event) Sentence { return Sentence{}.referring(e.Reference) },
	"symbol": func(_ Describer, e *ledger.Event) Sentence {
		return Sentence{{Kind: Asset, Text: e.Symbol, ID: e.Asset.String()}}
	},
	"newcomer": func(_ Describer, e *ledger.Event) Sentence {
		return Sentence{{Kind: Account, Text: e.Name, ID: e.Other.String()}}
	},
	"terms":       func(_ Describer, e *ledger.Event) Sentence { return terms(e.Decimals, e.Amount, e.Flags) },
	"description": func(_ Describer, e *ledger.Event) Sentence { return description(e.Name, e.Hash) },
	"who": func(d Describer, e *ledger.Event) Sentence {
		if e.Other.IsZero() {
			return compose("the network")
		}
		return Sentence{d.account(e.Other)}
	},
	"expired": func(_ Describer, e *ledger.Event) Sentence {
		if ledger.HoldEnd(e.Number) != ledger.HoldExpired {
			return nil
		}
		return compose(", because it had expired")
	},
	"reserveAsset": func(d Describer, e *ledger.Event) Sentence { return Sentence{d.asset(e.To)} },
	"fromHold": func(_ Describer, e *ledger.Event) Sentence {
		if e.Other.IsZero() {
			return nil
		}
		return compose(", by a capture of hold %", hold(e.Other))
	},
	"arbiter": func(d Describer, e *ledger.Event) Sentence {
		if e.Account.IsZero() {
			return nil
		}
		return compose(", with % as arbiter", d.account(e.Account))
	},
	"keys": func(_ Describer, e *ledger.Event) Sentence {
		list, _ := ledger.ParseKeys(e.Keys)
		return keys(list)
	},
	"nodes": func(_ Describer, e *ledger.Event) Sentence {
		list, _ := ledger.ParseNodes(e.Nodes)
		return nodes(list)
	},
	"membership": func(_ Describer, e *ledger.Event) Sentence {
		list, _ := ledger.ParseNodes(e.Nodes)
		return membership(ledger.Roles(e.Flags), e.Number, e.Keys, list)
	},
	"granted":   Describer.granted,
	"remaining": Describer.remaining,
	"quantity": func(d Describer, e *ledger.Event) Sentence {
		return Sentence{d.quantity(e.AllowanceID().Purpose, e.Amount, e.Asset)}
	},
	"right": func(d Describer, e *ledger.Event) Sentence { return d.right(e.AllowanceID().Purpose, e.Asset) },
	"allowanceEnd": func(_ Describer, e *ledger.Event) Sentence {
		return Sentence{plain(allowanceEnds[ledger.AllowanceEnd(e.Symbol)])}
	},
	"recoveryEnd": func(_ Describer, e *ledger.Event) Sentence {
		return Sentence{plain(recoveryEnds[ledger.RecoveryEnd(e.Symbol)])}
	},
	"actions": func(d Describer, e *ledger.Event) Sentence { return d.proposed(e.Reference) },
	"failure": func(_ Describer, e *ledger.Event) Sentence {
		if e.Flags == 0 {
			return nil
		}
		return compose(", because action % failed: %", plain(uint64(e.Until)+1), plain(ledger.Code(e.Flags).Info().Meaning))
	},
}

// recoveryEnds completes the sentence of a recoveryEnded event.
var recoveryEnds = map[ledger.RecoveryEnd]string{
	ledger.RecoveryCompleted:      "was completed",
	ledger.RecoveryCancelled:      "was cancelled by the member",
	ledger.RecoveryKeysChanged:    "was cancelled, because the member changed its keys",
	ledger.RecoveryMemberInactive: "was cancelled, because the member was suspended or removed",
}

// Event describes an event.
func (d Describer) Event(e *ledger.Event) (s Sentence) {
	rest := events[e.Type]
	switch {
	case rest == "":
		rest = e.Type.Name()
	case e.Type == ledger.EventAuthorityChanged && e.Keys == "":
		rest = "{account} is now controlled only by its own key"
	}
	for rest != "" {
		before, field, found := strings.Cut(rest, "{")
		if before != "" {
			s = append(s, Part{Text: before})
		}
		if !found {
			break
		}
		field, rest, _ = strings.Cut(field, "}")
		for _, p := range eventFields[field](d, e) {
			if p.Text != "" {
				s = append(s, p)
			}
		}
	}
	return s
}

// maxProposed is the maximum number of a proposal's actions in one sentence. The proposal's explorer page lists
// all its actions.
const maxProposed = 3

// proposed describes the actions of a proposal.
func (d Describer) proposed(encoded string) (s Sentence) {
	actions, err := ledger.ParseActions(encoded)
	if err != nil {
		return nil
	}
	for i, a := range actions {
		switch {
		case i == maxProposed:
			return s.and("; and %", plain(Count(uint64(len(actions)-i), "more action", "more actions")))
		case i == 0:
			s = s.and(": ")
		default:
			s = s.and("; ")
		}
		s = append(s, d.Action(a)...)
	}
	return s
}
