package snapshot

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/config/atomicfile"
)

// Export writes the snapshot as one file: a tar of its directory, the manifest first.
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

// Extract makes a snapshot in dir of what Export has written. It takes nothing that is not as
// the manifest says.
func Extract(from io.Reader, dir string) (*Snapshot, error) {
	r := tar.NewReader(from)
	text, err := next(r, manifestName, maxManifestBytes)
	if err != nil {
		return nil, fmt.Errorf("not an exported snapshot: %w", err)
	}
	s, err := Begin(dir, text)
	if err != nil {
		return nil, err
	}
	for i := range s.Chunks() {
		packed, err := next(r, s.chunkName(i), maxPackedBytes)
		if err == nil {
			err = s.Add(i, packed)
		}
		if err != nil {
			return nil, fmt.Errorf("the snapshot is damaged, or not whole: %w", err)
		}
	}
	return s, nil
}

// next reads the file of a name, which must come next.
func next(r *tar.Reader, name string, most int64) ([]byte, error) {
	h, err := r.Next()
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, err
	}
	if h.Name != name || h.Size > most {
		return nil, fmt.Errorf("it has %q with %d bytes where %s should be", h.Name, h.Size, name)
	}
	var data bytes.Buffer
	_, err = io.Copy(&data, r)
	return data.Bytes(), err
}

// OpenFile reads what path has: a snapshot's directory, or an exported one, which it extracts
// into scratch.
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
