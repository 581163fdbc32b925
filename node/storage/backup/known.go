package backup

import (
	"path/filepath"

	"github.com/tallystick/tallystick/node/storage/disk"
)

// KnownIn returns the path of a node's list of backup directories. The file is outside data/, so that it survives the
// loss of data/.
func KnownIn(home string) disk.KnownDirs { return disk.KnownDirs(filepath.Join(home, "backups.json")) }
