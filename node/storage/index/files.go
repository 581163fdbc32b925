package index

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
)

// damagedDir is where a database is moved before it is removed, so that a partly removed
// database is never opened.
func damagedDir(dir string) string { return filepath.Join(dir, "damaged") }

// uncheckedFile is an empty file that is created before the database is opened, and removed once the index is known
// to have lost no database keys.
func uncheckedFile(dir string) string { return filepath.Join(dir, "unchecked") }

// markUnchecked creates uncheckedFile, and reports whether it already existed.
func markUnchecked(dir string) (existed bool, err error) {
	file, err := os.OpenFile(uncheckedFile(dir), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return false, errors.Join(file.Close(), atomicfile.SyncDir(dir)) // opening removes the reasons for a check
}

// markChecked removes uncheckedFile, but only if it is an empty file. Anything else at that path is left in
// place, which only causes another check at the next start.
func markChecked(dir string) error {
	info, err := os.Lstat(uncheckedFile(dir))
	if err != nil || !info.Mode().IsRegular() || info.Size() > 0 {
		return err
	}
	return os.Remove(uncheckedFile(dir))
}

// unusedLostDir returns a new path for a database that ends with a lost block. It may have the last copy of those
// receipts, so the node never deletes it.
func unusedLostDir(dir string, height ledger.Height) string {
	for n := 1; ; n++ {
		path := filepath.Join(dir, fmt.Sprintf("lost-%d-%d", height, n))
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

// moveDatabase moves the closed database to damagedDir or unusedLostDir.
func moveDatabase(dir, to string) error {
	database := filepath.Join(dir, databaseName+dbm.DBFileSuffix)
	if info, err := os.Lstat(database); err == nil && !info.IsDir() {
		return fmt.Errorf("%s must be rebuilt, but it is a link: empty the directory that it points to, and start again", database)
	}
	if _, err := os.Lstat(to); err == nil {
		return fmt.Errorf("%s must be rebuilt, but %s holds files that the node did not create: "+
			"move them elsewhere, and start again", database, to)
	}
	if err := os.Rename(database, to); err != nil {
		return fmt.Errorf("move the old database aside: %w", err)
	}
	return nil
}

// pebbleFile matches the names of the files that pebble creates.
var pebbleFile = regexp.MustCompile(`^(\d{6,}\.(sst|log)|(MANIFEST|OPTIONS)-\d{6,}|CURRENT|LOCK|` +
	`(CURRENT|temporary)\.\d{6,}\.dbtmp|marker\.(format-version|manifest)\..+)$`)

// removeDiscarded removes the database files in damagedDir, and then removes that directory if it is empty. It does
// not follow symbolic links.
func removeDiscarded(dir string) error {
	damaged := damagedDir(dir)
	info, err := os.Lstat(damaged)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || !info.IsDir() {
		return err
	}
	entries, err := os.ReadDir(damaged)
	if err != nil {
		return err
	}
	foreign := false
	for _, e := range entries {
		if !e.Type().IsRegular() || !pebbleFile.MatchString(e.Name()) {
			foreign = true
		} else if err := os.Remove(filepath.Join(damaged, e.Name())); err != nil {
			return err
		}
	}
	if foreign {
		return nil
	}
	return os.Remove(damaged)
}
