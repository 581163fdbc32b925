package payfile

import (
	"strings"
	"testing"
)

// doubts returns the doubts about a file that has no problems.
func doubts(t *testing.T, text string, o Options) (list []string) {
	t.Helper()
	f, err := readText(text, o)
	if err != nil || f.Problems != nil {
		t.Fatalf("%q: %+v, %v", text, f, err)
	}
	for _, doubt := range f.Doubts {
		list = append(list, doubt.String())
	}
	return list
}

func TestRowThatMayNotBeDueIsDoubtfulUntilItsColumnIsIgnored(t *testing.T) {
	for _, c := range [][2]string{
		{"Status", "Draft"}, {"Status", "Stopped by compliance"}, {"Status", "Betald"}, {"Payment status", "#N/A"},
		{"Status", "Approved (paid 1 May)"}, {"Status", "Open - ask legal"}, {"Approval Status", "Approved 1/2"},
		{"Approval Status", "Pending"}, {"Approval Status", "Submitted"}, {"Approval Status", ""},
		{"Approved", "Pending"}, {"Approved", "Yes, if delivered"}, {"Approved", ""},
		{"Type", "Refund"}, {"Type", "Bill Payment (Check)"}, {"Is credit note", "Tak"},
		{"Pay on", "01/04/2026"}, {"Pay on", "next Friday"}, {"Date paid", "2026-03-10"}, {"Date paid", "last week"},
		{"Balance", "0.50"}, {"Open balance (USD)", "0.50"}, {"Open balance", "n/a"},
		{"Amount payable|Amount paid", "1|1.00"}, {"Paid", "No (cheque sent)"}, {"Debit account", alice},
		{"Payment currency", "Yen"}, {"Billed in", "JPY;see mail"}, {"Invoice currency", "Yen"}, {"Asset type", "BTC"},
		{"Final payee", "Alice"}, {"Final payee", "Carol"}, {"Alternative payee", "Carol"}, {"address|Factor wallet", bob + "|" + alice},
	} {
		text, o := withColumn(c[0], c[1]), inEuros(t)
		found := doubts(t, text, o)
		if len(found) != 1 || !strings.HasPrefix(found[0], "line 2: ") || !strings.Contains(found[0], ": delete the row, ") {
			t.Errorf("%q: %q", text, found)
			continue
		}
		if flag := override.FindStringSubmatch(found[0]); flag == nil || o.Columns.Set(flag[1]) != nil || doubts(t, text, o) != nil {
			t.Errorf("%q: the override does not work: %s", text, found[0])
		}
	}
}

func TestLineAboveTheHeaderCanMakeTheRowsDoubtful(t *testing.T) {
	for _, title := range []string{"Invoice currency:,JPY", "Payment date:,next Friday"} {
		if found := doubts(t, title+"\nname,amount\nBob,1", inEuros(t)); len(found) != 1 || !strings.HasPrefix(found[0], "line 1: ") {
			t.Errorf("%s: %q", title, found)
		}
	}
}

func TestRequiredValueIsNotDoubtfulButIsNeverSuggested(t *testing.T) {
	text := withColumn("Bill status", "Open;Godkänd")
	found := doubts(t, text, inEuros(t))
	if len(found) != 1 || !strings.Contains(found[0], "--require bill-status=VALUE") || strings.Count(found[0], "Godkänd") != 1 {
		t.Errorf("%q", found)
	}
	o := requiring(t, "bill-status=Open", "bill-status=Godkänd")
	if found := doubts(t, text, o); found != nil {
		t.Errorf("%q", found)
	}
	expect(t, withColumn("Bill status", "Betald"), o, "but --require allows only")
}
