package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// replaceFile creates or replaces a file atomically.
func replaceFile(path string, data []byte) error { return installFile(path, data, os.Rename) }

// installFile writes and syncs a temporary file next to path, and calls install to give
// it its name.
func installFile(path string, data []byte, install func(temporary, path string) error) error {
	temporary, err := os.CreateTemp(filepath.Dir(path), ".tally-tx-*")
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())
	_, err = temporary.Write(data)
	if err == nil {
		err = temporary.Sync()
	}
	if err = errors.Join(err, temporary.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return install(temporary.Name(), path)
}

// syncParent makes the creation, replacement or deletion of path durable.
func syncParent(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
