package payrun

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// maxProbe is the number of payees that one simulation checks.
const maxProbe = 1024

// Total is the sum of some rows in one asset.
type Total struct {
	Asset  payfile.Asset
	Rows   int
	Amount ledger.Amount
	// Overflow reports that the sum exceeds the largest amount.
	Overflow bool
}

// Text formats the total, such as "1,200.00 USD".
func (t Total) Text() string {
	if t.Overflow {
		return "more than the maximum amount of " + t.Asset.Symbol
	}
	return describe.WithSymbol(describe.Decimal(t.Amount, t.Asset.Decimals), t.Asset.Symbol)
}

func (t Total) exceeds(limit ledger.Amount) bool { return t.Overflow || limit.Cmp(t.Amount) < 0 }

// Totals sums the rows with the given indexes by asset, in order of first appearance.
func (p Plan) Totals(rows []int) (totals []Total) {
	index := map[crypto.Address]int{}
	for _, row := range rows {
		r := &p.Rows[row]
		at, known := index[r.Asset.Address]
		if !known {
			at, index[r.Asset.Address] = len(totals), len(totals)
			totals = append(totals, Total{Asset: r.Asset})
		}
		t := &totals[at]
		sum, ok := t.Amount.Add(r.Amount)
		t.Rows = t.Rows + 1
		t.Amount = sum
		t.Overflow = t.Overflow || !ok
	}
	return totals
}

// Check is the result of CheckRows.
type Check struct {
	// BadRows maps the index of each row that the ledger would reject to the cause.
	BadRows map[int]string
	// Problems concern all rows of an asset, such as an insufficient balance.
	Problems []string
	// NewAccounts is the number of payees that have no account, on a network where a payment creates one.
	NewAccounts int
	// InactivePayees can be paid, but cannot spend. They are in the order of the rows.
	InactivePayees []wire.InactivePayee
}

// OK reports whether the ledger would accept every row.
func (c Check) OK() bool { return len(c.BadRows) == 0 && len(c.Problems) == 0 }

// CheckRows predicts whether the ledger would accept the rows with the given indexes. It simulates a payment of
// one unit to each payee, and compares each asset's total with the payer's balance and the spender's allowance.
func CheckRows(ctx context.Context, node Node, plan Plan, rows []int, progress func(string)) (Check, error) {
	c := &checker{node: node, Plan: plan, progress: progress, rejected: map[ledger.Leg]string{}, created: map[crypto.Address]bool{}}
	c.inactive = map[crypto.Address]wire.InactivePayee{}
	probe := func(row int) ledger.Leg {
		return ledger.Leg{From: plan.Payer, To: plan.Rows[row].To, Asset: plan.Rows[row].Asset.Address, Amount: ledger.NewAmount(1)}
	}
	probes, listed := map[crypto.Address][]ledger.Leg{}, map[ledger.Leg]bool{}
	for _, row := range rows {
		if leg := probe(row); !listed[leg] {
			probes[leg.Asset], listed[leg] = append(probes[leg.Asset], leg), true
		}
	}
	for _, total := range plan.Totals(rows) {
		if err := c.checkAsset(ctx, total, probes[total.Asset.Address]); err != nil {
			return Check{}, err
		}
	}
	check := Check{BadRows: map[int]string{}, Problems: c.problems, NewAccounts: len(c.created)}
	for _, row := range rows {
		if cause, bad := c.rejected[probe(row)]; bad {
			check.BadRows[row] = cause
		}
		if payee, found := c.inactive[plan.Rows[row].To]; found {
			check.InactivePayees = append(check.InactivePayees, payee)
			delete(c.inactive, payee.Account)
		}
	}
	return check, nil
}

// checker is the state of one call of CheckRows.
type checker struct {
	Plan
	node     Node
	progress func(string)
	nonce    ledger.Nonce // an unspent nonce for simulations; 0 until it is needed

	rejected map[ledger.Leg]string
	created  map[crypto.Address]bool
	problems []string
	inactive map[crypto.Address]wire.InactivePayee
}

// checkAsset checks the rows of one asset. probes has one leg for each of their payees.
func (c *checker) checkAsset(ctx context.Context, total Total, probes []ledger.Leg) error {
	if !c.Spender.IsZero() {
		if usable, err := c.checkAllowance(ctx, total); !usable {
			return err
		}
	}
	if err := c.checkPayees(ctx, total.Asset, probes); err != nil {
		return err
	}
	err := c.checkFunds(ctx, total)
	if !c.Spender.IsZero() && client.IsNotPermitted(err) {
		return nil // see Review.SpenderOnly
	}
	return err
}

// checkAllowance compares a total with the remaining amount of the spender's allowance. usable is false if nothing
// remains, so that every simulation would fail.
func (c *checker) checkAllowance(ctx context.Context, total Total) (usable bool, err error) {
	a, err := c.node.Allowance(ctx, ledger.AllowanceID{Owner: c.Payer, Spender: c.Spender, Purpose: ledger.PurposePay, Asset: total.Asset.Address})
	if e, is := errors.AsType[*client.Error](err); is && e.Name == client.NameNotFound {
		c.problems = append(c.problems, fmt.Sprintf("%s has no allowance to pay %s from %s", c.Spender, total.Asset.Symbol, c.Payer))
		return false, nil
	} else if err != nil {
		return false, err
	}
	if total.exceeds(a.Remaining) {
		problem := fmt.Sprintf("the rows add up to %s, but only %s remains of the allowance",
			total.Text(), Total{Asset: total.Asset, Amount: a.Remaining}.Text())
		if a.Renews != nil && *a.Renews < a.Expiry {
			problem += " until it renews at " + describe.UTC(*a.Renews)
		}
		c.problems = append(c.problems, problem)
	}
	return !a.Remaining.IsZero(), nil
}

