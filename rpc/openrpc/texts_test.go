package openrpc

import (
	"slices"
	"testing"
)

func TestEveryOperationAndActionIsDescribed(t *testing.T) {
	for _, typ := range slices.Concat(operationTypes, actionTypes) {
		if typeTexts[typ.Name()] == "" {
			t.Errorf("typeTexts has no description of %s", typ.Name())
		}
	}
}
