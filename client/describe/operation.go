package describe

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// MaxSentences limits the output of Operation, because a transfer may have
// thousands of legs.
const MaxSentences = 100

// Operation describes an operation with one sentence per part, up to
// MaxSentences. more is the number of sentences omitted.
func (d Describer) Operation(sender crypto.Address, op ledger.Operation) (list []Sentence, more int) {
	if op == nil {
		return []Sentence{say("the bytes say nothing that can be read")}, 0
	}
	list = d.operation(sender, op, MaxSentences)
	if list == nil {
		list = []Sentence{say("%: %", d.account(sender), plain(op.Kind()))}
	}
	said := min(len(list), MaxSentences)
	return list[:said], len(list) - said
}

// Whole is like Operation, but has no limit. It returns nil for an operation
// that it cannot describe.
func (d Describer) Whole(sender crypto.Address, op ledger.Operation) []Sentence {
	return d.operation(sender, op, ledger.MaxTxBytes)
}

// operation returns one element per sentence. Elements after the first most are
// nil.
func (d Describer) operation(sender crypto.Address, op ledger.Operation, most int) (list []Sentence) {
	each := func(parts int, say func(i int) Sentence) {
		for i := range parts {
			if len(list) < most {
				list = append(list, say(i))
			} else {
				list = append(list, nil)
			}
		}
	}
	switch o := op.(type) {
	case *ledger.Transfer:
		each(len(o.Legs), func(i int) Sentence { return d.leg(o.Legs[i]) })
	case *ledger.Settle:
		each(len(o.Captures), func(i int) Sentence { return d.capture(o.Captures[i]) })
		each(len(o.Legs), func(i int) Sentence { return d.leg(o.Legs[i]) })
		each(len(o.Holds), func(i int) Sentence { return d.newHold(&o.Holds[i]) })
	case *ledger.Propose:
		each(1, func(int) Sentence { return d.propose(sender, o) })
		each(len(o.Actions), func(i int) Sentence { return d.Action(o.Actions[i]) })
	default:
		for _, describe := range []func(Part, ledger.Operation) Sentence{d.moneyOperation, d.assetOperation, d.accountOperation} {
			if s := describe(d.account(sender), op); s != nil {
				return []Sentence{s}
			}
		}
	}
	return list
}

func (d Describer) leg(l ledger.Leg) Sentence {
	return say("% pays % to %", d.account(l.From), d.money(l.Amount, l.Asset), d.account(l.To)).referring(l.Reference)
}

func (d Describer) capture(c ledger.Capture) Sentence {
	return say("% captures % of the hold %", d.account(c.By), d.captured(c.Amount, c.Hold), hold(c.Hold))
}

func (d Describer) newHold(h *ledger.Hold) Sentence {
	s := say("% of % is set aside for % until %", d.money(h.Amount, h.Asset), d.account(h.From), d.account(h.To), when(h.Expiry))
	if !h.Arbiter.IsZero() {
		s = s.and(", and % decides", d.account(h.Arbiter))
	}
	return s.referring(h.Reference)
}

func (d Describer) propose(sender crypto.Address, o *ledger.Propose) Sentence {
	s := say("% proposes to the members, who may vote for %", d.account(sender), plain(Duration(o.VotingPeriod)))
	if o.Delay > 0 {
		s = s.and(", and may veto it for % after it has passed", plain(Duration(o.Delay)))
	}
	return s.and(":")
}

// moneyOperation describes the operations that move, create or destroy amounts.
func (d Describer) moneyOperation(sender Part, op ledger.Operation) Sentence {
	switch o := op.(type) {
	case *ledger.Issue:
		return say("% issues % to %", sender, d.money(o.Amount, o.Asset), d.account(o.To)).referring(o.Reference)
	case *ledger.Redeem:
		return say("% redeems % of %", sender, d.money(o.Amount, o.Asset), d.account(o.From)).referring(o.Reference)
	case *ledger.Clawback:
		return say("% claws % back from % to %, reason %", sender, d.money(o.Amount, o.Asset), d.account(o.From), d.account(o.To), plain(o.Reason)).referring(o.Reference)
	case *ledger.CreateHold:
		return d.newHold((*ledger.Hold)(o))
	case *ledger.CaptureHold:
		return say("% captures % of the hold %", sender, d.captured(o.Amount, o.Hold), hold(o.Hold)).referring(o.Reference)
	case *ledger.ReleaseHold:
		return say("% releases the hold %", sender, hold(o.Hold))
	case *ledger.FreezeBalance:
		return say("% makes % keep at least %", sender, d.account(o.Account), d.money(o.Amount, o.Asset)).referring(o.Reference)
	}
	return nil
}

