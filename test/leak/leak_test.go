//go:build long

package leak

import (
	"slices"
	"strings"
	"testing"
)

func TestCustomerAPIKeyCannotReadOrInferDataOfOtherAccounts(t *testing.T) {
	s := newSurvey(t)
	t.Run("every entry declares a policy", s.checkDeclared)
	t.Run("a deposit asset's supply is hidden", s.checkSupplyHidden)
	t.Run("a simulation reveals no reserve, commitment or choice", s.checkSimulatedConversions)
	t.Run("a simulation of delegated work reveals no holder", s.checkSimulatedDelegation)
	t.Run("a rejection does not measure a reserve", s.checkLackOfReserves)
	t.Run("a wallet's call cannot name another sender", s.checkCallSender)
	t.Run("the customer sees its whole conversion", s.checkOwnConversions)
	t.Run("an arbiter and a redeeming holder keep the memo", s.checkMemosKept)
	t.Run("an issuer's key sees only the movement of its reserve", s.checkBanker)
	t.Run("a shared transaction does not reveal the other customer's position", s.checkSharedTransaction)
	s.staff.awaitIndex()
	t.Run("a search does not find a case reference", s.checkCaseSearch)

	s.warmCaches()
	submitted := s.ask(slices.DeleteFunc(slices.Clone(s.all), func(c call) bool { return !s.submits(c) }))
	t.Run("no submission reveals a marker", func(t *testing.T) { s.checkNoMarkers(t, submitted) })
	t.Run("rejections do not say why a stranger's part fails", s.checkRejections)
	t.Run("a pending nonce cannot be used to test a payment", s.checkPendingNonce)
	before := s.ask(s.all) // all transactions were already submitted above, so the order of these calls does not matter
	t.Run("no call reveals a marker", func(t *testing.T) { s.checkNoMarkers(t, before) })
	t.Run("a stranger's identifier gets the answer of a missing one", func(t *testing.T) { s.checkAbsence(t, before) })
	t.Run("answers do not depend on the size of a batch or block", s.checkSizes)
	t.Run("partial answers are marked", s.checkPartial)
	t.Run("answers cannot be cached", s.checkCaching)
	t.Run("no batch, WebSocket or link reveals a marker", func(t *testing.T) { s.checkNoMarkers(t, s.askIndirectly(before)) })

	subjects := []subject{s.hidden[0], s.counterparties[0]}
	s.openStreams(s.rival, nil)
	staffStreams, customerStreams := s.openStreams(s.staff, subjects), s.openStreams(s.customer, subjects)
	staffFilters, customerFilters := installFilters(s.staff, s.sample), installFilters(s.customer, s.sample)
	t.Run("another key's filter is unknown", func(t *testing.T) {
		s.checkFiltersUnknown(t, slices.Concat(staffFilters, installFilters(s.rival, s.sample)))
	})

	s.strangersAct()
	s.staff.awaitIndex()
	t.Run("strangers' activity changes no answer", func(t *testing.T) { s.checkUnchanged(t, before) })

	batch, last := s.closingBlocks()
	s.unbound = slices.Concat(s.unbound, read(staffStreams, last), poll(s.staff, staffFilters))
	streamed := slices.Concat(read(customerStreams, last), poll(s.customer, customerFilters))
	s.bound = append(s.bound, streamed...)
	t.Run("no stream or filter reveals a marker", func(t *testing.T) { s.checkNoMarkers(t, streamed) })
	t.Run("notices reveal no counts or references", func(t *testing.T) { s.checkNotices(t, streamed) })
	s.staff.awaitIndex()
	t.Run("a long list of own legs reveals no other leg", func(t *testing.T) { s.checkNoMarkers(t, s.ask(s.calls(s.paidBy(batch)))) })
	t.Run("another bank's freeze is not shown", s.checkBlocked)
	t.Run("a simulation does not recognise a stranger's hold", s.checkHoldAsPayee)
	t.Run("a simulation does not reveal that a payee's member is suspended", s.checkInactivePayee)
	t.Run("a simulation does not reveal that a bank is frozen", s.checkFrozenBank)

	t.Run("the customer gets its own data, and nothing that is denied", s.checkServed)
	t.Run("an unbound key gets the markers", s.checkDetector)
	t.Logf("%d entries, %d markers, %d answers to the customer", len(s.policies), len(s.markers.byValue), len(s.bound))
}

