// Package payrun pays the rows of a payment file exactly once, however often it is interrupted.
//
// A run is identified by its network, payer, spender, rows, memo and mode, not by the name of a file. Its
// sender signs the transactions, and is either the payer or a spender that uses the payer's allowances.
// The payer and its spenders share one lock and one journal directory, so each sees the others' runs.
//
// A run has three steps:
//
//  1. Open locks the payer's journals and loads the run's journal, if an earlier process left one.
//  2. Review finds out what is already paid, looks for duplicates, simulates the remaining rows, and
//     decides whether the run must stop. It signs and sends nothing.
//  3. Pay signs, journals and sends the remaining rows. Finish then closes the journal, so that the
//     same rows start a new run next time.
//
// Two rules prevent double payments. A transaction is synced to the journal before it is sent, and a
// row is signed again only after a node has proved that its previous transaction can never be paid.
// The duplicate check covers what the run's journal cannot: edited files, lost journals and payments
// made with other tools. Nothing coordinates runs on different machines.
package payrun

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// Node is the part of *client.Client that a run uses.
type Node interface {
	Network() *ledger.Network
	Status(context.Context) (*wire.Status, error)
	NextNonce(context.Context, crypto.Address) (ledger.Nonce, error)
	Asset(ctx context.Context, addressOrSymbol string) (*wire.Asset, error)
	DepositAsset(context.Context, crypto.Address) (*wire.Deposit, error)
	Balance(ctx context.Context, account, asset crypto.Address, height *ledger.Height) (*wire.Balance, error)
	Holder(ctx context.Context, asset, account crypto.Address) (*wire.Holder, error)
	Allowance(context.Context, ledger.AllowanceID) (*wire.Allowance, error)
	Simulate(context.Context, ledger.Body) (*wire.Simulation, error)
	History(context.Context, wire.Subject, wire.Page) (*wire.HistoryPage, error)
	DebitsLike(ctx context.Context, account, asset crypto.Address, f *client.DebitFilter, since ledger.UnixTime, page wire.Page) (*wire.HistoryPage, error)
	Pending(context.Context, wire.PendingFilter, wire.Page) (*wire.PendingPage, error)
	Transaction(context.Context, crypto.Hash) (*wire.Transaction, error)
	OutcomeOn(context.Context, *ledger.Network, ledger.Body) (*wire.Outcome, error)
	PaymentOutcome(ctx context.Context, raw []byte) (*wire.Outcome, error)
	SignPayment(context.Context, ledger.Body, ...client.Signer) (*ledger.Tx, error)
	ResumePayment(ctx context.Context, raw []byte) (*wire.Receipt, error)
}

// Plan says what a run pays.
type Plan struct {
	Payer   crypto.Address // the account that is debited
	Spender crypto.Address // the account that signs under the payer's allowances; zero if the payer signs
	Rows    []payfile.Row
	Message string // the digest of the file's message ID; may be empty
	Memo    string // of every transaction
	Atomic  bool   // one transaction for all rows, instead of one for each
	// KeepAssets prevents Open from resuming a run that pays some of the rows in their reserve asset.
	KeepAssets bool

	assets assetMap // set by the duplicate check
}

// Sender returns the account that signs the transactions and whose nonces they use.
func (p Plan) Sender() crypto.Address { return cmp.Or(p.Spender, p.Payer) }

