// Package urlquery parses the query strings of the explorer's API, pages and live updates.
//
// url.URL.Query silently drops a parameter that it cannot decode, and url.Values.Get ignores all values but the first.
// A handler that relies on them answers a broader question than the client asked, with status 200. Parse rejects
// such a query instead. It does not convert values.
package urlquery

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

// Rule says which values a parameter can have.
type Rule int

// The rules. One value can be repeated under any of them, because that is not ambiguous.
const (
	Unknown    Rule = iota // the parameter is rejected
	Single                 // one value that is not empty; an empty one usually comes from an unset variable
	MayBeEmpty             // one value, which counts as omitted if it is empty
	List                   // any number of values
)

// maxParameters exceeds the parameters of any valid request, and limits the memory that a query can take.
const maxParameters = 100

// Error describes an invalid query.
type Error struct {
	Name   string // the parameter, shortened if it is long; empty if the query as a whole is invalid
	Reason string // a phrase that follows the name
}

func (e *Error) Error() string {
	if e.Name == "" {
		return "the query " + e.Reason
	}
	return fmt.Sprintf("the parameter %q %s", e.Name, e.Reason)
}

// Parse decodes a query string, and checks each parameter against the rule for its name.
func Parse(raw string, ruleOf func(name string) Rule) (url.Values, *Error) {
	if strings.Count(raw, "&") >= maxParameters {
		return nil, &Error{Reason: "has too many parameters"}
	}
	values, err := url.ParseQuery(raw)
	if err != nil {
		return nil, &Error{Reason: "cannot be decoded (" + err.Error() + "); in a value, write % as %25 and ; as %3B"}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if reason := ruleOf(name).violation(values[name]); reason != "" {
			return nil, &Error{fmt.Sprintf("%.60s", strings.ToValidUTF8(name, "?")), reason}
		}
	}
	return values, nil
}

// violation returns the reason why a parameter's values break the rule, or "" if they do not.
func (r Rule) violation(values []string) string {
	switch {
	case r == Unknown:
		return "is unknown; correct or remove it, and write & in a value as %26"
	case r == List:
		return ""
	case slices.ContainsFunc(values, func(v string) bool { return v != values[0] }):
		return "is repeated with different values; send one request for each"
	case r == Single && values[0] == "":
		return "is empty; give it a value, or omit it"
	case !utf8.ValidString(values[0]):
		return "must be valid UTF-8 text"
	}
	return ""
}
