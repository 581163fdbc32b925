package jsonfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Schema lists all fields of a JSON object. The field types come from the Go value that the object
// is decoded into.
type Schema []Field

// Field is one field of a Schema.
type Field struct {
	Name     string
	Optional bool
	Nullable bool
	Fields   Schema // schema of the field's object, or of each object in its array; if nil, objects are not inspected
}

// Required returns a schema of required fields.
func Required(names ...string) (s Schema) {
	for _, name := range names {
		s = append(s, Field{Name: name})
	}
	return s
}

// Optional adds optional fields.
func (s Schema) Optional(names ...string) Schema {
	for _, name := range names {
		s = s.OptionalObject(name, nil)
	}
	return s
}

// Object adds a required field that holds an object or an array of objects.
func (s Schema) Object(name string, fields Schema) Schema {
	return append(slices.Clip(s), Field{Name: name, Fields: fields})
}

// OptionalObject is Object for an optional field.
func (s Schema) OptionalObject(name string, fields Schema) Schema {
	return append(slices.Clip(s), Field{Name: name, Optional: true, Fields: fields})
}

// Index returns the position of the named field, or -1.
func (s Schema) Index(name string) int {
	return slices.IndexFunc(s, func(f Field) bool { return f.Name == name })
}

// SchemaOf derives a schema from the type of v, which must not be recursive. Pointers and slices
// are optional and nullable. Fields tagged omitempty or omitzero are optional. All other fields are
// required. A type with an UnmarshalJSON method checks its own fields.
func SchemaOf(v any) Schema { return schemaOf(reflect.TypeOf(v)) }

func schemaOf(t reflect.Type) (s Schema) {
	switch t = indirect(t); {
	case decodesItself(t):
	case t.Kind() == reflect.Slice:
		return schemaOf(t.Elem())
	case t.Kind() == reflect.Struct:
		for _, f := range structFields(t) {
			nullable := f.typ.Kind() == reflect.Pointer || f.typ.Kind() == reflect.Slice && !isText(f.typ)
			s = append(s, Field{f.name, nullable || strings.Contains(f.options, "omit"), nullable, schemaOf(f.typ)})
		}
	}
	return s
}

// UnmarshalStrict is Unmarshal, but also rejects invalid Unicode and fields that are unknown,
// repeated, missing, null or spelled in the wrong letter case. encoding/json would ignore the
// case, keep the last value of a repeated field, and read a missing or null field as zero.
func UnmarshalStrict(data []byte, schema Schema, v any) error {
	if err := CheckSyntax(data); err != nil {
		return err
	}
	if err := checkUnicode(data); err != nil {
		return err
	}
	c := checker{data: data, decoder: json.NewDecoder(bytes.NewReader(data))}
	c.decoder.UseNumber()
	if err := c.value(Field{Fields: schema}); err != nil {
		return err
	}
	return Unmarshal(data, v)
}

// checker compares syntactically valid JSON with a schema.
type checker struct {
	data    []byte
	decoder *json.Decoder
	path    []string // of the current value
}

func (c *checker) errorAt(offset int64, format string, arguments ...any) error {
	return &Error{lineAt(c.data, int(offset)), join(c.path...), fmt.Errorf(format, arguments...)}
}

func (c *checker) value(f Field) error {
	if next := bytes.TrimLeft(c.data[c.decoder.InputOffset():], whitespace+":,"); f.Fields == nil && next[0] == '{' {
		return c.decoder.Decode(new(json.RawMessage))
	}
	switch token, err := c.decoder.Token(); {
	case err != nil:
		return err
	case token == nil && !f.Nullable && f.Optional:
		return c.errorAt(c.decoder.InputOffset(), "the value is null: give a value or omit the field")
	case token == nil && !f.Nullable:
		return c.errorAt(c.decoder.InputOffset(), "the value is null")
	case token == json.Delim('{'):
		return c.object(f.Fields)
	case token == json.Delim('['):
		return c.array(f.Fields)
	}
	return nil
}

func (c *checker) child(f Field) error {
	c.path = append(c.path, f.Name)
	err := c.value(f)
	c.path = c.path[:len(c.path)-1]
	return err
}

func (c *checker) array(schema Schema) error {
	for i := 0; c.decoder.More(); i++ {
		if err := c.child(Field{Name: index(i), Fields: schema}); err != nil {
			return err
		}
	}
	_, err := c.decoder.Token() // the closing bracket
	return err
}

func (c *checker) object(schema Schema) error {
	start, seen := c.decoder.InputOffset(), make([]bool, len(schema))
	for c.decoder.More() {
		token, err := c.decoder.Token()
		if err != nil {
			return err
		}
		name, _ := token.(string)
		i := schema.Index(name)
		switch {
		case i < 0:
			return c.errorAt(c.decoder.InputOffset(), "unknown field %q%s", clip(name), schema.suggest(name))
		case seen[i]:
			return c.errorAt(c.decoder.InputOffset(), "field %q is given twice", name)
		}
		seen[i] = true
		if err := c.child(schema[i]); err != nil {
			return err
		}
	}
	for i, f := range schema {
		if !seen[i] && !f.Optional {
			return c.errorAt(start, "field %q is missing", f.Name)
		}
	}
	_, err := c.decoder.Token() // the closing brace
	return err
}

// suggest returns a short hint for an unknown field name, or "".
func (s Schema) suggest(unknown string) string {
	const maxListed = 9
	var names []string
	for _, f := range s {
		if strings.EqualFold(f.Name, unknown) {
			return fmt.Sprintf(" (names are case-sensitive: write %q)", f.Name)
		}
		names = append(names, f.Name)
	}
	if len(names) > maxListed {
		return ""
	}
	return " (known fields: " + strings.Join(names, ", ") + ")"
}
