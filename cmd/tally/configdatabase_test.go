package main

import (
	"bytes"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
)

// postgresWithoutTLS starts a fake PostgreSQL server that declines every request for TLS.
func postgresWithoutTLS(t *testing.T) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			if _, err := io.ReadFull(conn, make([]byte, 8)); err == nil {
				_, _ = conn.Write([]byte("N")) // if this write fails, the test sees the client's error
			}
			conn.Close()
		}
	}()
	return listener.Addr().String()
}

func TestConfigCheckNamesARemoteDatabaseWithoutTLS(t *testing.T) {
	home := filepath.Join(t.TempDir(), "node")
	tallyHere(t, "init", "--home", home)
	t.Setenv("PGSSLMODE", "")
	t.Setenv("TALLY_EXPLORER_LISTEN", "127.0.0.1:0")
	expect := func(location string, wantCode int, want string) {
		t.Helper()
		t.Setenv(databaseVariable, "postgres://tally:geheim@"+location)
		var out bytes.Buffer
		code := execute(t.Context(), []string{"config", "check", "--home", home}, &out, &out)
		if text := out.String(); code != wantCode || !strings.Contains(text, want) || strings.Contains(text, "geheim") {
			t.Errorf("%s: exit code %d, want %d and %q in:\n%s", location, code, wantCode, want, text)
		}
	}
	local := postgresWithoutTLS(t)
	remote := strings.Replace(local, "127.0.0.1", "0.0.0.0", 1) // not a loopback address, but it reaches the listener
	expect(remote+"/x", exitConfig, "explorer.database is unusable")
	expect(remote+"/x?sslmode=disable", exitOK, "is valid")
	expect(local+"/x", exitOK, "is valid")
	expect(remote+"/x?connect_timeout=soon", exitOK, "cannot check")
}
