package openrpc

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestOperationTypesMatchLedgerOperationKinds(t *testing.T) {
	names := ledger.KindNames()
	if len(names) != len(operationTypes) {
		t.Fatalf("%d kinds, %d types", len(names), len(operationTypes))
	}
	for i, typ := range operationTypes {
		op, ok := reflect.New(typ).Interface().(ledger.Operation)
		if !ok || op.Kind().String() != names[i] {
			t.Errorf("%s stands where %s must", typ, names[i])
		}
	}
}
