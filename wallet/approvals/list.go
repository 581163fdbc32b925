package approvals

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
)

const (
	draftsPerPage   = 20
	listedSentences = 2
)

// listing is one page of the list of drafts.
type listing struct {
	Query              string
	Signer             *crypto.Address // the key of the user's wallet; nil if none is connected
	Awaiting           int             // the number of matching drafts that await Signer; they come first
	Cards              []card
	Page, Pages, Total int
}

// card is a draft in the list.
type card struct {
	*summary
	Awaits bool // it awaits the listing's Signer
}

// Link returns the address of the page at a distance from this one, or "" if there is none.
func (l *listing) Link(distance int) string {
	if l.Page+distance < 1 || l.Page+distance > l.Pages {
		return ""
	}
	query := url.Values{"q": {l.Query}, "page": {strconv.Itoa(l.Page + distance)}}
	if l.Signer != nil {
		query.Set("signer", l.Signer.String())
	}
	return "/?" + query.Encode()
}

// signerOf returns the key in the query, or else the one that wallet.js has stored.
func signerOf(r *http.Request) *crypto.Address {
	text := r.Form.Get("signer")
	if cookie, err := r.Cookie("signer"); err == nil {
		text = cmp.Or(text, cookie.Value)
	}
	if signer, err := crypto.ParseAddress(text); err == nil {
		return &signer
	}
	return nil
}

// showList shows the drafts that await the user's key, then the other open drafts, and then the finished ones.
func (s *Service) showList(w http.ResponseWriter, r *http.Request) error {
	p := s.newPage(r, "list", "Drafts")
	l := &listing{Query: strings.TrimSpace(r.Form.Get("q")), Signer: signerOf(r)}
	var problem error
	var awaiting, open, finished []draft
	search := p.newSearch(l.Query)
	for _, d := range s.store.list() {
		if !search.matches(d) {
			continue
		}
		awaits := l.Signer != nil && d.active()
		if awaits && problem == nil { // after a failure, every open draft may await the key
			awaits, problem = p.awaits(d, *l.Signer)
		}
		switch {
		case awaits:
			awaiting = append(awaiting, d)
		case d.Outcome == "":
			open = append(open, d)
		default:
			finished = append(finished, d)
		}
	}
	drafts := slices.Concat(awaiting, open, finished)
	l.Awaiting, l.Total, l.Pages = len(awaiting), len(drafts), (len(drafts)+draftsPerPage-1)/draftsPerPage
	number, _ := strconv.Atoi(r.Form.Get("page"))
	l.Page = max(min(number, l.Pages), 1)
	for i := (l.Page - 1) * draftsPerPage; i < min(l.Page*draftsPerPage, len(drafts)); i++ {
		view, err := p.summarise(drafts[i], listedSentences)
		problem = cmp.Or(problem, err)
		if op := view.File.Body.Op; describe.SentenceCount(op) > 1 {
			view.Overview = describe.Describer{Names: p}.Overview(op, describe.Lookups{})
		}
		l.Cards = append(l.Cards, card{view, i < l.Awaiting})
	}
	p.List = l
	return p.render(w, cmp.Or(p.loadError, problem))
}

// awaits reports whether an active draft needs a key's signature. It returns true with an error, because it then may.
func (p *page) awaits(d draft, signer crypto.Address) (bool, error) {
	progress, err := d.File.Progress(p.Request.Context(), p.authority)
	if err != nil || !progress.Needs(signer) {
		return err != nil, err
	}
	closed, _, err := p.closedVote(d)
	return closed == "", err
}