// assetOperation describes the operations on an asset and its holders.
func (d Describer) assetOperation(sender Part, op ledger.Operation) Sentence {
	switch o := op.(type) {
	case *ledger.CreateAsset:
		return append(say("% creates the asset %, named %", sender, plain(o.Symbol), quote(o.Name)), terms(o.Decimals, o.Cap, o.Flags)...)
	case *ledger.PauseAsset:
		return say("% pauses %", sender, d.asset(o.Asset))
	case *ledger.ResumeAsset:
		return say("% resumes %", sender, d.asset(o.Asset))
	case *ledger.RetireAsset:
		return say("% retires % for ever", sender, d.asset(o.Asset))
	case *ledger.ChangeIssuer:
		return say("% makes % the issuer of %", sender, d.account(o.To), d.asset(o.Asset))
	case *ledger.SetMetadata:
		return append(say("% sets the description of % to ", sender, d.asset(o.Asset)), description(o.URI, o.Hash)...)
	case *ledger.ApproveHolder:
		return say("% approves % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset))
	case *ledger.RevokeHolder:
		return say("% revokes its approval of % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset))
	case *ledger.FreezeHolder:
		return say("% freezes % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset)).referring(o.Reference)
	case *ledger.UnfreezeHolder:
		return say("% unfreezes % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset)).referring(o.Reference)
	}
	return nil
}

// accountOperation describes the operations on accounts, and members' settings
// and votes.
func (d Describer) accountOperation(sender Part, op ledger.Operation) Sentence {
	switch o := op.(type) {
	case *ledger.AdmitAccount:
		return say("% admits the account %", sender, d.account(o.Account))
	case *ledger.FreezeAccount:
		return say("% freezes the account %", sender, d.account(o.Account)).referring(o.Reference)
	case *ledger.UnfreezeAccount:
		return say("% unfreezes the account %", sender, d.account(o.Account)).referring(o.Reference)
	case *ledger.CloseAccount:
		return say("% closes the account % for ever", sender, d.account(o.Account))
	case *ledger.SetKeys:
		if len(o.Keys) == 0 {
			return say("% makes its own key the only one that acts for its account", sender)
		}
		return append(say("% lets these keys alone act for its account, where their weights reach %: ", sender, plain(o.Threshold)), keys(o.Keys)...)
	case *ledger.RotateValidatorKey:
		return say("% gives its validator the new consensus key %", sender, hash(o.ConsensusKey))
	case *ledger.SetNodes:
		return append(say("% lets these of its nodes connect, and no others: ", sender), nodes(o.NodeIDs)...)
	case *ledger.CastVote:
		return say("% votes % on %", sender, plain(Choice(o.Choice)), proposal(o.Proposal))
	case *ledger.WithdrawProposal:
		return say("% withdraws %", sender, proposal(o.Proposal))
	}
	return nil
}

// Action describes what a proposal's action does if the proposal passes.
func (d Describer) Action(action ledger.Action) Sentence {
	switch a := action.(type) {
	case *ledger.AdmitMemberAction:
		key := ""
		if !a.ConsensusKey.IsZero() {
			key = a.ConsensusKey.String()
		}
		return append(say("Admit % as a member, with the admin account %, ", quote(a.Name), d.account(a.Admin)), membership(ledger.Roles(a.Roles), a.Power, key, a.NodeIDs)...)
	case *ledger.SuspendMemberAction:
		return say("Suspend the member %", d.account(a.Member))
	case *ledger.ReinstateMemberAction:
		return say("Reinstate the member %", d.account(a.Member))
	case *ledger.RemoveMemberAction:
		return say("Remove the member % for ever", d.account(a.Member))
	case *ledger.SetRolesAction:
		return say("Give the member % the roles %", d.account(a.Member), plain(roleNames(ledger.Roles(a.Roles))))
	case *ledger.SetPowerAction:
		return say("Move the voting power of % to %", d.account(a.Member), plain(whole(a.Power)))
	case *ledger.FreezeAccountAction:
		return say("Freeze the account %", d.account(a.Account)).referring(a.Reference)
	case *ledger.UnfreezeAccountAction:
		return say("Unfreeze the account %", d.account(a.Account)).referring(a.Reference)
	case *ledger.PauseAssetAction:
		return say("Pause the asset %", d.asset(a.Asset))
	case *ledger.ResumeAssetAction:
		return say("Resume the asset %", d.asset(a.Asset))
	}
	return networkAction(action)
}

func networkAction(action ledger.Action) Sentence {
	switch a := action.(type) {
	case *ledger.SetParameterAction:
		return say("Set the parameter % to %", plain(a.Name), plain(Setting(a.Name, a.Value)))
	case *ledger.SetThresholdAction:
		return say("Let % need more than %/% of the active members", plain(a.Action), plain(a.Numerator), plain(a.Denominator))
	case *ledger.ScheduleUpgradeAction:
		return say("Switch to version % of the rules at %, release %", plain(a.Version), height(a.Height), quote(a.Name))
	case *ledger.CancelUpgradeAction:
		return say("Cancel the upgrade to version %", plain(a.Version))
	case *ledger.ResolutionAction:
		return append(say("Resolve %", quote(a.Text)), document(a.Hash)...)
	}
	return say("%", plain(action.ActionKind()))
}
