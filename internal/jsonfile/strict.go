package jsonfile

import (
	"errors"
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
	if err := Check(data, schema); err != nil {
		return err
	}
	return Unmarshal(data, v)
}

// Check makes the additional checks of UnmarshalStrict, without decoding any value.
func Check(data []byte, schema Schema) error {
	if err := CheckSyntax(data); err != nil {
		return err
	}
	if err := checkUnicode(data); err != nil {
		return err
	}
	c := checker{data: data, at: skipBlanks(data, 0)}
	if err := c.value(Field{Fields: schema}); err != nil {
		slices.Reverse(c.path)
		return &Error{lineAt(data, c.at), join(c.path...), err}
	}
	return nil
}

// checker compares syntactically valid JSON with a schema, in one pass.
type checker struct {
	data []byte
	at   int      // offset of the next value, or of the error
	path []string // of the error, innermost name first
}

func (c *checker) value(f Field) error {
	switch first := c.data[c.at]; {
	case first == 'n' && !f.Nullable && f.Optional:
		return errors.New("the value is null: give a value or omit the field")
	case first == 'n' && !f.Nullable:
		return errors.New("the value is null")
	case first == '{' && f.Fields != nil:
		return c.object(f.Fields)
	case first == '[':
		return c.array(f.Fields)
	}
	c.at = valueEnd(c.data, c.at)
	return nil
}

// more moves to the next item or field. If there is none, it moves past the closing bracket and returns false.
func (c *checker) more(closing byte) bool {
	if c.at = skip(c.data, c.at); c.data[c.at] != closing {
		return true
	}
	c.at++
	return false
}

func (c *checker) array(schema Schema) error {
	c.at++
	for i := 0; c.more(']'); i++ {
		if err := c.value(Field{Fields: schema}); err != nil {
			c.path = append(c.path, index(i))
			return err
		}
	}
	return nil
}

func (c *checker) object(schema Schema) error {
	start, seen := c.at, make([]bool, len(schema))
	for c.at++; c.more('}'); {
		end := stringEnd(c.data, c.at)
		name := Unquote(c.data[c.at:end])
		i := schema.Index(string(name))
		switch {
		case i < 0:
			unknown := clip(string(name))
			return fmt.Errorf("unknown field %q%s", unknown, schema.suggest(unknown))
		case seen[i]:
			return fmt.Errorf("field %q is given twice", name)
		}
		seen[i] = true
		c.at = skipBlanks(c.data, skipBlanks(c.data, end)+1) // after the colon
		if err := c.value(schema[i]); err != nil {
			c.path = append(c.path, schema[i].Name)
			return err
		}
	}
	for i, f := range schema {
		if !seen[i] && !f.Optional {
			c.at = start
			return fmt.Errorf("field %q is missing", f.Name)
		}
	}
	return nil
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
