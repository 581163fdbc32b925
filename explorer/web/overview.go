package web

import (
	"net/http"
	"sync"
	"time"
)

// overviewTTL is how long open home pages share one rendering.
const overviewTTL = time.Second

// sharedPage is a recent rendering of the home page.
type sharedPage struct {
	mu       sync.Mutex // guards the fields below, and is held while rendering
	html     []byte
	rendered time.Time
}

// overview serves the home page to the script that keeps open home pages current. They share one rendering, so the
// load on the index does not grow with their number. A customer's home page is never shared.
func (s *site) overview(w http.ResponseWriter, r *http.Request) {
	if isCustomer(r) {
		s.page(s.consistent(s.myAccounts)).ServeHTTP(w, r)
		return
	}
	labels := s.showsLabels(r)
	page, err := s.recentHome(r, labels)
	if err != nil {
		code, v := s.failure(r, err)
		s.write(w, r, code, v)
		return
	}
	send(w, http.StatusOK, page, labels)
}

func (s *site) recentHome(r *http.Request, labels bool) ([]byte, error) {
	shared := &s.publicHome
	if labels {
		shared = &s.labelledHome
	}
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if time.Since(shared.rendered) < overviewTTL {
		return shared.html, nil
	}
	v, err := s.consistent(s.home)(r)
	if err != nil {
		return nil, err
	}
	page, err := s.render(r.Context(), frame{view: v, Path: "/", Status: v.status, Labels: labels})
	if err == nil {
		shared.html, shared.rendered = page, time.Now()
	}
	return page, err
}
