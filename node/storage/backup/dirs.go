package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
)

// syncDir is a variable so that tests can observe the order of syncs.
var syncDir = atomicfile.SyncDir

// checkDirs fails if an existing element of the relative path dir is not a real directory.
func checkDirs(root, dir string) error {
	for element := range strings.SplitSeq(dir, "/") {
		root = filepath.Join(root, element)
		info, err := os.Lstat(root)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if !info.IsDir() {
			return fmt.Errorf("%s is a link or a file, but the backup needs a directory there: replace it, or back up to a new directory", root)
		}
	}
	return nil
}

// parentDirs returns "." and every directory above the given files, parents first.
func parentDirs(files map[string]crypto.Hash) []string {
	dirs := map[string]bool{".": true}
	for name := range files {
		for dir := path.Dir(name); !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
		}
	}
	return slices.Sorted(maps.Keys(dirs))
}
