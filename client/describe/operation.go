package describe

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// MaxSentences limits the output of Operation, because a transfer may have
// thousands of legs.
const MaxSentences = 100

// Operation describes an operation in at most MaxSentences sentences, such as one per transfer leg. The result
// named more is the number of sentences omitted.
func (d Describer) Operation(sender crypto.Address, op ledger.Operation) (list []Sentence, more int) {
	if op == nil {
		return []Sentence{compose("the transaction cannot be decoded")}, 0
	}
	list = d.operation(sender, op, 0, MaxSentences)
	if list == nil {
		list = []Sentence{compose("%: %", d.account(sender), plain(op.Kind()))}
	}
	shown := min(len(list), MaxSentences)
	return list[:shown], len(list) - shown
}

// Whole is like Operation, but has no limit. It returns nil for an operation
// that it cannot describe.
func (d Describer) Whole(sender crypto.Address, op ledger.Operation) []Sentence {
	return d.operation(sender, op, 0, ledger.MaxTxBytes)
}

// Range returns the sentences of Whole from index start up to, but not including, end. It looks up no names for the
// other legs. The range must not be reversed or negative, and can extend past the last sentence.
func (d Describer) Range(sender crypto.Address, op ledger.Operation, start, end int) []Sentence {
	list := d.operation(sender, op, start, end)
	return list[min(start, len(list)):min(end, len(list))]
}

// SentenceCount returns the number of sentences of Whole.
func SentenceCount(op ledger.Operation) int {
	return len(Describer{noNames{}}.operation(crypto.Address{}, op, 0, 0))
}

type noNames struct{}

func (noNames) Asset(crypto.Address) (AssetName, bool)     { return AssetName{}, false }
func (noNames) Account(crypto.Address) string              { return "" }
func (noNames) Hold(crypto.Address) (crypto.Address, bool) { return crypto.Address{}, false }

