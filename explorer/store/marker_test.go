package store_test

import (
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
)

func TestDatabaseRemembersWhetherAPIKeysAreRequired(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		for _, want := range []bool{false, true, false} {
			marker := d.Open(t).KeysMarker()
			if marker.Exists() != want {
				t.Fatalf("want exists = %t", want)
			}
			if err := marker.Set(!want); err != nil {
				t.Fatal(err)
			}
		}
	})
}
