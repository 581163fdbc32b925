package server

import (
	"net/http"

	"github.com/tallystick/tallystick/explorer/web"
)

// routes returns the patterns of the pages and the API, for the access log. It returns nil if there is no log.
func (s *Server) routes() *http.ServeMux {
	if s.o.AccessLog == nil {
		return nil
	}
	mux := http.NewServeMux()
	for pattern := range web.Policies() {
		mux.Handle(pattern, s)
	}
	for pattern := range s.api.Policies() {
		mux.Handle(pattern, s)
	}
	return mux
}
