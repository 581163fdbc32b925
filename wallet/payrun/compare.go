package payrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// Draft is a transaction that the caller of Compare keeps. It can still be paid, unless Paid is set.
type Draft struct {
	ID      crypto.Hash // the body hash
	Body    *ledger.Body
	Paid    *crypto.Hash // the transaction that applied it
	Time    time.Time    // when it was paid
	Created time.Time    // optional
	Texts
}

// Texts are what a payment file says about the legs of a transaction. They are empty for other transactions.
type Texts struct {
	Message  string   `json:"message,omitempty"`  // as in Plan
	Invoices []string `json:"invoices,omitempty"` // the Invoice of each row; nil if no row has one
}

// Texts returns the texts of a transaction that pays all the rows.
func (p Plan) Texts() Texts {
	t := Texts{Message: p.Message}
	if slices.ContainsFunc(p.Rows, func(row payfile.Row) bool { return row.Invoice != "" }) {
		for _, row := range p.Rows {
			t.Invoices = append(t.Invoices, row.Invoice)
		}
	}
	return t
}

func (t Texts) invoice(leg int) string {
	if leg >= len(t.Invoices) {
		return ""
	}
	return t.Invoices[leg]
}

// Resemblance is a leg that may repeat another payment.
type Resemblance struct {
	Leg       int  // an index in describe.Outflows, which includes new holds
	Duplicate bool // the other payment is a duplicate or a conflict within the period, or is an earlier leg
	Reused    bool // it has the same payee, asset and reference, but another amount or is older; otherwise the leg is a suspect
	Repeated  bool // it is an earlier leg
	Reason    string
	Draft     *crypto.Hash // the ID of the draft that has the other payment; nil if there is none
	// Matches has the drafts and transactions that make the leg more than a suspect, starting with the closest. Of the journals
	// from before the period, it can have only some. A repeated leg omits the matches of the earlier leg.
	Matches []Match
}

// Duplicate reports whether the match is a duplicate or a conflict. Otherwise the leg reuses its reference.
func (m Match) Duplicate() bool { return !m.match.reused }

// LimitError means that Compare has read all that the nodes can offer, which is less than the period's payments.
type LimitError string

func (e LimitError) Error() string { return string(e) }

// IsLimit reports whether an error is a LimitError.
func IsLimit(err error) bool {
	_, is := errors.AsType[LimitError](err)
	return is
}

// CompareOptions configure Compare.
type CompareOptions struct {
	Period time.Duration // how far the check looks back
	Texts  Texts         // of the compared transaction
	// Drafts are sorted from the newest to the oldest.
	Drafts   []Draft
	Journals *Journals // optional
	// Accounts count as one payer, because an organisation can pay an invoice from any of them.
	Accounts []crypto.Address
	// Checks reports whether to check the legs of a payer.
	Checks func(payer crypto.Address) bool
}

