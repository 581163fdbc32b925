package snapshot

import (
	"archive/tar"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

// Export writes the snapshot as a tar file, with the manifest first.
func (s *Snapshot) Export(to io.Writer) error {
	w := tar.NewWriter(to)
	add := func(name string, data []byte) error {
		err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data)), Format: tar.FormatUSTAR})
		if err == nil {
			_, err = w.Write(data)
		}
		return err
	}
	if err := add(manifestName, s.Text); err != nil {
		return err
	}
	for i := range s.Chunks() {
		packed, err := s.Chunk(i)
		if err == nil {
			err = add(s.chunkName(i), packed)
		}
		if err != nil {
			return err
		}
	}
	return w.Close()
}

// ExportFile writes the snapshot to a new file, which gets its name only once it is complete.
func (s *Snapshot) ExportFile(path string) error {
	if err := atomicfile.WriteNew(path, 0o600, s.Export); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// Extract unpacks an exported snapshot into dir, and checks every chunk against the manifest.
func Extract(from io.Reader, dir string) (*Snapshot, error) {
	r := tar.NewReader(from)
	text, err := readEntry(r, manifestName, maxManifestBytes)
	if err != nil {
		return nil, fmt.Errorf("not an exported snapshot: %w", err)
	}
	s, err := Begin(dir, text)
	if err != nil {
		return nil, err
	}
	for i := range s.Chunks() {
		packed, err := readEntry(r, s.chunkName(i), maxPackedBytes)
		if err == nil {
			err = s.Add(i, packed)
		}
		if err != nil {
			return nil, fmt.Errorf("the snapshot is damaged or incomplete: %w", err)
		}
	}
	return s, nil
}

// readEntry reads the next tar entry, which must have the given name.
func readEntry(r *tar.Reader, name string, maxBytes int64) ([]byte, error) {
	h, err := r.Next()
	if err != nil {
		return nil, chainproof.UnexpectedEOF(err)
	}
	if h.Name != name || h.Size > maxBytes {
		return nil, fmt.Errorf("found %q with %d bytes, expected %s", h.Name, h.Size, name)
	}
	return io.ReadAll(r)
}

// OpenFile opens a snapshot's directory, or extracts an exported snapshot into scratch.
func OpenFile(path, scratch string) (*Snapshot, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return Open(path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	s, err := Extract(file, filepath.Join(scratch, "snapshot"))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}
