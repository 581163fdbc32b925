package payrun

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// bank is a deposit asset whose reserve asset is USD, with one customer that has chosen it.
type bank struct {
	issuer, customer client.Signer
	asset            payfile.Asset
}

func apply(op ledger.Operation, signers ...client.Signer) *wire.Receipt {
	return must(devnetNode.Pay(context.Background(), signers[0].Address(), op, client.PayOptions{}, signers...))
}

// newBank founds a bank at which the office also has 100 cents.
func (o *office) newBank(reserve uint64) *bank {
	admin := client.NewLocalSigner(layout.DeriveKeys(layout.FirstAdmin, 1)[0])
	b := &bank{issuer: client.NewLocalSigner(must(crypto.GenerateKey())), customer: client.NewLocalSigner(must(crypto.GenerateKey()))}
	issuer := b.issuer.Address()
	b.asset = payfile.Asset{Decimals: usd.Decimals, Reserve: usd.Address, ReserveSymbol: usd.Symbol}
	b.asset.Symbol = fmt.Sprintf("D%X", issuer[:3])
	apply(&ledger.AdmitAccount{Account: issuer}, admin)
	apply(&ledger.AdmitAccount{Account: b.customer.Address()}, admin)
	transfer(treasury, issuer, reserve, "")
	create := &ledger.CreateDeposit{Symbol: b.asset.Symbol, Name: "Deposit", ReserveAsset: usd.Address, Member: admin.Address()}
	b.asset.Address = apply(create, b.issuer, admin).Events[0].Asset
	apply(&ledger.ApproveHolder{Asset: b.asset.Address, Account: b.customer.Address()}, b.issuer)
	apply(&ledger.ChooseDeposit{Asset: b.asset.Address}, b.customer)
	apply(&ledger.ApproveHolder{Asset: b.asset.Address, Account: o.signer.Address()}, b.issuer)
	apply(&ledger.Issue{Asset: b.asset.Address, To: o.signer.Address(), Amount: ledger.NewAmount(100)}, b.issuer)
	return b
}

// planAcross returns a plan that pays a customer of one bank in the asset of another.
func (o *office) planAcross(from, to *bank, references ...string) Plan {
	p := o.plan(references...)
	for i := range p.Rows {
		p.Rows[i].Asset, p.Rows[i].To = from.asset, to.customer.Address()
	}
	return p
}

func (o *office) wantCredited(b *bank, want uint64) {
	o.t.Helper()
	if got := must(o.Balance(o.t.Context(), b.customer.Address(), b.asset.Address, nil)).Available; got != ledger.NewAmount(want) {
		o.t.Fatalf("the payee has %s, want %d", got, want)
	}
}

func TestConvertedPaymentsAreDuplicatesInTheAssetOfAnyBank(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(100), o.newBank(100)
	o.pay(o.planAcross(a, b, "INV-1", "INV-2"), Stop, map[Status]int{Paid: 2})
	journals := o.dir
	for source, prepare := range map[string]func(){
		"both":     func() { o.dir, o.prunedAt = journals, 0 },
		"history":  func() { o.dir, o.prunedAt = t.TempDir(), 0 },
		"journals": func() { o.dir, o.prunedAt = journals, 1 },
	} {
		prepare()
		for _, from := range []*bank{a, b} {
			run, review := o.review(o.planAcross(from, b, "INV-1", "INV-1", "inv 2", "INV-3"), Stop)
			run.Close()
			if reason := run.Results[0].Reason; review.Matches != 2 || strings.Contains(reason, "another bank") != (from == b) {
				t.Errorf("%s: %d rows match, want 2: %+v", source, review.Matches, run.Results)
			}
		}
		o.wantMatches(inReserveAsset(o.planAcross(a, b, "INV-1"), 0), 1)
	}

	o.dir, o.prunedAt = journals, 0
	mixed := o.planAcross(b, b, "INV-1", "INV-2", "INV-3")
	mixed.Rows[1].Asset = a.asset
	o.pay(mixed, Skip, map[Status]int{Skipped: 2, Paid: 1})
	o.wantCredited(b, 3)

	draft := o.planAcross(a, b, "INV-4")
	entered := o.planAcross(b, b, "INV-1", "INV-4")
	found, err := Compare(t.Context(), o, &ledger.Body{Sender: entered.Payer, Op: entered.Transfer(entered.AllRows())}, CompareOptions{
		Period: time.Hour, Checks: func(crypto.Address) bool { return true },
		Drafts: []Draft{{ID: crypto.Hash{1}, Body: &ledger.Body{Sender: draft.Payer, Op: draft.Transfer(draft.AllRows())}}},
	})
	if err != nil || len(found) != 2 || !found[0].Duplicate || !found[1].Duplicate {
		t.Errorf("a draft resembles %+v, %v", found, err)
	}

	blind := must(Open(withoutDeposits{o}, o.dir, o.planAcross(a, b, "INV-3")))
	_, err = blind.Review(t.Context(), ReviewOptions{Period: time.Hour, Progress: func(string) {}})
	blind.Close()
	if _, blamesJournal := errors.AsType[*JournalError](err); !errors.Is(err, errLost) || blamesJournal {
		t.Errorf("without the reserve assets, the review returns %v", err)
	}

	o.age()
	for range 2 { // without and with the cache
		o.wantReused(o.planAcross(a, b, "INV-3", "INV-4"), ReviewOptions{Period: time.Hour}, 0)
	}
}