// Compare applies a run's duplicate rule to a transaction that belongs to no run. It compares each leg with the
// drafts, their journals, the node's pending transactions, the payer's history and the earlier legs, and returns at most
// one resemblance for each leg, in order. After an error, the result covers the sources that could be read.
func Compare(ctx context.Context, node Node, body *ledger.Body, o CompareOptions) (found []Resemblance, failure error) {
	id := node.Network().BodyHash(body)
	knownBodies := map[crypto.Hash]bool{id: true}
	for _, d := range o.Drafts {
		knownBodies[d.ID] = true
	}
	plans := slices.DeleteFunc(plansOf(body, describe.Outflows(body.Op), o.Accounts), func(p *payerPlan) bool { return !o.Checks(p.Payer) })
	failure = resolveParts(ctx, node, plans)
	searches := make([][]*search, len(plans))
	for i, p := range plans {
		p.Message = o.Texts.Message
		for row, leg := range p.legs {
			p.Rows[row].Invoice = o.Texts.invoice(leg)
		}
		for _, payer := range p.payers {
			run := &Run{Plan: Plan{Payer: payer, Spender: p.Spender, Rows: p.Rows, assets: p.assets}, node: node}
			review := &Review{Since: time.Now().Add(-o.Period)}
			s := newSearch(run, p.AllRows(), ReviewOptions{Period: o.Period, Replaces: &body.Nonce, Progress: func(string) {}}, nil, review)
			s.sender, s.compared, s.knownBodies = body.Sender, &id, knownBodies
			failure = cmp.Or(failure, s.readRecent(ctx))
			searches[i] = append(searches[i], s)
		}
	}
	readOtherNodes(ctx, node, slices.Concat(searches...)) // only now, because a slow node can use all the remaining time
	drafted := draftsByPayer(o.Drafts, mayResemble(plans))
	for i, p := range plans {
		var candidates []*candidate
		sources := &sourceIndex{plan: p.Plan, rows: p.AllRows()}
		for _, s := range searches[i] {
			journaled, err := s.recentDrafts(ctx, o.Journals)
			failure = cmp.Or(failure, err, s.addDrafts(ctx, slices.Concat(drafted[s.Payer], journaled), sources))
			candidates = append(candidates, s.candidates...)
		}
		failure = cmp.Or(failure, searchOld(ctx, searches[i], sources, sources.rows))
		found = append(found, p.resemblances(candidates, sources)...)
	}
	slices.SortFunc(found, func(a, b Resemblance) int { return a.Leg - b.Leg })
	for _, s := range slices.Concat(searches...) { // a limit must not hide a failure, which a retry can overcome
		if failure == nil {
			failure = s.limit()
		}
	}
	return found, failure
}

// addDrafts adds the payments of drafts to the node's candidates, and both to sources.
func (s *search) addDrafts(ctx context.Context, parts []draftPart, sources *sourceIndex) (failure error) {
	onNode := slices.Clone(s.candidates)
	byTransaction := identify(parts, onNode)
	drafted := map[txLeg][]*candidate{}
	for i, part := range parts {
		failure = cmp.Or(failure, s.add(ctx, part.origin, map[txLeg]int{}, part.payments))
		part.payments = s.matchable(part.payments, part.origin.before(s.review.Since))
		added := s.addSource(part, sources)
		if hash := part.origin.hash; hash != nil && byTransaction[*hash] == &parts[i] {
			for _, c := range added {
				key := txLeg{*hash, normal(c.Leg)}
				drafted[key] = append(drafted[key], c)
			}
		}
	}
	for _, c := range s.candidates {
		s.attribute(c, sources.plan.Payer)
	}
	for _, c := range onNode {
		id, key := cmp.Or(c.body, *c.hash), txLeg{*c.hash, normal(c.Leg)}
		from := source{id: id, slot: slot{id: id}}
		if part := byTransaction[*c.hash]; part != nil {
			from, c.draft = part.source, part.origin.draft
		}
		// Another transaction with a draft's nonce and legs can be for other invoices. A bound key may not see the body's hash.
		isDraft := c.body == crypto.Hash{} || c.body == from.id
		if same := drafted[key]; len(same) > 0 && isDraft { // the sources have this payment, and only the draft has its texts
			c.message, c.invoice, drafted[key] = same[0].message, same[0].invoice, same[1:]
		} else {
			sources.add(from, c, len(same) > 0)
		}
	}
	return failure
}

// addSource adds the payments of a draft to sources, and returns them.
func (s *search) addSource(part draftPart, sources *sourceIndex) (added []*candidate) {
	part.old = part.origin.before(s.review.Since)
	for _, p := range part.payments {
		p.Leg = s.assets.canonical(p.Leg)
		c := s.attribute(&candidate{p, part.origin}, sources.plan.Payer)
		sources.add(part.source, c, false)
		added = append(added, c)
	}
	return added
}

// attribute changes a payment of the search's account as if payer had made it.
func (s *search) attribute(c *candidate, payer crypto.Address) *candidate {
	c.From, c.payer = payer, s.Payer
	return c
}

