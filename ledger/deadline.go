package ledger

// DeadlineBetween reports whether body acts on a hold, proposal or allowance whose deadline lies after `from` and
// no later than `to`. Such a transaction is on time at the start of the interval, but late at its end. This check
// is proposer policy; block validity does not depend on it. The end of an allowance's period is a deadline too.
func DeadlineBetween(r Reader, body *Body, from, to UnixTime) (bool, error) {
	hold := func(h Hold, _ bool, err error) (bool, error) { return from < h.Expiry && h.Expiry <= to, err }
	proposal := func(p Proposal, _ bool, err error) (bool, error) { return from < p.Due && p.Due <= to, err }
	expiresOrRenews := func(a Allowance) bool { return a.Expiry <= to || a.Periodic() && a.Renews <= to }
	switch o := body.Op.(type) {
	case *CaptureHold:
		return hold(ReadHold(r, o.Hold))
	case *Settle:
		for i := range o.Captures {
			if late, err := hold(ReadHold(r, o.Captures[i].Hold)); late || err != nil {
				return late, err
			}
		}
	case *CastVote:
		return proposal(ReadProposal(r, ProposalID(o.Proposal)))
	case *WithdrawProposal:
		return proposal(ReadProposal(r, ProposalID(o.Proposal)))
	}
	uses := body.AllowanceUses()
	if use, ok, err := ReadDelegatedUse(r, body); err != nil {
		return false, err
	} else if ok {
		uses = append(uses, use)
	}
	for _, use := range uses {
		if a, ok, err := ReadAllowance(r, use.AllowanceID, from); ok && expiresOrRenews(a) || err != nil {
			return ok, err
		}
	}
	return false, nil
}