// inReserveAsset changes the asset of some rows to USD.
func inReserveAsset(p Plan, rows ...int) Plan {
	p.Rows = slices.Clone(p.Rows)
	for _, row := range rows {
		p.Rows[row].Asset = usd
	}
	return p
}

func TestPaymentInTheReserveAssetIsADuplicateInItsDepositAssets(t *testing.T) {
	o := newOffice(t)
	a := o.newBank(100)
	file, journals := o.planAcross(a, a, "INV-1", "INV-2"), o.dir
	o.pay(inReserveAsset(file, 0), Stop, map[Status]int{Paid: 2})
	swapped := inReserveAsset(file, 1)
	o.dir = t.TempDir() // only the history has the payments
	run, _ := o.review(swapped, Stop)
	if run.Close(); !strings.HasSuffix(run.Results[0].Reason, "in the reserve asset") || !strings.HasSuffix(run.Results[1].Reason, "deposit asset") {
		t.Errorf("the rows are %+v", run.Results)
	}
	if found, err := o.compare(swapped); err != nil || len(found) != 2 || !found[0].Duplicate || !found[1].Duplicate {
		t.Errorf("a draft resembles %+v, %v", found, err)
	}
	o.dir = journals
	o.age()
	o.wantReused(swapped, ReviewOptions{Period: time.Hour}, 0, 1)
	o.wantReused(inReserveAsset(file, 0, 1), ReviewOptions{Period: time.Hour}, 0, 1)
}

func TestRunThatPaysSomeRowsInTheReserveAssetResumesInThoseAssets(t *testing.T) {
	o := newOffice(t)
	a := o.newBank(100)
	file := o.planAcross(a, a, "INV-1", "late 1", "late 2")
	o.interrupt(inReserveAsset(file, 0, 1), Stop, map[Status]int{Paid: 1, Failed: 2})

	edited := file
	edited.KeepAssets = true
	o.wantMatches(edited, 1)
	edited.KeepAssets, edited.Rows = false, slices.Clone(file.Rows)
	edited.Rows[1].NamesDeposit = true
	o.wantMatches(edited, 1)
	restarted := must(Open(o, o.dir, file))
	restarted.Restart()
	if restarted.Close(); !slices.Equal(restarted.Rows, file.Rows) {
		t.Errorf("a new run has the rows %+v", restarted.Rows)
	}

	o.pay(file, Stop, map[Status]int{Paid: 3})
	o.wantCredited(a, 1)
	o.spent(2)
	o.pay(file, Stop, map[Status]int{Duplicate: 3})
}

func TestRestOfARunInTheReserveAssetCanBePaidInADepositAsset(t *testing.T) {
	o := newOffice(t)
	a := o.newBank(100)
	file := o.planAcross(a, a, "INV-1", "late")
	o.interrupt(inReserveAsset(file, 0, 1), Stop, map[Status]int{Paid: 1, Failed: 1})
	o.pay(file, Stop, map[Status]int{Duplicate: 1, Unsent: 1})
	o.pay(file, Skip, map[Status]int{Skipped: 1, Paid: 1})
	o.wantCredited(a, 1)
	o.spent(1)
}

// withoutDeposits is a node that does not answer ledger_getDeposit.
type withoutDeposits struct{ *office }

func (withoutDeposits) DepositAsset(context.Context, crypto.Address) (*wire.Deposit, error) {
	return nil, errLost
}

