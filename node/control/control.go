// Package control is the channel from the tally command to a running node, whose databases no other
// process can open. It is a Unix socket in a directory that only the node's user and root can enter.
//
// A connection carries one Request as a line of JSON, and the node answers with lines of JSON until a line has
// the "done" field. The client cancels the request by disconnecting. Clients ignore unknown fields.
package control

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// The commands.
const (
	Archive    = "archive"
	Checkpoint = "checkpoint"
	Snapshot   = "snapshot"
)

// Request is a command with its arguments.
type Request struct {
	Command    string `json:"command"`
	Dir        string `json:"dir,omitempty"`        // Archive: an absolute path
	ExtendOnly bool   `json:"extendOnly,omitempty"` // Archive: the archive must exist
	// Seen is Dir or its nearest parent, as the client sees it. Archive requires it.
	Seen SeenDir `json:"seen,omitzero"`
}

// SeenDir is a directory's path, and its identity on this host.
type SeenDir struct {
	Path   string `json:"path"`
	Device uint64 `json:"device"`
	Inode  uint64 `json:"inode"`
}

type reply struct {
	Status  string   `json:"status,omitempty"`
	Notices []string `json:"notices,omitempty"`
	Done    bool     `json:"done,omitempty"`
	Result  string   `json:"result,omitempty"`
	Error   string   `json:"error,omitempty"`
}

// Reporter receives status messages and notices to show to the operator.
type Reporter struct {
	Progress func(status string) // called often; a status may be dropped
	Notify   func(notice string) // every notice is delivered
}

const (
	socketName = "socket"
	// maxAddressBytes is the longest socket path on macOS. Linux allows 107 bytes.
	maxAddressBytes = 103
)

// Dir returns the socket's directory. The directory remains when the node stops, as a sign that the home has
// been used by a release with a control socket.
func Dir(dataDir string) string { return filepath.Join(dataDir, "control") }

// SocketFile returns the socket's path. A killed node leaves the socket behind.
func SocketFile(dataDir string) string { return filepath.Join(Dir(dataDir), socketName) }

// checkType fails unless path has the given type. It does not follow a symbolic link.
func checkType(path string, want fs.FileMode) error {
	info, err := os.Lstat(path)
	if err == nil && info.Mode().Type() != want {
		return fmt.Errorf("%s is a symbolic link or another unexpected file: remove it and restart the node", path)
	}
	return err
}

// withAddress calls `use` with a path to the socket that is short enough for a socket address.
func withAddress(dataDir string, use func(address string) error) error {
	if path := SocketFile(dataDir); len(path) <= maxAddressBytes && filepath.IsAbs(path) {
		return use(path)
	}
	if runtime.GOOS != "linux" {
		return throughLink(Dir(dataDir), use)
	}
	dir, err := os.Open(Dir(dataDir)) // needs no temporary directory, which a container may lack
	if err != nil {
		return err
	}
	defer dir.Close()
	return use(fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), socketName))
}

// throughLink reaches the socket in dir through a temporary symbolic link.
func throughLink(dir string, use func(address string) error) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	private, err := os.MkdirTemp("/tmp", "tally-") // TMPDIR may be long too
	if err != nil {
		return err
	}
	defer os.RemoveAll(private)
	link := filepath.Join(private, "control")
	if err := os.Symlink(dir, link); err != nil {
		return err
	}
	return use(filepath.Join(link, socketName))
}
