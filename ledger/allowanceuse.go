package ledger

import "github.com/tallystick/tallystick/crypto"

// TransferFrom is a Transfer that its payers do not sign. Each leg uses the PurposePay allowance that its From
// account granted to the sender.
type TransferFrom struct {
	Legs []Leg `json:"legs"` // 1..MaxLegs, applied in order, each seeing the earlier ones
}

func (o *TransferFrom) fields(v *visitor) {
	items(v, "legs", legType, &o.Legs)
	v.refuseField(len(o.Legs) == 0, CodeInvalidField, "legs", "must not be empty")
	v.limit("legs", len(o.Legs), MaxLegs, "items")
}

// IssueFor is an Issue under the PurposeIssue allowance that the asset's issuer (Owner) granted to the sender.
type IssueFor struct {
	Owner     crypto.Address `json:"owner"`
	Asset     crypto.Address `json:"asset"`
	To        crypto.Address `json:"to"`
	Amount    Amount         `json:"amount"`
	Reference string         `json:"reference,omitempty"`
}

func (o *IssueFor) fields(v *visitor) {
	v.address("owner", &o.Owner)
	v.address("asset", &o.Asset)
	v.address("to", &o.To)
	v.amount("amount", &o.Amount)
	v.reference(&o.Reference)
}

// AdmitFor is an AdmitAccount under the PurposeAdmit allowance that a member's admin account (Owner) granted to
// the sender. It only creates new accounts, and cannot adopt an existing one.
type AdmitFor struct {
	Owner   crypto.Address `json:"owner"`
	Account crypto.Address `json:"account"`
}

func (o *AdmitFor) fields(v *visitor) {
	v.address("owner", &o.Owner)
	v.address("account", &o.Account)
}

// AllowanceUse is one use of an allowance by a transaction.
type AllowanceUse struct {
	AllowanceID
	Payee  crypto.Address // the account that is paid, issued to or otherwise affected
	Amount Amount         // 1 if the purpose counts operations
}

// AllowanceUses lists the uses of allowances in execution order. It returns nil for an operation that names none;
// see ReadDelegatedUse.
func (b *Body) AllowanceUses() (uses []AllowanceUse) {
	switch o := b.Op.(type) {
	case *TransferFrom:
		uses = make([]AllowanceUse, len(o.Legs))
		for i, l := range o.Legs {
			uses[i] = AllowanceUse{AllowanceID{l.From, b.Sender, PurposePay, l.Asset}, l.To, l.Amount}
		}
	case *IssueFor:
		uses = []AllowanceUse{{AllowanceID{o.Owner, b.Sender, PurposeIssue, o.Asset}, o.To, o.Amount}}
	case *AdmitFor:
		uses = []AllowanceUse{{AllowanceID{Owner: o.Owner, Spender: b.Sender, Purpose: PurposeAdmit}, o.Account, NewAmount(1)}}
	}
	return uses
}

func (o *TransferFrom) legs() int { return len(o.Legs) }

func (o *TransferFrom) recipients() []crypto.Address { return (*Transfer)(o).recipients() }
func (o *IssueFor) recipients() []crypto.Address     { return []crypto.Address{o.To} }
func (o *AdmitFor) recipients() []crypto.Address     { return []crypto.Address{o.Account} }

func (o *TransferFrom) steps(sender crypto.Address) []step { return (*Transfer)(o).steps(sender) }

func (o *IssueFor) steps(crypto.Address) []step {
	return []step{{from: o.Owner, to: o.To, asset: o.Asset}}
}

func (o *TransferFrom) apply(s *state, b *Body) Code {
	return s.underAllowances(b, func(i int) Code {
		l := &o.Legs[i]
		if code := l.apply(s); code != Applied {
			return code
		}
		return s.keepsCommitment(l.From, l.Asset)
	})
}

func (o *IssueFor) apply(s *state, b *Body) Code {
	return s.underAllowances(b, func(int) Code {
		issue := Issue{Asset: o.Asset, To: o.To, Amount: o.Amount, Reference: o.Reference}
		if code := s.paying(o.Owner); code != Applied {
			return code
		}
		return issue.apply(s, &Body{Sender: o.Owner})
	})
}

func (o *AdmitFor) apply(s *state, b *Body) Code {
	return s.underAllowances(b, func(int) Code {
		if s.account(o.Account).present {
			if code := s.registrar(o.Owner); code != Applied {
				return code
			}
			return CodeAccountExists
		}
		return (&AdmitAccount{o.Account}).apply(s, &Body{Sender: o.Owner})
	})
}

// underAllowances charges each of the body's uses to its allowance, and then calls act with the use's index to
// do what the owner would have done. The allowance is checked first, so a result code tells a sender without an
// allowance nothing about the owner. Exhausted allowances end after the last use, so that legs that add up to
// too much are refused with CodeExceedsAllowance.
func (s *state) underAllowances(b *Body, act func(i int) Code) Code {
	uses := b.AllowanceUses()
	for i := range uses {
		code := s.charge(&uses[i])
		if code == Applied {
			code = act(i)
		}
		if code != Applied {
			s.failedStep = i
			return code
		}
	}
	for i := range uses {
		s.endIfExhausted(uses[i].AllowanceID)
	}
	return Applied
}

// charge checks, in order, that the allowance exists, permits the payee and covers the amount, and that the
// asset's issuer has not frozen the spender. It then records the use.
func (s *state) charge(use *AllowanceUse) Code {
	a, ok := s.allowance(use.AllowanceID)
	switch {
	case !ok:
		return CodeUnknownAllowance
	case !a.Permits(use.Payee):
		return CodePayeeNotPermitted
	case a.Remaining().Cmp(use.Amount) < 0:
		return CodeExceedsAllowance
	case a.Purpose != PurposeAdmit && s.holder(a.Asset, a.Spender).value.Frozen:
		return CodeSpenderFrozen
	}
	a.Spent, _ = a.Spent.Add(use.Amount) // the sum is at most a.Amount
	s.allowanceTable.edit(s.allowanceTable.get(s, use.AllowanceID)).Allowance = a
	s.emit(allowanceUsed(&a, use.Amount))
	return Applied
}