func TestRunStopsWhenTheReserveRunsOutAndResumes(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(5), o.newBank(1)
	plan := o.planAcross(a, b, numbered(30)...)
	run, review := o.review(plan, Stop)
	stopped := run.Pay(t.Context(), o.options())
	run.Close()
	if row, is := errors.AsType[*RowError](stopped); !review.OK() || !is || row.Code != ledger.CodeBankCannotSettle || run.Count()[Unsent] == 0 {
		t.Fatalf("the run stopped with %v, and its rows are %v: %+v", stopped, run.Count(), review.Check)
	}
	o.wantCredited(b, 5)

	run, review = o.review(plan, Stop)
	run.Close()
	if len(review.BadRows) > 0 || len(review.Problems) != 1 || !strings.Contains(review.Problems[0], "cannot settle") {
		t.Fatalf("without reserves, the check reports %+v", review.Check)
	}
	transfer(treasury, a.issuer.Address(), 100, "")
	o.pay(plan, Stop, map[Status]int{Paid: 30})
	o.wantCredited(b, 30)
}

func TestRowThatWasPaidSeparatelyIsSkippedOnceItsTransactionHasExpired(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(100), o.newBank(1)
	plan := o.planAcross(a, b, "INV-1")
	o.send, o.validFor = loseRequest, time.Nanosecond
	o.pay(plan, Stop, map[Status]int{Unknown: 1})
	first := o.signed[0]
	passTime(uint64(first.ValidUntil))
	separate := ledger.Body{Sender: plan.Payer, Nonce: first.Nonce + 1, Op: plan.Transfer(plan.AllRows())}
	must(devnetNode.ResumePayment(t.Context(), must(devnetNode.SignPayment(t.Context(), separate, o.signer)).Raw))

	o.send, o.noOutcomes = nil, true // the run cannot learn of the expiry yet
	run, review := o.review(plan, Skip)
	run.Close()
	if len(review.Resend) > 0 || len(review.Withheld) != 1 || review.Withheld[0].Hash != first.Hash {
		t.Fatalf("the review resends %v, and withholds %v", review.Resend, review.Withheld)
	}
	o.noOutcomes = false
	o.pay(plan, Skip, map[Status]int{Skipped: 1})
	o.wantCredited(b, 1)
}

func TestCheckNamesTheRowsWhoseBankCannotReceive(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(100), o.newBank(1)
	plan := o.planAcross(a, a, "INV-1", "INV-2", "INV-3")
	plan.Rows[1].To = b.customer.Address()
	apply(&ledger.PauseAsset{Asset: b.asset.Address}, b.issuer)
	check := must(CheckRows(t.Context(), o, plan, plan.AllRows(), func(string) {}))
	if len(check.Problems) > 0 || len(check.BadRows) != 1 || !strings.Contains(check.BadRows[1], "recipient's bank") {
		t.Errorf("got %+v", check)
	}
}

func TestRowsInTwoBanksAssetsAllSeeAnEarlierPayment(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(100), o.newBank(100)
	mixed := func(references ...string) Plan {
		p := o.planAcross(a, b, references...)
		p.Rows[1].Asset = b.asset
		return p
	}
	o.pay(o.planAcross(a, b, "INV-2", "", ""), Stop, map[Status]int{Paid: 3})

	respelled := mixed("INV-3", "inv 02")
	run, _ := o.review(respelled, Stop)
	run.Close()
	if got := run.Results[1]; got.Status != Duplicate || !strings.Contains(got.Reason, "another bank") {
		t.Errorf("the row with another spelling is %+v", got)
	}
	if found, err := o.compare(respelled); err != nil || len(found) != 2 || found[0].Duplicate || !found[1].Duplicate {
		t.Errorf("a draft resembles %+v, %v", found, err)
	}
	corrected := mixed("INV-3", "INV-2")
	corrected.Rows[1].Amount = ledger.NewAmount(2)
	o.wantReused(corrected, ReviewOptions{Period: time.Hour}, 1)

	// After a resumption, the two payments that have been skipped must not account for the third row too.
	wages := mixed("", "", "")
	o.send = loseRequest
	o.pay(wages, Skip, map[Status]int{Skipped: 2, Unknown: 1})
	o.send = nil
	o.pay(wages, Skip, map[Status]int{Skipped: 2, Paid: 1})
	o.wantCredited(b, 4)

	o.age()
	o.wantReused(respelled, ReviewOptions{Period: time.Hour}, 1)
}

func (o *office) compare(p Plan) ([]Resemblance, error) {
	return Compare(o.t.Context(), o, &ledger.Body{Sender: p.Payer, Op: p.Transfer(p.AllRows())},
		CompareOptions{Period: time.Hour, Checks: func(crypto.Address) bool { return true }})
}

