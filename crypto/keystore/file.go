package keystore

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// directoryMode restricts a key directory to its owner.
const directoryMode = 0o700

// FileName returns the name that go-ethereum and compatible tools use for the file of a
// key created at the given time: UTC--<time>--<lowercase address>. Names sort by time.
func FileName(address crypto.Address, created time.Time) string {
	const layout = "2006-01-02T15-04-05.000000000Z"
	return "UTC--" + created.UTC().Format(layout) + "--" + hex.EncodeToString(address[:])
}

// Store encrypts key into a new file in dir and returns the file's path. It creates dir if necessary. The file
// has mode 0600, and appears under its final name only once it is complete and synced to disk. Store verifies
// the contents by decrypting them first, so it takes as long as one Encrypt call plus one Decrypt call. An
// error leaves no partial file behind.
func Store(dir string, key *crypto.PrivateKey, passphrase string, light bool) (string, error) {
	data, err := Encrypt(key, passphrase, light)
	if err != nil {
		return "", err
	}
	proof, err := Decrypt(data, passphrase)
	if err != nil {
		return "", fmt.Errorf("read back the key file of %s: %w", key.Address(), err)
	}
	if proof.Address() != key.Address() {
		return "", fmt.Errorf("read back the key file of %s: %w", key.Address(), ErrAddress)
	}
	if err := atomicfile.MkdirAll(dir, directoryMode); err != nil {
		return "", fmt.Errorf("create key directory: %w", err)
	}
	path := filepath.Join(dir, FileName(key.Address(), time.Now()))
	if err := atomicfile.Write(path, 0o600, atomicfile.Bytes(data)); err != nil {
		return "", fmt.Errorf("write key file of %s: %w", key.Address(), err)
	}
	return path, nil
}

// Load decrypts the key file at path. Errors from Decrypt or the file system are wrapped. Load takes as long as
// one Decrypt call.
func Load(path, passphrase string) (*crypto.PrivateKey, error) {
	data, err := ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("open key file: %w", err)
	}
	key, err := Decrypt(data, passphrase)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return key, nil
}

// ReadFile returns the contents of a key file. The error wraps ErrTooLarge if the file exceeds MaxFileSize.
func ReadFile(path string) ([]byte, error) {
	data, err := textfile.Read(path, MaxFileSize)
	if errors.Is(err, textfile.ErrTooLarge) {
		return nil, fmt.Errorf("%s: %w: the limit is %d bytes", path, ErrTooLarge, MaxFileSize)
	}
	return data, err
}
