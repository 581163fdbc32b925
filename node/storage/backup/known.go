package backup

import (
	"path/filepath"

	"github.com/tallystick/tallystick/node/storage/disk"
)

// KnownIn returns the path of a node's list of backup directories. The file is outside data/, so that it survives the
// loss of data/.
func KnownIn(home string) disk.KnownDirs { return disk.KnownDirs(filepath.Join(home, "backups.json")) }

// OpenKnown returns the current generation of each backup in that list. It omits those that cannot be read, because a backup
// volume need not be mounted, or be readable by the node.
func OpenKnown(home string) (backups []*Backup) {
	for _, dir := range KnownIn(home).List() {
		if b, err := Open(dir); err == nil {
			backups = append(backups, b)
		}
	}
	return backups
}
