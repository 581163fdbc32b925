package ledger

import (
	"reflect"
	"testing"
)

func TestEveryTableIsCarriedOverOrDropped(t *testing.T) {
	for _, table := range new(emptyTables).all() {
		prefix := reflect.ValueOf(table).Elem().FieldByName("kind").Elem().FieldByName("prefix").String()
		if _, listed := carriedOver[prefix]; !listed {
			t.Errorf("carriedOver does not list %q", prefix)
		}
	}
}
