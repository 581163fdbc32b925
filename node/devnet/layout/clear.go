package layout

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/node/nodehome"
)

// clear removes a devnet. It removes nothing if the directory has a node that no devnet created.
// The record goes first, so that a half-removed devnet counts as new.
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
			return fmt.Errorf("it contains the node %s, which no devnet created: move that away, or choose another directory with --dir", e.Name())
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

// created reports whether a devnet created home, or home contains no files.
func (f *Files) created(home nodehome.Dir) bool {
	if _, err := os.Stat(filepath.Join(home.KeysDir(), AdminFile)); err == nil {
		return true
	}
	var record recordContent // homes of format 1 have no admin key
	if text, err := os.ReadFile(filepath.Join(f.Dir, RecordFile)); err == nil && jsonfile.Unmarshal(text, &record) == nil {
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

// removeHome removes the keys last: after an interruption, they show that a devnet created the rest.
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
