package jsonfile

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
)

// UnmarshalChecked is Unmarshal for a value that has passed Check, and a v that points to a zero value. It is for
// requests from clients: it allocates each list once, and stops at the first error. Unmarshal continues after an
// error, and then decodes again at each level of nesting to locate it.
func UnmarshalChecked(data []byte, v any) error {
	return fieldCache{}.decode(data, reflect.ValueOf(v).Elem())
}

// fieldCache holds the results of structFields.
type fieldCache map[reflect.Type][]structField

func (c fieldCache) decode(data []byte, v reflect.Value) error {
	into := v.Addr().Interface()
	custom, isCustom := into.(json.Unmarshaler)
	text, fromText := into.(encoding.TextUnmarshaler)
	switch first := data[0]; {
	case isCustom:
		if err := custom.UnmarshalJSON(data); err != nil {
			return nest(1, "", err)
		}
		return nil
	case fromText:
		if first == '"' && text.UnmarshalText(Unquote(data)) == nil {
			return nil
		}
	case v.Kind() == reflect.Pointer && first != 'n':
		v.Set(reflect.New(v.Type().Elem()))
		return c.decode(data, v.Elem())
	case v.Kind() == reflect.String && first == '"':
		v.SetString(string(Unquote(data)))
		return nil
	case v.Kind() == reflect.Slice && first == '[':
		return c.decodeList(data, v)
	case v.Kind() == reflect.Struct && first == '{':
		return c.decodeStruct(data, v)
	}
	return Unmarshal(data, into)
}

func (c fieldCache) decodeList(data []byte, v reflect.Value) error {
	i, n := 0, Count(data)
	v.Set(reflect.MakeSlice(v.Type(), n, n))
	for item := range Elements(data) {
		if err := c.decode(item, v.Index(i)); err != nil {
			return nest(lineAt(data, Offset(data, item)), index(i), err)
		}
		i++
	}
	return nil
}

func (c fieldCache) decodeStruct(data []byte, v reflect.Value) error {
	fields, known := c[v.Type()]
	if !known {
		fields = structFields(v.Type())
		c[v.Type()] = fields
	}
	for key, value := range Members(data) {
		name := Unquote(key)
		i := slices.IndexFunc(fields, func(f structField) bool { return f.name == string(name) })
		if i < 0 || fields[i].options == "string" { // encoding/json has special rules for these
			return Unmarshal(data, v.Addr().Interface())
		}
		if err := c.decode(value, v.FieldByIndex(fields[i].index)); err != nil {
			return nest(lineAt(data, Offset(data, value)), fields[i].name, err)
		}
	}
	return nil
}
