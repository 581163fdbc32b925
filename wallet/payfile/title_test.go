package payfile

import "testing"

func TestUnknownNameAndAmountAboveTheHeaderMayBeAPayment(t *testing.T) {
	for line, want := range map[string]int{
		"Beta,6.00,INV-1": 1, "Beta,6": 1, "Beta,2026,INV-1": 1, "Beta,2030": 1, "Total Energies,€6.00": 1,
		"Payroll March": 0, "Acme Ltd,2026": 0, "Batch:,12": 0, "Total amount,7.00": 0, "Exported,10.03.2026": 0, ",7.00": 0,
	} {
		f, err := readText(line+"\nname,amount,reference\nBob,7.00,INV-2\n", inEuros(t))
		if err != nil || len(f.Rows) != 1 || f.Problems != nil || len(f.AboveHeader) != want {
			t.Errorf("%s: %+v, %v", line, f, err)
		}
	}
}
