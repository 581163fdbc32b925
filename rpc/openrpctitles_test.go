package rpc

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// Code generators need an item schema for every array, and a short title for every schema
// that no other schema or method shares.
func TestOpenRPCSchemasHaveUniqueTitlesAndTypedArrays(t *testing.T) {
	identifier := regexp.MustCompile(`^[A-Z][A-Za-z0-9]{0,63}$`)
	owners := map[string]any{} // the schema or method that uses each title, keyed by the title in lower case
	check := func(path string, s map[string]any) {
		if s["type"] == "array" && s["items"] == nil {
			t.Errorf("%s: array without items", path)
		}
		title, _ := s["title"].(string)
		if !identifier.MatchString(title) {
			t.Errorf("%s: title %q is not a usable type name", path, title)
		} else if owner, taken := owners[strings.ToLower(title)]; taken && !reflect.DeepEqual(owner, s) {
			t.Errorf("%s: title %q is also used by %v", path, title, owner)
		}
		owners[strings.ToLower(title)] = s
	}
	d := readDoc(t)
	for _, m := range d.Methods {
		owners[strings.ToLower(strings.ReplaceAll(m.Name, "_", ""))] = m.Name
	}
	for _, m := range d.Methods {
		for _, p := range m.Params {
			walkSchema(m.Name+"/"+p.Name, p.Schema, check)
		}
		walkSchema(m.Name+"/result", m.Result.Schema, check)
	}
	for name, s := range d.Components.Schemas {
		walkSchema(name, s, check)
	}
}

// walkSchema visits a schema and its subschemas, except references.
func walkSchema(path string, v any, visit func(path string, s map[string]any)) {
	switch v := v.(type) {
	case []any:
		for i, inner := range v {
			walkSchema(fmt.Sprint(path, "/", i), inner, visit)
		}
	case map[string]any:
		if v["$ref"] != nil {
			return
		}
		visit(path, v)
		for keyword, inner := range v {
			if keyword != "properties" {
				walkSchema(path+"/"+keyword, inner, visit)
				continue
			}
			for name, property := range inner.(map[string]any) {
				walkSchema(path+"/"+name, property, visit)
			}
		}
	}
}
