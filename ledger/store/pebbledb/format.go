package pebbledb

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// format is the lowest format that Pebble v2 opens. Every release can read it.
//
// Releases up to 0.6.0 created databases in format 1. Their tables, logs and manifests are all valid in this format,
// which differs only in how the manifest is found: through the name of an empty marker file, instead of the content
// of CURRENT. Raising the format therefore rewrites no data, and does not need Pebble v1.
const format = pebble.FormatFlushableIngest

const (
	formatMarker   = "format-version"
	manifestMarker = "manifest"
	currentFile    = "CURRENT"
	// raisedCurrent is the content of CURRENT after format 1. It names a manifest that never exists. Pebble v2 does
	// not need the file, but releases up to 0.6.0 refuse a ledger without it.
	raisedCurrent = "MANIFEST-000000\n"
	// maxTextBytes is the most that readText returns.
	maxTextBytes = 1 << 20
)

var errNewerFormat = errors.New("use the release that wrote it")

// directory describes a database's files before it is opened.
type directory struct {
	fs       vfs.FS
	path     string
	names    []string
	format   pebble.FormatMajorVersion
	manifest string // the name of the current manifest; empty if the database has yet to be created
}

// readDirectory finds a database's format and manifest.
func readDirectory(disk vfs.FS, path string) (d *directory, err error) {
	d = &directory{fs: disk, path: path, format: 1}
	if d.names, err = disk.List(path); err != nil {
		return nil, err
	}
	version, err := atomicfs.ReadMarker(disk, path, formatMarker)
	if err != nil {
		return nil, err
	}
	if version != "" {
		n, err := strconv.ParseUint(version, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("its format marker is invalid: %w", err)
		}
		d.format = pebble.FormatMajorVersion(n)
	}
	switch {
	case d.format > format:
		return nil, fmt.Errorf("it has Pebble format %d, but this release supports formats up to %d: %w", d.format, format, errNewerFormat)
	case d.format > 1:
		d.manifest, err = atomicfs.ReadMarker(disk, path, manifestMarker)
	case slices.Contains(d.names, currentFile):
		d.manifest, err = d.readText(currentFile)
		d.manifest = strings.TrimSuffix(d.manifest, "\n")
	}
	switch {
	case err != nil:
		return nil, err
	case d.manifest == "" && len(d.numbers("", ".sst"))+len(d.numbers("", ".log")) > 0:
		// Pebble would treat the database as new, and delete its tables.
		return nil, errors.New("its CURRENT file or a marker file is missing")
	case d.manifest != "" && !slices.Contains(d.names, d.manifest):
		return nil, fmt.Errorf("its manifest %.40q is missing", d.manifest)
	}
	return d, nil
}

// numbers returns, in ascending order, the numbers of the files whose names have the prefix and the suffix.
func (d *directory) numbers(prefix, suffix string) (numbers []uint64) {
	for _, name := range d.names {
		name, hasPrefix := strings.CutPrefix(name, prefix)
		name, hasSuffix := strings.CutSuffix(name, suffix)
		if n, err := strconv.ParseUint(name, 10, 64); err == nil && hasPrefix && hasSuffix {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// lastOptions returns the number of the OPTIONS file that the last completed opening wrote, or 0.
func (d *directory) lastOptions() uint64 { return slices.Max(append(d.numbers("OPTIONS-", ""), 0)) }

func (d *directory) table(number uint64) string {
	return filepath.Join(d.path, fmt.Sprintf("%06d.sst", number))
}

func (d *directory) readText(name string) (string, error) {
	file, err := d.fs.Open(filepath.Join(d.path, name))
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxTextBytes))
	return string(text), err
}

// lastWrittenByV1 reports whether the database exists, and its latest OPTIONS file lacks a setting that Pebble v2 writes.
func (d *directory) lastWrittenByV1() bool {
	text, _ := d.readText(fmt.Sprintf("OPTIONS-%06d", d.lastOptions())) // after an error, assume v1
	return d.manifest != "" && !strings.Contains(text, "key_schema=")
}

// LastWrittenByV1 reports whether a release up to 0.6.0 was the last to open the database <name>.db in dir for writing. It
// returns false if the directory is missing or unreadable.
func LastWrittenByV1(name, dir string) bool {
	d, err := readDirectory(vfs.Default, databasePath(name, dir))
	return err == nil && d.lastWrittenByV1()
}

// HasOldFormat reports whether opening the database <name>.db in dir for writing would raise its format. It returns false
// if the directory is missing or unreadable.
func HasOldFormat(name, dir string) bool {
	d, err := readDirectory(vfs.Default, databasePath(name, dir))
	return err == nil && d.manifest != "" && d.format < format
}

// raiseFormat gives a new or old database the current format. Each step is durable before the next begins, and
// every release can open the database after any of them. The format marker is the commit point.
func (d *directory) raiseFormat() error {
	if d.format == 1 && d.manifest != "" {
		if err := d.setMarker(manifestMarker, d.manifest); err != nil {
			return err
		}
	}
	if d.format < format {
		if err := d.setMarker(formatMarker, format.String()); err != nil {
			return err
		}
	}
	if current, err := d.readText(currentFile); current == raisedCurrent || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.writeCurrent()
}

func (d *directory) setMarker(name, value string) error {
	marker, _, err := atomicfs.LocateMarker(d.fs, d.path, name)
	if err != nil {
		return err
	}
	return errors.Join(marker.Move(value), marker.Close())
}

func (d *directory) writeCurrent() error {
	temporary := filepath.Join(d.path, "temporary.000000.dbtmp") // Pebble removes such a file after a crash
	file, err := d.fs.Create(temporary, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.WriteString(file, raisedCurrent)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := d.fs.Rename(temporary, filepath.Join(d.path, currentFile)); err != nil {
		return err
	}
	return syncDir(d.fs, d.path)
}

// asRaised lists the markers that raiseFormat would write, so that Pebble can read an old database without a change.
type asRaised struct {
	vfs.FS
	manifest string
}

// List implements vfs.FS.
func (r asRaised) List(dir string) ([]string, error) {
	names, err := r.FS.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "marker.") })
	return append(names, "marker."+formatMarker+".000001."+format.String(), "marker."+manifestMarker+".000001."+r.manifest), err
}