// identify ranks the drafts, and returns the one that stands for each transaction. If the node has a draft's transaction, the
// draft gets the node's outcome and time, because the caller may not have learned them yet.
func identify(parts []draftPart, onNode []*candidate) map[crypto.Hash]*draftPart {
	byBody, byHash := map[crypto.Hash]origin{}, map[crypto.Hash]origin{}
	for _, c := range onNode {
		if byHash[*c.hash] = c.origin; c.body != (crypto.Hash{}) {
			byBody[c.body] = c.origin
		}
	}
	byTransaction := map[crypto.Hash]*draftPart{}
	for i := range parts {
		part := &parts[i]
		o, applied := byBody[part.id]
		if applied {
			part.origin.hash = o.hash
		}
		if part.rank = i; part.origin.hash == nil {
			continue
		}
		hash := *part.origin.hash
		part.origin.time = cmp.Or(byHash[hash].time, part.origin.time)
		if part.rank -= len(parts); applied {
			part.rank -= len(parts)
		}
		if other := byTransaction[hash]; other == nil || part.rank < other.rank {
			byTransaction[hash] = part
		}
	}
	return byTransaction
}

// Overlap counts the legs of body that are duplicates of the legs of other, and those that are suspects.
func Overlap(ctx context.Context, node Node, body, other *ledger.Body) (duplicates, suspects int, err error) {
	plans := plansOf(body, legsOf(body), nil)
	if err := resolveParts(ctx, node, plans); err != nil || len(plans) == 0 {
		return 0, 0, err
	}
	assets := plans[0].assets
	if err := assets.resolve(ctx, node, legsOf(other)...); err != nil {
		return 0, 0, err
	}
	var candidates []*candidate
	for _, leg := range legsOf(other) {
		candidates = append(candidates, &candidate{payment: payment{Leg: assets.canonical(leg)}})
	}
	for _, p := range plans {
		for _, m := range pair(p.Plan, p.AllRows(), candidates, Stop) {
			if m.evidence == sameReference {
				duplicates++
			} else {
				suspects++
			}
		}
	}
	return duplicates, suspects, nil
}

// resolveParts gives the parts of a transaction one assetMap, even after an error.
func resolveParts(ctx context.Context, node Node, parts []*payerPlan) error {
	assets, err := resolveAssets(ctx, node, joined(parts))
	for _, p := range parts {
		p.assets = assets
	}
	return err
}

// joined returns a plan with the rows of all the parts, and no payer.
func joined(parts []*payerPlan) (all Plan) {
	for _, p := range parts {
		all.Rows = append(all.Rows, p.Rows...)
	}
	return all
}

// payerPlan is one payer's part of a transaction.
type payerPlan struct {
	Plan
	op     ledger.Operation
	legs   []int            // the index of each row among the transaction's legs
	payers []crypto.Address // Payer, and then the other accounts that count as that payer
}

// plansOf splits legs of body by payer, and counts the accounts of group as one. It omits transfers to the payer
// itself, such as cancellations.
func plansOf(body *ledger.Body, legs []ledger.Leg, group []crypto.Address) (plans []*payerPlan) {
	byPayer := map[crypto.Address]*payerPlan{}
	for i, leg := range legs {
		if leg.From == leg.To {
			continue
		}
		p := byPayer[leg.From]
		if p == nil {
			p = &payerPlan{Plan: Plan{Payer: leg.From}, op: body.Op, payers: []crypto.Address{leg.From}}
			if body.Op.Kind() == ledger.KindTransferFrom {
				p.Spender = body.Sender
			}
			byPayer[leg.From], plans = p, append(plans, p)
			inGroup := slices.Contains(group, leg.From)
			for _, account := range group {
				if inGroup && byPayer[account] == nil {
					byPayer[account], p.payers = p, append(p.payers, account)
				}
			}
		}
		p.Rows = append(p.Rows, payfile.Row{To: leg.To, Asset: payfile.Asset{Address: leg.Asset}, Amount: leg.Amount, Reference: leg.Reference})
		p.legs = append(p.legs, i)
	}
	return plans
}

