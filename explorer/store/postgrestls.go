package store

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// ErrUnverifiedServer means that the URL has no sslmode, and that a server on another host offers no TLS or has an
// untrusted certificate.
var ErrUnverifiedServer = errors.New("a PostgreSQL server on another host needs TLS with a trusted certificate for its name: " +
	"enable TLS on the server, and add sslrootcert=FILE to the URL for a private authority; " +
	"add sslmode=disable only if nobody else can read or change the traffic")

// verifyByDefault applies sslmode=verify-full to the servers on other hosts, unless the operator has chosen a mode, and
// reports whether it did. The default of pgx is prefer, which accepts any certificate, or none. query is the URL's.
func verifyByDefault(config *pgx.ConnConfig, query url.Values) bool {
	first := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}
	attempts := append([]*pgconn.FallbackConfig{first}, config.Fallbacks...)
	remote := slices.DeleteFunc(slices.Clone(attempts), isLocal)
	if len(remote) == 0 || hasSSLMode(query) {
		return false
	}
	// pgx does not reveal the mode, which a service file can also set. Only prefer tries a host with TLS and then
	// without it. Direct negotiation omits the second attempt.
	prefers := len(remote) > 1 && remote[0].TLSConfig != nil && remote[1].TLSConfig == nil
	if !prefers && config.SSLNegotiation != "direct" {
		return false
	}
	for _, attempt := range remote {
		if secure := attempt.TLSConfig; secure != nil { // changed in place, because pgx finds the client's certificate by this pointer
			secure.InsecureSkipVerify, secure.ServerName = false, attempt.Host
		}
	}
	config.Fallbacks = slices.DeleteFunc(config.Fallbacks, func(a *pgconn.FallbackConfig) bool { return a.TLSConfig == nil && !isLocal(a) })
	return true
}

// hasSSLMode reports whether the URL's query or the environment sets sslmode. The query overrides the variable.
func hasSSLMode(query url.Values) bool {
	if modes := query["sslmode"]; len(modes) > 0 {
		return modes[len(modes)-1] != ""
	}
	return os.Getenv("PGSSLMODE") != ""
}

// isLocal reports whether an attempt uses loopback or a Unix socket.
func isLocal(attempt *pgconn.FallbackConfig) bool {
	network, _ := pgconn.NetworkAddress(attempt.Host, attempt.Port)
	address, _ := netip.ParseAddr(attempt.Host)
	return network == "unix" || address.IsLoopback() || strings.EqualFold(attempt.Host, "localhost")
}

// explainUnverified adds ErrUnverifiedServer to a connection error if the server failed the checks of verify-full.
func explainUnverified(err error) error {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if untrusted || err != nil && strings.Contains(err.Error(), "server refused TLS connection") { // pgx has no type for this error
		return fmt.Errorf("%w; %w", err, ErrUnverifiedServer)
	}
	return err
}

// CheckDefaultTLS connects to a PostgreSQL URL if verify-full applies to it by default, and changes nothing in the
// database. It returns ErrUnverifiedServer if Open would, or another error if it cannot tell.
func CheckDefaultTLS(ctx context.Context, where string) error {
	config, verifiesByDefault, err := parsePostgresURL(where)
	if err != nil || !verifiesByDefault {
		return err
	}
	takeSettings(config)
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return explainUnverified(err)
	}
	return conn.Close(ctx)
}
