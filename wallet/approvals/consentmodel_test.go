//go:build long

package approvals

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// shown is what a page said about the other payments of an invoice.
type shown struct {
	form string // with every box ticked
	text string
}

var furtherMatches = regexp.MustCompile(`also matches (\d+) more`)

// covers reports whether the page names or counts every given draft, or a draft with the same nonce that replaced it.
func (s shown) covers(others []*modelUpload) bool {
	unnamed := map[string]bool{}
	for _, u := range others {
		unnamed[u.nonce] = true
	}
	for _, u := range others {
		if strings.Contains(s.text, named(u.path)) {
			delete(unnamed, u.nonce)
		}
	}
	counted := 0
	if m := furtherMatches.FindStringSubmatch(s.text); m != nil {
		counted = must(strconv.Atoi(m[1]))
	}
	return len(unnamed) <= counted
}

type modelUpload struct {
	path, nonce, file         string
	invoice                   int
	withdrawn, paid, replaced bool
	accepted, tab             shown
}

func (u *modelUpload) active() bool { return !u.withdrawn && !u.paid && !u.replaced }

// clerk has an upload form open, which may be out of date.
type clerk struct {
	invoice      int
	file, fields string
	tab          shown
}

// uploadModel knows which invoice each draft pays, whatever its reference.
type uploadModel struct {
	*fixture
	random  *rand.Rand
	uploads []*modelUpload // oldest first
}

func TestInvoiceIsPaidAgainOnlyIfAnAcceptedFindingShowedAllItsPayments(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			m := &uploadModel{fixture: newManualFixture(t), random: rand.New(rand.NewPCG(seed, 0))}
			var clerks [2]clerk
			for range 80 {
				c, u := &clerks[m.random.IntN(2)], m.pick((*modelUpload).active)
				switch step := m.random.IntN(10); {
				case step < 6 || u == nil:
					m.submitUpload(c)
				case step == 6:
					m.expect(m.request("POST", u.path+"/withdraw", ""), http.StatusSeeOther, "")
					u.withdrawn = true
				default:
					m.approve(u)
				}
			}
			if m.pick(func(u *modelUpload) bool { return u.paid && u.accepted.form != "" }) == nil {
				t.Error("no invoice was paid again")
			}
		})
	}
}

func (m *uploadModel) pick(fits func(*modelUpload) bool) *modelUpload {
	fitting := slices.DeleteFunc(slices.Clone(m.uploads), func(u *modelUpload) bool { return !fits(u) })
	if len(fitting) == 0 {
		return nil
	}
	return fitting[m.random.IntN(len(fitting))]
}

// choose starts an upload of some export of an invoice, possibly as a repeat or as a replacement.
func (m *uploadModel) choose(c *clerk) {
	invoice := m.random.IntN(3)
	*c = clerk{invoice: invoice, file: m.pain001(fmt.Sprintf("I%dE%d", invoice, m.random.IntN(3)), fmt.Sprint("Invoice ", invoice))}
	if old := m.pick(func(u *modelUpload) bool { return u.withdrawn && !u.replaced && u.invoice == invoice }); old != nil && m.random.IntN(2) == 0 {
		c.fields = "days=4&replaces=" + path.Base(old.path)
	}
	for _, u := range m.uploads {
		if u.file == c.file && !u.replaced {
			c.tab = shown{"repeats=" + path.Base(u.path), named(u.path)}
		}
	}
}

func (m *uploadModel) submitUpload(c *clerk) {
	if c.file == "" {
		m.choose(c)
	}
	r := m.upload(c.file, c.fields+"&"+c.tab.form)
	if r.status == http.StatusConflict && strings.Contains(r.text, `name="accept"`) {
		repeats, _, _ := strings.Cut(c.tab.form, "&")
		c.tab = shown{repeats + "&" + formOf(r.raw), r.text}
		return
	}
	defer func() { *c = clerk{} }()
	if strings.Contains(r.text, "only a withdrawn draft") || strings.Contains(m.expect(r, http.StatusSeeOther, "").url, "uploaded=before") {
		return
	}
	if slices.ContainsFunc(m.uploads, func(u *modelUpload) bool { return u.path == r.url }) { // the same body, built within a second
		return
	}
	u := &modelUpload{path: r.url, nonce: fmt.Sprint(m.file(r.url).Body.Nonce), file: c.file, invoice: c.invoice, accepted: c.tab}
	m.uploads = append(m.uploads, u)
	m.expectCovered(u)
}

// approve signs a draft in the page that the approver last loaded, and reloads that page if the service refuses.
func (m *uploadModel) approve(u *modelUpload) {
	file := m.file(u.path)
	r := m.request("POST", u.path+"/sign", withSignature(u.tab.form, file, m.keys[len(file.Signatures)]))
	if r.status == http.StatusConflict {
		page := m.request("GET", u.path, "").text
		u.tab = shown{formOf(page), page}
		return
	}
	if m.expect(r, http.StatusSeeOther, ""); strings.Contains(u.tab.form, "accept=") {
		u.accepted = u.tab
	}
	if m.expectCovered(u); len(file.Signatures) == 0 {
		return
	}
	check(m.T, m.service.advance(m.Context(), m.stored(file)))
	m.waitFor(u.path, inState("paid"))
	u.paid = true
	for _, other := range m.uploads {
		if other != u && other.nonce == u.nonce {
			m.waitFor(other.path, "place")
			other.replaced = true
		}
	}
}

// expectCovered checks a draft's latest acceptance against the paid drafts of its invoice, and the older open ones.
func (m *uploadModel) expectCovered(u *modelUpload) {
	var others []*modelUpload
	for i, other := range m.uploads {
		if other.invoice == u.invoice && other.nonce != u.nonce && !other.replaced && (other.paid || i < slices.Index(m.uploads, u)) {
			others = append(others, other)
		}
	}
	if !u.accepted.covers(others) {
		m.Fatalf("%s was admitted, although its acceptance does not cover all %d other drafts:\n%s", u.path, len(others), u.accepted.text)
	}
}
