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
	ID   crypto.Hash // the body hash
	Body *ledger.Body
	Paid *crypto.Hash // the transaction that applied it
	Time time.Time    // when it was paid
}

// Resemblance is a leg that may repeat another payment.
type Resemblance struct {
	Leg       int  // an index in describe.Outflows, which includes new holds
	Duplicate bool // the other payment has the same payee, asset, amount and reference, and is within the period
	Reused    bool // it has the same payee, asset and reference, but another amount or is older; otherwise the leg is a suspect
	Reason    string
	Draft     *crypto.Hash // the ID of the draft that has the other payment; nil if there is none
	Hash      *crypto.Hash // the other payment's transaction; nil for an open draft or an earlier leg
	// Also is a second payment that the leg repeats, if one of the two is paid and the other is not yet.
	Also *Resemblance
	// Others identifies the remaining drafts and transactions of the period that a duplicate or reused leg repeats. It is sorted.
	Others []crypto.Hash
}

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
	Drafts []Draft
	// Accounts count as one payer, because an organisation can pay an invoice from any of them.
	Accounts []crypto.Address
	// Checks reports whether to check the legs of a payer.
	Checks func(payer crypto.Address) bool
}

// Compare applies a run's duplicate rule to a transaction that belongs to no run. It compares each leg with the
// drafts, the node's pending transactions, the payer's history and the earlier legs, and returns at most one
// resemblance for each leg, in order. After an error, the result covers the sources that could be read.
func Compare(ctx context.Context, node Node, body *ledger.Body, o CompareOptions) (found []Resemblance, failure error) {
	id := node.Network().BodyHash(body)
	knownBodies, drafted := map[crypto.Hash]bool{id: true}, draftsByPayer(o.Drafts)
	for _, d := range o.Drafts {
		knownBodies[d.ID] = true
	}
	plans := slices.DeleteFunc(plansOf(body, describe.Outflows(body.Op), o.Accounts), func(p *payerPlan) bool { return !o.Checks(p.Payer) })
	failure = resolveParts(ctx, node, plans)
	searches := make([][]*search, len(plans))
	for i, p := range plans {
		for _, payer := range p.payers {
			run := &Run{Plan: Plan{Payer: payer, Spender: p.Spender, Rows: p.Rows, assets: p.assets}, node: node}
			review := &Review{Since: time.Now().Add(-o.Period)}
			s := newSearch(run, p.AllRows(), ReviewOptions{Period: o.Period, Progress: func(string) {}}, nil, review)
			s.compared, s.knownBodies = &id, knownBodies
			failure = cmp.Or(failure, s.readRecent(ctx))
			searches[i] = append(searches[i], s)
		}
	}
	readOtherNodes(ctx, node, slices.Concat(searches...)) // only now, because a slow node can use all the remaining time
	paidDrafts := draftsByTransaction(o.Drafts)
	for i, p := range plans {
		var candidates []*candidate
		older := referenceIndex{}
		for _, s := range searches[i] {
			for _, part := range drafted[s.Payer] { // last, because the node has the exact time of a payment
				failure = cmp.Or(failure, s.addFromNode(ctx, part.origin, part.legs), s.addOlderDraft(ctx, older, part, p.Payer))
			}
			for _, c := range s.candidates {
				c.From, c.payer = p.Payer, s.Payer
			}
			candidates = append(candidates, s.candidates...)
		}
		found = append(found, p.resemblances(candidates, older, indexSources(candidates, paidDrafts))...)
	}
	slices.SortFunc(found, func(a, b Resemblance) int { return a.Leg - b.Leg })
	for _, s := range slices.Concat(searches...) { // a limit must not hide a failure, which a retry can overcome
		if failure == nil {
			failure = s.limit()
		}
	}
	return found, failure
}

