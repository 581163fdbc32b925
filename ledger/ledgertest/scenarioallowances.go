package ledgertest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// allowance parses an operation that grants, revokes or uses an allowance. It returns nil for any other operation.
func (s *scenario) allowance(name, rest string, o map[string]string) ledger.Operation {
	switch name {
	case "grant":
		return s.grant(o)
	case "revoke":
		return &ledger.RevokeAllowance{Spender: s.address(o["0"]), Purpose: ledger.Purpose(o["1"]), Asset: s.assetOrNone(o["2"])}
	case "revokeAll":
		return &ledger.RevokeAllAllowances{}
	case "approve":
		return &ledger.Approve{Spender: s.address(o["0"]), Amount: s.amount(o["1"]), Asset: s.asset(o["2"])}
	case "transferFrom":
		return &ledger.TransferFrom{Legs: s.legs(rest)}
	case "issueFor":
		l := s.leg(rest)
		return &ledger.IssueFor{Owner: l.From, Asset: l.Asset, To: l.To, Amount: l.Amount, Reference: l.Reference}
	case "admitFor":
		return &ledger.AdmitFor{Owner: s.address(o["0"]), Account: s.address(o["1"])}
	}
	return nil
}

func (s *scenario) grant(o map[string]string) ledger.Operation {
	op := &ledger.GrantAllowance{
		Spender: s.address(o["0"]), Purpose: ledger.Purpose(o["1"]), Amount: s.amount(o["2"]), Asset: s.assetOrNone(o["3"]),
		Monthly: o["period"] == "month", AnyPayee: o["payees"] == "", Expiry: ledger.UnixTime(s.number(o, "expiry", 0)),
	}
	if !op.Monthly {
		op.Period = s.number(o, "period", 0)
	}
	if !op.AnyPayee {
		for _, name := range strings.Split(o["payees"], ",") {
			op.Payees = append(op.Payees, s.address(name))
		}
		slices.SortFunc(op.Payees, crypto.Address.Compare)
	}
	return op
}

func (s *scenario) assetOrNone(symbol string) crypto.Address {
	if symbol == "" {
		return crypto.Address{}
	}
	return s.asset(symbol)
}

// namedPayees formats the payees of an allowance in alphabetical order.
func (s *scenario) namedPayees(a ledger.Allowance) string {
	if a.AnyPayee {
		return "any"
	}
	var names []string
	for _, payee := range a.Payees {
		names = append(names, s.named(payee))
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}

func (s *scenario) showAllowances(b *strings.Builder) {
	var lines []string
	for _, stored := range allowancesOf(s.t, s.chain.State) {
		a, _ := stored.At(s.chain.Time)
		unit := "accounts"
		if !a.Asset.IsZero() {
			unit = s.named(a.Asset)
		}
		lines = append(lines, fmt.Sprintf("allowance %s>%s %s %s of %s %s payees=%s renews=%d expiry=%d\n",
			s.named(a.Owner), s.named(a.Spender), a.Purpose, a.Remaining(), a.Amount, unit, s.namedPayees(a), a.Renews, a.Expiry))
	}
	slices.Sort(lines) // the order of addresses is meaningless
	b.WriteString(strings.Join(lines, ""))
}
