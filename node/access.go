package node

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/archive"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// readAccess makes of the configuration, and the file of keys that it names, who
// may call. Errors name the file.
func readAccess(c config.RPC, home nodehome.Dir, log *slog.Logger) (jsonrpc.Access, error) {
	a := jsonrpc.Access{AllowedOrigins: c.AllowedOrigins, Rate: c.Rate, Burst: c.Burst}
	for _, text := range c.TrustedProxies {
		network, ok := config.ParseNetwork(text)
		if !ok {
			return a, fmt.Errorf("rpc.trusted_proxies: %q is no network", text)
		}
		a.TrustedProxies = append(a.TrustedProxies, network)
	}
	if c.KeysFile == "" {
		return a, nil
	}
	a.KeysRequired = true
	var err error
	a.Keys, err = readKeys(config.In(string(home), c.KeysFile), log)
	return a, err
}

// CheckFiles reads the files that the configuration of a node in home names, its API
// keys, its certificate and its webhooks with their secrets. It reports every problem with them or
// with CometBFT's settings that would prevent the node from starting, and logs warnings.
func CheckFiles(c config.Config, home nodehome.Dir, log *slog.Logger) error {
	_, settings := cometConfig(c, home)
	_, keys := readAccess(c.RPC, home, log)
	_, certificate := readCertificate(c.RPC, home, log)
	_, webhooks := readWebhooks(c.Webhooks, home, log)
	return errors.Join(settings, keys, certificate, webhooks, checkSigner(c, home))
}

// CheckArchive reports a problem that would prevent the node from extending its archive, though
// not from starting. An archive that the node has never written may be missing.
func CheckArchive(c config.Storage, home nodehome.Dir) error {
	if c.Archive == "" {
		return nil
	}
	dir := config.In(string(home), c.Archive)
	if err := apartFrom(home, dir); err != nil {
		return fmt.Errorf("storage.archive: %w", err)
	}
	a, err := archive.OpenManifest(dir)
	if errors.Is(err, archive.ErrNone) {
		if exists, _ := archive.Exists(dir); !exists && archive.KnownIn(string(home)).MayContain(dir) {
			return fmt.Errorf("storage.archive: %w", archive.Missing(dir))
		}
		return nil
	}
	if err == nil {
		var g *genesis.Document
		if g, err = genesis.Read(home.GenesisFile()); err != nil {
			return nil // a node without one does not start, and says why
		}
		err = a.Of(g)
	}
	if err != nil {
		return fmt.Errorf("storage.archive: %w", Advised(err, dir))
	}
	return nil
}

// readKeys reads the file of keys.
func readKeys(path string, log *slog.Logger) ([]apikey.Key, error) {
	text, info, err := readBounded(path, apikey.MaxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("rpc.keys_file: %w", err)
	}
	const othersWrite, othersRead = 0o002, 0o004
	if info.Mode().Perm()&othersWrite != 0 {
		return nil, fmt.Errorf("rpc.keys_file: %s can be changed by everybody on this machine, who could give themselves a key: chmod o-w it", path)
	}
	if info.Mode().Perm()&othersRead != 0 {
		log.Warn("everybody on this machine can read the file of API keys; it has hashes only, but names too", "file", path)
	}
	keys, err := apikey.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("rpc.keys_file: %s:\n%w", path, err)
	}
	return keys, nil
}

// readBounded reads a regular file of at most most bytes.
func readBounded(path string, most int64) ([]byte, os.FileInfo, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, nil, fmt.Errorf("%s is no file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, most+1))
	if err != nil {
		return nil, nil, fmt.Errorf("read %s: %w", path, err)
	}
	if int64(len(text)) > most {
		return nil, nil, fmt.Errorf("%s: larger than %d bytes", path, most)
	}
	return text, info, nil
}

// warnOfAccess says what an operator may not have meant.
func warnOfAccess(c config.Config, log *slog.Logger) {
	address, err := netip.ParseAddrPort(c.RPC.Listen)
	local := err == nil && address.Addr().IsLoopback()
	if c.RPC.KeysFile != "" && c.RPC.TLSCert == "" && !local {
		log.Warn("API keys are sent in the clear: set rpc.tls_cert and rpc.tls_key, unless a proxy or a network of your own keeps them", "rpc.listen", c.RPC.Listen)
	}
}
