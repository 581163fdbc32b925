//go:build long

package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// exitDuplicates is the exit code of `tally pay` if rows match earlier payments.
const exitDuplicates = 11

// The journal of a release's unfinished run resumes that run: the paid rows are not paid again, and the last row is
// paid by the transaction that the release signed. After that, the file pays nothing.
func TestPaymentJournalResumes(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		before := n.balance(homes.Payer)
		n.payFile(homes.UnfinishedFile, 0, withStatus(n.was.Unfinished, "paid"), "--resume")
		n.payFile(homes.UnfinishedFile, exitDuplicates, withStatus(n.was.Unfinished, "duplicate"))
		if paid, _ := before.Sub(n.balance(homes.Payer)); paid != ledger.NewAmount(300) {
			t.Errorf("the runs paid %s cents, want only the last row's 300", paid)
		}
	})
}

// The journal of a release's finished run stops the file from being paid again. The test uses the successor, which
// has none of the run's history, so only the journal can reveal the duplicates.
func TestPaymentJournalFindsDuplicates(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.SuccessorNode)
		finished := n.predecessor.Finished
		n.start()
		before := n.balance(homes.Payer)
		n.payFile(homes.FinishedFile, exitDuplicates, withStatus(finished, "duplicate"))
		if after := n.balance(homes.Payer); after != before {
			t.Errorf("the balance changed from %s to %s", before, after)
		}

		check(t, os.RemoveAll(filepath.Join(n.dir, homes.Journals)))
		unsent := withStatus(finished, "unsent")
		for i := range unsent {
			unsent[i].Hash = ""
		}
		n.payFile(homes.FinishedFile, 0, unsent, "--dry-run")
	})
}

// Sending a release's payment record returns the receipt of the original payment, and pays nothing.
func TestPaymentRecordResumes(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		before := n.balance(homes.Payer)
		receipt := n.tally("tx", "send", homes.PaymentRecord, "--json")
		if difference := covers(decode(t, []byte(receipt)), decode(t, n.was.Receipt), "receipt"); difference != "" {
			t.Error(difference)
		}
		if after := n.balance(homes.Payer); after != before {
			t.Errorf("the balance changed from %s to %s", before, after)
		}
	})
}

// payFile runs `tally pay` with the recorded journals, and checks its exit code and rows. The duplicate period
// covers the recorded payments for a century.
func (n *opened) payFile(file string, exitCode int, want []homes.Row, flags ...string) {
	n.t.Helper()
	out := n.tallyExits(exitCode, append([]string{"pay", file, "--asset", "EUR", "--keys", homes.PayerKeys, "--journal-dir", homes.Journals,
		"--duplicate-period", "36500d", "--timeout", patience.String(), "--yes", "--json"}, flags...)...)
	var got struct{ Rows []homes.Row }
	check(n.t, json.Unmarshal([]byte(out), &got))
	if len(want) == 0 || !slices.Equal(got.Rows, want) {
		n.t.Errorf("%s %v: the rows are %v, want %v", file, flags, got.Rows, want)
	}
}

func withStatus(rows []homes.Row, status string) []homes.Row {
	rows = slices.Clone(rows)
	for i := range rows {
		rows[i].Status = status
	}
	return rows
}
