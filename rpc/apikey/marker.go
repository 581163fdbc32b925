package apikey

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// Marker records that a server has required keys, so that losing a setting cannot open the server to everyone.
type Marker interface {
	// Exists returns true unless the marker is known to be absent.
	Exists() bool
	// Set durably creates the marker, or removes it.
	Set(exists bool) error
}

// Remember updates a server's marker, and reports whether the server must require keys. If it must, but keysFile
// is empty, the server rejects every client. consent is true if the operator has deliberately turned keys off.
// A failed write is only logged, because a node's home can be read-only.
func Remember(m Marker, keysFile string, consent bool, log *slog.Logger) (required bool) {
	marked := m.Exists()
	required = keysFile != "" || marked && !consent
	if marked && !required {
		log.Warn("API keys have been turned off: unless the server has another key file, anyone who can reach it can read the whole ledger")
	}
	if marked != required {
		if err := m.Set(required); err != nil {
			log.Error("cannot record for the next start whether API keys are required", "err", err)
		}
	}
	return required
}

// MarkerFile is the path of a file whose existence is the Marker.
type MarkerFile string

// Exists implements Marker.
func (f MarkerFile) Exists() bool {
	_, err := os.Lstat(string(f))
	return !errors.Is(err, fs.ErrNotExist)
}

// Set implements Marker. A removal needs no sync, because a marker that reappears exposes nothing.
func (f MarkerFile) Set(exists bool) error {
	if !exists {
		return os.Remove(string(f))
	}
	return atomicfile.WritePublic(string(f), []byte("This server has required API keys. Without a key file, it rejects every client.\n"))
}
