// Package admission admits a list of accounts, with one transaction for each.
//
// Parse reads the list, Check compares it with the ledger, and Admit sends the transactions. The ledger refuses to
// admit an account twice, so an interrupted run needs no journal: checking the list again finds the accounts that
// remain. Only addresses are read from the list; other columns, such as names and IBANs, are ignored.
package admission

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Status is the state of one row.
type Status string

// The statuses. Admit changes each Ready row to Admitted, Skipped, Unverified, Failed, Unknown or Unsent.
const (
	Ready      Status = "ready"      // the account can be admitted
	Invalid    Status = "invalid"    // the row is malformed, or its account cannot be admitted
	Skipped    Status = "skipped"    // the member already sponsors the account, or an earlier row lists it
	Unverified Status = "unverified" // the account exists, but the API key cannot read its sponsor
	Admitted   Status = "admitted"   // this run admitted the account
	Failed     Status = "failed"     // the ledger rejected the account, or its transaction can never be applied
	Unknown    Status = "unknown"    // the transaction may have been applied, or may be applied later
	Unsent     Status = "unsent"     // the run stopped before it sent a transaction for this row
)

// Row is one row of the list and its result.
type Row struct {
	Line    int             `json:"line"`
	Account *crypto.Address `json:"account"` // nil if the row has no valid address
	Status  Status          `json:"status"`
	Hash    *crypto.Hash    `json:"hash"` // nil if no transaction was sent, or if the row is Skipped
	Reason  string          `json:"reason"`

	adopts bool // the account exists, and its member was removed
}

// List is the content of a file.
type List struct {
	Rows  []*Row   // sorted by line
	Notes []string // sentences for the user to read before confirming
}

// With returns the rows that have the given status.
func (l *List) With(status Status) []*Row {
	return slices.DeleteFunc(slices.Clone(l.Rows), func(r *Row) bool { return r.Status != status })
}

// Adoptions returns the accounts that Registrar.Check found to belong to removed members.
func (l *List) Adoptions() (accounts []crypto.Address) {
	for _, r := range l.Rows {
		if r.adopts {
			accounts = append(accounts, *r.Account)
		}
	}
	return accounts
}

// Node is the part of *client.Client that this package uses.
type Node interface {
	Status(context.Context) (*wire.Status, error)
	AccountInfo(context.Context, crypto.Address, *ledger.Height) (*wire.AccountInfo, error)
	Allowance(context.Context, ledger.AllowanceID) (*wire.Allowance, error)
	Simulate(context.Context, ledger.Body) (*wire.Simulation, error)
	Pay(context.Context, crypto.Address, ledger.Operation, client.PayOptions, ...client.Signer) (*wire.Receipt, error)
}
