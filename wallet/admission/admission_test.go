package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

var admin, otherMember = crypto.Address{0xa}, crypto.Address{0xb}

func address(n int) crypto.Address { return crypto.Address{18: byte(n >> 8), 19: byte(n)} }

// statuses formats each row as LINE:STATUS.
func statuses(l *List) string {
	var words []string
	for _, r := range l.Rows {
		words = append(words, fmt.Sprintf("%d:%s", r.Line, r.Status))
	}
	return strings.Join(words, " ")
}

func TestParseReadsAccountListsAndMarksInvalidRows(t *testing.T) {
	fill := strings.NewReplacer("ONE", address(1).String(), "TWO", address(2).String(), "ZERO", address(0).String())
	utf16 := "\xff\xfe" + strings.Join(strings.Split(fill.Replace("ONE\r\nTWO\r\n"), ""), "\x00") + "\x00"
	for name, test := range map[string]struct{ file, want string }{
		"a plain list":             {"\nONE\n\nTWO", "2:ready 4:ready"},
		"a plain list in UTF-16":   {utf16, "1:ready 2:ready"},
		"a mistyped first address": {"0x123\nONE\nTWO,Bob\n", "1:invalid 2:ready 3:invalid"},
		"an address book":          {"Name;Address;IBAN\nMüller;ONE;DE1\nMüller;ONE;DE2\nBob;TWO;\n", "2:ready 3:skipped 4:ready"},
		"every bad row":            {"account,name\n,Ann\nZERO,Bob\nCarl,ONE\nONE,a,b\nTWO,Dan\n", "2:invalid 3:invalid 4:invalid 5:invalid 6:ready"},
		"columns without a header": {"ONE,Ann\n", "the file has no header row"},
		"a list of holders":        {"HolderAddress,Balance\nONE,5\n", "2:ready"},
		"a postal address":         {"Name,Address,Wallet\nAnn,1 Mill Road,ONE\n", "2:ready"},
		"an unknown header":        {"Owner,Balance\nONE,5\n", `the header on line 1 has no column "address" (found "Owner", "Balance")`},
		"a second address":         {"address,New\nONE,ONE\nONE,TWO\n", "2:ready 3:invalid"},
		"only a header":            {"address\n", "the file lists no accounts"},
		"a workbook":               {"PK\x03\x04", "this is a workbook"},
	} {
		l, err := Parse([]byte(fill.Replace(test.file)), csvfile.Mapping{Flag: "--column"})
		if err != nil && !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%s: %v", name, err)
		} else if err == nil && statuses(l) != test.want {
			t.Errorf("%s: %s, want %s", name, statuses(l), test.want)
		}
	}
}

// fakeNode has fixed accounts, and answers Pay with the pay function.
type fakeNode struct {
	Node
	catchingUp bool
	accounts   map[crypto.Address]*wire.AccountInfo
	pay        func(account crypto.Address) error
}

func (n *fakeNode) Status(context.Context) (*wire.Status, error) {
	return &wire.Status{CatchingUp: n.catchingUp}, nil
}

func (n *fakeNode) AccountInfo(_ context.Context, a crypto.Address, _ *ledger.Height) (*wire.AccountInfo, error) {
	if a != admin && n.accounts[a] == nil {
		return nil, errOffline
	}
	return cmp.Or(n.accounts[a], &wire.AccountInfo{}), nil
}

func (n *fakeNode) Simulate(context.Context, ledger.Body) (*wire.Simulation, error) {
	return &wire.Simulation{Code: uint32(ledger.CodeAccountExists)}, nil
}

func (n *fakeNode) Pay(_ context.Context, _ crypto.Address, op ledger.Operation, _ client.PayOptions, _ ...client.Signer) (*wire.Receipt, error) {
	return &wire.Receipt{}, n.pay(op.(*ledger.AdmitAccount).Account)
}

var errOffline = &client.Error{Name: client.NameUnreachable, Message: "offline", Outcome: wire.OutcomeUnknown}

func listOf(count int) *List {
	l := &List{}
	for line := 1; line <= count; line++ {
		l.Rows = append(l.Rows, &Row{Line: line, Account: new(address(line)), Status: Ready})
	}
	return l
}

func ignoreProgress(int, int) {}

func TestCheckRejectsAccountsWhoseStateItCannotConfirm(t *testing.T) {
	node := &fakeNode{accounts: map[crypto.Address]*wire.AccountInfo{address(1): {Status: "active"}}}
	r, l := Registrar{Node: node, Sender: admin, Timeout: time.Hour}, listOf(1)
	if err := r.Check(t.Context(), l, ignoreProgress); err != nil || statuses(l) != "1:invalid" {
		t.Errorf("an account without a sponsor: %s, %v", statuses(l), err)
	}
	if err := r.Check(t.Context(), listOf(2), ignoreProgress); !errors.Is(err, errOffline) {
		t.Errorf("an account that cannot be read: %v", err)
	}
	node.catchingUp = true
	if err := r.Check(t.Context(), listOf(1), ignoreProgress); err == nil {
		t.Error("a node that is catching up was trusted")
	}
}

// Registrar.Check finds that an account is missing, but someone else creates it before Registrar.Admit runs. That can be
// another member, or a pending transaction from an interrupted run.
func TestAdmitContinuesIfAnAccountWasCreatedConcurrently(t *testing.T) {
	node := &fakeNode{accounts: map[crypto.Address]*wire.AccountInfo{
		address(1): {Status: "active", Member: &admin}, address(2): {Status: "active", Member: &otherMember},
	}}
	node.pay = func(account crypto.Address) error {
		if node.accounts[account] != nil {
			return client.Rejected(ledger.CodeAccountExists)
		}
		return nil
	}
	l, processed := listOf(3), 0
	err := Registrar{Node: node, Sender: admin, Timeout: time.Hour}.Admit(t.Context(), l, client.PayOptions{}, nil, func(done, _ int) { processed = done })
	if err != nil || statuses(l) != "1:skipped 2:failed 3:admitted" || processed != 3 {
		t.Errorf("%s, %d processed, %v", statuses(l), processed, err)
	}
}

func TestAdmittingAccountsStopsIfTheNodeIsUnreachable(t *testing.T) {
	node, l := &fakeNode{pay: func(crypto.Address) error { return errOffline }}, listOf(3*maxAdmissions)
	err := Registrar{Node: node, Sender: admin, Timeout: time.Hour}.Admit(t.Context(), l, client.PayOptions{}, nil, ignoreProgress)
	unknown, unsent := len(l.With(Unknown)), len(l.With(Unsent))
	if !errors.Is(err, errOffline) || unknown == 0 || unknown > maxAdmissions || unknown+unsent != len(l.Rows) {
		t.Errorf("%d unknown, %d not sent, %v", unknown, unsent, err)
	}
}

func TestRowsAreMarkedUnsentIfPayFailsBeforeCreatingATransaction(t *testing.T) {
	interrupted := &client.Error{Name: client.NameTimeout, Outcome: wire.OutcomeFailed}
	node, l := &fakeNode{pay: func(crypto.Address) error { return interrupted }}, listOf(2)
	err := Registrar{Node: node, Sender: admin, Timeout: time.Hour}.Admit(t.Context(), l, client.PayOptions{}, nil, ignoreProgress)
	if !errors.Is(err, interrupted) || statuses(l) != "1:unsent 2:unsent" {
		t.Errorf("%s, %v", statuses(l), err)
	}
}
