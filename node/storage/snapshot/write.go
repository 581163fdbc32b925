package snapshot

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
)

// Writer writes a snapshot into a directory. The snapshot is complete once Close succeeds.
type Writer struct {
	dir      string
	manifest Manifest
	// pause is called after each chunk with the time spent on that chunk. An error stops the writer.
	pause func(took time.Duration) error
	since time.Time // when the current chunk was started
	// The compression buffers are reused for every chunk.
	packed bytes.Buffer
	zip    *gzip.Writer
}

// NewWriter creates dir for a new snapshot. The `about` argument identifies the snapshot's network and block.
func NewWriter(dir string, about Manifest, pause func(took time.Duration) error) (*Writer, error) {
	about.Format = Format
	zip, err := gzip.NewWriterLevel(nil, gzip.BestSpeed)
	return &Writer{dir: dir, manifest: about, pause: pause, zip: zip}, errors.Join(err, makeDir(dir))
}

// makeDir durably creates a snapshot's directory. It refuses a link, which could lead to other files.
func makeDir(dir string) error {
	if info, err := os.Lstat(dir); err == nil && !info.IsDir() {
		return &fs.PathError{Op: "create snapshot", Path: dir, Err: syscall.ENOTDIR}
	}
	return atomicfile.MkdirAll(dir, 0o700)
}

// State writes the keys and values of rows, which must be in ascending order.
func (w *Writer) State(rows iter.Seq2[[]byte, []byte]) error {
	return w.stream(stateStream, &w.manifest.StateChunks, func(to io.Writer) error {
		var row []byte
		for key, value := range rows {
			row = append(binary.AppendUvarint(row[:0], uint64(len(key))), key...)
			row = append(binary.AppendUvarint(row, uint64(len(value))), value...)
			if _, err := to.Write(row); err != nil {
				return err
			}
			w.manifest.Bytes += uint64(len(row))
			w.manifest.Keys++
		}
		return nil
	})
}

// Proof calls `write`, and stores its output as the proof stream.
func (w *Writer) Proof(write func(io.Writer) error) error {
	return w.stream(proofStream, &w.manifest.ProofChunks, write)
}

// Close writes the manifest.
func (w *Writer) Close() error {
	text, err := w.manifest.text()
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(w.dir, manifestName), 0o600, text)
}

// stream calls `write`, and splits its output into chunks.
func (w *Writer) stream(name string, hashes *[]crypto.Hash, write func(io.Writer) error) error {
	c := &cutter{w: w, stream: name, hashes: hashes}
	w.since = time.Now()
	if err := write(c); err != nil {
		return err
	}
	return c.cut()
}

func (w *Writer) chunk(path string, chunk []byte) error {
	w.packed.Reset()
	w.zip.Reset(&w.packed)
	if _, err := w.zip.Write(chunk); err != nil {
		return err
	}
	if err := w.zip.Close(); err != nil {
		return err
	}
	return atomicfile.WriteFile(path, 0o600, w.packed.Bytes())
}

// cutter cuts a stream into chunks.
type cutter struct {
	w      *Writer
	stream string
	chunk  []byte
	hashes *[]crypto.Hash
}

func (c *cutter) Write(p []byte) (n int, err error) {
	for n < len(p) {
		part := p[n:min(len(p), n+ChunkBytes-len(c.chunk))]
		c.chunk = append(c.chunk, part...)
		n += len(part)
		if len(c.chunk) == ChunkBytes {
			if err := c.cut(); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// cut ends the current chunk. Even an empty stream has one chunk.
func (c *cutter) cut() error {
	if len(c.chunk) == 0 && len(*c.hashes) > 0 {
		return nil
	}
	*c.hashes = append(*c.hashes, sha256.Sum256(c.chunk))
	if err := c.w.chunk(filepath.Join(c.w.dir, fileName(c.stream, len(*c.hashes)-1)), c.chunk); err != nil {
		return fmt.Errorf("write a snapshot: %w", err)
	}
	err := c.w.pause(time.Since(c.w.since))
	c.chunk, c.w.since = c.chunk[:0], time.Now()
	return err
}
