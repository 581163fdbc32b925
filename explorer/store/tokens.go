package store

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
)

// Limits for full-text search.
const (
	maxWordBytes = 64
	maxWords     = 64 // a memo has at most 256 bytes
)

// fold converts text to lower case and Unicode NFC for searching, because the same letters can have different
// encodings. It applies NFC both before and after lowering the case, because some letters have a composed form
// only in lower case.
func fold(text string) string { return norm.NFC.String(strings.ToLower(norm.NFC.String(text))) }

// Tokens splits text into folded words, which are runs of letters, marks and digits. Both databases
// receive these words instead of raw text, so their results match. It returns up to 64 words, each
// truncated to 64 bytes.
func Tokens(text string) []string { return tokens(text, maxWords) }

// MemoWords returns a memo's words as stored in the memos table, or "" if it has none.
func MemoWords(memo string) string { return strings.Join(Tokens(memo), " ") }

func tokens(text string, limit int) []string {
	fields := strings.FieldsFunc(fold(strings.ToValidUTF8(text, " ")), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r)
	})
	words := fields[:min(len(fields), limit)]
	for i, word := range words {
		words[i] = strings.ToValidUTF8(word[:min(len(word), maxWordBytes)], "") // drops a split character
	}
	return words
}

// Trigrams returns up to 200 distinct three-character sequences of a folded name. Each word is padded with two
// leading spaces and one trailing space. The more trigrams two names share, the more similar the names are.
func Trigrams(name string) []string {
	const limit = 200
	var out []string
	for _, word := range Tokens(name) {
		runes := []rune("  " + word + " ")
		for i := 0; i+3 <= len(runes) && len(out) < limit; i++ {
			if t := string(runes[i : i+3]); !slices.Contains(out, t) {
				out = append(out, t)
			}
		}
	}
	return out
}

// Values of trigrams.kind.
const (
	TrigramAsset  = 1
	TrigramMember = 2
)

// ProposalWords returns a proposal's distinct search words, from the names and text fields of its
// actions.
func ProposalWords(actions ledger.ActionList) []string {
	var words []string
	for _, a := range actions {
		words = append(words, tokens(describe.Spaced(a.ActionKind().String())+" "+actionText(a), ledger.MaxResolutionBytes)...)
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// actionText returns an action's user-supplied text.
func actionText(action ledger.Action) string {
	switch a := action.(type) {
	case *ledger.AdmitMemberAction:
		return a.Name
	case *ledger.SetParameterAction:
		return a.Name + " " + describe.Spaced(a.Name)
	case *ledger.SetThresholdAction:
		return a.Action + " " + describe.Spaced(a.Action)
	case *ledger.FreezeAccountAction:
		return a.Reference
	case *ledger.UnfreezeAccountAction:
		return a.Reference
	case *ledger.ScheduleUpgradeAction:
		return a.Name
	case *ledger.ResolutionAction:
		return a.Text
	}
	return ""
}

// ReferenceKey returns a reference's folded search key, or nil if the reference is empty.
func ReferenceKey(reference string) []byte {
	if reference == "" {
		return nil
	}
	return []byte(fold(reference))
}
