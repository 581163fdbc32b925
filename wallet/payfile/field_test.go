package payfile

import "testing"

func TestSpreadsheetErrorIsNoReferenceInAnyLanguage(t *testing.T) {
	o := options(t)
	file := func(reference string) string { return "to,amount,asset,reference\nAlice,1,EUR," + reference + "\n" }
	for _, reference := range []string{
		"#N/A", "#NV", "#N/D", "#Н/Д", "#YOK", "#BEZUG!", "#NOM?", "#¡REF!", "#¿NOMBRE?", "#DEEL/0!", "#SPILL!", "#GETTING_DATA", "Err:502",
	} {
		expect(t, file(reference), o, "a spreadsheet replaced the reference")
	}
	for _, reference := range []string{"#1042", "#INV-7", "#EN1040", "#Rent", "#RENT MARCH", "NV", "Invoice:502", "Thanks!"} {
		expect(t, file(reference), o, "pays Alice 100 EUR "+reference)
	}
}
