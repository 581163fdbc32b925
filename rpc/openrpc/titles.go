package openrpc

import (
	"maps"
	"slices"
	"strings"
)

// reservedTitles are identifiers that a client from @open-rpc/generator declares or uses itself.
var reservedTitles = []string{"Client", "MethodObject", nullTitle, "OpenRPC", "Options", "Promise", "Tallystick"}

// nullTitle is shared by all schemas of type null.
const nullTitle = "Null"

// titles is the set of type names in use.
type titles map[string]bool

// addTitles gives every schema in methods and components a title, in place. Code generators
// use titles as type names and merge schemas with the same title, so each title must be unique.
//
// A component is titled with its name, and an inline schema with its path: ReceiptStatus,
// LedgerGetReceiptResult. A name that is taken gets the suffix "Type": the component EthCall becomes
// EthCallType, because generators already use the name EthCall for the signature of eth_call.
func addTitles(methods []schema, components map[string]schema) {
	t := titles{}
	for _, name := range reservedTitles {
		t[name] = true
	}
	for _, m := range methods {
		t[typeName(m)] = true
	}
	// Components claim their names first, so that adding a field cannot change a component's title.
	names := slices.Sorted(maps.Keys(components))
	claimed := make([]string, len(names))
	for i, name := range names {
		claimed[i] = t.claim(pascalCase(name))
	}
	for i, name := range names {
		components[name] = t.titled(components[name], claimed[i])
	}
	for _, m := range methods {
		for _, p := range m.get("params").([]schema) {
			t.descriptor(p, typeName(m)+typeName(p))
		}
		t.descriptor(m.get("result").(schema), typeName(m)+"Result")
	}
}

// claim returns an unused title that starts with name, and marks it as used.
func (t titles) claim(name string) string {
	for t[name] {
		name += "Type"
	}
	t[name] = true
	return name
}

// titles.descriptor adds a title to the schema of a parameter or result, in place.
func (t titles) descriptor(d schema, name string) {
	for i, m := range d {
		if m.key == "schema" {
			d[i].value = t.inline(m.value.(schema), name)
		}
	}
}

// titles.inline adds a title to a schema that is not a component.
func (t titles) inline(s schema, name string) schema {
	switch {
	case s.get("$ref") != nil:
		return s
	case s.get("type") == "null":
		return t.titled(s, nullTitle)
	}
	return t.titled(s, t.claim(name))
}

// titled returns s with titles on itself and its subschemas. It works on a copy, because other fields and
// documents may share s.
func (t titles) titled(s schema, title string) schema {
	out := schema{{"title", title}}
	for _, m := range s {
		switch m.key {
		case "properties":
			properties := slices.Clone(m.value.(schema))
			for i, p := range properties {
				properties[i].value = t.inline(p.value.(schema), title+pascalCase(p.key))
			}
			m.value = properties
		case "items", "additionalProperties":
			if item, ok := m.value.(schema); ok {
				m.value = t.inline(item, title+"Item")
			}
		case "oneOf", "anyOf", "allOf":
			variants := slices.Clone(m.value.([]schema))
			for i, v := range variants {
				variants[i] = t.inline(v, title+variantName(v, i))
			}
			m.value = variants
		}
		out = append(out, m)
	}
	return out
}

// variantName names one alternative of a union after that alternative's only required property. If there is no
// such property, the name is based on the alternative's index.
func variantName(s schema, index int) string {
	if required, _ := s.get("required").([]string); len(required) == 1 {
		return "With" + pascalCase(required[0])
	}
	return "Variant" + itoa(index+1)
}

// typeName is the name of a method or parameter in PascalCase.
func typeName(s schema) string { return pascalCase(s.get("name").(string)) }

// pascalCase turns ledger_getBlock into LedgerGetBlock.
func pascalCase(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return r == '_' })
	for i, w := range words {
		words[i] = strings.ToUpper(w[:1]) + w[1:]
	}
	return strings.Join(words, "")
}
