//go:build long

package ledgertest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// delegators are the accounts that grant and use allowances. Each has a single key.
var delegators = []string{"alice", "issuer", "bank", "bob", "carol", "desk"}

// allowancePlay generates random operations that grant, use or affect allowances. It reads the chain's state, so that
// it can usually pick an existing allowance and an amount near its limit.
type allowancePlay struct {
	*Chain
	now    ledger.UnixTime // the time of the next block
	nonces map[string]ledger.Nonce
	past   []ledger.Allowance // all allowances seen so far, including those that have ended
}

// newAllowancePlay creates a generator on a random network. The chain's time starts 100 seconds before the end of a
// month, so that monthly allowances renew during the test.
func newAllowancePlay(rt *rapid.T, t *testing.T, protocol uint64) (*allowancePlay, *ledger.Genesis) {
	g := playGenesis(rt)
	if g.Protocol = protocol; len(g.Members) == 0 {
		addMembers(rt, g)
	}
	for i := 1; i < len(g.Assets); i++ {
		g.Assets[i].Flags |= freezable
	}
	p := &allowancePlay{Chain: NewChain(t, g), nonces: map[string]ledger.Nonce{}}
	year, month := pick(rt, "year", 2027, 2028, 2100, 2400), pick(rt, "month", time.February, time.March, time.January, time.July)
	p.Time = ledger.UnixTime(time.Date(year, month, 1, 0, 0, -100, 0, time.UTC).Unix())
	return p, g
}

func pick[T any](rt *rapid.T, label string, from ...T) T {
	return rapid.SampledFrom(from).Draw(rt, label)
}

// advance picks a random time for the next block, often within a second of an allowance's renewal or expiry.
func (p *allowancePlay) advance(rt *rapid.T, t *testing.T) {
	p.now = p.Time + pick[ledger.UnixTime](rt, "seconds", 1, 0, 1, 5, 1, 30, 60, 200, 1, day, 1, 45*day)
	for _, a := range allowancesOf(t, p.State) {
		if !slices.ContainsFunc(p.past, func(b ledger.Allowance) bool { return a.ID() == b.ID() }) {
			p.past = append(p.past, a)
		}
	}
	if a, ok := p.existing(rt); ok && oneIn(rt, 5, "at an edge") {
		edge := a.Renews
		if edge == 0 || oneIn(rt, 4, "the expiry") {
			edge = a.Expiry
		}
		p.now = max(p.Time, edge-pick[ledger.UnixTime](rt, "early", 0, 1))
	}
}

// existing picks a random allowance from the current state. Occasionally it picks an earlier allowance, which may have
// ended.
func (p *allowancePlay) existing(rt *rapid.T) (a ledger.Allowance, ok bool) {
	if len(p.past) > 0 && oneIn(rt, 6, "an earlier allowance") {
		return pick(rt, "earlier", p.past...), true
	}
	entries := p.State.Under("allowance/")
	if len(entries) == 0 {
		return a, false
	}
	a, err := ledger.DecodeAllowance(pick(rt, "allowance", entries...).Value)
	if err != nil {
		rt.Fatal(err)
	}
	return a.At(p.Time)
}

func nameOf(a crypto.Address) string {
	return cast[slices.IndexFunc(cast, func(name string) bool { return Address(name) == a })]
}

// next generates a random operation and its sender.
func (p *allowancePlay) next(rt *rapid.T) Sent {
	a, exists := p.existing(rt)
	what := pick(rt, "what", "use", "new", "use", "change", "use", "control", "use", "overreach", "use", "control", "change", "use")
	if !exists || what == "new" || !slices.Contains(delegators, nameOf(a.Spender)) {
		sender := pick(rt, "owner", "alice", "bob", "issuer", "bank", "alice", "bob", "carol", "desk")
		return Sent{sender, p.operation(rt, sender)}
	}
	switch what {
	case "use":
		return Sent{nameOf(a.Spender), p.use(rt, a)}
	case "change":
		return Sent{nameOf(a.Owner), p.change(rt, a)}
	case "overreach":
		return p.overreach(rt, a)
	}
	return p.control(rt, a)
}

