package txfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// writeRecord signs f and writes it to the outbox, as a running command does.
func writeRecord(t *testing.T, o Outbox, f *File) *RecordWriter {
	t.Helper()
	key := ledgertest.Key("alice")
	f.IsRecord = true
	f.Add(ledger.SchemeTypedData, key.Sign(f.Network.TypedDataDigest(&f.Body)), key.Address())
	path, err := o.NewPath(&f.Body)
	if err != nil {
		t.Fatal(err)
	}
	w := &RecordWriter{Path: path}
	if err := w.Write(f); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Close)
	return w
}

func TestRecordIsAbandonedOnlyAfterItsCommandHasEnded(t *testing.T) {
	o, f := Outbox(filepath.Join(t.TempDir(), "new")), signedBy(t)
	if found := o.Abandoned(&f.Body, time.Now()); found != nil {
		t.Errorf("without a directory: %+v", found)
	}
	w := writeRecord(t, o, f)
	if found := o.Abandoned(&f.Body, time.Now()); found != nil {
		t.Errorf("while the command runs: %+v", found)
	}
	w.Close()
	if found := o.Abandoned(&f.Body, time.Now().Add(1000*Retention)); len(found) != 1 || found[0].Path != w.Path || found[0].Paid {
		t.Errorf("long after the command ended: %+v", found)
	}
}

func TestOnlyAnEqualPaymentFindsAnAbandonedRecord(t *testing.T) {
	leg := func(b *ledger.Body) *ledger.Leg { return &b.Op.(*ledger.Transfer).Legs[0] }
	for name, c := range map[string]struct {
		change func(saved *ledger.Body)
		equal  bool
	}{
		"nonce and expiry": {func(b *ledger.Body) { b.Nonce, b.ValidUntil = 9, 0 }, true},
		"random tag":       {func(b *ledger.Body) { b.Memo += " #ABCDEFGHIJKLMNOP" }, true},
		"memo":             {func(b *ledger.Body) { b.Memo += " #2" }, false},
		"sender":           {func(b *ledger.Body) { b.Sender = leg(b).To }, false},
		"payee":            {func(b *ledger.Body) { leg(b).To = ledgertest.Address("carol") }, false},
		"amount":           {func(b *ledger.Body) { leg(b).Amount = ledger.NewAmount(1) }, false},
		"reference":        {func(b *ledger.Body) { leg(b).Reference = "INV-2" }, false},
	} {
		o, saved := Outbox(t.TempDir()), signedBy(t)
		c.change(&saved.Body)
		w := writeRecord(t, o, saved)
		w.Close()
		if err := os.Link(w.Path, filepath.Join(string(o), "0x"+strings.Repeat("ab", 32)+".json")); err != nil { // as 0.8.0 named it
			t.Fatal(err)
		}
		if found := o.Abandoned(&signedBy(t).Body, time.Unix(int64(saved.Body.ValidUntil), 0)); c.equal && len(found) != 2 || !c.equal && found != nil {
			t.Errorf("another %s: %+v", name, found)
		}
	}
}

func TestFileOfAnEarlierReleaseDoesNotStopNextMonthsPayment(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	daysAgo := func(days int) ledger.UnixTime { return ledger.UnixTime(now.AddDate(0, 0, -days).Unix()) }
	for expiry, want := range map[ledger.UnixTime]int{daysAgo(13): 1, daysAgo(27): 0, 0: 1} {
		o, f := Outbox(t.TempDir()), signedBy(t)
		f.Body.ValidUntil = expiry
		w := writeRecord(t, o, f)
		w.Close()
		path := filepath.Join(string(o), "0x"+strings.Repeat("ab", 32)+".json")
		if err := os.Rename(w.Path, path); err != nil {
			t.Fatal(err)
		}
		found := o.Abandoned(&f.Body, now)
		if _, err := os.Stat(path); len(found) != want || err != nil {
			t.Errorf("expiry %d: %+v, %v", expiry, found, err)
		}
	}
}

func TestExpiriesOfHoldsDoNotDistinguishPayments(t *testing.T) {
	for _, op := range []func(ledger.UnixTime) ledger.Operation{
		func(at ledger.UnixTime) ledger.Operation { return &ledger.CreateHold{Expiry: at} },
		func(at ledger.UnixTime) ledger.Operation { return &ledger.Settle{Holds: []ledger.Hold{{Expiry: at}}} },
	} {
		first := &ledger.Body{Op: op(1)}
		signed := signedBy(t).Network.BodyHash(first)
		if !repeats(first, &ledger.Body{Op: op(2)}) || signedBy(t).Network.BodyHash(first) != signed {
			t.Errorf("%T: the payments differ, or the body was modified", first.Op)
		}
	}
}

func TestPaidRecordIsKeptForADayAfterItsFirstReport(t *testing.T) {
	o, f := Outbox(t.TempDir()), signedBy(t)
	w := writeRecord(t, o, f)
	w.Close()
	o.Mark(w.Path, wire.OutcomePaid)
	first := time.Now().Add(-time.Hour)
	if err := os.Chtimes(w.Path+".paid", first, first); err != nil {
		t.Fatal(err)
	}
	o.Mark(w.Path, wire.OutcomePaid)
	if found := o.Abandoned(&f.Body, first.Add(Retention-time.Minute)); len(found) != 1 || !found[0].Paid {
		t.Errorf("within the day: %+v", found)
	}
	found := o.Abandoned(&f.Body, first.Add(Retention+time.Minute))
	if files, err := os.ReadDir(string(o)); found != nil || len(files) > 0 || err != nil {
		t.Errorf("after the day: %+v, %v, %v", found, files, err)
	}
}

func TestFailedRecordStopsNothingButStaysReadable(t *testing.T) {
	o, f := Outbox(t.TempDir()), signedBy(t)
	w := writeRecord(t, o, f)
	w.Close()
	o.Mark(w.Path, wire.OutcomeUnknown)
	Outbox(t.TempDir()).Mark(w.Path, wire.OutcomeFailed)
	if files, _ := os.ReadDir(string(o)); len(files) != 1 {
		t.Errorf("an unknown outcome, or a file of another directory, was marked: %v", files)
	}
	o.Mark(w.Path, wire.OutcomeFailed)
	found := o.Abandoned(&f.Body, time.Now())
	if _, err := os.Stat(w.Path); found != nil || err != nil {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestCorruptRecordStopsOnlyItsOwnPayment(t *testing.T) {
	o, f := Outbox(t.TempDir()), signedBy(t)
	w := writeRecord(t, o, f)
	w.Close()
	if err := os.WriteFile(w.Path, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if found := o.Abandoned(&f.Body, time.Now()); len(found) != 1 || found[0].Err == nil {
		t.Errorf("the same payment: %+v", found)
	}
	f.Body.Sender = ledgertest.Address("bob")
	if found := o.Abandoned(&f.Body, time.Now()); found != nil {
		t.Errorf("another payment: %+v", found)
	}
}
