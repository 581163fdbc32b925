package store

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/tallystick/tallystick/internal/testca"
)

func TestServersOnOtherHostsAreVerifiedUnlessSSLModeIsSet(t *testing.T) {
	services := filepath.Join(t.TempDir(), "services")
	if err := os.WriteFile(services, []byte("[bare]\nhost=db\n[plain]\nhost=db\nsslmode=disable\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("PGSERVICEFILE", services)
	for _, c := range []struct{ url, variable, want string }{
		{"db/x", "", "verified"},
		{"192.0.2.1/x?sslsni=0", "", "verified"},
		{"localhost.example/x", "", "verified"},
		{"localhost/x?host=db", "", "verified"},
		{"db/x?sslnegotiation=direct", "", "verified"},
		{"/x?service=bare", "", "verified"},
		{"db/x?sslmode=", "disable", "verified"},
		{"db1,localhost,db2/x", "", "verified encrypted plain verified"},

		{"LocalHost/x", "", "encrypted plain"},
		{"127.0.0.2,[::1]/x", "", "encrypted plain encrypted plain"},
		{"/x?host=/run/postgresql", "", "plain"},

		{"db/x?sslmode=disable", "", "plain"},
		{"db/x?sslmode=prefer", "", "encrypted plain"},
		{"db/x?sslmode=require", "", "encrypted"},
		{"db1,db2/x?ssl=true", "", "encrypted encrypted"},
		{"db/x", "prefer", "encrypted plain"},
		{"/x?service=plain", "", "plain"},
	} {
		t.Setenv("PGSSLMODE", c.variable)
		config, _, err := parsePostgresURL("postgres://tally@" + c.url)
		if err != nil {
			t.Fatalf("%s: %v", c.url, err)
		}
		var attempts []string
		for _, a := range append([]*pgconn.FallbackConfig{{Host: config.Host, TLSConfig: config.TLSConfig}}, config.Fallbacks...) {
			switch {
			case a.TLSConfig == nil:
				attempts = append(attempts, "plain")
			case a.TLSConfig.InsecureSkipVerify || a.TLSConfig.ServerName != a.Host:
				attempts = append(attempts, "encrypted")
			default:
				attempts = append(attempts, "verified")
			}
		}
		if got := strings.Join(attempts, " "); got != c.want {
			t.Errorf("%s with PGSSLMODE=%s: the attempts are %q, want %q", c.url, c.variable, got, c.want)
		}
	}
}

func TestUnverifiedServerGetsNoPasswordAndTheErrorHasTheRemedy(t *testing.T) {
	t.Setenv("PGSSLMODE", "")
	certificate, err := tls.X509KeyPair(testca.New(t).Issue("localhost", time.Now().Add(time.Hour)))
	if err != nil {
		t.Fatal(err)
	}
	for name, secure := range map[string]*tls.Config{"no TLS": nil, "untrusted": {Certificates: []tls.Certificate{certificate}}} {
		address, given := suspicious(t, secure)
		_, port, _ := net.SplitHostPort(address)
		where := "postgres://tally:geheim@0.0.0.0:" + port + "/x" // not a loopback address, but it reaches the listener
		_, openErr := Open(t.Context(), where)
		checkErr := CheckDefaultTLS(t.Context(), where)
		if !errors.Is(openErr, ErrUnverifiedServer) || !errors.Is(checkErr, ErrUnverifiedServer) || len(given) > 0 {
			t.Errorf("%s: %d passwords were sent; Open: %v; CheckDefaultTLS: %v", name, len(given), openErr, checkErr)
		}
		if err := CheckDefaultTLS(t.Context(), where+"?sslmode=require"); err != nil || len(given) > 0 {
			t.Errorf("%s, with sslmode: %d passwords were sent; %v", name, len(given), err)
		}
	}
}
