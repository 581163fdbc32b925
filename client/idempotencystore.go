package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// maxKeyRecordBytes leaves room for a transaction with ledger.MaxLegs legs, and its receipt.
const maxKeyRecordBytes = 16 << 20

// IdempotencyStore keeps the records of idempotency keys. Each key has a series of records, whose versions count from
// 1. A record is JSON text, and never changes. A key protects only the callers that share its store, so the methods must
// be safe for concurrent use by all of them. docs/examples/postgres has a store for servers that share a database.
//
// Pay also stores one record under a reserved key, which marks the store as kept: see Client.DeclareStoreKept.
type IdempotencyStore interface {
	// Load returns the key's record with the highest version, or version 0 if the key has none. The record must be durable.
	Load(ctx context.Context, key string) (record []byte, version int, err error)
	// Create stores a record durably and returns true, unless the key already has that version. Of all calls for one key
	// and version, at most one may store its record. After an error, the record may or may not be stored.
	Create(ctx context.Context, key string, version int, record []byte) (created bool, err error)
}

// DirectoryStore is an IdempotencyStore in the named directory, which is created on first use. Any number of processes can
// share it. The file system must support hard links.
type DirectoryStore string

var errNoDirectory = errors.New("the directory's name is empty")

// KeyDir returns the directory that holds the records of a key.
func (d DirectoryStore) KeyDir(key string) string {
	digest := keyDigest(key)
	return filepath.Join(string(d), fmt.Sprintf("%x", digest[:]))
}

// Load implements IdempotencyStore.
func (d DirectoryStore) Load(_ context.Context, key string) (record []byte, version int, err error) {
	if d == "" {
		return nil, 0, errNoDirectory
	}
	if strings.HasPrefix(key, markPrefix) {
		if implied, err := d.impliesMarks(); err != nil {
			return nil, 0, err
		} else if implied {
			return []byte(markRecord), 1, nil
		}
	}
	dir := d.KeyDir(key)
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, 0, err
	}
	for _, entry := range entries {
		if n, _ := strconv.Atoi(strings.TrimSuffix(entry.Name(), ".json")); entry.Name() == recordName(n) {
			version = max(version, n)
		}
	}
	if version == 0 {
		return nil, 0, nil
	}
	record, err = textfile.Read(filepath.Join(dir, recordName(version)), maxKeyRecordBytes)
	// The record's writer may have been killed before it synced the directories.
	return record, version, errors.Join(err, atomicfile.SyncDir(dir), atomicfile.SyncParent(dir))
}

// Create implements IdempotencyStore.
func (d DirectoryStore) Create(_ context.Context, key string, version int, record []byte) (created bool, err error) {
	if d == "" {
		return false, errNoDirectory
	}
	dir := d.KeyDir(key)
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return false, err
	}
	if err := d.requireMarksIfNew(); err != nil {
		return false, err
	}
	// Unlike a rename, a link never replaces a file.
	err = atomicfile.Install(filepath.Join(dir, recordName(version)), 0o600, atomicfile.Bytes(record), os.Link)
	if errors.Is(err, fs.ErrExist) {
		return false, nil
	}
	return err == nil, errors.Join(err, atomicfile.SyncParent(dir))
}

// explicitMarksFile is created before a directory's first record. Releases up to 0.8.0 wrote neither this file nor marks, so
// a directory that has records without it counts as kept.
const explicitMarksFile = "explicit-marks"

// impliesMarks reports whether the directory has records, but no explicitMarksFile. It checks the records first, because a
// concurrent writer creates the file first.
func (d DirectoryStore) impliesMarks() (bool, error) {
	if used, err := d.hasRecords(); err != nil || !used {
		return false, err
	}
	explicit, err := exists(filepath.Join(string(d), explicitMarksFile))
	return !explicit, err
}

func (d DirectoryStore) requireMarksIfNew() error {
	if used, err := d.hasRecords(); err != nil || used {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(string(d), explicitMarksFile), 0o600, nil)
}

var keyDirName = regexp.MustCompile(`^[0-9a-f]{64}$`)

// hasRecords stops at the first record, because a store can have millions of keys.
func (d DirectoryStore) hasRecords() (bool, error) {
	root, err := os.Open(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer root.Close()
	for {
		names, err := root.Readdirnames(1)
		if err == io.EOF {
			return false, nil
		} else if err != nil {
			return false, err
		}
		if !keyDirName.MatchString(names[0]) {
			continue
		}
		if found, err := exists(filepath.Join(string(d), names[0], recordName(1))); err != nil || found {
			return found, err
		}
	}
}

func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func recordName(version int) string { return strconv.Itoa(version) + ".json" }
