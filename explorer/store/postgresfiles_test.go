package store

import (
	"errors"
	"testing"

	"github.com/tallystick/tallystick/internal/textfile"
)

func TestOversizedTLSFilesAreRejected(t *testing.T) {
	if _, _, err := parsePostgresURL("postgres://localhost/db?sslrootcert=/dev/zero"); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("in the URL: %v", err)
	}
	t.Setenv("PGSSLKEY", "/dev/zero")
	if _, _, err := parsePostgresURL("postgres://localhost/db"); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("in the environment: %v", err)
	}
}
