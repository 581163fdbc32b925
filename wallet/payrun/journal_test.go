package payrun

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
)

func TestSecondConcurrentRunForAPayerIsRejected(t *testing.T) {
	o := newOffice(t)
	first := must(Open(o, o.dir, o.plan("a")))
	if _, err := Open(o, o.dir, o.plan("b")); !errors.Is(err, ErrLocked) {
		t.Errorf("a second run: %v", err)
	}
	if _, err := Open(o, o.dir, Plan{Payer: first.Payer, Spender: supplier}); !errors.Is(err, ErrLocked) {
		t.Errorf("a spender's run: %v", err)
	}
	first.Close()
	must(Open(o, o.dir, o.plan("b"))).Close()
}

// paidJournal pays a plan but does not call Finish. It returns the path and content of the run's journal.
func (o *office) paidJournal(plan Plan) (path string, data []byte) {
	run, _ := o.review(plan, Stop)
	defer run.Close()
	if err := run.Pay(o.t.Context(), o.options()); err != nil {
		o.t.Fatal(err)
	}
	return run.JournalPath(), must(os.ReadFile(run.JournalPath()))
}

// A crash can lose only a journal's unsynced tail. This test also cuts off synced entries, as restoring a backup would.
func TestTruncatedJournalDoesNotCauseADoublePayment(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "a", "b")
	path, data := o.paidJournal(plan)
	for size := bytes.IndexByte(data, '\n') + 1; size <= len(data); size += 97 {
		if err := os.WriteFile(path, data[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		run, _ := o.review(plan, Skip)
		err := run.Pay(t.Context(), o.options())
		if run.Close(); err != nil || !run.Complete() {
			t.Fatalf("%d bytes: %v, %v", size, err, run.Count())
		}
		if run = must(Open(o, o.dir, plan)); !run.Complete() {
			t.Fatalf("%d bytes: the repaired journal has %v", size, run.Count())
		}
		run.Close()
	}
	o.spent(3)
}

func TestJournalWithAFlippedBitIsRejectedOrYieldsTheSameResults(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "a")
	o.send = loseReply
	run := o.pay(plan, Stop, map[Status]int{Unknown: 2})
	data := must(os.ReadFile(run.JournalPath()))
	file := must(os.OpenFile(run.JournalPath(), os.O_WRONLY, 0))
	defer file.Close()
	for at := range len(data) - 1 { // skip the final newline: without it, the last entry is discarded as incomplete
		must(file.WriteAt([]byte{data[at] ^ 1}, int64(at)))
		r := &Run{Plan: plan, node: o, dir: run.dir}
		r.reset()
		err := r.load(o.Network())
		_, rejected := errors.AsType[*JournalError](err)
		same := slices.EqualFunc(r.Results, run.Results, func(a, b Result) bool { return a.Status == b.Status && *a.Hash == *b.Hash })
		if !rejected && !same {
			t.Fatalf("byte %d: %v, %v", at, err, r.Results)
		}
		must(file.WriteAt(data[at:at+1], int64(at)))
	}
}

// The plan ID is the journal's file name. If the ID changed, runs left unfinished by an earlier release would not be
// found.
func TestPlanIDIncludesTheSpenderOnlyIfOneIsSet(t *testing.T) {
	row := payfile.Row{To: supplier, Asset: payfile.Asset{Address: crypto.Address{19: 2}}, Amount: ledger.NewAmount(1), Reference: "A"}
	id := func(payer, spender byte) string {
		return Plan{Payer: crypto.Address{payer}, Spender: crypto.Address{spender}, Rows: []payfile.Row{row}}.id()
	}
	if own := id(1, 0); own != "2c6dbd303913d5d1c35fe709074cc492" || own == id(1, 2) || id(1, 2) == id(1, 3) {
		t.Errorf("own funds: %s; two spenders: %s and %s", own, id(1, 2), id(1, 3))
	}
}
