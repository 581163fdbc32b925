package api

import (
	"encoding/csv"
	"io"
	"regexp"

	"github.com/tallystick/tallystick/internal/safetext"
)

const csvType = "text/csv; charset=utf-8; header=present"

// newCSV starts a CSV file (RFC 4180), and returns the function that escapes users' text for it.
func newCSV(w io.Writer, spreadsheet bool, columns []string) (out *csv.Writer, text func(string) string) {
	out, text = csv.NewWriter(w), safetext.SpreadsheetCell
	out.UseCRLF = true
	if spreadsheet {
		text = escapeLiteral
		io.WriteString(w, "\ufeff")
	}
	out.Write(columns) // out.Error reports a failure
	return out, text
}

// These patterns match text that a spreadsheet converts to a number, date, time or boolean. For
// example, 0001234 would become 1234, and 3-4 a date.
var (
	numeric   = regexp.MustCompile(`(?i)^[\d\s.,:/%()$€£+-]*\d[\d\s.,:/%()$€£+-]*((e[+-]?\d+|[ap]m?)\s*)?$`)
	monthDate = regexp.MustCompile(`(?i)^[\d\s.,/-]*(jan|feb|m[aä]r|apr|ma[iy]|jun|jul|aug|sep|o[ck]t|nov|de[cz])[a-zä]*[\s.,/-]*\d[\d\s.,/-]*$|` +
		`^\d[\d\s.,/-]*(jan|feb|m[aä]r|apr|ma[iy]|jun|jul|aug|sep|o[ck]t|nov|de[cz])[a-zä]*$`)
	boolean = regexp.MustCompile(`(?i)^\s*(true|false|wahr|falsch)\s*$`)
)

// escapeLiteral escapes text so that a spreadsheet displays it as text.
func escapeLiteral(text string) string {
	if numeric.MatchString(text) || monthDate.MatchString(text) || boolean.MatchString(text) {
		return "'" + text
	}
	return safetext.SpreadsheetCell(text)
}
