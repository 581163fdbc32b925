package openrpc

import (
	"reflect"
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// operationTypes are the Go types of the operations, in the order of
// ledger.KindNames.
var operationTypes = func() (types []reflect.Type) {
	for _, k := range ledger.Kinds() {
		types = append(types, reflect.TypeOf(ledger.NewOperation(k)).Elem())
	}
	return types
}()

// actionTypes are the Go types of the actions, in the order of ActionKinds.
var actionTypes = func() (types []reflect.Type) {
	for _, k := range ledger.ActionKinds() {
		types = append(types, reflect.TypeOf(ledger.NewAction(k)).Elem())
	}
	return types
}()

// actionNames returns the names of the actions, in the same order.
func actionNames() (names []string) {
	for _, k := range ledger.ActionKinds() {
		names = append(names, k.String())
	}
	return names
}

// jsonFields returns the fields of a struct that appear in JSON: all except the
// embedded structs themselves.
func jsonFields(t reflect.Type) []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return f.Anonymous })
}
