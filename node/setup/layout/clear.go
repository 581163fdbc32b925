package layout

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// clear removes a devnet. It removes nothing if the directory contains a node home that was not
// created by a devnet. It removes devnet.json first, so that a partly removed devnet counts as new.
func (f *Files) clear() error {
	entries, err := os.ReadDir(f.Dir)
	if err != nil {
		return err
	}
	var homes []nodehome.Dir
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), nodePrefix) {
			continue
		}
		home := nodehome.Dir(filepath.Join(f.Dir, e.Name()))
		if !e.IsDir() || !f.created(home) {
			return fmt.Errorf("the directory contains the node %s, which was not created by a devnet: "+
				"move it elsewhere, or choose another directory with --dir",
				e.Name())
		}
		homes = append(homes, home)
	}
	for _, name := range []string{RecordFile, RecordFile + ".new"} {
		if err := os.Remove(filepath.Join(f.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	for _, home := range homes {
		if err := removeHome(home); err != nil {
			return err
		}
	}
	return atomicfile.RemoveTemporary(f.Dir)
}

// The `created` method reports whether home either was created by a devnet or contains no files.
func (f *Files) created(home nodehome.Dir) bool {
	if _, err := os.Stat(filepath.Join(home.KeysDir(), AdminFile)); err == nil {
		return true
	}
	var record recordContent // homes of format 1 have no admin key
	if text, err := textfile.Read(filepath.Join(f.Dir, RecordFile), textfile.MaxBytes); err == nil && jsonfile.Unmarshal(text, &record) == nil {
		for i := range min(record.Validators, MaxValidators) {
			if f.Home(i) == home {
				return true
			}
		}
	}
	return filepath.WalkDir(string(home), func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			return fs.ErrExist
		}
		return err
	}) == nil
}

// removeHome deletes a validator's home. It deletes the keys last, because if the deletion is interrupted, the
// keys are needed to recognise the directory as a devnet home.
func removeHome(home nodehome.Dir) error {
	entries, err := os.ReadDir(string(home))
	for _, e := range entries {
		if path := filepath.Join(string(home), e.Name()); path != home.KeysDir() {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(string(home))
}
