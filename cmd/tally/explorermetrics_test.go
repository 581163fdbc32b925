package main

import (
	"math"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/store"
)

func TestBlockAgeIsInfiniteIfTheExplorerIndexIsEmptyOrUnreadable(t *testing.T) {
	db, err := store.Open(t.Context(), filepath.Join(t.TempDir(), "explorer.db"))
	if err != nil {
		t.Fatal(err)
	}
	index := query.New(db, nil)
	if age := lastBlockAge(t.Context(), index); !math.IsInf(age, 1) {
		t.Errorf("with an empty index, the age is %v", age)
	}
	db.Close()
	if age := lastBlockAge(t.Context(), index); !math.IsInf(age, 1) {
		t.Errorf("with a closed database, the age is %v", age)
	}
}
