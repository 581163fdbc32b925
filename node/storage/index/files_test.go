package index

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDiscardingTheIndexKeepsUnrelatedFiles(t *testing.T) {
	for name, file := range map[string]string{
		"a file among the discarded ones": "damaged/notes.txt",
		"a subdirectory":                  "damaged/saved/000004.sst",
		"a file named damaged":            "damaged",
		"a file named unchecked":          "unchecked",
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("mine"), 0o600)); err != nil {
			t.Fatal(err)
		}
		db, _, err := openDatabase(dir, 0)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := errors.Join(db.Close(), Doubt(dir), markChecked(dir)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := moveDatabase(dir, damagedDir(dir)); (err != nil) != strings.HasPrefix(file, "damaged") {
			t.Errorf("%s: discard the database: %v", name, err)
		}
		if err := removeDiscarded(dir); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if text, err := os.ReadFile(path); string(text) != "mine" {
			t.Errorf("%s: it now holds %q: %v", name, text, err)
		}
		if _, err := os.Stat(damagedDir(dir)); file == "unchecked" && !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the discarded database was not removed: %v", err)
		}
	}
}
