package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// journal tracks the stored files that no manifest lists while a backup runs. Before manifest.json is replaced,
// those are the new files; afterwards, they are the obsolete files. The journal exists only while a backup is
// unfinished.
type journal struct {
	// First is true if the directory had no manifest when the backup began. If First is false and the manifest
	// is missing, the manifest was lost, and the stored files may be all that is left of a good backup.
	First bool     `json:"first"`
	Files []string `json:"files"`
}

var storedNamePattern = regexp.MustCompile(`^` + filesName + `/.+@-?[0-9]+$`)

// readJournal returns the journal in dir, or an empty journal if dir has none.
func readJournal(dir string) (j journal, err error) {
	file := filepath.Join(dir, journalName)
	text, _, err := textfile.ReadRegular(file, maxListBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil
	}
	if err != nil {
		return j, err
	}
	err = jsonfile.Unmarshal(text, &j)
	for _, name := range j.Files {
		if path.Clean(name) != name || !filepath.IsLocal(filepath.FromSlash(name)) || !storedNamePattern.MatchString(name) {
			err = fmt.Errorf("%q is not a stored file", name)
		}
	}
	if err != nil {
		return journal{}, fmt.Errorf("%s is damaged: %w; delete it and run the backup again", file, err)
	}
	return j, nil
}

// begin removes the leftover files of an unfinished backup, unless the new manifest (next) lists them. It then
// records every file that this backup may create or make obsolete.
func (w *Writer) begin(next *Manifest) error {
	needed := w.Current.storedFiles()
	maps.Copy(needed, next.storedFiles())
	if err := w.sweep(needed); err != nil {
		return err
	}
	return writeJSON(filepath.Join(w.dir, journalName), journal{First: w.Current == nil, Files: slices.Sorted(maps.Keys(needed))})
}

// finish removes the files that the commit made obsolete, and then the journal.
func (w *Writer) finish() error {
	if err := w.sweep(w.Current.storedFiles()); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(w.dir, journalName)); err != nil {
		return err
	}
	return syncDir(w.dir)
}

// sweep deletes the files that are listed in the journal but not in `needed`. It also deletes temporary files
// in the directories of the listed files, and any directories that become empty.
func (w *Writer) sweep(needed map[string]crypto.Hash) error {
	j, err := readJournal(w.dir)
	if err != nil {
		return err
	}
	journaled := map[string]crypto.Hash{}
	for _, name := range j.Files {
		if checkDirs(w.dir, path.Dir(name)) != nil {
			continue // it is behind a link, so it may belong to another backup
		}
		journaled[name] = crypto.Hash{}
		_, keep := needed[name]
		if info, err := os.Lstat(within(w.dir, name)); !keep && err == nil && info.Mode().IsRegular() {
			if err := os.Remove(within(w.dir, name)); err != nil {
				return err
			}
		}
	}
	inUse := parentDirs(needed)
	for _, dir := range slices.Backward(parentDirs(journaled)) {
		if err := atomicfile.RemoveTemporary(within(w.dir, dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if !slices.Contains(inUse, dir) {
			_ = os.Remove(within(w.dir, dir)) // fails if it contains someone else's files
		}
	}
	return nil
}
