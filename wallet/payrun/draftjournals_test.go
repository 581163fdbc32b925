package payrun

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestJournalOfAnOldDraftIsParsedAgainOnlyIfItCanMatch(t *testing.T) {
	o, dir := newOffice(t), t.TempDir()
	old := o.plan("INV-1", "")
	old.Rows[1].Amount = ledger.NewAmount(2)
	o.prunedAt = 1
	expiry := ledger.UnixTime(time.Now().AddDate(0, 0, -2).Unix())
	must(0, RecordDraft(o, dir, old, ledger.Body{Sender: old.Payer, ValidUntil: expiry, Op: old.Transfer(old.AllRows())}))
	parses := func(reference string, amount uint64, period time.Duration) bool {
		p := o.plan(reference)
		p.Rows[0].Amount = ledger.NewAmount(amount)
		_, err := Compare(t.Context(), o, &ledger.Body{Sender: p.Payer, Nonce: 1, Op: p.Transfer(p.AllRows())}, CompareOptions{
			Period: period, Checks: func(crypto.Address) bool { return true }, Journals: &Journals{dir, func(crypto.Hash, time.Time) bool { return true }}})
		return errors.As(err, new(*JournalError))
	}
	parses("INV-2", 1, time.Hour) // fills the cache
	path := must(filepath.Glob(filepath.Join(dir, "*", "*"+journalSuffix)))[0]
	info := must(os.Stat(path))
	must(0, os.WriteFile(path, make([]byte, info.Size()), 0o600))
	must(0, os.Chtimes(path, info.ModTime(), info.ModTime()))
	if parses("INV-2", 1, time.Hour) || parses("", 2, time.Hour) {
		t.Error("the journal was parsed for next month's equal wage")
	}
	for name, parsed := range map[string]bool{
		"the reference": parses("inv 01", 3, time.Hour), "an amount within a longer period": parses("INV-2", 1, century),
	} {
		if !parsed {
			t.Errorf("the journal was not parsed for %s", name)
		}
	}
}

// oldOutcomes is a node that reports the outcomes of old drafts, and counts the calls.
type oldOutcomes struct {
	*office
	outcomes map[ledger.Nonce]wire.Outcome
	calls    int
}

func (o *oldOutcomes) OutcomeOn(_ context.Context, _ *ledger.Network, body ledger.Body) (*wire.Outcome, error) {
	o.calls++
	return new(o.outcomes[body.Nonce]), nil
}

func TestOnlyTheFirstAndTheLatestOldDraftsOfARecurringRowAreRead(t *testing.T) {
	o, dir := &oldOutcomes{office: newOffice(t), outcomes: map[ledger.Nonce]wire.Outcome{}}, t.TempDir()
	ages := map[crypto.Hash]int{}
	for age := 1; age <= 9; age++ { // in weeks
		p, at := o.plan("RENT", "", fmt.Sprint("INV-", age), "POWER", fmt.Sprint("MÃ¼ller ", age)), time.Now().AddDate(0, 0, -7*age)
		p.Rows[3].Amount = ledger.NewAmount(uint64(max(7-age, age-5))) // it equals the checked rows only in the sixth week
		body := ledger.Body{Sender: p.Payer, Nonce: ledger.Nonce(age), ValidUntil: ledger.UnixTime(at.Unix() + 60), Op: p.Transfer(p.AllRows())}
		must(0, RecordDraft(o, dir, p, body))
		id := o.Network().BodyHash(&body)
		must(0, os.Chtimes(filepath.Join(journalDir(dir, o.Network(), p.Payer), draftPrefix+id.String()+journalSuffix), at, at))
		ages[id] = age
		o.outcomes[body.Nonce] = wire.Outcome{Outcome: wire.OutcomePaid, Receipt: &wire.Receipt{Hash: id, BlockTime: uint64(at.Unix())}}
	}
	o.outcomes[1] = wire.Outcome{Outcome: wire.OutcomeFailed}
	expect := func(want string, calls int, references ...string) {
		t.Helper()
		p, matched := o.plan(references...), map[crypto.Hash]bool{}
		all := func(crypto.Hash, time.Time) bool { return true }
		// A later check of a draft reads only the journals that have matched.
		for _, reads := range []func(crypto.Hash, time.Time) bool{all, all, func(id crypto.Hash, _ time.Time) bool { return matched[id] }} {
			o.calls = 0
			found, err := Compare(t.Context(), o, &ledger.Body{Sender: p.Payer, Op: p.Transfer(p.AllRows())}, CompareOptions{
				Period: time.Hour, Checks: func(crypto.Address) bool { return true }, Journals: &Journals{dir, reads}})
			got := make([][]int, len(p.Rows))
			for _, r := range found {
				for _, m := range r.Matches {
					got[r.Leg], matched[m.ID] = append(got[r.Leg], ages[m.ID]), true
				}
			}
			if err != nil || fmt.Sprint(got) != want || o.calls > calls {
				t.Errorf("%q: got %v after %d calls, want %s after %d: %v", references, got, o.calls, want, calls, err)
			}
		}
	}
	expect("[[2 5] [5]]", 3, "rent", "INV-5")
	expect("[[] []]", 0, "", "INV-10")
	expect("[[2 5] [5]]", 3, "", "INV-5")
	expect("[[6 2 9] [2 6 9]]", 4, "POWER", "")
	expect("[[3] [3] []]", 2, "INV-3", "Müller 3", "Müller 4")
	expect("[[9] []]", 1, "INV-9", "Müller 10")
	expect("[[]]", 0, "Müller 3")
	o.outcomes[2] = wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonNotRetained}
	expect("[[2]]", 2, "RENT")
}
