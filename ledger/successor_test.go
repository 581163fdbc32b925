package ledger

import (
	"reflect"
	"testing"
)

func TestEveryStateTableHasARuleForSuccessorNetworks(t *testing.T) {
	for _, table := range newTables().all() {
		prefix := reflect.ValueOf(table).Elem().FieldByName("kind").FieldByName("prefix").String()
		if _, listed := carriedOver[prefix]; !listed {
			t.Errorf("carriedOver does not list %q", prefix)
		}
	}
}
