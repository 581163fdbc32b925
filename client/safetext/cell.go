package safetext

import "strings"

// Cell prefixes an apostrophe to CSV text that a spreadsheet would run as a formula.
func Cell(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r\n|%＝＋－＠", []rune(text)[0]) {
		return "'" + text
	}
	return text
}
