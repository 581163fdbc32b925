package store

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/tallystick/tallystick/internal/testca"
)

// Anyone can get a certificate for some host from an authority in the system's store, so verify-ca must check the host
// name unless it has a root certificate. See GHSA-w722-7wvf-5whx.
func TestPasswordIsSentOnlyToAServerThatSSLModeAccepts(t *testing.T) {
	const urlVariable = "TEST_CONNECT_TO" // Go reads the system's store once, so each client is a child process
	if url := os.Getenv(urlVariable); url != "" {
		connectOnLoopback(t, url)
		return
	}
	authority, dir := testca.New(t), t.TempDir()
	certificate, err := tls.X509KeyPair(authority.Issue("localhost", time.Now().Add(time.Hour)))
	if err != nil {
		t.Fatal(err)
	}
	root := filepath.Join(dir, "root.crt")
	if err := os.WriteFile(root, authority.PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		host, parameters string
		sent             bool
	}{
		{"db.example", "sslmode=verify-ca", false},
		{"localhost", "sslmode=verify-ca", true},
		{"db.example", "sslmode=verify-ca&sslrootcert=" + root, true},
		{"db.example", "sslmode=verify-full", false},
		{"localhost", "sslmode=verify-full", true},
		{"db.example", "sslmode=require", true},
		{"db.example", "", false},
		{"db.example", "sslrootcert=" + root, false},
		{"db.example", "sslmode=prefer", true},
	} {
		address, given := suspicious(t, &tls.Config{Certificates: []tls.Certificate{certificate}})
		_, port, _ := net.SplitHostPort(address)
		client := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		client.Env = []string{"HOME=" + dir, "SSL_CERT_FILE=" + root, "SSL_CERT_DIR=" + dir,
			fmt.Sprintf("%s=postgres://tally:geheim@%s:%s/x?%s", urlVariable, c.host, port, c.parameters)}
		out, err := client.CombinedOutput()
		if sent := len(given) > 0; err != nil || sent != c.sent {
			t.Errorf("%s with %s: password sent = %t, %v\n%s", c.host, c.parameters, sent, err, out)
		}
	}
}

// connectOnLoopback tries to connect to a URL, whose host is taken to be this machine.
func connectOnLoopback(t *testing.T, url string) {
	config, _, err := parsePostgresURL(url)
	if err != nil {
		t.Fatal(err)
	}
	config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
	_, err = pgx.ConnectConfig(t.Context(), config)
	t.Log(err)
}
