package payrun

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// All tests share one devnet. Each has its own payer.
var (
	devnetNode *client.Client
	treasury   client.Signer
	usd        payfile.Asset
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestMain(m *testing.M) {
	dir := must(os.MkdirTemp("", "payrun-"))
	defer os.RemoveAll(dir)
	base, release, err := devnettest.ReservePorts(1)
	if err != nil {
		panic(err)
	}
	defer release()
	ctx, stop := context.WithCancel(context.Background())
	ready, done := make(chan devnet.Description, 1), make(chan error, 1)
	go func() {
		done <- devnet.Run(ctx, devnet.Options{
			Network: layout.Network{Validators: 1, Dir: dir, BasePort: base}, Ready: func(d devnet.Description) { ready <- d },
		})
	}()
	select {
	case d := <-ready:
		devnetNode = must(client.Dial(ctx, d.RPC...))
	case err := <-done:
		panic(err)
	}
	treasury = client.NewLocalSigner(must(mnemonic.Derive("test test test test test test test test test test test junk", "", 0)))
	asset := must(devnetNode.Asset(ctx, "USD"))
	usd = payfile.Asset{Address: asset.Asset, Symbol: asset.Symbol, Decimals: asset.Decimals}
	m.Run()
	stop()
	<-done
}

// office is a test fixture with a paying account and a journal directory. It implements Node by wrapping the devnet
// client, so that tests can inject faults.
type office struct {
	*client.Client
	t      *testing.T
	signer client.Signer
	dir    string

	// send, if set, replaces ResumePayment.
	send func(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error)
	// prunedAt, if not 0, hides the history and is reported as the time of the earliest block.
	prunedAt uint64
	halted   string
	// predecessor, if set, is reported by Status as the network that this network replaced.
	predecessor *ledger.Predecessor
	pending     []*ledger.Tx
	// noOutcomes makes outcome queries fail.
	noOutcomes bool
	validFor   time.Duration
	recurring  bool // see ReviewOptions.Recurring

	mu     sync.Mutex
	signed []*ledger.Tx
}

const openingBalance = 100_000

func newOffice(t *testing.T) *office {
	t.Parallel()
	o := &office{Client: devnetNode, t: t, signer: client.NewLocalSigner(must(crypto.GenerateKey())), dir: t.TempDir(), validFor: time.Hour}
	o.fund(openingBalance)
	return o
}

func transfer(from client.Signer, to crypto.Address, amount uint64, reference string) *wire.Receipt {
	leg := ledger.Leg{From: from.Address(), To: to, Asset: usd.Address, Amount: ledger.NewAmount(amount), Reference: reference}
	return must(devnetNode.Pay(context.Background(), from.Address(), &ledger.Transfer{Legs: []ledger.Leg{leg}}, client.PayOptions{}, from))
}

func (o *office) fund(amount uint64) { transfer(treasury, o.signer.Address(), amount, "") }

var supplier = crypto.Address{0: 0x5a, 19: 1}

// plan returns a plan with one row of one cent for each reference.
func (o *office) plan(references ...string) Plan {
	p := Plan{Payer: o.signer.Address()}
	for i, reference := range references {
		p.Rows = append(p.Rows, payfile.Row{Line: i + 2, To: supplier, Asset: usd, Amount: ledger.NewAmount(1), Reference: reference})
	}
	return p
}

func numbered(n int) (references []string) {
	for i := range n {
		references = append(references, fmt.Sprint("INV-", i))
	}
	return references
}

// review opens a payment run and calls its Review method. The caller must close the run.
func (o *office) review(p Plan, on OnDuplicate) (*Run, *Review) {
	o.t.Helper()
	run, err := Open(o, o.dir, p)
	if err != nil {
		o.t.Fatal(err)
	}
	review, err := run.Review(o.t.Context(), ReviewOptions{Period: time.Hour, OnDuplicate: on, Recurring: o.recurring, Progress: func(string) {}})
	if err != nil {
		o.t.Fatal(err)
	}
	return run, review
}

func (o *office) options() PayOptions {
	return PayOptions{Signers: []client.Signer{o.signer}, ValidFor: o.validFor, Timeout: 5 * time.Minute, Progress: func(int) {}}
}

// pay reviews and pays a plan as `tally pay` does, and checks the number of rows with each status.
func (o *office) pay(p Plan, on OnDuplicate, want map[Status]int) *Run {
	o.t.Helper()
	run, review := o.review(p, on)
	defer run.Close()
	var stopped error
	if review.OK() && (review.Matches == 0 || on != Stop) {
		stopped = run.Pay(o.t.Context(), o.options())
	}
	if run.Complete() {
		if err := run.Finish(); err != nil || stopped != nil {
			o.t.Fatal(err, stopped)
		}
	}
	if got := run.Count(); fmt.Sprint(got) != fmt.Sprint(want) {
		o.t.Fatalf("the rows are %v, want %v; the run stopped with %v", got, want, stopped)
	}
	return run
}

// spent checks how much has left the payer's account.
func (o *office) spent(want uint64) {
	o.t.Helper()
	if got := must(o.Balance(o.t.Context(), o.signer.Address(), usd.Address, nil)).Available; got != ledger.NewAmount(openingBalance-want) {
		o.t.Fatalf("the balance is %s, want %d less than %d", got, want, openingBalance)
	}
}

func (o *office) SignPayment(ctx context.Context, body ledger.Body, signers ...client.Signer) (*ledger.Tx, error) {
	tx, err := o.Client.SignPayment(ctx, body, signers...)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.signed = append(o.signed, tx)
	return tx, err
}

func (o *office) ResumePayment(ctx context.Context, raw []byte) (*wire.Receipt, error) {
	if o.send == nil {
		return o.Client.ResumePayment(ctx, raw)
	}
	tx, _ := ledger.Decode(o.Network(), raw)
	return o.send(ctx, tx)
}

func (o *office) PaymentOutcome(ctx context.Context, raw []byte) (*wire.Outcome, error) {
	if o.noOutcomes {
		return nil, errLost
	}
	return o.Client.PaymentOutcome(ctx, raw)
}

var errLost = &client.Error{Name: client.NameTimeout, Message: "no answer", Outcome: wire.OutcomeUnknown}

func loseRequest(context.Context, *ledger.Tx) (*wire.Receipt, error) { return nil, errLost }

func loseReply(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
	must(devnetNode.ResumePayment(ctx, tx.Raw))
	return nil, errLost
}

func (o *office) Status(ctx context.Context) (*wire.Status, error) {
	status, err := o.Client.Status(ctx)
	if err == nil {
		status.EarliestBlockTime, status.Halted = cmp.Or(o.prunedAt, status.EarliestBlockTime), o.halted
		status.Predecessor = o.predecessor
		if o.prunedAt != 0 {
			status.EarliestHeight = 2
		}
	}
	return status, err
}

func (o *office) DebitsLike(
	ctx context.Context, account, asset crypto.Address, filter *client.DebitFilter, since ledger.UnixTime, page wire.Page,
) (*wire.HistoryPage, error) {
	if o.prunedAt != 0 {
		return nil, &client.Error{Code: wire.CodeNotFound, Name: "notKept", EarliestHeight: 2}
	}
	page.Limit = min(page.Limit, 3) // so that every search reads several pages
	return o.Client.DebitsLike(ctx, account, asset, filter, since, page)
}

func (o *office) Pending(context.Context, wire.PendingFilter, wire.Page) (*wire.PendingPage, error) {
	page := &wire.PendingPage{}
	for _, tx := range o.pending {
		page.Items = append(page.Items, wire.PendingItem{Hash: tx.Hash})
	}
	return page, nil
}

func (o *office) Transaction(_ context.Context, hash crypto.Hash) (*wire.Transaction, error) {
	for _, tx := range o.pending {
		if tx.Hash == hash {
			return &wire.Transaction{Hash: hash, Tx: tx.Body}, nil
		}
	}
	return nil, nil
}

// passTime commits blocks until block time is after t.
func passTime(t uint64) {
	for transfer(treasury, supplier, 1, "").BlockTime <= t {
	}
}
