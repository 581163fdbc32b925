//go:build long

package explorerhost

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestConnectionAcceptedWhileTheDatabaseIsUnavailableIsAnsweredAfterItOpens(t *testing.T) {
	defer func(timeout time.Duration) { requestTimeout = timeout }(requestTimeout)
	requestTimeout = time.Hour // a slow machine can take long to open the database
	obstacle := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	h := &Host{o: Options{Log: slog.New(slog.DiscardHandler)}, database: filepath.Join(obstacle, "explorer.db"), listener: listener}
	opened := make(chan error, 1)
	go func() {
		db := h.awaitDatabase(t.Context(), os.ErrNotExist)
		if db == nil {
			opened <- errors.New("the database did not open")
			return
		}
		opened <- db.Close()
	}()

	early := dialExplorer(t, h)
	// Connections are accepted in order, so this response shows that the earlier one has been accepted too.
	expectUnavailable(t, dialExplorer(t, h))
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	if err := <-opened; err != nil {
		t.Fatal(err)
	}
	expectUnavailable(t, early)
}

func TestExplorerLagsOnlyOnceItsDatabaseHasFailedToOpen(t *testing.T) {
	h := &Host{o: Options{Log: slog.New(slog.DiscardHandler)}, database: filepath.Join(os.DevNull, "explorer.db")}
	if r, _ := h.Needs(); !r.Starting {
		t.Error("the pruner would report a lag before the explorer has read its height")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // Run makes one attempt
	h.Run(ctx)
	if r, _ := h.Needs(); r.Starting {
		t.Error("the pruner would not report the unavailable database")
	}
}

func dialExplorer(t *testing.T, h *Host) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", h.Address())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// expectUnavailable sends a request. The response must be 503 and close the connection, so that a retry can reach the explorer.
func expectUnavailable(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: explorer\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable || !response.Close {
		t.Errorf("got status %d and Close = %t, want 503 and true", response.StatusCode, response.Close)
	}
}
