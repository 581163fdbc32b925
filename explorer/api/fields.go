package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// fieldsParam is the query parameter that selects response fields.
const fieldsParam = "fields"

// addFieldsParam adds the fields parameter to an operation whose response type O has a JSON body.
func addFieldsParam[O any](a huma.API, op *huma.Operation) {
	known := fieldNames(reflect.TypeFor[O]())
	if known == nil {
		return
	}
	longest := len(strings.Join(known, ","))
	op.Parameters = append(op.Parameters, &huma.Param{
		Name: fieldsParam, In: "query",
		Description: "Comma-separated names of the fields to return. For a list, the selection applies to each item. " +
			"The response omits the other fields, even those that its schema lists as required",
		Schema: &huma.Schema{Type: huma.TypeString, MaxLength: &longest},
	})
	op.Middlewares = append(op.Middlewares, func(c huma.Context, next func(huma.Context)) {
		u := c.URL()
		query := u.Query() // checkQuery has validated it
		if !query.Has(fieldsParam) {
			next(c)
			return
		}
		chosen, err := parseFields(query[fieldsParam], known)
		if err != nil {
			huma.WriteErr(a, c, http.StatusUnprocessableEntity, "validation failed",
				&huma.ErrorDetail{Location: "query." + fieldsParam, Message: err.Error()})
			return
		}
		next(&fieldSelection{request: c, fields: chosen})
	})
}

// The alias `request` lets a struct embed huma.Context under another name: a field named Context would hide its
// Context method.
type request = huma.Context

// fieldSelection is a request that selects some fields of the response.
type fieldSelection struct {
	request
	fields []string
}

// parseFields validates the values of the fields parameter.
func parseFields(values, known []string) ([]string, error) {
	var chosen []string
	for _, value := range values {
		for name := range strings.SplitSeq(value, ",") {
			if !slices.Contains(known, name) {
				return nil, fmt.Errorf("unknown field %.60q; the available fields are %s", name, strings.Join(known, ", "))
			}
			if slices.Contains(chosen, name) {
				return nil, fmt.Errorf("%s is listed twice", name)
			}
			chosen = append(chosen, name)
		}
	}
	return chosen, nil
}

// itemsField is the JSON field that holds a list's items.
const itemsField = "items"

// fieldNames lists the selectable JSON fields of a response's body, or of its items if the body is
// a list. It returns nil if the body is not an object.
func fieldNames(response reflect.Type) []string {
	body, ok := response.FieldByName("Body")
	if !ok || body.Type.Kind() != reflect.Struct {
		return nil
	}
	for _, f := range reflect.VisibleFields(body.Type) {
		if nameOf(f) == itemsField && f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct {
			// asOf belongs to the list, not to its items.
			return slices.DeleteFunc(namesOf(f.Type.Elem()), func(name string) bool { return name == "asOf" })
		}
	}
	return namesOf(body.Type)
}

// namesOf lists a struct's JSON field names.
func namesOf(t reflect.Type) (names []string) {
	for _, f := range reflect.VisibleFields(t) {
		if name := nameOf(f); name != "" && f.IsExported() && (!f.Anonymous || f.Tag.Get("json") != "") {
			names = append(names, name)
		}
	}
	return names
}

// nameOf returns a field's JSON name, or "" if it has none.
func nameOf(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "-" {
		return ""
	}
	return name
}

// filterFields removes the fields that were not selected. It does not change error responses.
func filterFields(c huma.Context, status string, v any) (any, error) {
	chosen, ok := c.(*fieldSelection)
	if !ok || status != "200" {
		return v, nil
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // matches huma's encoding
	if err := encoder.Encode(v); err != nil {
		return nil, err
	}
	var object map[string]json.RawMessage
	if err := json.Unmarshal(text.Bytes(), &object); err != nil {
		return nil, err
	}
	items, ok := object[itemsField]
	if !ok {
		keep(object, chosen.fields)
		return object, nil
	}
	var list []map[string]json.RawMessage
	if err := json.Unmarshal(items, &list); err != nil {
		return nil, err
	}
	for _, item := range list {
		keep(item, chosen.fields)
	}
	whole := map[string]any{}
	for name, value := range object {
		whole[name] = value
	}
	whole[itemsField] = list
	return whole, nil
}

// keep removes all other fields except `partial`, without which a removed value would look like an empty one.
func keep(object map[string]json.RawMessage, fields []string) {
	maps.DeleteFunc(object, func(name string, _ json.RawMessage) bool { return name != "partial" && !slices.Contains(fields, name) })
}
