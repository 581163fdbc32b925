package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// Reload tells a node when and how to reload its configuration. The zero value reloads only the API keys.
type Reload struct {
	When  <-chan os.Signal // usually SIGHUP; nil if Read is
	Read  func() (config.Config, error)
	Level *slog.LevelVar // the log level; nil if it cannot change
}

// TrustedProxies returns the current value of rpc.trusted_proxies.
func (s *Server) TrustedProxies() []netip.Prefix {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.access.TrustedProxies
}

// WatchReloads reloads the configuration on each signal, and the API keys whenever their file changes, until ctx ends.
func (s *Server) WatchReloads(ctx context.Context) {
	poll := time.NewTicker(apikey.PollInterval)
	defer poll.Stop()
	keys, rejected := s.newKeyWatch(), false
	for {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
			s.pollKeys(&keys)
		case <-s.o.Reload.When:
			c, err := s.o.Reload.Read()
			if err == nil {
				err = s.Reload(c)
			}
			if rejected = err != nil; rejected {
				s.o.Log.Error("the new configuration was rejected, and nothing has changed: correct it and send SIGHUP again", "err", err)
			} else {
				keys = s.newKeyWatch() // the reload has replaced the keys, and perhaps their path
			}
		}
		if rejected || keys.invalid {
			s.reloadFailed.Set(1)
		} else {
			s.reloadFailed.Set(0)
		}
	}
}

// Reload applies the settings that can change at run time, and rereads the API keys and the certificate. On error
// it changes nothing. It logs the settings that it applied, and the changed settings that need a restart.
func (s *Server) Reload(c config.Config) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := errors.Join(c.Validate(), c.CheckPaths(string(s.o.Home))); err != nil {
		return err
	}
	access, certificate, err := readFiles(c, s.o.Home, s.o.Log)
	if err != nil {
		return err
	}
	if file := c.Explorer.KeysFile; c.Explorer.Listen != "" && file != "" && file != s.current.Explorer.KeysFile {
		if _, err := apikey.Load(config.In(string(s.o.Home), file), s.o.Log); err != nil {
			return fmt.Errorf("explorer.keys_file: %w", err)
		}
	}
	keys := KeySetting{s.o.Home, "rpc", c.RPC.KeysFile}
	if s.access.KeysRequired && !access.KeysRequired {
		return fmt.Errorf("rpc.keys_file is not set, and a reload never turns API keys off: %s", keys.advice())
	}
	if err := s.checkOpenServers(c); err != nil {
		return err
	}
	// Nothing below can fail.
	keys.Remember(s.o.Log)
	access.LocalPages = s.o.LocalPages
	hadTLS, hasTLS := s.certificate.Load() != nil, certificate != nil
	if hadTLS && hasTLS {
		s.certificate.Store(certificate)
	}
	if level := s.o.Reload.Level; level != nil {
		_ = level.UnmarshalText([]byte(c.Log.Level)) // validated above
	}
	s.RPC.SetAccess(access)
	s.o.SetPeers(c.P2P.Peers)
	s.announceReload(c)
	s.reportReloadedUnsafeSettings(c)
	s.logChanges(c, access, hadTLS != hasTLS)
	s.current, s.access = c, access
	return nil
}

func (s *Server) logChanges(c config.Config, access jsonrpc.Access, tlsNeedsRestart bool) {
	var restart []string
	for _, change := range config.Changes(s.o.Config, c) {
		if !change.Live || change.Key == "log.level" && s.o.Reload.Level == nil {
			restart = append(restart, change.Key)
		}
	}
	if tlsNeedsRestart {
		restart = append(restart, "rpc.tls_cert")
	}
	for _, change := range config.Changes(s.current, c) {
		if change.Live && !slices.Contains(restart, change.Key) {
			s.o.Log.Info("setting changed", "key", change.Key, "was", change.Was, "is", change.Is)
		}
	}
	added, removed, changed := compareKeys(s.access.Keys, access.Keys)
	s.o.Log.Info("configuration reloaded", "apiKeysAsked", access.KeysRequired, "apiKeys", len(access.Keys),
		"added", added, "removed", removed, "changed", changed)
	if len(restart) > 0 {
		s.o.Log.Warn("these settings take effect only after a restart", "keys", restart)
	}
}

// maxLoggedNames limits the key names in one log message.
const maxLoggedNames = 20

// compareKeys lists the names of the keys that differ.
func compareKeys(before, after []apikey.Key) (added, removed, changed []string) {
	was := map[apikey.Hash]apikey.Key{}
	for _, k := range before {
		was[k.Hash] = k
	}
	for _, k := range after {
		old, known := was[k.Hash]
		switch {
		case !known:
			added = append(added, k.Name)
		case !old.Equal(k):
			changed = append(changed, k.Name)
		}
		delete(was, k.Hash)
	}
	for _, k := range before {
		if _, gone := was[k.Hash]; gone {
			removed = append(removed, k.Name)
		}
	}
	return truncate(added), truncate(removed), truncate(changed)
}

func truncate(names []string) []string {
	if len(names) <= maxLoggedNames {
		return names
	}
	return append(slices.Clone(names[:maxLoggedNames]), "…")
}
