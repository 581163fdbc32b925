package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// CheckAccessLog returns an error if a node that requires API keys could not write its access log as this user. Such a node
// still starts.
func CheckAccessLog(c config.Config, home nodehome.Dir) error {
	hasKeys := c.RPC.KeysFile != "" || c.Explorer.Listen != "" && c.ExplorerKeysFile() != ""
	if !hasKeys || c.Log.Access == config.AccessLogOff || c.CheckPaths(string(home)) != nil { // CheckFiles reports a URL
		return nil
	}
	if err := creatable(config.In(string(home), c.Log.Access)); err != nil {
		return fmt.Errorf("log.access cannot be written: %w", err)
	}
	return nil
}

// creatable returns an error unless dir is a writable directory, or can be created.
func creatable(dir string) error {
	info, err := os.Stat(dir)
	switch parent := filepath.Dir(dir); {
	case errors.Is(err, fs.ErrNotExist) && parent != dir:
		return creatable(parent)
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", dir)
	}
	return disk.Writable(dir)
}

// accessLog finds an access log that cannot be written. It also asks the running node, which may be another user.
func accessLog(e *evidence) []Finding {
	if e.configErr != nil {
		return nil
	}
	f := Finding{Severity: Failure, Cost: "calls are served without a record",
		Remedy: "make the directory writable for the node's user, free some space, or change log.access and restart the node"}
	if err := CheckAccessLog(e.settings, e.home); err != nil {
		f.Problem = err.Error()
	} else if sample(e.metrics, "tallystick_access_log_unwritable") > 0 {
		f.Problem = "the node cannot write its access log; its own log has the cause"
	} else {
		return nil
	}
	return []Finding{f}
}
