package atomicfile

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Replace durably replaces the content of an existing file, and keeps its owner, group and permissions. If path is
// a symbolic link, Replace changes the link's target. It fails if this user cannot give a file that owner and group.
func Replace(path string, data []byte) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	old, err := os.Stat(target)
	if err != nil {
		return err
	}
	err = Write(target, 0o600, func(to io.Writer) error {
		file := to.(*os.File)
		if err := chownLike(file, old); err != nil {
			return fmt.Errorf("keep its owner and group: %w", err)
		}
		if err := file.Chmod(old.Mode().Perm()); err != nil {
			return err
		}
		return Bytes(data)(file)
	})
	if err != nil {
		return fmt.Errorf("replace %s: %w", path, err)
	}
	return nil
}
