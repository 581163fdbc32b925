package safetext

import "testing"

func TestSpreadsheetEscapingDisablesFormulasAndIsReversible(t *testing.T) {
	for text, want := range map[string]string{
		"x;=1+1;": "x;'=1+1;", "+++123/4567/89002+++": "'+++123/4567/89002+++", `=a; "-1`: `'=a; "'-1`, "'t Hooft; b": "'t Hooft; b", "": "",
		"a\t=1": "a\t'=1", "a;\r=1": "a;\r'=1", "\t=1": "'\t'=1", "＝1": "'＝1", "|cmd": "'|cmd", "@SUM(A1)": "'@SUM(A1)", "a=b": "a=b",
	} {
		if got := SpreadsheetCell(text); got != want || FromSpreadsheetCell(got) != text {
			t.Errorf("%q becomes %q, and then %q", text, got, FromSpreadsheetCell(got))
		}
	}
}
