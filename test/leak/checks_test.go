//go:build long

package leak

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// problems reports test failures, at most one for each RPC method or HTTP route.
type problems struct {
	t        *testing.T
	reported map[string]bool
}

func problemsOf(t *testing.T) problems { return problems{t, map[string]bool{}} }

func (p problems) add(c call, format string, args ...any) {
	p.t.Helper()
	if !p.reported[c.entry] {
		p.reported[c.entry] = true
		p.t.Errorf("%s: "+format+"\nrequest: %.600s", slices.Concat([]any{c.entry}, args, []any{c.text})...)
	}
}

// around returns the text near an offset.
func around(text string, offset int) string {
	return text[max(offset-120, 0):min(offset+120, len(text))]
}

func (s *survey) checkDeclared(t *testing.T) {
	for entry, policy := range s.policies {
		if policy == apikey.Undeclared {
			t.Errorf("%s does not declare what a bound key gets", entry)
		}
	}
}

func (s *survey) checkNoMarkers(t *testing.T, answers []*answer) {
	problems := problemsOf(t)
	for _, a := range answers {
		if found := s.markers.revealed(a); len(found) > 0 {
			text := strings.ToLower(a.String())
			problems.add(a.call, "reveals %s (%s): %s", found[0].what, found[0].encoding, around(text, strings.Index(text, found[0].text)))
		}
		internalError := a.status == http.StatusInternalServerError || strings.Contains(a.body, `"name":"internal"`)
		if internalError || a.status == http.StatusTooManyRequests {
			problems.add(a.call, "was not answered: %.600s", a)
		}
	}
}

// byEntry groups responses by RPC method or HTTP route. A subscription is listed under both its kind and its method.
func byEntry(answers []*answer) map[string][]*answer {
	groups := map[string][]*answer{}
	for _, a := range answers {
		groups[a.entry] = append(groups[a.entry], a)
		if method, _, _ := strings.Cut(a.entry, " "); subscriptionKinds[method] != nil {
			groups[method] = append(groups[method], a)
		}
	}
	return groups
}

// checkServed checks that each permitted endpoint succeeded at least once, and that no denied endpoint did. Otherwise,
// the leak checks could pass merely because every call failed.
func (s *survey) checkServed(t *testing.T) {
	groups := byEntry(s.bound)
	for _, entry := range slices.Sorted(maps.Keys(s.policies)) {
		policy, served := s.policies[entry], slices.ContainsFunc(groups[entry], (*answer).succeeded)
		switch {
		case len(groups[entry]) == 0:
			t.Errorf("%s was never called", entry)
		case served != policy.Admits() && !neverSucceeds[entry]:
			t.Errorf("%s is %s, but its success is %t; for example: %s\n%.600s", entry, policy, served, groups[entry][0].text, groups[entry][0])
		}
	}
	for _, entry := range showsPayments {
		own := func(a *answer) bool {
			return strings.Contains(a.body, ownReference) && !strings.Contains(a.text, ownReference)
		}
		if !slices.ContainsFunc(groups[entry], own) {
			t.Errorf("%s never showed one of the customer's payments", entry)
		}
	}
	for _, entry := range showsOwnName {
		if !slices.ContainsFunc(groups[entry], func(a *answer) bool { return strings.Contains(a.body, ownName) }) {
			t.Errorf("%s never showed the customer's name", entry)
		}
	}
}

func (s *survey) checkCaching(t *testing.T) {
	problems := problemsOf(t)
	for _, a := range slices.Concat(s.bound, s.unbound) {
		if got := a.header.Get("Cache-Control"); a.header != nil && got != "private, no-store" && !strings.HasPrefix(a.text, "/static/") {
			problems.add(a.call, "has Cache-Control %q", got)
		}
	}
}

// checkCallSender uses a call that simulates nothing, so that only the check of its sender can deny it. An estimate
// reads the sender's balance before any simulation.
func (s *survey) checkCallSender(t *testing.T) {
	call := object{"from": address(supplier), "to": address(customer)}
	for _, method := range []string{"eth_call", "eth_estimateGas"} {
		if staff, own := s.staff.call(method, call), s.customer.call(method, call); !staff.succeeded() || own.succeeded() {
			t.Errorf("%s from another account: the staff got %s, and the customer %s", method, staff.body, own.body)
		}
	}
}

// checkDetector checks that the leak detector works: it must find secret values in the responses to an unrestricted API
// key.
func (s *survey) checkDetector(t *testing.T) {
	groups, encodings := byEntry(s.unbound), map[string]bool{}
	for _, entry := range slices.Sorted(maps.Keys(s.policies)) {
		reveals := false
		for _, a := range groups[entry] {
			for _, found := range s.markers.revealed(a) {
				reveals, encodings[found.encoding] = true, true
			}
		}
		policy := s.policies[entry]
		if pinned, ok := withoutMarkers[entry]; ok && (reveals || policy != pinned) {
			t.Errorf("%s is %s, and revealing a marker is %t: review its row in withoutMarkers", entry, policy, reveals)
		} else if !ok && !reveals && policy != apikey.Allowed {
			t.Errorf("%s is %s, but reveals no marker to an unbound key: extend the chain or withoutMarkers", entry, policy)
		}
	}
	for _, encoding := range []string{"hex", "text", "abbreviation", "digits grouped by ,", "wei", "base64", "bloom"} {
		if !encodings[encoding] {
			t.Errorf("no answer to the unbound key contains a marker as %s", encoding)
		}
	}
}
