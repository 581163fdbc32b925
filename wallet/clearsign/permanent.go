package clearsign

import (
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// PaymentIsFinal is what Permanent says of a payment.
const PaymentIsFinal = "the payer cannot reverse a payment"

const (
	holdIsFinal      = "the payer cannot cancel a hold before it expires"
	proposalIsFinal  = "proposing is a yes vote, and a proposal cannot be withdrawn once it has passed"
	issueIsFinal     = "issued units can be taken back only with their holder's signature, unless the asset allows clawback"
	admissionIsFinal = "an admitted account keeps its sponsor unless that member is removed, and can never become an admin account"
	depositIsFinal   = "the symbol can never be reused, and the name, issuer, member and reserve asset can never be changed; " +
		"the sender can never create another deposit asset, and its balance of the reserve asset pays for its customers' payments to other banks; " +
		"if the member is removed, the asset never converts again"
	noArbiter = "without an arbiter, the payee can capture a hold alone, even if it delivers nothing"
)

// permanentOperations says what an operation's signers cannot undo. A test lists the operations that they can undo.
var permanentOperations = map[ledger.Kind]string{
	ledger.KindTransfer:           PaymentIsFinal,
	ledger.KindTransferFrom:       PaymentIsFinal,
	ledger.KindSettle:             "a settlement cannot be reversed",
	ledger.KindCreateHold:         holdIsFinal,
	ledger.KindCaptureHold:        "a capture cannot be reversed",
	ledger.KindReleaseHold:        "a released hold can never be captured; only the payer can create another",
	ledger.KindCreateAsset:        "the symbol can never be reused, and the name, decimals, cap and flags can never be changed",
	ledger.KindCreateDeposit:      depositIsFinal,
	ledger.KindChooseDeposit:      "a choice can be replaced by another bank's asset, but never removed, and a change of keys keeps it",
	ledger.KindIssue:              issueIsFinal,
	ledger.KindIssueFor:           issueIsFinal,
	ledger.KindRedeem:             "the units are destroyed; only the issuer can replace them, and not if the asset is retired",
	ledger.KindClawback:           "only another clawback or a payment can return the funds, and only if the holder can receive them",
	ledger.KindRetireAsset:        "retiring cannot be undone; keep the issuer's account open and its keys safe until the supply is zero",
	ledger.KindChangeIssuer:       "the old issuer loses all control of the asset, and only the new issuer can hand it back",
	ledger.KindAdmitAccount:       admissionIsFinal,
	ledger.KindAdmitFor:           admissionIsFinal,
	ledger.KindCloseAccount:       "a closed account can never be reopened, and can never act again, even as an issuer or arbiter",
	ledger.KindSetKeys:            "only the new keys can undo this, so a wrong or lost key can lock the account and the assets that it issues",
	ledger.KindRotateValidatorKey: "the old consensus key can never be used again, and the next rotation waits for keyRotationCooldown",
	ledger.KindPropose:            proposalIsFinal,
	ledger.KindProposeRecovery:    proposalIsFinal,
	ledger.KindCastVote:           "a vote cannot be changed",
	ledger.KindWithdrawProposal:   "a withdrawn proposal cannot be reopened, and its votes are lost",
	ledger.KindCancelRecovery:     "a cancelled recovery cannot be resumed; another one needs a new vote and the whole waiting period",
}

// permanentActions says what a later proposal cannot undo.
var permanentActions = map[ledger.ActionKind]string{
	ledger.ActionAdmitMember:     "an admitted member's admin account and consensus key can never be used for another admission",
	ledger.ActionRemoveMember:    "a removed member can never be reinstated; a suspended one can",
	ledger.ActionScheduleUpgrade: "once the upgrade's height is reached, the network cannot return to an earlier protocol version",
	ledger.ActionResolution:      "a resolution's text is public, and cannot be changed or deleted",
	ledger.ActionRecoverAdmin:    "once a recovery is complete, the old keys cannot undo it",
}

// Permanent returns one sentence for each effect of op that cannot be undone. For a yes vote, it includes the proposal's
// actions.
func (d Describer) Permanent(op ledger.Operation) (sentences []string) {
	add := func(sentence string) {
		if sentence != "" && !slices.Contains(sentences, sentence) {
			sentences = append(sentences, sentence)
		}
	}
	add(permanentOperations[op.Kind()])
	actions := proposedActions(op)
	var holds []ledger.Hold
	switch o := op.(type) {
	case *ledger.Transfer:
		if len(o.Legs) == 1 && o.Legs[0].Amount.IsZero() {
			return []string{"no other transaction with this nonce can be applied afterwards"}
		}
	case *ledger.CreateHold:
		holds = []ledger.Hold{ledger.Hold(*o)}
	case *ledger.Settle:
		holds = o.Holds
	case *ledger.CastVote:
		if p := d.FindProposal(ledger.ProposalID(o.Proposal)); p != nil && o.Choice == ledger.ChoiceYes {
			actions = p.Actions
		}
	}
	for _, h := range holds {
		add(holdIsFinal)
		if h.Arbiter.IsZero() {
			add(noArbiter)
		}
	}
	for _, action := range actions {
		add(permanentActions[action.ActionKind()])
	}
	return sentences
}