func (p *payerPlan) resemblances(candidates []*candidate, sources *sourceIndex) (found []Resemblance) {
	legs := describe.Outflows(p.op)
	payerOf := func(row int) crypto.Address { return legs[p.legs[row]].From }
	paired, matches := pair(p.Plan, p.AllRows(), candidates, Stop), make([][]Match, len(p.Rows))
	earlierRows := map[int]int{}
	for _, repeated := range p.repeatedRows() {
		earlierRows[repeated.Row] = repeated.Earlier
	}
	for row := range p.Rows {
		matches[row] = sources.matches(row, payerOf(row))
		r := Resemblance{Leg: p.legs[row], Matches: matches[row]}
		m, isPaired := paired[row]
		switch earlier, repeats := earlierRows[row]; {
		case repeats && !(isPaired && m.evidence == sameReference):
			r.Duplicate, r.Repeated, r.Matches = true, true, without(r.Matches, matches[earlier])
			r.Reason = fmt.Sprintf("row %d has the same payee, amount and reference", describe.RowOfLeg(p.op, p.legs[earlier]))
		case len(r.Matches) > 0:
			closest := r.Matches[0]
			r.Duplicate, r.Reused = closest.Duplicate(), !closest.Duplicate()
			r.Reason, r.Draft = closest.Reason(), closest.Draft
		case isPaired:
			r.Reason, r.Draft = reasonFor(m, p.payment(row), payerOf(row)), m.draft
		default:
			continue
		}
		found = append(found, r)
	}
	return found
}

// without returns the matches that are not among others.
func without(matches, others []Match) []Match {
	omitted := map[crypto.Hash]bool{}
	for _, m := range others {
		omitted[m.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(matches), func(m Match) bool { return omitted[m.ID] })
}

// readRecent adds the node's payments. It returns an error if the latest ones may be missing.
func (s *search) readRecent(ctx context.Context) (err error) {
	if s.status, err = s.node.Status(ctx); err != nil {
		return err
	}
	s.review.Since = periodStart(s.status, time.Now(), s.options.Period)
	if err := s.readNode(ctx); err != nil {
		return err
	}
	return checkCurrent(s.status)
}

// limit returns a LimitError unless a successful search has covered the whole period.
func (s *search) limit() error {
	switch predecessor := s.status.Predecessor; {
	case predecessor != nil && s.review.Since.Unix() <= int64(predecessor.BlockTime):
		return LimitError("the node lacks the payments of the earlier network " + predecessor.NetworkID)
	case s.review.Pruned:
		return LimitError("the node has pruned blocks after " + describe.UTC(uint64(s.review.Since.Unix())))
	case s.review.SpenderOnly:
		return LimitError("the API key cannot read the payments of " + s.Payer.String())
	}
	return nil
}

// draftPart is one payer's part of a draft, or of a journaled transaction.
type draftPart struct {
	source
	origin     origin
	payments   []payment
	unresolved *ledger.Tx // nil unless only the node can tell the outcome
}

func slotOf(body *ledger.Body) slot { return slot{sender: body.Sender, nonce: body.Nonce} }

// mayResemble returns a cheap test that passes at least the legs that resemble a row of the plans.
func mayResemble(plans []*payerPlan) func(ledger.Leg) bool {
	all, payees := joined(plans), map[crypto.Address]bool{}
	for _, row := range all.Rows {
		payees[row.To] = true
	}
	sieve := all.sieveOf(all.AllRows())
	return func(leg ledger.Leg) bool { return payees[leg.To] && sieve.Passes(leg) }
}

// draftsByPayer splits the drafts, so that a collection from many payers does not read every draft for each of them. It keeps
// only the wanted legs, because the drafts can have millions.
func draftsByPayer(drafts []Draft, wanted func(ledger.Leg) bool) map[crypto.Address][]draftPart {
	parts := map[crypto.Address][]draftPart{}
	for _, d := range drafts {
		o := origin{validUntil: d.Body.ValidUntil, draft: &d.ID, started: d.Created}
		if d.Paid != nil {
			o.hash, o.time = d.Paid, uint64(d.Time.Unix())
		}
		for i, leg := range describe.Outflows(d.Body.Op) {
			if !wanted(leg) {
				continue
			}
			list := parts[leg.From]
			if len(list) == 0 || list[len(list)-1].origin.draft != o.draft {
				list = append(list, draftPart{source: source{id: d.ID, slot: slotOf(d.Body), listed: true}, origin: o})
			}
			last := &list[len(list)-1]
			last.payments = append(last.payments, payment{leg, leg.Asset, d.Message, d.invoice(i)})
			parts[leg.From] = list
		}
	}
	return parts
}
