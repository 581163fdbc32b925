package approvals

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/client"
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

// nodeFailed precedes a node's error that is not about the transaction. The rest of such a message is only for operators.
const nodeFailed = "the service's request to its node failed: "

const noAnswer = "the service could not get an answer from the network"

// problemOf returns a page's message for an error, and the technical details that the message omits.
func problemOf(err error) (message, cause string) {
	message = asRejection(err).message
	_, fromNode := errors.AsType[*client.Error](err)
	if _, forUsers := errors.AsType[rejection](err); !forUsers && !fromNode {
		return "the service has a problem; if it persists, send the technical details to the service's operator", message
	}
	if cause, found := strings.CutPrefix(message, nodeFailed); found {
		return noAnswer + "; try again later", cause
	}
	_, cause, _ = strings.Cut(message, nodeFailed)
	return message, cause
}

// rewording replaces a pattern with a template of regexp.Regexp.Expand.
type rewording struct {
	pattern *regexp.Regexp
	plain   string
}

func reword(pattern, plain string) rewording { return rewording{regexp.MustCompile(pattern), plain} }

// rewordings are applied in order.
var rewordings = []rewording{
	reword(`nonce \d+ was spent by another( sender's identical)? transaction`, "this draft's place was taken by another$1 transaction"),
	reword(`nonce \d+ was never spent and is now below the account's nonce window|the nonce is more than \d+ below the sender's next nonce and can never be used`,
		"the account has made too many transactions since this draft was created"),
	reword(`the nonce is \d+ or more above the sender's next nonce`, "too many of the account's earlier drafts are still unsent"),
	reword(`the sender has already spent this nonce`, "this draft, or another transaction in its place, has already been processed"),
	reword(`another transaction with the same sender and nonce is already pending or in the block`, "a transaction in this draft's place is already being processed"),
	reword(`no other transaction with this nonce can be applied afterwards`, "the cancelled transaction can never be applied afterwards"),
	reword(` or reserved nonces|: validUntil is before the block time|: it must be below 2\^128 smallest units`, ""),
	reword(`before a block included it`, "before the network processed it"),
	reword(`\bnonce`, "sequence number"),
	reword(`\bvalidUntil\b`, "the expiry"),
	reword(`\bmaxMultiPartyLifetime\b`, "the network's limit on validity"),
	reword(`\bmaxNewRecords, the daily limit on new state records`, "the daily limit on new records"),
	reword(`(Use|with) a short --valid-for`, "$1 a shorter validity"),
	reword(`use --recover-admin`, "propose a recovery of its admin account"),
	reword(`--set-power \w+=0`, "a voting power of 0"),
	reword(`(,| only if)\n`, "$1 "), // a terminal's line break within a sentence
	reword(`has (\d+) bytes, but the limit is (\d+)`, "has $1 characters, counting accented or non-Latin ones as two or more, but the limit is $2"),
	reword(`the node has pruned blocks after`, "the service cannot read all of the network's history since"),
	reword(`before block (\d+), the earliest that this node retains`, "before block $1, where the history that the service can read starts"),
	reword(`this needs an API key that has the submit scope.*`, "this needs a clerk's API key; sign out, and sign in with one"),
	reword(`this needs an API key that has the read scope.*`, "this API key cannot use the approvals service; ask the service's operator for another"),
	reword(`does not allow the operation \w+`, "does not allow this kind of transaction"),
	reword(`the service's journals have an unfinished run of these rows: finish it`, "an earlier payment of these rows is unfinished: ask the service's operator to finish it"),
	reword("with `tally account choose-deposit ?[^`]*`", "on the Bank page"),
	reword("with `tally account show`", "in the explorer"),
	reword(" \\(`tally account choose-deposit`\\)", ""),
	reword("`tally asset list` shows the assets", "check its spelling"),
	reword("\\brun(:? `?tally )", "have the service's operator run$1"),
	reword(`\b([sS]ee) (docs/[\w/-]+\.md)`, "$1 the manual, $2"),
}

// plainError escapes a message, and replaces developers' terms. For example, it rewrites legs[2] as "payment 3".
func plainError(message string) string {
	if before, _, found := strings.Cut(message, nodeFailed); found {
		message = before + noAnswer
	}
	return safetext.Escape(outsideQuotes(message, func(text string) string {
		for _, r := range rewordings {
			text = r.pattern.ReplaceAllString(text, r.plain)
		}
		return plainLocations(text)
	}))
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
	"pass --asset with", "fill in “Asset”, or else “Other currencies”, with", "pass --asset", "fill in “Asset”", "--asset", "“Asset”", "run the command on", "upload the file on",
	"pass --column ", "add the “Columns” line ", "--column ", "the “Columns” line ", "--column", "“Columns”",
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
