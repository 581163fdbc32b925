package wal

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// retention is how long a rotated WAL file is kept after a later block is committed. A restart needs only
// the records after the last block, but by default CometBFT would keep a gigabyte of WAL files.
const retention = 10 * time.Minute

// rotatedSuffix is what CometBFT appends to the name of a rotated WAL file.
var rotatedSuffix = regexp.MustCompile(`^\.[0-9]{3,}$`)

// Trim deletes the rotated files that were last written more than the retention period before the last
// commit. It deletes nothing until the chain has advanced since this process started. Until then a file of
// any age may hold this validator's precommit. Without that record, the validator could vote for a different
// block after a restart.
func Trim(head string, advanced bool, committed time.Time) error {
	if !advanced {
		return nil
	}
	entries, err := os.ReadDir(filepath.Dir(head))
	for _, entry := range entries {
		suffix, ok := strings.CutPrefix(entry.Name(), filepath.Base(head))
		if !ok || !rotatedSuffix.MatchString(suffix) || !entry.Type().IsRegular() {
			continue
		}
		info, statErr := entry.Info()
		if err = errors.Join(err, statErr); statErr == nil && committed.Sub(info.ModTime()) > retention {
			err = errors.Join(err, os.Remove(head+suffix))
		}
	}
	return err
}
