package payfile

import (
	"strings"
	"testing"
)

func TestSpreadsheetErrorIsNoReferenceInAnyLanguage(t *testing.T) {
	o := options(t)
	file := func(reference string) string { return "to,amount,asset,reference\nAlice,1,EUR," + reference + "\n" }
	for _, reference := range []string{
		"#N/A", "#NV", "#N/D", "#Н/Д", "#YOK", "#BEZUG!", "#NOM?", "#¡REF!", "#¿NOMBRE?", "#DEEL/0!", "#SPILL!", "#GETTING_DATA", "Err:502",
		"1.23457E+17",
	} {
		if list := doubts(t, file(reference), o); len(list) != 1 || !strings.Contains(list[0], "a spreadsheet replaced the reference") {
			t.Errorf("%s: %q", reference, list)
		}
		expect(t, edit(t, "Zürich-1", reference), o, "a spreadsheet replaced the reference")
	}
	for _, reference := range []string{"#1042", "#INV-7", "#EN1040", "#Rent", "#RENT MARCH", "NV", "Invoice:502", "Thanks!"} {
		if list := doubts(t, file(reference), o); list != nil {
			t.Errorf("%s: %q", reference, list)
		}
	}
}