// checkPayees simulates the legs in groups. A rejection names only the first bad leg, so the group is halved
// until that leg is alone, and doubled again after each success.
func (c *checker) checkPayees(ctx context.Context, asset payfile.Asset, legs []ledger.Leg) error {
	for size := maxProbe; len(legs) > 0; {
		c.progress(fmt.Sprintf("Checking the payees of %s; %d remaining.", asset.Symbol, len(legs)))
		size = min(size, len(legs))
		code, reason, err := c.simulate(ctx, legs[:size])
		byPayeesBank := false
		switch {
		case err != nil || size > 1 || asset.Reserve.IsZero():
		case code == ledger.CodeSourceFrozen:
			byPayeesBank, reason, err = c.frozenByPayeesBank(ctx, asset.Address)
		case code == ledger.CodeRecipientNotApproved: // the payer's bank must not approve another bank's customer
			reason = "the recipient may need to choose its bank (`tally account choose-deposit`); otherwise, its own bank must approve it"
		}
		switch {
		case err != nil:
			return err
		case code == ledger.Applied:
			legs, size = legs[size:], min(2*size, maxProbe)
		case size > 1 && code != ledger.CodeGrowthLimit: // smaller groups could each fit, although the run does not
			size /= 2
		case concernsPayee(code) || byPayeesBank:
			c.rejected[legs[0]] = fmt.Sprintf("%s cannot receive %s: %s", legs[0].To, asset.Symbol, reason)
			legs = legs[1:]
		case code == ledger.CodeInsufficientBalance || code == ledger.CodeBalanceFrozen:
			legs = legs[1:] // the ledger checked the payee first, and checkFunds reports the balance
		default:
			c.problems = append(c.problems, fmt.Sprintf("%s cannot pay %s: %s", c.Payer, asset.Symbol, code.Info().Meaning))
			return nil
		}
	}
	return nil
}

// frozenByPayeesBank reports whether the code sourceFrozen can concern only one row, and gives that row's reason. In a
// deposit asset, the ledger returns the code for a freeze by either bank.
func (c *checker) frozenByPayeesBank(ctx context.Context, asset crypto.Address) (possible bool, reason string, err error) {
	holder, err := c.node.Holder(ctx, asset, c.Payer)
	if client.IsNotPermitted(err) { // see Review.SpenderOnly
		return true, "the payer's bank or the recipient's bank has frozen the payer", nil
	}
	return err == nil && !holder.Frozen, "the recipient's bank has frozen the payer", err
}

func concernsPayee(code ledger.Code) bool {
	switch code {
	case ledger.CodeRecipientIsAsset, ledger.CodeRecipientNotAdmitted, ledger.CodeRecipientInactive, ledger.CodeRecipientNotApproved,
		ledger.CodeRecipientFrozen, ledger.CodeKeylessRecipient, ledger.CodeNewAccountLimit, ledger.CodeInvalidField, ledger.CodePayeeNotPermitted,
		ledger.CodeBankCannotReceive:
		return true
	}
	return false
}

// simulate returns the result code of a transfer, and the node's reason without the leg's index. For a bound API
// key, the reason is more accurate than the code. It uses a nonce near the top of the window, which other senders of
// the account reach last.
func (c *checker) simulate(ctx context.Context, legs []ledger.Leg) (ledger.Code, string, error) {
	for range maxAttempts {
		if c.nonce == 0 {
			next, err := c.node.NextNonce(ctx, c.Sender())
			if err != nil {
				return 0, "", err
			}
			c.nonce = next + ledger.WindowAbove - 1
		}
		s, err := c.node.Simulate(ctx, ledger.Body{Sender: c.Sender(), Nonce: c.nonce, Op: c.operation(legs)})
		if err != nil {
			return 0, "", err
		}
		for _, payee := range s.InactivePayees {
			c.inactive[payee.Account] = payee
		}
		for _, e := range s.Events {
			if e.Type == ledger.EventAccountCreated {
				c.created[e.Account] = true
			}
		}
		if code := ledger.Code(s.Code); code != ledger.CodeNonceSpent && code != ledger.CodeNonceTooLow && code != ledger.CodeNonceTooHigh {
			reason, _, _ := strings.Cut(s.Message, " (legs[")
			return code, reason, nil
		}
		c.nonce = 0
	}
	return 0, "", &client.Error{Name: client.NameUnreachable, Hint: "try again, or use a single node",
		Message: "the account's next nonce keeps changing, so the rows cannot be checked"}
}

// checkFunds compares a total with the part of the payer's balance that is neither held nor frozen.
func (c *checker) checkFunds(ctx context.Context, total Total) error {
	balance, err := c.node.Balance(ctx, c.Payer, total.Asset.Address, nil)
	if err != nil {
		return err
	}
	holder, err := c.node.Holder(ctx, total.Asset.Address, c.Payer)
	if err != nil {
		return err
	}
	left, _ := balance.Available.Sub(holder.FrozenAmount) // zero if more is frozen than is available
	spendable := Total{Asset: total.Asset, Amount: left}
	if total.exceeds(spendable.Amount) {
		c.problems = append(c.problems, fmt.Sprintf("the rows add up to %s, but the payer can spend only %s", total.Text(), spendable.Text()))
	}
	return nil
}
