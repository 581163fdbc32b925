package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/crypto"
)

// Progress is told how much of all bytes is done.
type Progress func(done, all int64)

// Write makes the backup in dir one of all files under from, which nobody may change meanwhile,
// and returns how many bytes it had to copy. about has the rest of the manifest. Interrupted, it
// goes on where it was when it is called again, and the backup before stays.
func Write(ctx context.Context, dir, from string, about Manifest, progress Progress) (b *Backup, copied int64, err error) {
	known, err := copies(dir, &about)
	if err != nil {
		return nil, 0, err
	}
	about.Format = Format
	if about.Files, err = list(from); err != nil {
		return nil, 0, err
	}
	done, all := int64(0), about.Bytes()
	for i := range about.Files {
		f := &about.Files[i]
		name := f.copyName()
		to := filepath.Join(dir, filepath.FromSlash(name))
		info, missing := os.Stat(to)
		there := missing == nil && info.Size() == f.Bytes
		switch hash, listed := known[name]; {
		case there && listed:
			f.SHA256 = hash
		case there: // an interrupted backup left it, whole
			f.SHA256, err = transfer(ctx, to, "")
		default:
			f.SHA256, err = transfer(ctx, filepath.Join(from, filepath.FromSlash(f.Path)), to)
			copied += f.Bytes
		}
		if err != nil {
			return nil, copied, err
		}
		done += f.Bytes
		progress(done, all)
	}
	text, err := json.MarshalIndent(about, "", " ")
	if err == nil {
		err = atomicfile.WriteFile(filepath.Join(dir, manifestName), 0o600, append(text, '\n'))
	}
	if err != nil {
		return nil, copied, err
	}
	return &Backup{&about, dir}, copied, removeOthers(dir, &about)
}

// copies are the copies in dir with their hashes. It refuses a directory that is used for
// something else.
func copies(dir string, about *Manifest) (map[string]crypto.Hash, error) {
	last, err := Open(dir)
	known := map[string]crypto.Hash{}
	switch {
	case errors.Is(err, ErrNone):
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			if name := e.Name(); name != filesName && !strings.HasPrefix(name, manifestName) {
				return nil, fmt.Errorf("%s is no backup, and not empty: it has %q; name an empty directory, or one that does not exist", dir, name)
			}
		}
		return known, os.MkdirAll(dir, 0o700)
	case err != nil:
		return nil, err
	case last.NetworkHash != about.NetworkHash || last.NodeID != about.NodeID:
		return nil, fmt.Errorf("%s has the backup of node %s of the network %q, and this is node %s of %q: give each node a directory of its own",
			dir, last.NodeID, last.Network, about.NodeID, about.Network)
	}
	for _, f := range last.Files {
		known[f.copyName()] = f.SHA256
	}
	return known, nil
}

// list finds the files under a directory.
func list(dir string) (files []File, err error) {
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		within, err := filepath.Rel(dir, path)
		files = append(files, File{Path: filepath.ToSlash(within), Bytes: info.Size(), Modified: info.ModTime().UTC()})
		return err
	})
	return files, err
}

// removeOthers removes the copies that a manifest does not name.
func removeOthers(dir string, m *Manifest) error {
	named := map[string]bool{}
	for _, f := range m.Files {
		named[filepath.Join(dir, filepath.FromSlash(f.copyName()))] = true
	}
	return filepath.WalkDir(filepath.Join(dir, filesName), func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || named[path] {
			return err
		}
		return os.Remove(path)
	})
}
