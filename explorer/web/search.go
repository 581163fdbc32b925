package web

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
)

type searchData struct {
	Query string
	Hits  []hit
	More  bool // there are more results
	// Payments is the path of the list of all payments whose reference starts with the query. It is empty if no
	// reference matches.
	Payments string
}

// hit is a search result with its link.
type hit struct {
	query.Hit
	Path string
}

// hitPaths maps each kind of result to the path prefix of its page.
var hitPaths = map[string]string{
	"block": "/blocks/", "transaction": "/transactions/", "account": "/accounts/", "asset": "/assets/", "member": "/members/",
	"validator": "/validators/", "hold": "/holds/", "proposal": "/proposals/", "memo": "/transactions/", "payment": "/payments/",
}

// pathOf returns the path of a result's page.
func pathOf(h query.Hit) string {
	switch {
	case h.Payment != "":
		return hitPaths["payment"] + h.Payment
	case h.Kind == "day":
		return withQuery("/transactions", "from", h.ID, "to", h.ID)
	}
	return hitPaths[h.Kind] + url.PathEscape(h.ID)
}

const (
	// exactScore is the minimum score of an exact match on a payment ID, height, hash or address.
	exactScore = 0.99
	// rivalScore is the score at which a second search result prevents a redirect to the best result. For example,
	// a number can match both a block and a proposal.
	rivalScore = 0.95
)

// redirectTarget returns the page of the only plausible result, if there is one. A member takes
// precedence over its admin account, which has the same address.
func redirectTarget(hits []hit) (path string, ok bool) {
	if len(hits) == 0 || hits[0].Score < exactScore {
		return "", false
	}
	for _, other := range hits[1:] {
		if other.Score >= rivalScore && (other.ID != hits[0].ID || other.Kind == "proposal") {
			return "", false
		}
	}
	return hits[0].Path, true
}

// searchText returns the text to search for, or "" if the request has none.
func searchText(r *http.Request) (string, error) {
	p := parametersOf(r, "q")
	if p.err != nil || p.values.Get("q") == "" {
		return "", p.err
	}
	text, err := api.CleanQuery(p.values.Get("q"))
	if err != nil {
		return "", invalidParam("q", err.Error())
	}
	address, _ := pasted.Find(text)
	if _, err := crypto.ParseAddress(address); errors.Is(err, crypto.ErrChecksum) {
		return "", &clientError{http.StatusBadRequest,
			"This address has a wrong checksum, so it was probably mistyped or altered. Copy it again from its source."}
	}
	return text, nil
}

func (s *site) search(r *http.Request) (*view, error) {
	text, err := searchText(r)
	d := &searchData{Query: text}
	v := &view{name: "search", Title: "Search", Data: d}
	if text == "" {
		return v, err
	}
	found, err := s.q.Search(r.Context(), text, query.MaxHits)
	if err != nil {
		return nil, err
	}
	for _, h := range append(s.labelHits(r, text), found.Items...) {
		d.Hits = append(d.Hits, hit{h, pathOf(h)})
		if h.Kind == "reference" {
			d.Payments = withQuery("/payments", "reference", text)
		}
	}
	if hash, ok := query.HashIn(text); ok && len(d.Hits) == 0 { // the transaction may be pending
		return &view{location: "/transactions/" + hash.String()}, nil
	}
	d.More = found.More
	if path, ok := redirectTarget(d.Hits); ok {
		return &view{location: path}, nil
	}
	if n := fitted(r.Context(), len(d.Hits)); n < len(d.Hits) {
		d.Hits, d.More = d.Hits[:n], true
	}
	v.Title = "Search: " + text
	return v, nil
}
