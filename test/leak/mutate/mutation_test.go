package main

import (
	"os"
	"testing"
)

// Only scripts/campaign runs the mutations, so this test notices when a change to a filter outdates the table.
func TestEveryMutationMatchesItsSource(t *testing.T) {
	t.Chdir("../../..")
	mutations, err := readMutations(table)
	if err != nil || len(mutations) == 0 {
		t.Fatalf("read %d mutations: %v", len(mutations), err)
	}
	for _, m := range mutations {
		source, err := os.ReadFile(m.file)
		if err == nil {
			_, err = m.insertions(string(source))
		}
		if err != nil {
			t.Errorf("%s:%d: %s: %v", table, m.line, m, err)
		}
	}
}