// operation returns one element per sentence. Elements outside the range [start, end) can be nil.
func (d Describer) operation(sender crypto.Address, op ledger.Operation, start, end int) (list []Sentence) {
	each := func(parts int, sentence func(i int) Sentence) {
		for i := range parts {
			if start <= len(list) && len(list) < end {
				list = append(list, sentence(i))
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
	case *ledger.TransferFrom:
		each(len(o.Legs), func(i int) Sentence { return d.delegatedLeg(sender, o.Legs[i]) })
	case *ledger.Propose:
		each(1, func(int) Sentence { return d.propose(sender, o.VotingPeriod, o.Delay) })
		each(len(o.Actions), func(i int) Sentence { return d.Action(o.Actions[i]) })
	case *ledger.ProposeRecovery:
		return []Sentence{d.propose(sender, o.VotingPeriod, o.Delay), d.Action(o.Action())}
	default:
		for _, describe := range []func(Part, ledger.Operation) Sentence{d.moneyOperation, d.assetOperation, d.accountOperation, d.allowanceOperation} {
			if s := describe(d.account(sender), op); s != nil {
				return []Sentence{s}
			}
		}
	}
	return list
}

func (d Describer) leg(l ledger.Leg) Sentence {
	return compose("% pays % to %", d.account(l.From), d.money(l.Amount, l.Asset), d.account(l.To)).referring(l.Reference)
}

func (d Describer) capture(c ledger.Capture) Sentence {
	return compose("% captures % of the hold %", d.account(c.By), d.captured(c.Amount, c.Hold), hold(c.Hold))
}

func (d Describer) newHold(h *ledger.Hold) Sentence {
	s := compose("% is reserved from % for % until %", d.money(h.Amount, h.Asset), d.account(h.From), d.account(h.To), when(h.Expiry))
	if !h.Arbiter.IsZero() {
		s = s.and(", with % as arbiter", d.account(h.Arbiter))
	}
	return s.referring(h.Reference)
}

func (d Describer) propose(sender crypto.Address, votingPeriod, delay uint64) Sentence {
	s := compose("% makes a proposal with a voting period of %", d.account(sender), plain(Duration(votingPeriod)))
	if delay > 0 {
		s = s.and(" and a veto period of % after it passes", plain(Duration(delay)))
	}
	return s.and(":")
}

// moneyOperation describes the operations that move, create or destroy amounts.
func (d Describer) moneyOperation(sender Part, op ledger.Operation) Sentence {
	switch o := op.(type) {
	case *ledger.Issue:
		return compose("% issues % to %", sender, d.money(o.Amount, o.Asset), d.account(o.To)).referring(o.Reference)
	case *ledger.Redeem:
		return compose("% redeems % held by %", sender, d.money(o.Amount, o.Asset), d.account(o.From)).referring(o.Reference)
	case *ledger.Clawback:
		return compose("% claws % back from % to %, reason %", sender, d.money(o.Amount, o.Asset),
			d.account(o.From), d.account(o.To), plain(o.Reason)).referring(o.Reference)
	case *ledger.CreateHold:
		return d.newHold((*ledger.Hold)(o))
	case *ledger.CaptureHold:
		return compose("% captures % of the hold %", sender, d.captured(o.Amount, o.Hold), hold(o.Hold)).referring(o.Reference)
	case *ledger.ReleaseHold:
		return compose("% releases the hold %", sender, hold(o.Hold))
	case *ledger.FreezeBalance:
		return compose("% requires % to keep at least %", sender, d.account(o.Account), d.money(o.Amount, o.Asset)).referring(o.Reference)
	}
	return nil
}

// assetOperation describes the operations on an asset and its holders.
func (d Describer) assetOperation(sender Part, op ledger.Operation) Sentence {
	switch o := op.(type) {
	case *ledger.CreateAsset:
		return append(compose("% creates the asset %, named %", sender, plain(o.Symbol), quote(o.Name)), terms(o.Decimals, o.Cap, o.Flags)...)
	case *ledger.CreateDeposit:
		return compose("% creates the deposit asset %, named %, for the member %, with the reserve asset %",
			sender, plain(o.Symbol), quote(o.Name), d.account(o.Member), d.asset(o.ReserveAsset))
	case *ledger.ChooseDeposit:
		return compose("% chooses to receive % for payments in any deposit asset with the same reserve asset", sender, d.asset(o.Asset))
	case *ledger.PauseAsset:
		return compose("% pauses %", sender, d.asset(o.Asset))
	case *ledger.ResumeAsset:
		return compose("% resumes %", sender, d.asset(o.Asset))
	case *ledger.RetireAsset:
		return compose("% permanently retires %", sender, d.asset(o.Asset))
	case *ledger.ChangeIssuer:
		return compose("% makes % the issuer of %", sender, d.account(o.To), d.asset(o.Asset))
	case *ledger.SetMetadata:
		return append(compose("% sets the description of % to ", sender, d.asset(o.Asset)), description(o.URI, o.Hash)...)
	case *ledger.ApproveHolder:
		return compose("% approves % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset))
	case *ledger.RevokeHolder:
		return compose("% revokes its approval of % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset))
	case *ledger.FreezeHolder:
		return compose("% freezes % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset)).referring(o.Reference)
	case *ledger.UnfreezeHolder:
		return compose("% unfreezes % as a holder of %", sender, d.account(o.Account), d.asset(o.Asset)).referring(o.Reference)
	}
	return nil
}

// accountOperation describes account operations, changes to a member's
// settings, and votes.
func (d Describer) accountOperation(sender Part, op ledger.Operation) Sentence {
	switch o := op.(type) {
	case *ledger.AdmitAccount:
		return compose("% admits the account %", sender, d.account(o.Account))
	case *ledger.FreezeAccount:
		return compose("% freezes the account %", sender, d.account(o.Account)).referring(o.Reference)
	case *ledger.UnfreezeAccount:
		return compose("% unfreezes the account %", sender, d.account(o.Account)).referring(o.Reference)
	case *ledger.CloseAccount:
		return compose("% permanently closes the account %", sender, d.account(o.Account))
	case *ledger.SetKeys:
		if len(o.Keys) == 0 {
			return compose("% makes its own key the only key of its account", sender)
		}
		return append(compose("% replaces its account's keys, with a threshold of %: ", sender, plain(o.Threshold)), keys(o.Keys)...)
	case *ledger.RotateValidatorKey:
		return compose("% gives its validator the new consensus key %", sender, hash(o.ConsensusKey))
	case *ledger.SetNodes:
		return append(compose("% sets its authorised nodes to: ", sender), nodes(o.NodeIDs)...)
	case *ledger.CastVote:
		return compose("% votes % on %", sender, plain(Choice(o.Choice)), proposal(o.Proposal))
	case *ledger.WithdrawProposal:
		return compose("% withdraws %", sender, proposal(o.Proposal))
	case *ledger.CancelRecovery:
		return compose("% cancels the pending recovery of its admin account, and keeps its current keys", sender)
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
		return append(compose("Admit % as a member, with the admin account %, ", quote(a.Name), d.account(a.Admin)),
			membership(ledger.Roles(a.Roles), a.Power, key, a.NodeIDs)...)
	case *ledger.SuspendMemberAction:
		return compose("Suspend the member %", d.account(a.Member))
	case *ledger.ReinstateMemberAction:
		return compose("Reinstate the member %", d.account(a.Member))
	case *ledger.RemoveMemberAction:
		return compose("Permanently remove the member %", d.account(a.Member))
	case *ledger.SetRolesAction:
		return compose("Give the member % the roles %", d.account(a.Member), plain(roleNames(ledger.Roles(a.Roles))))
	case *ledger.SetPowerAction:
		return compose("Set the voting power of % to %", d.account(a.Member), plain(whole(a.Power)))
	case *ledger.FreezeAccountAction:
		return compose("Freeze the account %", d.account(a.Account)).referring(a.Reference)
	case *ledger.UnfreezeAccountAction:
		return compose("Unfreeze the account %", d.account(a.Account)).referring(a.Reference)
	case *ledger.PauseAssetAction:
		return compose("Pause the asset %", d.asset(a.Asset))
	case *ledger.ResumeAssetAction:
		return compose("Resume the asset %", d.asset(a.Asset))
	case *ledger.RecoverAdminAction:
		s := compose("Recover the admin account of the member %: after %, "+
			"unless its current keys cancel the recovery, replace them with these keys, with a threshold of %: ",
			d.account(a.Member), plain(Duration(ledger.RecoveryDelay)), plain(a.Threshold))
		return append(s, keys(a.Keys)...)
	}
	return networkAction(action)
}

func networkAction(action ledger.Action) Sentence {
	switch a := action.(type) {
	case *ledger.SetParameterAction:
		return compose("Set the parameter % to %", plain(a.Name), plain(Setting(a.Name, a.Value)))
	case *ledger.SetThresholdAction:
		return compose("Require more than %/% of the active members for %", plain(a.Numerator), plain(a.Denominator), plain(a.Action))
	case *ledger.ScheduleUpgradeAction:
		return compose("Upgrade to protocol version % at %, release %", plain(a.Version), height(a.Height), quote(a.Name))
	case *ledger.CancelUpgradeAction:
		return compose("Cancel the upgrade to protocol version %", plain(a.Version))
	case *ledger.ResolutionAction:
		return append(compose("Resolve %", quote(a.Text)), document(a.Hash)...)
	}
	return compose("%", plain(action.ActionKind()))
}
