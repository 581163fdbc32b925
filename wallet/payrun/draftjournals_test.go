package payrun

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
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
	if parses("INV-2", 1, time.Hour) {
		t.Error("the journal was parsed for next month's equal wage")
	}
	for name, parsed := range map[string]bool{
		"the reference": parses("inv 01", 3, time.Hour), "the amount of a row without one": parses("", 2, time.Hour),
		"an amount within a longer period": parses("INV-2", 1, century),
	} {
		if !parsed {
			t.Errorf("the journal was not parsed for %s", name)
		}
	}
}
