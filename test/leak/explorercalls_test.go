//go:build long

package leak

import (
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// parametersOfPage returns the query parameters to try on an HTML page. They are listed by hand, because pages have no
// OpenAPI description. The test covers further parameters by following the pages' links.
func parametersOfPage(pattern string, policy apikey.Policy) (params []*huma.Param) {
	var names []string
	switch {
	case pattern == "GET /search":
		return []*huma.Param{{Name: "q", In: "query", Required: true}}
	case !restricted(policy):
	case pattern == "GET /allowances":
		names = []string{"owner", "spender"}
	case strings.Contains(pattern, "{account}"):
		names = []string{"asset", "height", "from", "to", "at"}
	case !strings.Contains(pattern, "{"):
		names = []string{"account", "payer", "payee", "asset", "reference", "about", "min", "height", "from"}
	}
	for _, name := range names {
		params = append(params, &huma.Param{Name: name, In: "query"})
	}
	return params
}

var wildcard = regexp.MustCompile(`\{(\w+|\$)\}`)

// routeCalls returns the requests for a route or page: each combination of its required parameters, alone and
// with each value of each optional parameter.
func (c *chain) routeCalls(pattern string, params []*huma.Param, s subject) (calls []call) {
	targets := []string{pattern[strings.Index(pattern, "/"):] + "?"}
	if pattern == "/" {
		targets = []string{"/no-such-page?", api.Prefix + "/no-such-route?"}
	}
	expand := func(values []string, with func(target, value string) string) (longer []string) {
		for _, target := range targets {
			for _, value := range values {
				longer = append(longer, with(target, value))
			}
		}
		return longer
	}
	for _, match := range wildcard.FindAllStringSubmatch(pattern, -1) {
		targets = expand(c.textsFor(pattern, &huma.Param{Name: match[1]}, s), func(target, value string) string {
			return strings.Replace(target, match[0], url.PathEscape(value), 1)
		})
	}
	var optional []string
	for _, required := range []bool{true, false} {
		for _, p := range params {
			if p.In != "query" || p.Required != required || !required && !s.thorough && c.identifierTexts(p.Name, s) == nil {
				continue
			}
			longer := expand(c.textsFor(pattern, p, s), func(target, value string) string {
				return target + "&" + p.Name + "=" + url.QueryEscape(value)
			})
			if required {
				targets = longer
			} else {
				optional = append(optional, longer...)
			}
		}
	}
	if strings.HasSuffix(pattern, "/allowances") { // combining both filters runs a different database query
		optional = append(optional, fmt.Sprintf("%sowner=%s&spender=%s", targets[0], s.account(), address(supplier)))
	}
	for _, target := range append(targets, optional...) {
		calls = append(calls, call{entry: pattern, text: strings.TrimSuffix(strings.Replace(target, "?&", "?", 1), "?")})
	}
	return calls
}

// identifierTexts returns the identifiers in s that suit the named parameter, or nil if it takes no identifier.
func (c *chain) identifierTexts(name string, s subject) []string {
	account := s.account().String()
	switch name {
	case "account", "payer", "payee", "sender", "owner", "spender":
		return []string{account}
	case "address":
		return []string{account, s.hold.String()}
	case "hash":
		return []string{s.tx.Hash.String()}
	case "hold":
		return []string{s.hold.String()}
	case "id":
		return []string{s.payment}
	}
	return nil
}

// searchTexts returns search box inputs for the account, transaction, hold and payment in s.
func (c *chain) searchTexts(s subject) []string {
	account, hash := s.account().String(), s.tx.Hash.String()
	texts := []string{hash, s.tx.BodyHash.String(), s.hold.String(), s.payment, account}
	if s.thorough {
		texts = append(texts, account[:10], abbreviate(account), hash[:10], s.hold.String()[:10], bookName(s.name), "Müller",
			s.reference, s.reference[:5], "Z", describe.Decimal(s.amount, decimals), describe.Decimal(s.amount, decimals)+" EUR",
			"EUR", "Devnet", "1", "2", c.blockHash(s.height).String())
	}
	return texts
}

// textsFor derives values from a parameter's name, or else from its schema.
func (c *chain) textsFor(pattern string, p *huma.Param, s subject) []string {
	if texts := c.identifierTexts(p.Name, s); texts != nil {
		if pattern == "GET /payments" { // staff can enter a name from the address book instead
			return append(texts, "Müller")
		}
		return texts
	}
	switch p.Name {
	case "q":
		return c.searchTexts(s)
	case "reference":
		return []string{s.reference, "Z"}
	case "about":
		return []string{describe.PlainDecimal(s.amount, decimals)}
	case "minAmount", "minDecimal", "min":
		return []string{"1"}
	case "maxAmount", "maxDecimal", "max":
		return []string{"9999999999999999"}
	case "asset":
		if s.thorough {
			return []string{"EUR", c.points.String(), symbolA}
		}
		return []string{"EUR", c.points.String()}
	case "member", "issuer":
		return []string{address(member).String(), s.account().String()}
	case "validator", "proposer":
		return []string{fmt.Sprintf("0x%x", []byte(must(c.Backend().Status(c.t.Context())).ValidatorAddress))}
	case "block", "height":
		return []string{fmt.Sprint(s.height)}
	case "from", "firstDay":
		return []string{c.started.Add(-2 * day).UTC().Format("2006-01-02")}
	case "to", "time":
		return []string{c.started.Add(2*day).UTC().Format("2006-01-02") + "T00:00"}
	case "lastDay", "day", "at":
		return []string{c.started.Add(2 * day).UTC().Format("2006-01-02")}
	case "limit", "points", "blocks":
		return []string{"2"}
	case "proposal", "after", "code":
		return []string{"1"}
	case "fields":
		return []string{"hash"}
	case "$", "cursor", "name": // the test takes cursors and file names from the answers
		return []string{""}
	}
	texts := c.schemaTexts(p.Schema)
	if texts == nil {
		c.t.Fatalf("%s: no values for the parameter %s: add them to textsFor", pattern, p.Name)
	}
	return texts
}

func (c *chain) schemaTexts(schema *huma.Schema) (texts []string) {
	if schema == nil {
		return nil
	}
	if schema.Type == "boolean" {
		return []string{"true"}
	}
	for _, value := range slices.Concat(schema.Enum, schema.Examples) {
		texts = append(texts, fmt.Sprint(value))
	}
	return texts
}

var (
	nextField = regexp.MustCompile(`"next":"([^"]+)"`)
	link      = regexp.MustCompile(`="(/[^"#]*)`)
)

// nextPage returns the call for the page of a list that follows the answer, if there is one.
func nextPage(a *answer) []call {
	match := nextField.FindStringSubmatch(a.body)
	if match == nil {
		return nil
	}
	next := a.call
	if !a.isRPC() {
		target := must(url.Parse(a.text))
		query := target.Query()
		query.Set("cursor", match[1])
		next.text = target.Path + "?" + query.Encode()
		return []call{next}
	}
	var sent struct{ Params []any }
	if err := json.Unmarshal([]byte(a.text), &sent); err != nil {
		panic(err)
	}
	page := object{"cursor": match[1]} // the pagination options are the last RPC parameter
	if previous, ok := sent.Params[len(sent.Params)-1].(object); ok {
		page["limit"] = previous["limit"]
	}
	sent.Params[len(sent.Params)-1] = page
	next.text = request(a.entry, sent.Params...)
	return []call{next}
}

// linksOf returns the calls that follow an answer's cursor, redirect and links.
func (tb *tables) linksOf(a *answer) []call {
	targets := map[string]bool{}
	for _, match := range link.FindAllStringSubmatch(a.body, -1) {
		targets[html.UnescapeString(match[1])] = true
	}
	if location := a.header.Get("Location"); location != "" {
		targets[location] = true
	}
	calls := nextPage(a)
	for _, target := range slices.Sorted(maps.Keys(targets)) {
		if entry := tb.patternOf(target); entry != liveStream {
			calls = append(calls, call{entry: entry, text: target, knowledge: knowledge{implied: a.text + a.implied}})
		}
	}
	return calls
}
