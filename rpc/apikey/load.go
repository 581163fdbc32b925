package apikey

import (
	"fmt"
	"log/slog"

	"github.com/tallystick/tallystick/internal/textfile"
)

// Load reads a key file for a server, and applies Key.WithDefaults. It rejects a world-writable file, and logs a warning
// if the file is world-readable. Errors name the path; the caller adds the name of its setting.
func Load(path string, log *slog.Logger) ([]Key, error) {
	keys, err := LoadEntries(path, log)
	for i, k := range keys {
		keys[i] = k.WithDefaults()
		if k.Binding != nil && k.MaxConnections == maxRate { // lift the default entirely, with the shares that any limit implies
			keys[i].MaxConnections = 0
		}
	}
	return keys, err
}

// LoadEntries is like Load, but returns the keys as they are written, without defaults.
func LoadEntries(path string, log *slog.Logger) ([]Key, error) {
	text, info, err := textfile.ReadRegular(path, MaxFileBytes)
	if err != nil {
		return nil, err
	}
	const othersWrite, othersRead = 0o002, 0o004
	if info.Mode().Perm()&othersWrite != 0 {
		return nil, fmt.Errorf("%s is world-writable, so any local user could add a key: run chmod o-w on it", path)
	}
	if info.Mode().Perm()&othersRead != 0 {
		log.Warn("the API key file is world-readable; it contains no secrets, but reveals the keys' names and accounts", "file", path)
	}
	keys, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s:\n%w", path, err)
	}
	return keys, nil
}
