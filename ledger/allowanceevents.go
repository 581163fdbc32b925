package ledger

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

// AllowanceEnd is the reason why an allowance ended. An allowanceEnded event carries it in Event.Symbol.
type AllowanceEnd string

// Reasons for the end of an allowance.
const (
	AllowanceRevoked   AllowanceEnd = "revoked"   // by the owner; an Approve of 0 reports this even if there was no allowance
	AllowanceExpired   AllowanceEnd = "expired"   // automatically
	AllowanceExhausted AllowanceEnd = "exhausted" // nothing remains, and the allowance does not renew
	AllowanceRecovered AllowanceEnd = "recovered" // the members replaced the owner's keys
)

// anyPayee is the text of an event's payees if the allowance permits any payee.
const anyPayee = "any"

// Event fields that describe allowances.
var (
	fieldOwner        = addressField("owner", func(e *Event) *crypto.Address { return &e.From })
	fieldSpender      = addressField("spender", func(e *Event) *crypto.Address { return &e.To })
	fieldPurpose      = textField("purpose", func(e *Event) *string { return &e.Name }, oneOf(Purposes()...))
	fieldPeriod       = numberField("period", MaxAllowancePeriod, func(e *Event) *uint32 { return &e.Flags })
	fieldMonthly      = numberField("monthly", 1, func(e *Event) *uint8 { return &e.Decimals })
	fieldPayees       = textField("payees", func(e *Event) *string { return &e.Keys }, func(s string) bool { _, ok := parsePayees(s); return ok })
	fieldSpent        = amountField("spent", func(e *Event) *Amount { return &e.Spent })
	fieldRemaining    = amountField("remaining", func(e *Event) *Amount { return &e.Remaining })
	fieldAllowanceEnd = textField("cause", func(e *Event) *string { return &e.Symbol },
		oneOf(AllowanceRevoked, AllowanceExpired, AllowanceExhausted, AllowanceRecovered))
)

// oneOf returns a function that accepts only the given strings.
func oneOf[T ~string](valid ...T) func(string) bool {
	return func(s string) bool { return slices.Contains(valid, T(s)) }
}

// payeesText formats payees for an event as comma-separated addresses in 0x-prefixed lowercase hex.
func payeesText(payees []crypto.Address) string {
	if len(payees) == 0 {
		return anyPayee
	}
	parts := mapped(payees, func(a crypto.Address) string { return "0x" + hex.EncodeToString(a[:]) })
	return strings.Join(parts, ",")
}

// parsePayees is the inverse of payeesText.
func parsePayees(text string) (payees []crypto.Address, ok bool) {
	if text == anyPayee {
		return nil, true
	}
	for _, part := range strings.SplitN(text, ",", MaxPayees) {
		payee, err := crypto.ParseAddress(part)
		if err != nil {
			return nil, false
		}
		payees = append(payees, payee)
	}
	return payees, strictlyAscending(payees) && payeesText(payees) == text
}

func allowanceEvent(kind EventType, id AllowanceID) Event {
	return Event{Type: kind, From: id.Owner, To: id.Spender, Name: string(id.Purpose), Asset: id.Asset}
}

// allowanceGranted returns the event that fully describes a new or changed allowance.
func allowanceGranted(a *Allowance) Event {
	e := allowanceEvent(EventAllowanceGranted, a.ID())
	e.Amount = a.Amount
	e.Flags = uint32(a.Period)
	e.Keys = payeesText(a.Payees)
	e.Until = a.Expiry
	e.Spent = a.Spent
	e.Remaining = a.Remaining()
	e.Number = uint64(a.Renews)
	if a.Monthly {
		e.Decimals = 1
	}
	return e
}

func allowanceUsed(a *Allowance, amount Amount) Event {
	e := allowanceEvent(EventAllowanceUsed, a.ID())
	e.Amount = amount
	e.Spent = a.Spent
	e.Remaining = a.Remaining()
	e.Number = uint64(a.Renews)
	return e
}

func allowanceEnded(id AllowanceID, end AllowanceEnd) Event {
	e := allowanceEvent(EventAllowanceEnded, id)
	e.Symbol = string(end)
	return e
}

// AllowanceID returns the ID of the allowance that an allowanceGranted, allowanceUsed or allowanceEnded event
// concerns.
func (e *Event) AllowanceID() AllowanceID { return AllowanceID{e.From, e.To, Purpose(e.Name), e.Asset} }

// Allowance returns the record that an allowanceGranted event describes.
func (e *Event) Allowance() Allowance {
	payees, _ := parsePayees(e.Keys) // ParseEvent has validated the text
	return Allowance{
		Owner: e.From, Spent: e.Spent, Renews: UnixTime(e.Number),
		AllowanceTerms: AllowanceTerms{
			Spender: e.To, Purpose: Purpose(e.Name), Asset: e.Asset, Amount: e.Amount, Period: uint64(e.Flags),
			Monthly: e.Decimals == 1, AnyPayee: e.Keys == anyPayee, Payees: payees, Expiry: e.Until,
		},
	}
}
