package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
)

func TestAccessLogFlagSelectsADirectoryOrStandardErrorOrNothing(t *testing.T) {
	dir := t.TempDir()
	chosen, usual, file := filepath.Join(dir, "chosen"), filepath.Join(dir, "usual"), filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ flag, defaultDir, want string }{
		{"off", usual, ""}, {"", "", "standard error"}, {"", usual, usual}, {chosen, usual, chosen}, {"", file, ""}, {file, usual, "an error"},
	} {
		var stderr bytes.Buffer
		command, got := new(cobra.Command), ""
		command.SetErr(&stderr)
		log, err := openAccessLog(command, c.flag, c.defaultDir, "site", nil)
		log.Start("site")
		log.Close()
		if err != nil {
			got = "an error"
		} else if stderr.Len() > 0 {
			got = "standard error"
		}
		for _, dir := range []string{usual, chosen} {
			if os.Remove(filepath.Join(dir, "site.jsonl")) == nil {
				got += dir
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
