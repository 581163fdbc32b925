//go:build long

package main

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra/doc"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
)

// TestManPagesAreGeneratedForTheNodeBinary writes the manual pages to $TALLY_MAN_PAGES, from where scripts/release takes them.
func TestManPagesAreGeneratedForTheNodeBinary(t *testing.T) {
	dir := cmp.Or(os.Getenv("TALLY_MAN_PAGES"), t.TempDir())
	t.Setenv("HOME", "~") // keeps the real home directory out of the generated pages
	t.Setenv(nodecmd.HomeVariable, "")
	root := newRoot()
	root.DisableAutoGenTag = true
	if err := doc.GenManTree(root, &doc.GenManHeader{Source: "Tallystick", Manual: "Tallystick"}, dir); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "tally-node-start.1"))
	if err != nil || !strings.Contains(string(page), "tally-node start --home") {
		t.Errorf("the page of `tally-node start`: %q, %v", page, err)
	}
}
