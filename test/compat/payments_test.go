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

const (
	exitUnknown    = 8  // the outcome of a payment is unknown
	exitDuplicates = 11 // the payments match earlier ones
)

// `tally pay --resume` finishes a run from the journal that an old release left. It must skip the paid rows, and pay the
// last row with the transaction that the old release signed. Running the file again must then pay nothing.
func TestPayCommandResumesAPaymentFileThatAnOldReleaseLeftUnfinished(t *testing.T) {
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

// The same holds for a run in a deposit asset, whose payments convert.
func TestPayCommandResumesARunBetweenBanksThatAnOldReleaseLeftUnfinished(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		before := n.balanceIn(homes.Merchant, homes.DepositB)
		customer := []string{"--asset", homes.DepositA, "--keys", homes.Customer}
		n.payFileAs(customer, homes.DepositFile, 0, withStatus(n.was.UnfinishedDeposits, "paid"), "--resume")
		n.payFileAs(customer, homes.DepositFile, exitDuplicates, withStatus(n.was.UnfinishedDeposits, "duplicate"))
		if received, _ := n.balanceIn(homes.Merchant, homes.DepositB).Sub(before); received != ledger.NewAmount(300) {
			t.Errorf("the runs paid %s cents, want only the last row's 300", received)
		}
	})
}

// An old release's payment journal must prevent the same file from being paid again. The test runs on the successor
// network, which has no history of those payments, so only the journal can reveal the duplicates.
func TestPaymentJournalOfAnOldReleasePreventsPayingAFileTwice(t *testing.T) {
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
		n.payFile(homes.FinishedFile, exitRejected, unsent, "--dry-run") // without them, the short history stops the run
	})
}

// `tally tx send` resends a payment that an old release saved to a file. It must return the original receipt,
// and must not pay again.
func TestPaymentSavedByAnOldReleaseIsNotPaidTwiceWhenResent(t *testing.T) {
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

// A command of an old release timed out. Repeating it must send the transaction in its automatic record, and sign no other.
func TestCommandThatTimedOutInAnOldReleasePaysOnceWhenRepeated(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		before := n.balance(homes.Sender)
		for range 2 {
			n.tallyExits(exitDuplicates, append(n.was.TimedOut, "--timeout", patience.String())...)
		}
		if paid, _ := before.Sub(n.balance(homes.Sender)); paid != ledger.NewAmount(homes.KeyedCents) {
			t.Errorf("the repeats paid %s cents, want %d", paid, homes.KeyedCents)
		}
	})
}

// payFile runs `tally pay` for homes.Payer, with the fixture's journals, and checks its exit code and rows.
// --duplicate-period is 100 years, so that the fixture's payments never become too old to count as duplicates.
func (n *opened) payFile(file string, exitCode int, want []homes.Row, flags ...string) {
	n.t.Helper()
	n.payFileAs([]string{"--asset", "EUR", "--keys", homes.PayerKeys}, file, exitCode, want, flags...)
}

// payFileAs is like payFile, with the flags that select another asset and payer.
func (n *opened) payFileAs(payer []string, file string, exitCode int, want []homes.Row, flags ...string) {
	n.t.Helper()
	out := n.tallyExits(exitCode, slices.Concat([]string{"pay", file, "--journal-dir", homes.Journals,
		"--duplicate-period", "36500d", "--timeout", patience.String(), "--yes", "--json"}, payer, flags)...)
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
