package safetext

import (
	"regexp"
	"strings"
)

// Cell prefixes an apostrophe to CSV text that a spreadsheet would run as a formula.
func Cell(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r\n|%＝＋－＠", []rune(text)[0]) {
		return "'" + text
	}
	return text
}

// These patterns match a formula after a semicolon or a line break. In locales that separate cells with semicolons,
// a spreadsheet starts a new cell there, even if the field is quoted.
var (
	innerFormula   = regexp.MustCompile(`([;\n][" ]*)([=+@＝＋＠－-])`)
	escapedFormula = regexp.MustCompile(`([;\n][" ]*)'([=+@＝＋＠－-])`)
)

// SpreadsheetCell is like Cell, but also escapes the formulas inside the text.
func SpreadsheetCell(text string) string { return Cell(innerFormula.ReplaceAllString(text, "$1'$2")) }

// FromSpreadsheetCell removes the apostrophes that SpreadsheetCell adds.
func FromSpreadsheetCell(text string) string {
	if rest, found := strings.CutPrefix(text, "'"); found && Cell(rest) == text {
		text = rest
	}
	return escapedFormula.ReplaceAllString(text, "$1$2")
}
