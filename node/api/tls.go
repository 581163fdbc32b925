package api

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// CertificateWarning starts each warning about the validity period of the certificate in rpc.tls_cert.
const CertificateWarning = "the TLS certificate"

const (
	maxPEMBytes = 1 << 20
	// The node logs a warning if its TLS certificate expires within expirySoon.
	expirySoon = 14 * 24 * time.Hour
)

// readCertificate reads the configured certificate, or returns nil if TLS is off.
func readCertificate(c config.RPC, home nodehome.Dir, log *slog.Logger) (*tls.Certificate, error) {
	if c.TLSCert == "" {
		return nil, nil
	}
	certPath, keyPath := config.In(string(home), c.TLSCert), config.In(string(home), c.TLSKey)
	cert, _, err := textfile.ReadRegular(certPath, maxPEMBytes)
	if err != nil {
		return nil, fmt.Errorf("rpc.tls_cert: %w", err)
	}
	key, info, err := textfile.ReadRegular(keyPath, maxPEMBytes)
	if err != nil {
		return nil, fmt.Errorf("rpc.tls_key: %w", err)
	}
	pair, err := tls.X509KeyPair(textfile.Plain(cert), textfile.Plain(key))
	if err != nil {
		return nil, fmt.Errorf("rpc.tls_cert = %s, rpc.tls_key = %s: %w: expected a PEM certificate and its private key, in UTF-8", certPath, keyPath, err)
	}
	if info.Mode().Perm()&0o004 != 0 {
		log.Warn("the TLS key is world-readable: run chmod o-r on it", "file", keyPath)
	}
	now, leaf := time.Now(), pair.Leaf // X509KeyPair has parsed it
	switch {
	case now.After(leaf.NotAfter):
		log.Warn(CertificateWarning+" has expired: clients will reject it", "file", certPath, "notAfter", leaf.NotAfter)
	case now.Before(leaf.NotBefore):
		log.Warn(CertificateWarning+" is not valid yet: clients will reject it", "file", certPath, "notBefore", leaf.NotBefore)
	case now.Add(expirySoon).After(leaf.NotAfter):
		log.Warn(CertificateWarning+" expires soon: replace it and send SIGHUP", "file", certPath, "notAfter", leaf.NotAfter)
	}
	return &pair, nil
}

// tlsConfig returns a configuration that presents the most recently loaded certificate to each new connection.
// The configuration offers only HTTP/1.1, which WebSockets need.
func (s *Server) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.certificate.Load(), nil },
	}
}

// certificateExpiry returns when the certificate expires, in Unix seconds, or 0 without TLS.
func (s *Server) certificateExpiry() float64 {
	pair := s.certificate.Load()
	if pair == nil {
		return 0
	}
	return float64(pair.Leaf.NotAfter.Unix())
}
