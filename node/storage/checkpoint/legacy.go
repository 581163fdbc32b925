package checkpoint

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/internal/textfile"
)

// A 0.2.0 node has no control socket, and polls the checkpoint directory for these files instead.
// Backing up such a node is the first step of upgrading it.
const (
	legacyRequest = "wanted" // removed by the node when it starts work
	legacyError   = "failed" // the reason why the node could not create a checkpoint
	legacyPartial = "begun"  // renamed to completeName when the node has finished
)

// legacyClient requests a checkpoint from a 0.2.0 node. Later releases ignore the request.
type legacyClient struct {
	dir       string
	requested bool
}

// poll writes the checkpoint request on the first call. It reports whether the node has accepted and completed
// the request.
func (c *legacyClient) poll() (accepted, complete bool, err error) {
	request := filepath.Join(c.dir, legacyRequest)
	if !c.requested {
		c.requested = true
		file, err := os.OpenFile(request, os.O_CREATE|os.O_EXCL, 0o600) // O_EXCL does not follow a link
		if err != nil {
			return false, false, err
		}
		return false, false, file.Close()
	}
	if failure := filepath.Join(c.dir, legacyError); hasType(failure, 0) {
		reason, _ := textfile.Read(failure, textfile.MaxBytes)
		return true, false, fmt.Errorf("the node could not create a checkpoint: %s", reason)
	}
	return !hasType(request, 0), hasType(filepath.Join(c.dir, completeName), os.ModeDir), nil
}

// hasType reports whether path exists and has the file type `want` (0 for a regular file).
func hasType(path string, want os.FileMode) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().Type() == want
}
