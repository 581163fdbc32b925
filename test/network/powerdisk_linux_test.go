//go:build long

package network

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// The node and the tests read the consensus WAL while it grows, up to the size that they found. Real file systems allow that.
func TestPowerCutDiskReturnsEveryByteOfAGrowingFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "log")
	NewDisk(t, filepath.Dir(path), Random(t))
	writer, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	reader, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()

	written := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 10_000 && err == nil; i++ {
			_, err = writer.WriteString("record")
		}
		written <- errors.Join(err, writer.Close())
	}()
	for len(written) == 0 && !t.Failed() {
		if info, err := reader.Stat(); err != nil {
			t.Error(err)
		} else if size := info.Size(); size > 0 {
			if _, err := reader.ReadAt(make([]byte, 1), size-1); err != nil {
				t.Errorf("read the last of %d bytes: %v", size, err)
			}
		}
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
}