// addOlderDraft adds a draft's payments to older if it was paid before the period, as if payer had made them.
func (s *search) addOlderDraft(ctx context.Context, older referenceIndex, part draftPart, payer crypto.Address) (failure error) {
	if part.origin.pending() || int64(part.origin.time) >= s.review.Since.Unix() {
		return nil
	}
	for _, leg := range part.legs {
		if failure == nil {
			failure = s.assets.resolve(ctx, s.node, leg)
		}
		c := &candidate{s.assets.payment(leg), part.origin}
		if s.references().find(c.payment, anyAmount) != nil {
			c.From, c.payer = payer, s.Payer
			older.add(c)
		}
	}
	return failure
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
		candidates = append(candidates, &candidate{payment: assets.payment(leg)})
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
	var all Plan
	for _, p := range parts {
		all.Rows = append(all.Rows, p.Rows...)
	}
	assets, err := resolveAssets(ctx, node, all)
	for _, p := range parts {
		p.assets = assets
	}
	return err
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

func (p *payerPlan) resemblances(candidates []*candidate, older referenceIndex, sources sourceIndex) (found []Resemblance) {
	byRow, legs := map[int]Resemblance{}, describe.Outflows(p.op)
	// A recurring payment always matches the previous one, which must not hide that it has been entered twice.
	paid := p.matches(slices.DeleteFunc(slices.Clone(candidates), (*candidate).pending), older)
	unpaid := p.matches(slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool { return !c.pending() }), nil)
	for row, m := range p.matches(candidates, older) {
		r, named := p.resemblance(row, m, legs), []crypto.Hash{sources.idOf(m.origin)}
		other, exists := unpaid[row]
		if m.pending() {
			other, exists = paid[row]
		}
		if exists && (other.evidence == sameReference || other.reused) {
			r.Also = new(p.resemblance(row, other, legs))
			named = append(named, sources.idOf(other.origin))
		}
		if r.Duplicate || r.Reused {
			r.Others = sources.repeatedBy(p.payment(row), named)
		}
		if m.hash != nil {
			r.Draft = cmp.Or(sources.paidDrafts[*m.hash], r.Draft)
		}
		byRow[row] = r
	}
	for _, repeated := range p.repeatedRows() {
		if !byRow[repeated.Row].Duplicate {
			reason := fmt.Sprintf("row %d has the same payee, amount and reference", describe.RowOfLeg(p.op, p.legs[repeated.Earlier]))
			byRow[repeated.Row] = Resemblance{Leg: p.legs[repeated.Row], Duplicate: true, Reason: reason}
		}
	}
	for _, r := range byRow {
		found = append(found, r)
	}
	return found
}

// matches returns the match of each row that has one among the candidates or the older payments.
func (p *payerPlan) matches(candidates []*candidate, older referenceIndex) map[int]match {
	matches := pair(p.Plan, p.AllRows(), candidates, Stop)
	matchOtherAmounts(p.Plan, p.AllRows(), candidates, matches)
	matchBeforePeriod(p.Plan, p.AllRows(), older, matches)
	return matches
}

// resemblance describes a row's match. legs are those of the whole transaction.
func (p *payerPlan) resemblance(row int, m match, legs []ledger.Leg) Resemblance {
	r := Resemblance{
		Leg: p.legs[row], Duplicate: m.evidence == sameReference, Reused: m.reused,
		Reason: m.describe(p.payment(row)), Draft: m.draft, Hash: m.hash,
	}
	if m.payer != legs[r.Leg].From {
		r.Reason += " (from your other account " + m.payer.String() + ")"
	}
	return r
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

// draftPart is one payer's part of a draft.
type draftPart struct {
	origin origin
	legs   []ledger.Leg
}

// draftsByPayer splits the drafts, so that a collection from many payers does not read every draft for each of them.
func draftsByPayer(drafts []Draft) map[crypto.Address][]draftPart {
	parts := map[crypto.Address][]draftPart{}
	for _, d := range drafts {
		o := origin{validUntil: d.Body.ValidUntil, draft: &d.ID}
		if d.Paid != nil {
			o.hash, o.time = d.Paid, uint64(d.Time.Unix())
		}
		for _, leg := range describe.Outflows(d.Body.Op) {
			list := parts[leg.From]
			if len(list) == 0 || list[len(list)-1].origin.draft != o.draft {
				list = append(list, draftPart{origin: o})
			}
			last := &list[len(list)-1]
			last.legs, parts[leg.From] = append(last.legs, leg), list
		}
	}
	return parts
}