// id identifies the plan among the payer's runs. It ignores line numbers, so a file can be saved again in
// another format between attempts.
func (p Plan) id() string {
	h := sha256.New()
	fmt.Fprintf(h, "%t %q\n", p.Atomic, p.Memo)
	if !p.Spender.IsZero() {
		fmt.Fprintf(h, "spender %x\n", p.Spender[:])
	}
	for _, row := range p.Rows {
		fmt.Fprintf(h, "%x %x %s %q\n", row.To[:], row.Asset.Address[:], row.Amount, row.Reference)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

func (p Plan) leg(row int) ledger.Leg {
	r := &p.Rows[row]
	return ledger.Leg{From: p.Payer, To: r.To, Asset: r.Asset.Address, Amount: r.Amount, Reference: r.Reference}
}

// AllRows returns the index of every row.
func (p Plan) AllRows() []int {
	rows := make([]int, len(p.Rows))
	for i := range rows {
		rows[i] = i
	}
	return rows
}

// Transfer returns the operation that pays the rows with the given indexes.
func (p Plan) Transfer(rows []int) ledger.Operation {
	legs := make([]ledger.Leg, len(rows))
	for i, row := range rows {
		legs[i] = p.leg(row)
	}
	return p.operation(legs)
}

func (p Plan) operation(legs []ledger.Leg) ledger.Operation {
	if p.Spender.IsZero() {
		return &ledger.Transfer{Legs: legs}
	}
	return &ledger.TransferFrom{Legs: legs}
}

// Status is the state of one row. Scripts depend on the values.
type Status string

// The states of a row.
const (
	Unsent    Status = "unsent"    // no transaction has been signed
	Unknown   Status = "unknown"   // a transaction may have been applied, or may be applied later
	Paid      Status = "paid"      // this run's transaction was applied
	Failed    Status = "failed"    // this run's transaction can never be applied
	Skipped   Status = "skipped"   // a matching payment was applied, and the user chose not to repeat it
	Duplicate Status = "duplicate" // a matching payment exists, and the user has not decided
	Invalid   Status = "invalid"   // the ledger would reject the row
)

// Result is the state of one row, with the transaction and the reason that explain it.
type Result struct {
	Status Status       `json:"status"`
	Hash   *crypto.Hash `json:"hash"` // for a skipped or duplicate row, the matching payment
	Reason string       `json:"reason"`
}

// attempt is a signed transaction whose outcome is not in the journal yet.
type attempt struct {
	rows []int // indexes in Plan.Rows, in the order of the legs
	tx   *ledger.Tx
}

// unknown returns the result of the attempt's rows while it has no outcome. The payer needs the nonce to cancel it.
func (a *attempt) unknown(reason string) Result {
	return Result{Unknown, &a.tx.Hash, fmt.Sprintf("%s (nonce %d)", reason, a.tx.Nonce)}
}

// ErrLocked means that another process has opened a run of the same payer.
var ErrLocked = errors.New("another payment run of this account is in progress")

// Run is one attempt to pay a plan. It is not safe for concurrent use.
type Run struct {
	Plan
	// Results has one element for each row.
	Results []Result
	// Started is when the run began, which is earlier than Open if Resumed is set.
	Started time.Time
	// Resumed reports that an earlier process left the run unfinished.
	Resumed bool
	// OtherInvoices reports that the rows of that process had other invoice texts, so they may be other payments.
	OtherInvoices bool

	node    Node
	opened  time.Time
	dir     string // the payer's journals
	lock    *flock.Flock
	journal *journal
	// unresolved lists the attempts that Pay must resend. Review removes those that have ended.
	unresolved []*attempt
	lastPaid   *ledger.Tx // the journal's most recent paid transaction; nil if there is none
	skipped    []txLeg    // the payments that are paired with skipped rows
	resumed    *header    // of the loaded journal; nil for a new run
	repeats    uint64     // see header.Repeats
	covered    int64      // see header.Covered
	stop       Cause      // see Review.Stop

	paidAt    map[int]uint64 // the block time of each row that the loaded journal records as paid
	requested []payfile.Row  // the rows that Open was given, for Restart

	unfinished []*otherRun          // the payer's other unfinished runs
	abandoned  map[string]time.Time // the start of each unfinished run that this run replaces, by the path of its journal
}

// Open locks the payer's journals under dir, and loads the plan's journal if it exists. The caller must
// call Close. A resumed run has the assets of its journal. If another process holds the lock, the error is ErrLocked.
func Open(node Node, dir string, plan Plan) (*Run, error) {
	dir = journalDir(dir, node.Network(), plan.Payer)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	r := &Run{Plan: plan, requested: plan.Rows, node: node, dir: dir, lock: flock.New(filepath.Join(dir, "lock")), abandoned: map[string]time.Time{}}
	if locked, err := r.lock.TryLock(); err != nil {
		return nil, fmt.Errorf("lock %s: %w", r.lock.Path(), err)
	} else if !locked {
		return nil, ErrLocked
	}
	cleanCache(dir)
	r.reset()
	err := r.adoptJournalAssets()
	if err == nil {
		err = r.load(node.Network())
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// journalDir returns the directory under root that contains a payer's journals on one network.
func journalDir(root string, network *ledger.Network, payer crypto.Address) string {
	return filepath.Join(root, fmt.Sprintf("%x-%x", network.Hash[:8], payer[:]))
}

// reset sets the state of a run that has not begun.
func (r *Run) reset() {
	r.journal = &journal{path: filepath.Join(r.dir, r.id()+journalSuffix)}
	r.opened = time.Now()
	r.unresolved = nil
	r.lastPaid = nil
	r.skipped = nil
	r.resumed = nil
	r.Started = r.opened
	r.Resumed = false
	r.OtherInvoices = false
	r.Results = make([]Result, len(r.Rows))
	for i := range r.Results {
		r.Results[i].Status = Unsent
	}
}

// load applies the run's journal to its results.
func (r *Run) load(network *ledger.Network) error {
	r.paidAt = map[int]uint64{}
	read, err := readJournal(r.journal.path, network, func(_ *contents, e *entry, a *attempt) error {
		for i, row := range e.Rows {
			inFile := 0 <= row && row < len(r.Rows)
			matchesFile := inFile && (a == nil || legsOf(&a.tx.Body)[i] == r.leg(row))
			if !matchesFile {
				return errors.New("the entry does not match the file's rows")
			}
			if was := r.Results[row].Status; e.Status == Unknown && was != Unsent && was != Failed {
				return errors.New("a row was signed twice")
			}
			if e.Status == Paid {
				r.paidAt[row] = e.Time
			}
		}
		r.apply(e)
		return nil
	})
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	r.Started = read.Started
	r.Resumed = true
	r.unresolved = read.unresolved
	r.lastPaid = read.lastPaid
	r.journal.size = read.size
	r.resumed = &read.header
	for i, row := range r.Rows {
		earlier := read.invoice(i)
		bothNameInvoices := earlier != "" && row.Invoice != ""
		r.OtherInvoices = r.OtherInvoices || bothNameInvoices && earlier != row.Invoice
	}
	return nil
}

func (r *Run) apply(e *entry) {
	r.set(e.Rows, Result{e.Status, &e.Hash, e.Reason})
	if e.Status == Skipped { // earlier releases skipped only identical legs, and did not record them
		r.skipped = append(r.skipped, txLeg{e.Hash, normal(*cmp.Or(e.Leg, new(r.leg(e.Rows[0]))))})
	}
}

func (r *Run) set(rows []int, result Result) {
	for _, row := range rows {
		r.Results[row] = result
	}
}

// record changes the state of rows, and queues the change for the journal's next sync.
func (r *Run) record(e *entry) {
	r.apply(e)
	r.journal.add(e)
}

// JournalPath returns the path of the run's journal, which exists once the run has begun to pay.
func (r *Run) JournalPath() string { return r.journal.path }

// Count returns the number of rows in each state.
func (r *Run) Count() map[Status]int {
	count := map[Status]int{}
	for _, result := range r.Results {
		count[result.Status]++
	}
	return count
}

// Remaining returns the indexes of the rows that need a new transaction.
func (r *Run) Remaining() (rows []int) {
	for i, result := range r.Results {
		if result.Status == Unsent || result.Status == Failed {
			rows = append(rows, i)
		}
	}
	return rows
}

// Complete reports whether every row is paid or skipped.
func (r *Run) Complete() bool {
	count := r.Count()
	return count[Paid]+count[Skipped] == len(r.Rows)
}

// Close releases the lock.
func (r *Run) Close() {
	_ = r.journal.close() // every transaction was synced before it was sent
	_ = r.lock.Close()
}

// legsOf returns the payments that a transaction makes directly.
func legsOf(body *ledger.Body) []ledger.Leg { return describe.Legs(body.Op) }
