package sweep

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// field is a place in a message.
type field struct {
	path string // such as "LastCommit.Signatures[own].Timestamp"
	row  string // in ranges.txt
	typ  reflect.Type
	// find returns the field of a message, and creates the parents that are missing. `own` is the member's position in a commit.
	find func(message reflect.Value, own int) reflect.Value
}

var timeType = reflect.TypeFor[time.Time]()

func isStruct(t reflect.Type) bool { return t.Kind() == reflect.Struct && t != timeType }

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.String || (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

// structFields omits protobuf's bookkeeping, and fields that hold nothing.
func structFields(t reflect.Type) []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return strings.HasPrefix(f.Name, "XXX_") || f.Type.Size() == 0
	})
}

func rowOf(t reflect.Type, f reflect.StructField) string {
	return cmp.Or(f.Tag.Get("row"), t.String()+"."+f.Name)
}

// alternatives returns the wrapper types of a structure's oneof.
func alternatives(t reflect.Type) (wrappers []reflect.Type) {
	if m, has := reflect.New(t).Interface().(interface{ XXX_OneofWrappers() []any }); has {
		for _, w := range m.XXX_OneofWrappers() {
			wrappers = append(wrappers, reflect.TypeOf(w))
		}
	}
	return wrappers
}

// fieldsOf lists the fields of a message type at every depth. It omits the alternative messages of a oneof, which have
// their own subjects.
func fieldsOf(t reflect.Type) []field {
	return field{typ: t, find: func(v reflect.Value, _ int) reflect.Value { return v }}.descendants()
}

func (f field) child(path, row string, t reflect.Type, step func(reflect.Value, int) reflect.Value) field {
	return field{strings.TrimPrefix(f.path+path, "."), row, t, func(v reflect.Value, own int) reflect.Value { return step(f.find(v, own), own) }}
}

func (f field) descendants() (all []field) {
	for _, c := range f.children() {
		if !isExcluded(c.row) {
			all = append(append(all, c), c.descendants()...)
		}
	}
	return all
}

func (f field) children() []field {
	switch t := f.typ; {
	case t.Kind() == reflect.Pointer:
		return f.behind(t).children()
	case t == reflect.TypeFor[[]cmtproto.CommitSig]():
		return []field{f.item("[own]", func(own int) int { return own }), f.item("[honest]", func(own int) int { return own ^ 1 })}
	case t.Kind() == reflect.Slice && !isBytes(t):
		return []field{f.item("[0]", func(int) int { return 0 })}
	case isStruct(t):
		return f.members()
	}
	return nil
}

func (f field) members() (all []field) {
	for _, sf := range structFields(f.typ) {
		c := f.child("."+sf.Name, rowOf(f.typ, sf), sf.Type, func(v reflect.Value, _ int) reflect.Value { return v.FieldByIndex(sf.Index) })
		all = append(all, c)
		for _, wrapper := range alternatives(f.typ) {
			if sf.Type.Kind() == reflect.Interface && wrapper.Elem().Field(0).Type.Kind() != reflect.Pointer {
				all = append(all, c.behind(wrapper).members()...)
			}
		}
	}
	return all
}

// behind returns the structure that a pointer or a oneof refers to.
func (f field) behind(pointer reflect.Type) field {
	return f.child("", f.row, pointer.Elem(), func(v reflect.Value, _ int) reflect.Value {
		if v.IsNil() || reflect.TypeOf(v.Interface()) != pointer {
			v.Set(reflect.New(pointer.Elem()))
		}
		return reflect.ValueOf(v.Interface()).Elem()
	})
}

func (f field) item(path string, index func(own int) int) field {
	return f.child(path, f.row, f.typ.Elem(), func(v reflect.Value, own int) reflect.Value {
		for v.Len() <= index(own) {
			v.Set(reflect.Append(v, empty(f.typ.Elem())))
		}
		return v.Index(index(own))
	})
}

// empty returns a type's zero value, or a pointer to a zero value.
func empty(t reflect.Type) reflect.Value {
	if t.Kind() == reflect.Pointer {
		return reflect.New(t.Elem())
	}
	return reflect.Zero(t)
}

// visit calls f with a pointer to each structure in a message, innermost first. It looks at no more of a list's items than
// a valid message of the sweep has.
func visit(v reflect.Value, f func(any)) {
	switch t := v.Type(); {
	case (t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface) && !v.IsNil():
		visit(v.Elem(), f)
	case t.Kind() == reflect.Slice && !isBytes(t):
		for i := range min(v.Len(), validatorCount) {
			visit(v.Index(i), f)
		}
	case isStruct(t):
		for i := range t.NumField() {
			visit(v.Field(i), f)
		}
		f(v.Addr().Interface())
	}
}