// survey holds the state of the leak test: the chain, the clients, the requests to send and the responses so far.
type survey struct {
	*tables
	staff, customer, rival      *client
	own, hidden, counterparties []subject
	all                         []call    // the requests for every set of identifiers, without duplicates
	sample                      []call    // requests to every endpoint, but about only two accounts
	unbound, bound              []*answer // the responses to the staff's key and to the customer's key
}

func newSurvey(t *testing.T) *survey {
	c := newChain(t)
	c.buildHistory()
	s := &survey{tables: readTables(c), staff: c.signIn(staffKey), customer: c.signIn(customerKey), rival: c.signIn(rivalKey)}
	s.staff.awaitIndex()
	s.own = c.subjects(true, customer, savings)
	s.hidden = c.subjects(false, stranger, rival, frozen, newcomer, signer)
	for i, name := range []string{employer, supplier, issuer} {
		s.counterparties = append(s.counterparties, s.hidden[i])
		s.counterparties[i].name = name
	}
	subjects := slices.Concat(s.own, s.hidden, s.counterparties)
	for _, subject := range s.hidden {
		subjects = append(subjects, c.absent(subject))
	}
	for _, subject := range subjects {
		s.all = append(s.all, s.calls(subject)...)
	}
	s.all = distinct(s.all, nil)
	batch := s.paidBy(s.largeBatch)
	batch.name = employer
	s.sample = distinct(slices.Concat(s.calls(s.hidden[0]), s.calls(batch)), nil)
	return s
}

// distinct returns the calls that have not been answered, without duplicates.
func distinct(calls []call, answered []*answer) []call {
	seen := map[string]bool{}
	for _, a := range answered {
		seen[a.text] = true
	}
	return slices.DeleteFunc(calls, func(c call) bool {
		again := seen[c.text]
		seen[c.text] = true
		return again
	})
}

// ask sends calls with the customer's key, and records the answers.
func (s *survey) ask(calls []call) []*answer {
	answers := s.customer.sweep(calls)
	s.bound = append(s.bound, answers...)
	return answers
}

// warmCaches sends requests with the other API keys first, so that a shared cache would leak their responses. It also
// adds the staff's pagination cursors to the customer's requests.
func (s *survey) warmCaches() {
	shared := slices.DeleteFunc(slices.Clone(s.all), func(c call) bool {
		return !strings.Contains(c.entry, "Block") && !strings.HasPrefix(c.text, "/overview")
	})
	s.unbound = s.staff.sweep(distinct(slices.Concat(s.sample, shared), nil))
	s.rival.sweep(slices.DeleteFunc(slices.Concat(s.calls(s.hidden[1]), shared), s.submits))
	for _, a := range s.unbound {
		s.all = append(s.all, nextPage(a)...)
	}
	s.all = distinct(s.all, nil)
}

// askIndirectly repeats JSON-RPC calls in batches and over WebSockets, and follows cursors and links.
func (s *survey) askIndirectly(direct []*answer) []*answer {
	calls := slices.DeleteFunc(slices.Clone(s.sample), func(c call) bool { return !c.isRPC() })
	answers := slices.Concat(
		sweep(calls, func() func(call) *answer { return s.customer.sendInBatch }),
		sweep(calls, func() func(call) *answer { return s.customer.dial().send }),
	)
	overview := call{entry: "GET /overview", text: "/overview"} // this page's cache expires quickly, so warm it again
	s.staff.send(overview)
	answers = append(answers, s.customer.send(overview))
	submitted := s.ownSubmissions()
	const depth = 2
	for range depth {
		var links []call
		for _, a := range direct {
			links = append(links, s.linksOf(a)...)
		}
		for i := range links {
			links[i].implied += " " + submitted[links[i].text]
		}
		direct = s.ask(distinct(links, s.bound))
		answers = append(answers, direct...)
	}
	return answers
}

// ownSubmissions maps the explorer path of each transaction that the customer submitted to the values in that
// transaction. These pages may show other accounts' addresses, which is no leak, because the customer supplied them.
func (s *survey) ownSubmissions() map[string]string {
	known, own := map[string]string{}, []string{address(customer).String(), address(savings).String()}
	for _, c := range s.all {
		values := strings.Fields(c.implied) // the hash, the body hash, the sender and more; see impliedBy
		if s.submits(c) && len(values) > 2 && slices.Contains(own, values[2]) {
			known["/transactions/"+values[0]] = c.implied
		}
	}
	return known
}
