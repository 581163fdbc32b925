// Package jsonfile decodes JSON input and reports errors by line and field, in JSON's terms:
//
//	line 7: assets[0].decimals: expected a whole number from 0 to 255, found a string
//
// Unmarshal accepts the same input as encoding/json, and is for files that other programs or later releases may
// extend. UnmarshalStrict is for input that is signed or agreed on, and rejects anything that two readers could
// understand differently.
//
// The package's own messages never quote string values, which may be secrets. It does no I/O and
// is deterministic, because the ledger uses it.
package jsonfile

import (
	"bytes"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"
)

// Unmarshal is json.Unmarshal with errors of type *Error. v must be a non-nil pointer.
func Unmarshal(data []byte, v any) error { return UnmarshalWith(json.Unmarshal, data, v) }

// UnmarshalWith is Unmarshal for another decoder that follows json struct tags, such as
// CometBFT's.
func UnmarshalWith(unmarshal func([]byte, any) error, data []byte, v any) error {
	err := unmarshal(data, v)
	if err == nil {
		return nil
	}
	if err := CheckSyntax(data); err != nil {
		return err
	}
	return narrow(unmarshal, data, reflect.TypeOf(v), err)
}

// narrow finds the innermost value that causes err by decoding the children of data one at a
// time. Decoders report no position for errors from a type's own methods.
func narrow(unmarshal func([]byte, any) error, data []byte, t reflect.Type, err error) error {
	t = indirect(t)
	if hasChildren(t, data) {
		for c := range children(data) {
			if inner := childType(t, c); inner != nil {
				if err := unmarshal(c.data, reflect.New(inner).Interface()); err != nil {
					return nest(lineAt(data, c.offset), c.name, narrow(unmarshal, c.data, inner, err))
				}
			}
		}
	}
	if located, ok := err.(*Error); ok {
		return located
	}
	e := &Error{Line: lineAt(data, len(data)-len(bytes.TrimLeft(data, whitespace))), Err: err}
	if _, ok := errors.AsType[base64.CorruptInputError](err); ok { // encoding/json reports it as a wrong type
		e.Err = errors.New("expected a string in base64")
	} else if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		e.Path, e.Err = wrong.Field, fmt.Errorf("expected %s, found %s", describeType(wrong.Type), describeValue(wrong.Value))
	} else if _, ok := errors.AsType[*json.SyntaxError](err); ok { // CometBFT parses numbers inside strings
		e.Err = fmt.Errorf("expected %s", describeType(t))
	} else if t == reflect.TypeFor[time.Time]() {
		e.Err = errors.New(`expected a UTC time such as "2026-03-01T08:00:00Z"`)
	}
	return e
}

// hasChildren reports whether the values inside data are decoded separately if data is decoded into a t.
func hasChildren(t reflect.Type, data []byte) bool {
	isList := t.Kind() == reflect.Slice || t.Kind() == reflect.Array
	isObject := t.Kind() == reflect.Struct || t.Kind() == reflect.Map
	first := data[skipBlanks(data, 0)]
	return !decodesItself(t) && (isList && first == '[' || isObject && first == '{')
}

// childType returns the type that c is decoded into when its parent has type t, or nil if there is none.
func childType(t reflect.Type, c child) reflect.Type {
	switch kind := t.Kind(); {
	case c.isItem && (kind == reflect.Slice || kind == reflect.Array), !c.isItem && kind == reflect.Map:
		return t.Elem()
	case !c.isItem && kind == reflect.Struct:
		for _, f := range structFields(t) {
			if strings.EqualFold(f.name, c.name) && !strings.Contains(f.options, "string") {
				return f.typ
			}
		}
	}
	return nil
}

// structField is a field of a Go struct, with the name and options of its json tag.
type structField struct {
	name, options string
	typ           reflect.Type
	index         []int
}

func structFields(t reflect.Type) (fields []structField) {
	for _, f := range reflect.VisibleFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" && !f.Anonymous {
			name = f.Name
		}
		if f.IsExported() && name != "" && name != "-" {
			fields = append(fields, structField{name, options, f.Type, f.Index})
		}
	}
	return fields
}

func indirect(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func isText(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func decodesItself(t reflect.Type) bool {
	return isText(t) || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

// describeType names the JSON values that a Go type accepts.
func describeType(t reflect.Type) string {
	t = indirect(t)
	switch zero, kind := reflect.Zero(t), t.Kind(); {
	case isText(t), kind == reflect.String, kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return "a string in double quotes"
	case kind == reflect.Bool:
		return "true or false"
	case zero.CanUint():
		return fmt.Sprintf("a whole number from 0 to %d", uint64(math.MaxUint64)>>(64-t.Bits()))
	case zero.CanInt():
		return "a whole number"
	case zero.CanFloat():
		return "a number"
	case kind == reflect.Slice, kind == reflect.Array:
		return "an array"
	}
	return "an object"
}

// describeValue rewords the Value of a json.UnmarshalTypeError.
func describeValue(value string) string {
	switch value {
	case "array", "object":
		return "an " + value
	case "string", "number":
		return "a " + value
	case "bool":
		return "a boolean"
	}
	return clip(strings.TrimPrefix(value, "number "))
}