// operation generates a random operation for the sender, usually an allowance grant. It ignores existing allowances.
func (p *allowancePlay) operation(rt *rapid.T, sender string) ledger.Operation {
	a := ledger.Allowance{Owner: Address(sender)}
	a.Spender, a.Amount = Address(pick(rt, "spender", "carol", "issuer", "bank")), ledger.NewAmount(10)
	if a.Spender == a.Owner || oneIn(rt, 8, "any spender") {
		a.Spender = Address(pick(rt, "spender", "bob", "alice", "desk", "dave"))
	}
	a.Purpose = pick(rt, "purpose", ledger.Purposes()...)
	if !oneIn(rt, 8, "any purpose") {
		a.Purpose = ledger.PurposePay
		if sender == "issuer" {
			a.Purpose = ledger.PurposeIssue
			if protocol, _ := ledger.ReadProtocol(p.State); protocol >= ledger.ProtocolDeposits && rapid.Bool().Draw(rt, "delegated") {
				a.Purpose = pick(rt, "work", ledger.PurposeFreeze, ledger.PurposeRedeem, ledger.PurposeUnfreeze, ledger.PurposeApprove)
			}
		} else if slices.Contains(members, sender) {
			a.Purpose = ledger.PurposeAdmit
		}
	}
	if a.Purpose != ledger.PurposeAdmit {
		a.Asset = p.Asset(pick(rt, "asset", "GOLD", "SHARE", "GOLD", "COIN"))
		if oneIn(rt, 16, "no asset") {
			a.Asset = Address("no asset")
		}
	}
	switch pick(rt, "first", "grant", "grant", "grant", "change", "grant", "use") {
	case "change":
		return p.change(rt, a)
	case "use":
		a.Owner, a.Spender = a.Spender, a.Owner
		return p.use(rt, a)
	}
	return p.grant(rt, a)
}

// grant generates a GrantAllowance operation that gives the allowance a random new amount, expiry and payee list. It
// often keeps the renewal period.
func (p *allowancePlay) grant(rt *rapid.T, a ledger.Allowance) *ledger.GrantAllowance {
	op := &ledger.GrantAllowance{Spender: a.Spender, Purpose: a.Purpose, Asset: a.Asset, Period: a.Period, Monthly: a.Monthly}
	op.Amount = ledger.NewAmount(pick[uint64](rt, "limit", 10, 100, 2, 30_000, 1))
	op.Expiry = p.now + pick[ledger.UnixTime](rt, "lifetime", 100*day, 400*day, 100*day, 300, 400*day, 90, 100*day)
	if oneIn(rt, 10, "an extreme expiry") {
		op.Expiry = p.now + pick[ledger.UnixTime](rt, "lifetime", 0, 3660*day+1, 1, 3660*day)
	}
	if !a.Periodic() || rapid.Bool().Draw(rt, "another period") {
		op.Period = pick[uint64](rt, "period", 0, 3600, 0, day, 0, 7*day)
		op.Monthly = op.Period == 0 && rapid.Bool().Draw(rt, "monthly")
		if op.Expiry < p.now+day && op.Period > 0 {
			op.Period = 60
		}
	}
	if op.AnyPayee = !oneIn(rt, 3, "payees"); !op.AnyPayee {
		op.Payees = []crypto.Address{p.payee(rt, a), p.payee(rt, a)}
		slices.SortFunc(op.Payees, crypto.Address.Compare)
		op.Payees = slices.Compact(op.Payees)
	}
	return op
}

// change generates a random operation in which the owner changes or revokes the allowance.
func (p *allowancePlay) change(rt *rapid.T, a ledger.Allowance) ledger.Operation {
	switch what := pick(rt, "change", "grant", "approve", "grant", "approve", "revoke", "grant", "revoke all"); {
	case what == "approve" && a.Purpose == ledger.PurposePay:
		return &ledger.Approve{Asset: a.Asset, Spender: a.Spender, Amount: ledger.NewAmount(pick[uint64](rt, "approved", 20, 0, 3))}
	case what == "revoke":
		return &ledger.RevokeAllowance{Spender: a.Spender, Purpose: a.Purpose, Asset: a.Asset}
	case what == "revoke all":
		return &ledger.RevokeAllAllowances{}
	}
	return p.grant(rt, a)
}

