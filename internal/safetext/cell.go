package safetext

import (
	"regexp"
	"strings"
)

// escapeStart prefixes an apostrophe to CSV text that a spreadsheet would run as a formula.
func escapeStart(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r\n|%＝＋－＠", []rune(text)[0]) {
		return "'" + text
	}
	return text
}

// These patterns match a formula after a semicolon, a tab or a line break. A spreadsheet that does not separate cells
// only with commas starts a new cell there, even if the field is quoted.
var (
	innerFormula   = regexp.MustCompile(`([;\t\r\n][" ]*)([=+@＝＋＠－-])`)
	escapedFormula = regexp.MustCompile(`([;\t\r\n][" ]*)'([=+@＝＋＠－-])`)
)

// SpreadsheetCell puts an apostrophe before each part of a CSV field that a spreadsheet could run as a formula.
func SpreadsheetCell(text string) string {
	return escapeStart(innerFormula.ReplaceAllString(text, "$1'$2"))
}

// FromSpreadsheetCell removes the apostrophes that SpreadsheetCell adds.
func FromSpreadsheetCell(text string) string {
	if rest, found := strings.CutPrefix(text, "'"); found && escapeStart(rest) == text {
		text = rest
	}
	return escapedFormula.ReplaceAllString(text, "$1$2")
}