func TestBillIsRepeatedInAnyAssetOfItsCurrency(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(100), o.newBank(100)
	p := o.planAcross(a, b, "INV-1", "INV-1", "INV-1", "INV-1")
	p.Rows[1].Asset, p.Rows[2].Asset, p.Rows[3].Asset = usd, b.asset, payfile.Asset{Address: o.Network().Settlement}
	if got := must(p.RepeatedRows(t.Context(), o)); !slices.Equal(got, []RepeatedRow{{Row: 1}, {Row: 2}}) {
		t.Errorf("the repeated rows are %v", got)
	}
	if found, err := o.compare(p); err != nil || len(found) != 2 || found[1].Leg != 2 || !found[0].Duplicate {
		t.Errorf("a draft resembles %+v, %v", found, err)
	}
	bodyOf := func(row int) *ledger.Body { return &ledger.Body{Op: p.Transfer([]int{row})} }
	for row, want := range []int{1, 1, 1, 0} {
		if duplicates, _, err := Overlap(t.Context(), o, bodyOf(0), bodyOf(row)); err != nil || duplicates != want {
			t.Errorf("row %d overlaps in %d legs, want %d: %v", row, duplicates, want, err)
		}
	}
	if _, err := p.RepeatedRows(t.Context(), withoutDeposits{o}); !errors.Is(err, errLost) {
		t.Errorf("without the reserve assets, RepeatedRows returns %v", err)
	}
}

func TestRestOfARunCanBePaidFromAnotherBank(t *testing.T) {
	o := newOffice(t)
	a, b, c := o.newBank(1), o.newBank(100), o.newBank(1)
	items := o.planAcross(a, c, "INV-1", "INV-1")
	items.Rows[1].Amount = ledger.NewAmount(2)
	o.send = func(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
		if legsOf(&tx.Body)[0].Amount == items.Rows[0].Amount {
			return devnetNode.ResumePayment(ctx, tx.Raw)
		}
		return refuseInBlock(tx)
	}
	o.pay(items, Stop, map[Status]int{Paid: 1, Failed: 1})

	o.send = nil
	rest := o.planAcross(b, c, "INV-1")
	rest.Rows[0].Amount = items.Rows[1].Amount
	o.pay(rest, Stop, map[Status]int{Paid: 1})
	o.wantCredited(c, 3)
	run, _ := o.review(items, Stop)
	run.Close()
	if run.Resumed {
		t.Errorf("the original file resumes the completed run: %v", run.Count())
	}
}

// refuseInBlock answers like a node that admitted a transaction before other payments used up the bank's reserve.
func refuseInBlock(tx *ledger.Tx) (*wire.Receipt, error) {
	code := ledger.CodeBankCannotSettle
	return &wire.Receipt{Hash: tx.Hash, Code: uint32(code)},
		&client.Error{Name: code.String(), LedgerCode: code, Message: code.Info().Meaning, Outcome: wire.OutcomeFailed}
}

func TestRunStopsWhenABlockRefusesToSettleAndResumes(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(100), o.newBank(1)
	plan := o.planAcross(a, b, numbered(30)...)
	o.send = func(_ context.Context, tx *ledger.Tx) (*wire.Receipt, error) { return refuseInBlock(tx) }
	run, _ := o.review(plan, Stop)
	stopped := run.Pay(t.Context(), o.options())
	run.Close()
	count := run.Count()
	if row, is := errors.AsType[*RowError](stopped); !is || row.Code != ledger.CodeBankCannotSettle || count[Failed] == 0 || count[Unsent] == 0 {
		t.Fatalf("the run stopped with %v, and its rows are %v", stopped, count)
	}
	o.send = nil
	o.pay(plan, Stop, map[Status]int{Paid: 30})
	o.wantCredited(b, 30)
}

func TestCheckNamesTheRowsWhoseBankHasFrozenThePayer(t *testing.T) {
	o := newOffice(t)
	a, b := o.newBank(100), o.newBank(1)
	plan := o.planAcross(a, a, "INV-1", "INV-2", "INV-3")
	plan.Rows[1].To = b.customer.Address()
	apply(&ledger.FreezeHolder{Asset: b.asset.Address, Account: plan.Payer}, b.issuer)
	check := must(CheckRows(t.Context(), o, plan, plan.AllRows(), func(string) {}))
	if len(check.Problems) > 0 || len(check.BadRows) != 1 || !strings.Contains(check.BadRows[1], "recipient's bank has frozen the payer") {
		t.Errorf("got %+v", check)
	}
	apply(&ledger.FreezeHolder{Asset: a.asset.Address, Account: plan.Payer}, a.issuer)
	if check = must(CheckRows(t.Context(), o, plan, plan.AllRows(), func(string) {})); len(check.Problems) != 1 || len(check.BadRows) > 0 {
		t.Errorf("after a freeze by the payer's bank, got %+v", check)
	}
}