// payee picks a random recipient, usually one that is valid for the allowance.
func (p *allowancePlay) payee(rt *rapid.T, a ledger.Allowance) crypto.Address {
	switch {
	case len(a.Payees) > 0 && !oneIn(rt, 4, "another payee"):
		return pick(rt, "permitted", a.Payees...)
	case oneIn(rt, 20, "an asset as payee"):
		return p.Asset("GOLD")
	case a.Purpose == ledger.PurposeAdmit && !oneIn(rt, 4, "an existing account"):
		return Address(fmt.Sprint("customer ", oneOf(rt, 12, "customer")))
	case a.Purpose == ledger.PurposeAdmit:
		// Pick an existing account, whose sponsoring member may have been removed.
		return Address(pick(rt, "existing", "desk", "duo", "trio"))
	}
	return Address(pick(rt, "payee", "duo", "bob", "alice", "duo", "carol", "erin"))
}

// leg generates a transfer leg that spends from an allowance. The amount is often near the allowance's remaining amount
// or its limit.
func (p *allowancePlay) leg(rt *rapid.T, a ledger.Allowance) ledger.Leg {
	left, limit := a.Remaining().Uint256().Uint64(), a.Amount.Uint256().Uint64()
	amount := pick(rt, "amount", left/2+1, left, 1, left+1, left/3, limit)
	return ledger.Leg{From: a.Owner, To: p.payee(rt, a), Asset: a.Asset, Amount: ledger.NewAmount(max(amount, 1))}
}

// use generates an operation in which the spender uses allowance a. A TransferFrom may get extra legs that use the
// spender's other allowances.
func (p *allowancePlay) use(rt *rapid.T, a ledger.Allowance) ledger.Operation {
	l := p.leg(rt, a)
	switch a.Purpose {
	case ledger.PurposeIssue:
		return &ledger.IssueFor{Owner: a.Owner, Asset: a.Asset, To: l.To, Amount: l.Amount}
	case ledger.PurposeAdmit:
		return &ledger.AdmitFor{Owner: a.Owner, Account: l.To}
	case ledger.PurposeRedeem:
		return &ledger.Redeem{Asset: a.Asset, From: a.Spender, Amount: l.Amount} // only the spender signs
	case ledger.PurposeApprove:
		return pick[ledger.Operation](rt, "approval", &ledger.ApproveHolder{Asset: a.Asset, Account: l.To}, &ledger.RevokeHolder{Asset: a.Asset, Account: l.To})
	case ledger.PurposeFreeze, ledger.PurposeUnfreeze:
		return pick[ledger.Operation](rt, "freeze", &ledger.FreezeHolder{Asset: a.Asset, Account: l.To}, &ledger.UnfreezeHolder{Asset: a.Asset, Account: l.To},
			&ledger.FreezeBalance{Asset: a.Asset, Account: l.To, Amount: l.Amount}, &ledger.FreezeBalance{Asset: a.Asset, Account: l.To})
	}
	op := &ledger.TransferFrom{Legs: []ledger.Leg{l}}
	for range pick(rt, "more legs", 0, 1, 0, 2) {
		if other, ok := p.existing(rt); ok && other.Spender == a.Spender && other.Purpose == ledger.PurposePay {
			a = other
		}
		op.Legs = append(op.Legs, p.leg(rt, a))
	}
	return op
}

// overreach generates an attempt to misuse an allowance. The spender acts as the owner, delegates the allowance, or
// uses it for the wrong purpose or asset. Alternatively, another account tries to use it.
func (p *allowancePlay) overreach(rt *rapid.T, a ledger.Allowance) Sent {
	spender, other := nameOf(a.Spender), pick(rt, "accomplice", delegators...)
	switch pick(rt, "overreach", "delegate", "accomplice", "purpose", "asset", "as the owner") {
	case "delegate":
		a.Spender = Address(other)
		return Sent{spender, p.grant(rt, a)}
	case "accomplice":
		return Sent{other, p.use(rt, a)}
	case "purpose":
		a.Purpose = pick(rt, "purpose", ledger.Purposes()...)
		if a.Asset.IsZero() {
			a.Asset = p.Asset("GOLD")
		}
		return Sent{spender, p.use(rt, a)}
	case "asset":
		a.Asset = p.Asset(pick(rt, "asset", "GOLD", "SHARE", "COIN"))
		return Sent{spender, p.use(rt, a)}
	}
	if a.Purpose.Delegated() { // the spender of such an allowance always sends the owner's operation
		return Sent{spender, &ledger.PauseAsset{Asset: a.Asset}}
	}
	l := p.leg(rt, a)
	return Sent{spender, map[ledger.Purpose]ledger.Operation{
		ledger.PurposePay:   &ledger.Transfer{Legs: []ledger.Leg{l}},
		ledger.PurposeIssue: &ledger.Issue{Asset: l.Asset, To: l.To, Amount: l.Amount},
		ledger.PurposeAdmit: &ledger.AdmitAccount{Account: l.To},
	}[a.Purpose]}
}

