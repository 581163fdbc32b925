package web

import (
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"path"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/dustin/go-humanize"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

//go:embed all:templates
var templates embed.FS

// pageSet holds each page's template, including the layout.
type pageSet map[string]*template.Template

// parsePages parses the templates. Files whose names start with _ are shared partials.
func parsePages(functions template.FuncMap) pageSet {
	base := template.New("").Funcs(functions).Option("missingkey=error")
	base = template.Must(base.ParseFS(templates, "templates/_*.html"))
	parse := func(name string, inFull bool) *template.Template {
		page := template.Must(base.Clone()).Funcs(template.FuncMap{"inFull": func() bool { return inFull }})
		return template.Must(page.ParseFS(templates, "templates/"+name+".html"))
	}
	set := pageSet{}
	for view, name := range fullViews {
		set[view] = parse(name, true)
	}
	files, _ := fs.Glob(templates, "templates/[^_]*.html") // fails only for a malformed pattern
	for _, file := range files {
		if name := strings.TrimSuffix(path.Base(file), ".html"); set[name] == nil {
			set[name] = parse(name, false)
		}
	}
	return set
}

// site.functions returns the functions available to templates.
func (s *site) functions() template.FuncMap {
	functions := template.FuncMap{
		"root":     func() string { return s.root },
		"file":     s.files.path,
		"untagged": api.WithoutTag,
		"visible":  visible,
		"typed":    typed,
		"count":    count,
		"plural":   describe.Count,
		"decimal":  describe.Decimal,
		"total":    shownTotal,
		"unit":     describe.Unit,
		"utc":      describe.UTC,
		"machine":  machineTime,
		"lasting":  describe.Lasting,
		"duration": describe.Duration,
		"setting":  describe.Setting,
		"short":    short,
		"part":     func(part, whole uint64) string { return share(ledger.NewAmount(part), ledger.NewAmount(whole)) },
		"text":     func(v any) string { return fmt.Sprint(v) },
		"hex":      func(b []byte) string { return fmt.Sprintf("0x%x", b) },
		"label":    func(account string) string { return "" }, // see labelledPages
		"lower":    strings.ToLower,
		"seconds":  seconds,
		"waited":   func(ms uint64) string { return describe.Lasting(max(1, ms/1000)) },
		"bytes":    humanize.IBytes,
		"spaced":   describe.Spaced,
		"past":     func(at uint64) bool { return int64(at) < time.Now().Unix() },
		"list":     func(items ...any) []any { return items },
		"kinds":    ledger.KindNames,

		"inFull":    func() bool { return false }, // see fullViews
		"networkID": func() string { return s.networkID },

		// See customerPage for the meaning of these functions in a customer's request.
		"walletNetwork": s.walletNetwork,
		"customer":      func() bool { return false },
		"own":           func(account string) bool { return false },
		"soleAccount":   func(account string) bool { return false },
		"opensHold":     func(hold string) bool { return true },
		"direction":     func(query.Movement) string { return "" },

		// For the API reference.
		"paramsOf": paramsOf, "responseOf": responseOf, "exampleOf": exampleOf, "typeName": typeName, "typeLink": typeLink,
		"deniedOperation": deniedOperation,

		"sum": func(a, b ledger.Amount) ledger.Amount { // the parts of one balance cannot overflow
			whole, _ := a.Add(b)
			return whole
		},
		"join":            func(items []string) string { return strings.Join(items, ", ") },
		"directionFor":    func(account crypto.Address, m query.Movement) string { return directionFor(apikey.Bind(account), m) },
		"firstRecoveries": firstRecoveries,
		"share":           share,
		"cast":            countVotes,
		"add":             func(a, b any) uint64 { return uint64(whole(a) + whole(b)) },
		"wide":            func(n any) uint64 { return uint64(whole(n)) },
		"utcOf":           func(text string) string { return describe.UTC(uint64(whole(text))) },
		"referencePath":   func(reference string) string { return withQuery("/transactions", "reference", reference) },
	}
	maps.Copy(functions, namingFunctions(s.names))
	return functions
}

// namingFunctions returns the template functions that look up names.
func namingFunctions(names describe.Names) template.FuncMap {
	d := describe.Describer{Names: names}
	return template.FuncMap{
		"name":      names.Account,
		"event":     func(e query.Event) describe.Sentence { return d.Event(&e.Event.Event) },
		"events":    func(events []query.Event) []describe.Sentence { return eventSentences(d, events) },
		"assetsIn":  func(sentences []describe.Sentence) []query.AssetRef { return assetsIn(names, sentences) },
		"action":    d.Action,
		"requested": func(body *ledger.Body, w window) []describe.Sentence { return requested(d, body, w) },
	}
}

// The `short` function abbreviates a hash or address, for example to 0x14dC…9955.
func short(text string) string {
	const first, last = 6, 4
	if len(text) <= first+last+1 {
		return text
	}
	return text[:first] + "…" + text[len(text)-last:]
}

// The `visible` function replaces invisible characters, terminal escapes and bidirectional controls in
// user-supplied text with their code points. It keeps line breaks, and truncates the text at maxTextBytes.
func visible(text string) string { return withCodePoints(truncated(text, maxTextBytes)) }

func withCodePoints(text string) string {
	var out strings.Builder
	for _, r := range strings.ToValidUTF8(text, "\uFFFD") {
		switch {
		case r == '\n' || unicode.IsPrint(r) && !unicode.Is(unicode.Variation_Selector, r):
			out.WriteRune(r)
		default:
			fmt.Fprintf(&out, "[U+%04X]", r)
		}
	}
	return out.String()
}

// The `typed` function removes unprintable characters from the value of a form field, and limits its length.
func typed(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return -1
	}, strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], ""))
}

// The `count` function formats an integer of any type with thousands separators.
func count(n any) string {
	if p, ok := n.(*uint64); ok {
		n = *p
	}
	return describe.Thousands(fmt.Sprint(n))
}

// The `whole` function converts an integer of any type, or its decimal string, to int64.
func whole(n any) int64 {
	if p, ok := n.(*uint32); ok {
		return int64(*p)
	}
	v, err := strconv.ParseInt(fmt.Sprint(n), 10, 64)
	if err != nil {
		return 0
	}
	return v
}

// machineTime formats a time as RFC 3339.
func machineTime(seconds uint64) string {
	const latest = 253402300799 // the end of year 9999
	return time.Unix(int64(min(seconds, latest)), 0).UTC().Format(time.RFC3339)
}

// The `seconds` function formats a duration that is given in milliseconds.
func seconds(ms any) string {
	n, err := strconv.ParseFloat(fmt.Sprint(ms), 64)
	if err != nil {
		return ""
	}
	if n < 1000 {
		return strconv.FormatFloat(n, 'f', 0, 64) + " ms"
	}
	return strconv.FormatFloat(n/1000, 'f', 1, 64) + " s"
}

// The `share` function formats `part` as a percentage of `whole`, or as 0% if `whole` is zero.
func share(part, whole ledger.Amount) string {
	if whole.IsZero() {
		return "0%"
	}
	return strconv.FormatFloat(part.Uint256().Float64()/whole.Uint256().Float64()*100, 'f', 1, 64) + "%"
}
