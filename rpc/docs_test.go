package rpc

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

const docsPath = "../docs/reference/json-rpc.md"

// The generated parts of docs/reference/json-rpc.md lie between marker comments; the rest is written by hand.
func TestGeneratedRPCReferenceIsUpToDate(t *testing.T) {
	raw, err := os.ReadFile(docsPath)
	if err != nil {
		t.Fatal(err)
	}
	text := string(raw)
	for mark, content := range map[string]string{
		"methods":  methodReference(t, false),
		"ethereum": methodReference(t, true),
		"types":    typeReference(t),
		"errors":   errorReference(),
		"codes":    codeReference(),
	} {
		begin, end := "<!-- begin "+mark+" -->\n", "<!-- end "+mark+" -->"
		head, rest, found := strings.Cut(text, begin)
		_, tail, closed := strings.Cut(rest, end)
		if !found || !closed {
			t.Fatalf("%s has no place for %s", docsPath, mark)
		}
		text = head + begin + content + end + tail
	}
	golden(t, docsPath, []byte(text))
}

// doc is the subset of the OpenRPC document that the reference page uses.
type doc struct {
	Methods []struct {
		Name, Summary, Description string
		Params                     []struct {
			Name, Description string
			Required          bool
			Schema            map[string]any
		}
		Result struct {
			Name, Description string
			Schema            map[string]any
		}
		Errors []map[string]string
		Scope  string `json:"x-scope"`
	}
	Components struct {
		Schemas map[string]map[string]any
	}
}

func readDoc(t *testing.T) (d doc) {
	t.Helper()
	if err := json.Unmarshal(testDocument(t), &d); err != nil {
		t.Fatal(err)
	}
	return d
}

// methodReference lists the native methods, or Ethereum's.
func methodReference(t *testing.T, ethereum bool) string {
	var out strings.Builder
	for _, m := range readDoc(t).Methods {
		if jsonrpc.IsEthereum(m.Name) != ethereum {
			continue
		}
		names := make([]string, len(m.Params))
		for i, p := range m.Params {
			names[i] = p.Name
			if !p.Required {
				names[i] += "?"
			}
		}
		fmt.Fprintf(&out, "### %s(%s)\n\n%s", m.Name, strings.Join(names, ", "), m.Summary)
		if m.Description != "" {
			out.WriteString(" " + m.Description)
		}
		out.WriteString("\n\n")
		for _, p := range m.Params {
			fmt.Fprintf(&out, "- `%s` %s: %s\n", p.Name, typeText(p.Schema), p.Description)
		}
		result := typeText(m.Result.Schema)
		if m.Result.Description != "" { // the description says when the result is null
			result = strings.TrimSuffix(result, " or null") + ", or " + m.Result.Description
		}
		out.WriteString("- returns " + result)
		var kinds []string
		for _, e := range m.Errors {
			kinds = append(kinds, strings.TrimPrefix(e["$ref"], "#/components/errors/"))
		}
		fmt.Fprintf(&out, "\n- errors: %s\n", strings.Join(kinds, ", "))
		fmt.Fprintf(&out, "- scope: `%s`\n\n", m.Scope)
	}
	return out.String()
}

// typeText names a schema in a few words.
func typeText(s map[string]any) string {
	if ref, ok := s["$ref"].(string); ok {
		name := strings.TrimPrefix(ref, "#/components/schemas/")
		return "[" + name + "](#" + strings.ToLower(name) + ")"
	}
	for _, key := range []string{"oneOf", "anyOf"} {
		if list, ok := s[key].([]any); ok {
			return unionText(list)
		}
	}
	switch {
	case s["const"] != nil:
		text, _ := json.Marshal(s["const"])
		return string(text)
	case s["enum"] != nil:
		var values []string
		for _, v := range s["enum"].([]any) {
			text, _ := json.Marshal(v)
			values = append(values, string(text))
		}
		if len(values) > 9 {
			return fmt.Sprint(s["type"], " (one of ", len(values), " values)")
		}
		return strings.Join(values, ", ")
	case s["type"] == "array" && s["maxItems"] == 0.0:
		return "empty list"
	case s["type"] == "array":
		item := typeText(s["items"].(map[string]any))
		if strings.Contains(item, " or ") || strings.HasPrefix(item, "one of: ") {
			return "list (each item is " + item + ")"
		}
		return "list of " + item
	case s["type"] == "object" && s["properties"] != nil:
		properties := s["properties"].(map[string]any)
		var fields []string
		for _, key := range slices.Sorted(maps.Keys(properties)) {
			fields = append(fields, "`"+key+"`: "+typeText(properties[key].(map[string]any)))
		}
		return "{" + strings.Join(fields, ", ") + "}"
	case s["type"] == "object" && s["additionalProperties"] != nil:
		if inner, ok := s["additionalProperties"].(map[string]any); ok {
			return "map from name to " + typeText(inner)
		}
	case s["type"] == "integer" && s["minimum"] != nil:
		return fmt.Sprintf("number %.0f to %s", s["minimum"], bound(s["maximum"]))
	}
	return fmt.Sprint(s["type"])
}