// control generates an operation that can affect whether an allowance is usable, such as an account freeze, an asset
// pause or a key change.
func (p *allowancePlay) control(rt *rapid.T, a ledger.Allowance) Sent {
	party := pick(rt, "party", a.Owner, a.Spender)
	switch pick(rt, "control", "issuer", "issuer", "registrar", "issuer", "keys") {
	case "keys":
		return Sent{nameOf(party), drawSingleKey(rt, nameOf(party))}
	case "registrar":
		return Sent{pick(rt, "registrar", "bank", "bank", "desk"), pick[ledger.Operation](rt, "of a registrar",
			&ledger.FreezeAccount{Account: party}, &ledger.UnfreezeAccount{Account: party}, &ledger.CloseAccount{Account: party})}
	}
	if value, _ := p.State.Get(ledger.KeyAsset(a.Asset)); value == nil {
		a.Asset = p.Asset("SHARE")
	}
	issuer := assetAt(rt, p.State, a.Asset).Issuer
	successor := Address("alice")
	if issuer == successor {
		successor = Address("issuer")
	}
	return Sent{nameOf(issuer), pick[ledger.Operation](rt, "of an issuer",
		&ledger.FreezeHolder{Asset: a.Asset, Account: a.Owner}, &ledger.FreezeHolder{Asset: a.Asset, Account: a.Spender},
		&ledger.ChangeIssuer{Asset: a.Asset, To: successor},
		&ledger.PauseAsset{Asset: a.Asset}, &ledger.UnfreezeHolder{Asset: a.Asset, Account: party}, &ledger.ResumeAsset{Asset: a.Asset},
		&ledger.FreezeBalance{Asset: a.Asset, Account: party, Amount: ledger.NewAmount(998)}, &ledger.RetireAsset{Asset: a.Asset})}
}

func assetAt(rt *rapid.T, s *State, address crypto.Address) ledger.Asset {
	value, _ := s.Get(ledger.KeyAsset(address))
	asset, err := ledger.DecodeAsset(value)
	if err != nil {
		rt.Fatal(err)
	}
	return asset
}

// sign signs an operation with the sender's current key. Only ChangeIssuer gets a second signature, from the new
// issuer. Approve and single-leg TransferFrom operations are sometimes encoded as Ethereum transactions.
func (p *allowancePlay) sign(rt *rapid.T, t *testing.T, s Sent) (Request, *ledger.Tx) {
	r := Request{Envelope: ledger.EnvelopeNative, Body: ledger.Body{Sender: Address(s.By), Nonce: p.nonces[s.By], Op: s.Op}}
	p.nonces[s.By]++
	keys := []*crypto.PrivateKey{currentKey(t, p.Chain, s.By)}
	callable := s.Op.Kind() == ledger.KindApprove
	switch op := s.Op.(type) {
	case *ledger.ChangeIssuer:
		keys, r.Body.ValidUntil = append(keys, currentKey(t, p.Chain, nameOf(op.To))), p.now
	case *ledger.TransferFrom:
		callable = len(op.Legs) == 1
	}
	var tx *ledger.Tx
	var code ledger.Code
	if callable && rapid.Bool().Draw(rt, "from a wallet") {
		r.Envelope, keys[0] = pick(rt, "envelope", ledger.EnvelopeLegacy, ledger.EnvelopeDynamicFee), Key(s.By)
		tx, code = ledger.Decode(p.Net, ethereumBody(p.Net, r.Envelope, keys[0], &r.Body))
	} else {
		tx, code = ledger.Sign(p.Net, r.Body, pick(rt, "scheme", ledger.SchemeBodyHash, ledger.SchemeTypedData), keys...)
	}
	if code != ledger.Applied {
		rt.Fatalf("%s: %+v", code, s.Op)
	}
	for _, k := range keys {
		r.Signers = append(r.Signers, k.Address())
	}
	slices.SortFunc(r.Signers, crypto.Address.Compare)
	return r, tx
}
