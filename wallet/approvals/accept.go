package approvals

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// A finding can appear at any time: an invoice can be paid while its draft's page is open. The service therefore
// examines the draft again for each request that creates, signs or sends it. A page's checkbox accepts only the finding
// that the page showed. The command line accepts a name, and so whatever has that name when its request arrives.

// AcceptParameter is the form field or query parameter that accepts a finding. It can be repeated.
const AcceptParameter = "accept"

// acceptance records who last accepted a finding with a name.
type acceptance struct {
	Name   string    `json:"name"`
	Digest string    `json:"digest"`
	By     string    `json:"by"` // the name of an API key, if keys are required
	At     time.Time `json:"at"`
	// Matches has all that the draft repeated at that time. Only the latest acceptance of a repeat has it.
	Matches matchSet `json:"matches,omitempty"`
}

// acceptanceOf returns the draft's acceptance of this finding, or else of one that had all its matches, or nil.
func (d draft) acceptanceOf(f finding) *acceptance {
	for _, a := range d.Accepted {
		if a.Name == f.Name && a.Digest == f.digest {
			return &a
		}
	}
	for _, a := range d.Accepted {
		if f.matches != nil && a.Matches.covers(f.matches) {
			return &a
		}
	}
	return nil
}

// settles reports whether a finding needs no further acceptance.
func (d draft) settles(f finding) bool { return !f.personal && d.acceptanceOf(f) != nil }

// decision is a draft's findings, and a user's answer to them.
type decision struct {
	findings []finding
	accepted []string // names and tokens
	by       string
}

// decide examines a draft for a request. It can use all the request's time, so it must be the last call to the node.
func (s *Service) decide(r *http.Request, d draft, keys *txfile.Progress) (decision, error) {
	if !d.active() {
		return decision{}, nil
	}
	findings, err := s.newPage(r, "", "").examine(d, keys)
	return decisionIn(r, findings), err
}

func decisionIn(r *http.Request, findings []finding) decision {
	return decision{findings, acceptedIn(r), keyOf(r.Context()).Name}
}

func acceptedIn(r *http.Request) []string {
	return slices.Concat(r.PostForm[AcceptParameter], r.URL.Query()[AcceptParameter])
}

// admit records the user's acceptances in the draft. If a finding stops the step, it records none, and returns a *refusal.
func (c decision) admit(d *draft, at step) error {
	var accepted, open []finding
	for _, f := range c.findings {
		switch {
		case d.settles(f):
		case slices.Contains(c.accepted, f.Name) || slices.Contains(c.accepted, f.Token()):
			accepted = append(accepted, f)
		case f.from <= at:
			open = append(open, f)
		}
	}
	if len(open) > 0 {
		return &refusal{open: open, all: c.findings}
	}
	for _, f := range accepted {
		a := acceptance{Name: f.Name, Digest: f.digest, By: c.by, At: time.Now()}
		others := slices.DeleteFunc(slices.Clone(d.Accepted), func(a acceptance) bool { return a.Name == f.Name })
		if f.matches != nil {
			a.Matches = matchesIn(c.findings)
			for i := range others {
				others[i].Matches = nil
			}
		}
		d.Accepted = append(others, a)
	}
	return nil
}

// refusal is the error of a request that has changed nothing, because it has not accepted some findings.
type refusal struct {
	open []finding // those that stopped the request
	all  []finding
}

func (r *refusal) Error() string {
	var texts []string
	for _, f := range r.open {
		texts = append(texts, strings.TrimSuffix(f.Text, "."))
	}
	return strings.Join(texts, "\n")
}

func (r *refusal) names() (names []string) {
	for _, f := range r.open {
		if !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// choice is a finding in a form: a checkbox, or the record of its acceptance.
type choice struct {
	finding
	Accepted *acceptance // nil if the form must accept it
}

func choicesOf(d draft, findings []finding) (choices []choice) {
	for _, f := range findings {
		c := choice{finding: f}
		if d.settles(f) {
			c.Accepted = d.acceptanceOf(f)
		}
		choices = append(choices, c)
	}
	return choices
}

// firstLines joins the first few lines, and counts the others.
func firstLines(lines []string) string {
	if more := len(lines) - describe.FewRows; more > 0 {
		return fmt.Sprintf("%s\nand %d more", strings.Join(lines[:describe.FewRows], "\n"), more)
	}
	return strings.Join(lines, "\n")
}
