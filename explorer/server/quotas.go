package server

import (
	"net/http"
	"time"

	"github.com/tallystick/tallystick/explorer/respond"
	"github.com/tallystick/tallystick/explorer/signin"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// enableKeys enables sign-in and the keys' quotas.
func (s *Server) enableKeys() {
	s.gate = signin.New(signin.Options{
		Site: "explorer", NetworkID: s.o.NetworkID, BasePath: s.o.BasePath, KeysFile: s.o.KeysFile, AddressLimit: s.addressLimit, Log: s.o.Log,
		AccessLog: s.o.AccessLog, Routes: s.routes(), TrustedProxies: s.o.TrustedProxies,
	})
	s.connectionQuota = apikey.NewQuota("connections", s.o.Limits.Connections)
	s.streamQuota = apikey.NewQuota("live streams", s.o.Limits.Streams)
	s.exportQuota = apikey.NewQuota("exports", s.o.Limits.Exports)
}

// serveWithinQuotas counts a request against the key's connections, and against its streams or exports.
func (s *Server) serveWithinQuotas(w http.ResponseWriter, r *http.Request, isAPI bool, key *apikey.Key) {
	limits := map[*apikey.Quota]int{s.connectionQuota: key.MaxConnections}
	if path := r.URL.Path; path == eventsPath {
		limits[s.streamQuota] = key.MaxSubscriptions
	} else if isAPI && isDownload(path) || web.IsExport(r) {
		limits[s.exportQuota] = min(key.MaxConnections, s.o.Limits.AddressExports)
	}
	for quota, limit := range limits {
		release, err := quota.Acquire(key, limit)
		if err != nil {
			w.Header().Set("Connection", "close")
			respond.TooMany(w, isAPI, time.Second, err.Error()+"; try again shortly")
			return
		}
		defer release()
	}
	ratelimit.Pin(r.Context())
	if !key.Staff() {
		defer ratelimit.Unpin(r.Context())
	}
	s.route(w, r, isAPI)
}
