package payfile

import "testing"

func TestUnknownNameAndAmountAboveTheHeaderMayBeAPayment(t *testing.T) {
	for line, want := range map[string]int{
		"Beta,6.00,INV-1": 1, "Beta,6": 1, "Beta,2026,INV-1": 1, "Beta,2030": 1, "Total Energies,€6.00": 1,
		"Payroll March": 0, "Acme Ltd,2026": 0, "Batch:,12": 0, "Total amount,7.00": 0, "Exported,10.03.2026": 0, ",7.00": 0,
		"Number of payments,1": 0, "No. of payments,3": 0, "Payment run,20270109": 0, "Batch ID,12": 0, "Batch total,7.00": 0,
		"Payments,1": 0, "Payroll,20260310": 0,
		"Beta,1": 1, "Beta,7.00": 1, "Beta,20260310": 1, "Payroll,5000": 1, "Count,6": 1, "Count,1,INV-1": 1, "Payment Run Ltd,1": 1,
	} {
		f, err := readText(line+"\nname,amount,reference\nBob,7.00,INV-2\n", inEuros(t))
		if err != nil || len(f.Rows) != 1 || f.Problems != nil || len(f.Questions(nil, Deposits{})) != want {
			t.Errorf("%s: %+v, %v", line, f, err)
		}
	}
}
