package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
)

// Each command has a man page with all of its flags. The test writes the pages to $TALLY_MAN_PAGES for scripts/release.
func TestManPagesAreGeneratedForEveryCommand(t *testing.T) {
	dir := os.Getenv("TALLY_MAN_PAGES")
	if dir == "" {
		dir = t.TempDir()
	}
	// Flag defaults must not contain a real home directory.
	t.Setenv("HOME", "~")
	t.Setenv(nodecmd.HomeVariable, "")
	root := newRoot()
	root.DisableAutoGenTag = true
	if err := doc.GenManTree(root, &doc.GenManHeader{Source: "Tallystick", Manual: "Tallystick"}, dir); err != nil {
		t.Fatal(err)
	}
	eachCommand(newRoot(), func(c *cobra.Command) {
		name := strings.ReplaceAll(c.CommandPath(), " ", "-")
		page, err := os.ReadFile(filepath.Join(dir, name+".1"))
		if err != nil || !strings.Contains(string(page), ".SH EXAMPLE") {
			t.Errorf("the page of `%s`: %.100q, %v", c.CommandPath(), page, err)
		}
		for _, f := range visibleFlags(c) {
			if !strings.Contains(string(page), `\fB--`+f.Name+`\fP`) {
				t.Errorf("the page of `%s` lacks --%s", c.CommandPath(), f.Name)
			}
		}
	})
}
