package approvals

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/internal/safetext"
)

// The node and the packages that the command line shares write for programmers and terminals. This file rewords their
// messages for the pages.

// quotation matches the users' text that a message quotes.
var quotation = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// outsideQuotes rewords a message, except for its quotations.
func outsideQuotes(message string, reword func(string) string) string {
	var result strings.Builder
	end := 0
	for _, quoted := range quotation.FindAllStringIndex(message, -1) {
		result.WriteString(reword(message[end:quoted[0]]) + message[quoted[0]:quoted[1]])
		end = quoted[1]
	}
	return result.String() + reword(message[end:])
}

// location matches the start of a ledger.Location.
var location = regexp.MustCompile(`\b(leg|capture|hold)s\[(\d{1,9})\](\.?)`)

// spentNonce matches the start of the message of wire.ReasonNonceSpent.
var spentNonce = regexp.MustCompile(`nonce \d+ was spent by another transaction`)

// plainError escapes a message, rewords a spent nonce, and rewrites a location such as legs[2] as "payment 3".
func plainError(message string) string {
	message = spentNonce.ReplaceAllString(message, "this draft's place was taken by another transaction")
	return safetext.Escape(outsideQuotes(message, plainLocations))
}

func plainLocations(text string) string {
	return location.ReplaceAllStringFunc(text, func(found string) string {
		m := location.FindStringSubmatch(found)
		index, _ := strconv.Atoi(m[2])
		return fmt.Sprintf("%s %d%s", strings.Replace(m[1], "leg", "payment", 1), index+1, strings.Replace(m[3], ".", ": the ", 1))
	})
}

// inFormTerms replaces the flags of `tally pay` with the labels of the upload form's fields.
func inFormTerms(message string) string { return outsideQuotes(message, formTerms.Replace) }

var formTerms = strings.NewReplacer(
	"pass --address-book", "ask the service's operator for an address book",
	"pass --decimal-mark point", "set “Decimal mark” to point", "--decimal-mark comma", "to comma", "--decimal-mark", "“Decimal mark”",
	"pass --asset", "fill in “Asset”", "--asset", "“Asset”", "omit the flag", "clear that field",
	"--column ", "the “Columns” line ", "--column", "“Columns”",
	"--require ", "the “Required values” line ", "--require", "“Required values”",
	"--expect-total", "“Expected total”", "--encoding", "“Encoding”",
)

// span is a part of a message.
type span struct {
	Text    string
	Command bool
}

// prose splits a message at the commands that it quotes in backticks.
func prose(message string) (spans []span) {
	for {
		before, rest, found := strings.Cut(message, "`tally ")
		command, after, closed := strings.Cut(rest, "`")
		if !found || !closed {
			return append(spans, span{Text: message})
		}
		spans, message = append(spans, span{Text: before}, span{"tally " + command, true}), after
	}
}
