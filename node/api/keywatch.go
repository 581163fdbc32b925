package api

import (
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// keyWatch follows JSON-RPC's key file between reloads.
type keyWatch struct {
	file    *apikey.Watcher // nil if rpc.keys_file is not set
	invalid bool            // the file could not be loaded, so the previous keys are in effect
}

// newKeyWatch starts following the key file of the last configuration that was loaded.
func (s *Server) newKeyWatch() (w keyWatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if path := s.current.RPC.KeysFile; path != "" {
		w.file = apikey.NewWatcher(config.In(string(s.o.Home), path))
	}
	return w
}

// pollKeys applies any change of the key file. An invalid file keeps the previous keys, so that a typing error does not
// stop every payment.
func (s *Server) pollKeys(w *keyWatch) {
	if w.file == nil {
		return
	}
	keys, changed, err := w.file.Poll()
	if !changed {
		return
	}
	if err != nil {
		w.invalid = true
		s.o.Log.Error("cannot load rpc.keys_file; JSON-RPC keeps its previous keys, even revoked ones, until you correct the file", "err", err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	added, removed, edited := compareKeys(s.access.Keys, keys)
	if len(added)+len(removed)+len(edited) == 0 && !w.invalid {
		return
	}
	w.invalid, s.access.Keys = false, keys
	s.RPC.SetAccess(s.access)
	s.o.Log.Info("API keys reloaded", "apiKeys", len(keys), "added", added, "removed", removed, "changed", edited)
}