// unionText names the alternatives of a schema. A string alternative is shown with its description.
func unionText(variants []any) string {
	var parts []string
	for _, v := range variants {
		variant := v.(map[string]any)
		text := typeText(variant)
		if d, ok := variant["description"].(string); ok && text == "string" {
			text += " (" + strings.ToLower(d[:1]) + d[1:] + ")"
		}
		parts = append(parts, text)
	}
	if len(parts) > 2 {
		return "one of: " + strings.Join(parts, ", ")
	}
	return strings.Join(parts, " or ")
}

func bound(v any) string {
	if n, ok := v.(float64); ok && uint64(n) == ledger.MaxJSONInteger {
		return "2^53 - 1"
	}
	return fmt.Sprintf("%.0f", v)
}

func typeReference(t *testing.T) string {
	var out strings.Builder
	schemas := readDoc(t).Components.Schemas
	names := make([]string, 0, len(schemas))
	for name := range schemas {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		s := schemas[name]
		fmt.Fprintf(&out, "### %s\n\n", name)
		description, _ := s["description"].(string)
		properties, structured := s["properties"].(map[string]any)
		if !structured {
			if description != "" {
				description = ". " + description
			}
			fmt.Fprintf(&out, "%s%s", typeText(s), strings.TrimSuffix(description, "."))
			if p, ok := s["pattern"].(string); ok {
				fmt.Fprintf(&out, ": `%s`", p)
			}
			out.WriteString(".\n\n")
			continue
		}
		if description != "" {
			out.WriteString(description + "\n\n")
		}
		var required []string
		list, _ := s["required"].([]any)
		for _, r := range list {
			required = append(required, r.(string))
		}
		rest := []string{}
		for key := range properties {
			if !slices.Contains(required, key) {
				rest = append(rest, key)
			}
		}
		slices.Sort(rest)
		for _, key := range append(required, rest...) {
			inner := properties[key].(map[string]any)
			optional := ""
			if !slices.Contains(required, key) {
				optional = ", optional"
			}
			text := ""
			if d, ok := inner["description"].(string); ok {
				text = ". " + d
			}
			fmt.Fprintf(&out, "- `%s` %s%s%s\n", key, typeText(inner), optional, text)
		}
		out.WriteString("\n")
	}
	return out.String()
}

func errorReference() string {
	var out strings.Builder
	out.WriteString("| Code | Name | Description | Hint |\n| --- | --- | --- | --- |\n")
	for _, k := range jsonrpc.ErrorKinds {
		fmt.Fprintf(&out, "| %d | `%s` | %s | %s |\n", k.Code, k.Name, cell(k.Meaning), cell(k.Hint))
	}
	fmt.Fprintf(&out,
		"| %d | the ledger's code | the ledger rejected the transaction; see below | follow the hint; "+
			"sign under a new nonce only if ledger_getOutcome says failed |\n",
		wire.CodeRejected)
	return out.String()
}

func codeReference() string {
	var out strings.Builder
	out.WriteString("| `data.code` | `data.name` | Message | Hint |\n| --- | --- | --- | --- |\n")
	for _, info := range ledger.Codes() {
		if info.Code != ledger.Applied {
			fmt.Fprintf(&out, "| %d | `%s` | %s | %s |\n", info.Code, info.Name, cell(info.Meaning), cell(native.Hints[info.Code]))
		}
	}
	return out.String()
}

func cell(s string) string { return strings.ReplaceAll(s, "|", "\\|") }
