// Package localpath rejects text that the file system accepts as a relative path, but that its author meant as
// something else: a URL, a path on another host, or a path that a shell should have expanded or unquoted.
//
// Such text is never expanded instead, because data that is stored under the literal name would be left behind. The
// prefix ./ reaches that data. Errors omit the text, which may contain a password, and read as the predicate of a
// sentence about the flag or setting.
package localpath

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// LiteralAdvice says how to use a rejected name anyway.
const LiteralAdvice = "if your data is stored under that very name, put ./ before it"

// An Error says why text is not a local path, and what to write instead.
type Error struct{ Problem, Remedy string }

func (e *Error) Error() string { return e.Problem + ": " + e.Remedy }

// remote matches scheme://…, host:/path and user@host:path.
var remote = regexp.MustCompile(`://|^[^/]+:/|^[^/]*@[^/]*:`)

// hostPrefix matches host:path, and notHost its exceptions: a drive letter, and a time of day such as backup-2026-01-02T14:00.
var (
	hostPrefix = regexp.MustCompile(`^([A-Za-z][\w.-]*|\d+(\.\d+){3}):`)
	notHost    = regexp.MustCompile(`^[A-Za-z]:|^[^:]*\d\d:[0-5]\d`)
)

// Check returns an *Error if path is not meant as a local path. A relative path is relative to base, which is empty
// for the working directory.
func Check(base, path string) error {
	switch {
	case path == "" || IsExplicit(path):
		return nil
	case remote.MatchString(path), hostPrefix.MatchString(path) && !notHost.MatchString(path):
		return &Error{"is a URL or a remote path, but must be a local path",
			"mount the storage, or use a local path and copy the files; " + LiteralAdvice}
	case strings.ContainsAny(path[:1], `~$"'`) && !exists(base, path):
		return &Error{"starts with " + path[:1] + ", which only a shell interprets",
			"write the full path, without quotes; " + LiteralAdvice}
	}
	return nil
}

// CheckUnlessExists is like Check, but accepts every path that exists. It is for the paths that a validator needs in
// order to start.
func CheckUnlessExists(base, path string) error {
	if err := Check(base, path); err != nil && !exists(base, path) {
		return err
	}
	return nil
}

// IsExplicit reports whether path is absolute or starts with ./, so that it can only be a local path.
func IsExplicit(path string) bool { return filepath.IsAbs(path) || strings.HasPrefix(path, "./") }

func exists(base, path string) bool {
	_, err := os.Lstat(filepath.Join(base, path))
	return err == nil
}
