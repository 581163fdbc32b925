package openrpc

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// schema is a JSON object with ordered members, which makes the document
// readable and deterministic.
type schema []member

type member struct {
	key   string
	value any
}

// get returns the value of a member, or nil if it is missing.
func (s schema) get(key string) any {
	for _, m := range s {
		if m.key == key {
			return m.value
		}
	}
	return nil
}

// MarshalJSON writes the members in their order.
func (s schema) MarshalJSON() ([]byte, error) {
	out := []byte{'{'}
	for i, m := range s {
		if i > 0 {
			out = append(out, ',')
		}
		value, err := plainJSON(m.value)
		if err != nil {
			return nil, err
		}
		out = append(fmt.Appendf(out, "%q:", m.key), value...)
	}
	return append(out, '}'), nil
}

// plainJSON encodes v without escaping < and >.
func plainJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte{'\n'}), err
}

// schemas collects the components that a document refers to.
type schemas struct {
	defined map[string]schema
}

const componentPath = "#/components/schemas/"

// refTo refers to the schema of a Go type.
func refTo[T any](g *schemas) schema { return g.of(reflect.TypeFor[T]()) }

// `named` returns a function that builds a reference to a schema that has no dedicated Go type.
func named(name string) func(*schemas) schema {
	return func(g *schemas) schema { return g.ref(name, leafSchemas[name]) }
}

// ref returns a reference to name, defining it first if necessary.
func (g *schemas) ref(name string, define func(*schemas) schema) schema {
	if _, done := g.defined[name]; !done {
		g.defined[name] = nil // a type may refer to itself
		g.defined[name] = define(g)
	}
	return schema{{"$ref", componentPath + name}}
}

// typeNames holds the schema names that differ from their Go type's name.
var typeNames = map[reflect.Type]string{
	reflect.TypeFor[ledger.Body]():      "UnsignedTransaction",
	reflect.TypeFor[wire.TypedData]():   "TypedDataResult",
	reflect.TypeFor[ledger.TypedData](): "TypedData",
}

// isInput reports whether t is an input type, for which the server rejects unknown
// fields.
func isInput(t reflect.Type) bool {
	return slices.Contains(operationTypes, t) || slices.Contains(actionTypes, t) ||
		slices.Contains([]string{"Page", "PendingFilter", "AllowanceID", "AllowanceFilter", "Leg", "Key", "Capture", "Hold"}, t.Name())
}

// schemas.of returns the schema of a Go type's JSON encoding.
func (g *schemas) of(t reflect.Type) schema {
	if name, ok := ethereumTypes[t]; ok {
		return g.component(name, t)
	}
	switch t.Kind() {
	case reflect.Pointer:
		return nullable(g.of(t.Elem()))
	case reflect.Slice:
		if t.Name() == "" && t.Elem().Kind() == reflect.Pointer {
			return schema{{"type", "array"}, {"items", g.of(t.Elem().Elem())}}
		}
		if t.Name() == "" || t == reflect.TypeFor[wire.Causes]() {
			return schema{{"type", "array"}, {"items", g.of(t.Elem())}}
		}
	case reflect.Map:
		return schema{{"type", "object"}, {"additionalProperties", g.of(t.Elem())}}
	case reflect.String:
		return schema{{"type", "string"}}
	case reflect.Bool:
		return schema{{"type", "boolean"}}
	case reflect.Uint8, reflect.Uint16, reflect.Uint32:
		return integer(0, 1<<t.Bits()-1)
	case reflect.Int, reflect.Uint64:
		return integer(0, ledger.MaxJSONInteger)
	}
	return g.component(cmp.Or(typeNames[t], t.Name()), t)
}

// component returns a reference to the named schema of t: a predefined one, or one derived from its fields.
func (g *schemas) component(name string, t reflect.Type) schema {
	if leaf, ok := leafSchemas[name]; ok {
		return g.ref(name, leaf)
	}
	return g.ref(name, func(g *schemas) schema { return g.structure(name, t) })
}

// hiddenFields are omitted from a partial result, although their tags do not say so; see wire.ShownAsset.
var hiddenFields = map[string]bool{"Asset.supply": true, "Asset.holds": true}

// structure returns the schema of a struct.
func (g *schemas) structure(name string, t reflect.Type) schema {
	if t.Kind() != reflect.Struct {
		panic("rpc: no schema for the type " + t.String())
	}
	var properties schema
	required := []string{}
	for _, f := range jsonFields(t) {
		key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if key == "" {
			panic("rpc: no JSON name for " + t.String() + "." + f.Name)
		}
		optional := options == "omitempty" || options == "omitzero"
		typ := f.Type
		if optional && typ.Kind() == reflect.Pointer {
			typ = typ.Elem()
		}
		owner := t.Name()
		if isEth(name) {
			owner = name
		}
		properties = append(properties, member{key, g.field(owner, key, typ)})
		if !optional && !hiddenFields[owner+"."+key] {
			required = append(required, key)
		}
	}
	s := schema{{"type", "object"}}
	if text := typeTexts[name]; text != "" {
		s = append(s, member{"description", text})
	}
	s = append(s, member{"properties", properties}, member{"required", required})
	if isInput(t) {
		s = append(s, member{"additionalProperties", false})
	}
	return s
}

// field returns the schema of a struct field: its entry in fieldSchemas, or
// else its type's schema.
func (g *schemas) field(owner, key string, t reflect.Type) schema {
	if special, ok := fieldSchemas[owner+"."+key]; ok {
		return special(g)
	}
	if special, ok := fieldSchemas["*."+key]; ok && !isEth(owner) {
		return special(g)
	}
	return g.of(t)
}

func nullable(s schema) schema {
	return schema{{"oneOf", []schema{s, {{"type", "null"}}}}}
}

func integer(low, high uint64) schema {
	return schema{{"type", "integer"}, {"minimum", low}, {"maximum", high}}
}

func pattern(description, expression string) schema {
	return schema{{"type", "string"}, {"description", description}, {"pattern", expression}}
}

func oneOf(values ...string) schema {
	return schema{{"type", "string"}, {"enum", values}}
}

func fixed(s schema) func(*schemas) schema {
	return func(*schemas) schema { return s }
}
