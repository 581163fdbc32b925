package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// partName matches the names of chunk files, and of the temporary files that release 0.2.0 wrote.
var partName = regexp.MustCompile(`^(` + stateStream + `|` + proofStream + `)-[0-9]{6,}\.gz(\.new)?$|^manifest\.json\.new$`)

// Remove deletes the complete or partial snapshot in dir, and then deletes dir if it is empty. It leaves other
// files alone, and does nothing if dir is missing or is a link.
func Remove(dir string) error {
	if info, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var own []string
	var manifest []string // removed last, so that a partly removed snapshot is still listed and removed again
	for _, entry := range entries {
		switch name := entry.Name(); {
		case !entry.Type().IsRegular():
		case name == manifestName:
			manifest = append(manifest, name)
		case partName.MatchString(name), atomicfile.IsTemporary(name):
			own = append(own, name)
		}
	}
	for _, name := range append(own, manifest...) {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if len(own)+len(manifest) < len(entries) {
		return nil
	}
	return os.Remove(dir)
}
