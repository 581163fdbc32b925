package openrpc

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/rpc/native"
)

func TestEveryOperationAndActionIsDescribed(t *testing.T) {
	for _, typ := range slices.Concat(native.OperationTypes, native.ActionTypes) {
		if typeTexts[typ.Name()] == "" {
			t.Errorf("typeTexts has no description of %s", typ.Name())
		}
	}
}
