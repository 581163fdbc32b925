// Package homes packs and unpacks the data that a released binary stored, together with
// the responses it gave. The record command writes these fixtures, and the tests of
// package compat open them with the current code.
package homes

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/zstd"
)

// File is the fixture's name in a release's test data.
const File = "homes.tar.zst"

// The contents of a fixture, all from one validator. Release 0.1.0 has only the first two.
const (
	Stopped    = "stopped"     // its home after a clean shutdown
	Killed     = "killed"      // its home one payment later, after kill -9
	Backup     = "backup"      // taken while it ran, at the height of Stopped
	Archive    = "archive"     // its blocks below the height of Stopped
	Snapshot   = "snapshot"    // a file exported a few blocks before that height
	Signer     = "signer"      // the remote signer that its key was moved to at the end
	SignerNode = "signer-node" // its home after it used that signer
)

// recordingFile is where the Recording is in the archive.
const recordingFile = "recording.json"

// Recording is what the released program said and what is needed to ask again.
type Recording struct {
	// APIKey lets call everything, and Passphrase opens all key files.
	APIKey, Passphrase string
	// Height is the newest block in Stopped.
	Height uint64
	// Admins are the members' admin accounts, by name.
	Admins map[string]string
	// Hold is open in Stopped, and its payee is "bob" of package ledgertest.
	Hold string
	// Proposal is open in Stopped, and the yes of Bank A would pass it.
	Proposal uint64
	// Questions are in the order in which they were asked.
	Questions []Question
}

// Question is a call and what the released program answered.
type Question struct {
	// Method and Params are a call of the JSON-RPC; where there is no method, Path is a
	// page of the explorer's REST API.
	Method string          `json:",omitempty"`
	Params json.RawMessage `json:",omitempty"`
	Path   string          `json:",omitempty"`
	// Newest says that the answer is about the newest state, and so changes with it.
	Newest bool `json:",omitempty"`
	Answer json.RawMessage
}

// Name says what is asked.
func (q Question) Name() string {
	if q.Method == "" {
		return q.Path
	}
	var params bytes.Buffer
	if json.Compact(&params, q.Params) != nil {
		return q.Method
	}
	return q.Method + params.String()
}

// window is how far back the archive refers to what it has already: the directories
// have nearly the same contents.
const window = 128 << 20

// Unpack writes the archive's directories into dir, which exists, and returns the
// recording.
func Unpack(archive, dir string) (*Recording, error) {
	file, err := os.Open(archive)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	plain, err := zstd.NewReader(file, zstd.WithDecoderMaxWindow(window), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer plain.Close()
	for r := tar.NewReader(plain); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", archive, err)
		}
		if !filepath.IsLocal(header.Name) {
			return nil, fmt.Errorf("%s: the name %q leads out of it", archive, header.Name)
		}
		if err := unpackFile(filepath.Join(dir, header.Name), r); err != nil {
			return nil, err
		}
	}
	data, err := os.ReadFile(filepath.Join(dir, recordingFile))
	if err != nil {
		return nil, err
	}
	recording := new(Recording)
	return recording, json.Unmarshal(data, recording)
}

func unpackFile(name string, from io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err := io.Copy(file, from); err != nil {
		file.Close()
		return err
	}
	return file.Close()
}

// Pack makes an archive of dir's files and a recording. The same contents give the
// same bytes.
func Pack(archive, dir string, recording *Recording) error {
	data, err := json.MarshalIndent(recording, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, recordingFile), data, 0o600); err != nil {
		return err
	}
	file, err := os.Create(archive)
	if err != nil {
		return err
	}
	defer file.Close()
	packed, err := zstd.NewWriter(file, zstd.WithEncoderLevel(zstd.SpeedBestCompression),
		zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	w := tar.NewWriter(packed)
	if err := packFiles(w, dir); err != nil {
		return err
	}
	return errors.Join(w.Close(), packed.Close())
}

func packFiles(w *tar.Writer, dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		header := &tar.Header{Name: filepath.ToSlash(name), Mode: 0o600, Size: int64(len(data)), ModTime: time.Unix(0, 0)}
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	})
}
