package approvals

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// The names of the service's own findings. The others are those of consequence.Harms.
const (
	duplicates      = "duplicates"
	repeatedRows    = "repeatedRows"
	reusedReference = "reusedReference"
	shortHistory    = string(consequence.ShortHistory)
	checkFailed     = "checkFailed"
	unlistedPayee   = "unlistedPayee"
)

// FindingNames returns the names that a request can accept.
func FindingNames() []string {
	names := []string{duplicates, repeatedRows, reusedReference, checkFailed, unlistedPayee}
	for _, harm := range consequence.Harms() {
		names = append(names, string(harm))
	}
	return names
}

// step is what a request does to a draft. Each step includes the checks of the earlier ones.
type step int

const (
	creating step = iota
	signing
	sending
)

// finding is a reason to refuse a step until the user accepts it.
type finding struct {
	Name    string
	Text    string // what was found; it can have several lines, and can quote a node
	Consent string // the label of its checkbox

	digest   string   // of what was found, so that an acceptance does not cover a later change
	matches  matchSet // nil unless the rows repeat other payments
	from     step     // the first step that it stops
	personal bool     // every request must accept it; otherwise one acceptance lasts for the draft
}

// Token is the value of the finding's checkbox.
func (f finding) Token() string { return f.Name + ":" + f.digest }

func digestOf(facts ...any) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, facts...)))
}

// examine returns the findings of an open draft. keys has the current keys of its accounts.
func (p *page) examine(d draft, keys *txfile.Progress) ([]finding, error) {
	if p.Book == nil && p.loadError != nil && !isCancellation(&d.File.Body) { // the payees cannot be checked
		return nil, p.loadError
	}
	if closed, _, err := p.closedVote(d); err != nil {
		return nil, err
	} else if closed != "" {
		return nil, reject(http.StatusConflict, "this vote can no longer be cast, because %s", closed)
	}
	compared := p.compare(p.Request.Context(), d)
	_, effects := p.assess(d, keys)
	return p.findings(d, compared, effects), nil
}

// formFindings returns the findings of a draft that a form is about to create. Like `tally account keys set`, a key change
// stops at its harms already now.
func (s *Service) formFindings(ctx context.Context, d draft) []finding {
	if d.File.Body.Op.Kind() != ledger.KindSetKeys {
		return s.compare(ctx, d).findings
	}
	found := harmFindings(consequence.Simulate(ctx, s.Node, &d.File.Body).Assess(ctx, s.Node))
	for i := range found {
		found[i].from = creating
	}
	return found
}

// assess simulates a draft, and returns the command line's findings and warnings for it.
func (p *page) assess(d draft, keys *txfile.Progress) (consequence.Transaction, consequence.Findings) {
	ctx := p.Request.Context()
	t := consequence.Simulate(ctx, p.Node, &d.File.Body)
	// A page does not know who will sign, so it assumes a co-signer while any of them is missing.
	cosigners := txfile.Progress{Accounts: keys.Accounts[1:]}
	t.SenderOnly = cosigners.Sufficient(d.File.Signers())
	return t, t.Assess(ctx, p.Node)
}

// findings combines the results of all checks.
func (p *page) findings(d draft, compared comparison, effects consequence.Findings) []finding {
	return slices.Concat(harmFindings(effects), compared.findings, p.unlisted(d))
}

// volatileHarms have figures that others can change at any time: the member that is to be removed, the holder whose balance is
// to be frozen, or a bank's customers. Accepting one covers any figures, or those others could invalidate every open page.
var volatileHarms = []consequence.Harm{
	consequence.CommittedReserve, consequence.StrandedAccounts, consequence.StrandedDeposits, consequence.SurvivingHolds,
}

// harmFindings returns one finding for each harm among the effects.
func harmFindings(effects consequence.Findings) (found []finding) {
	for _, harm := range effects.Harms() {
		var lines []string
		for _, effect := range effects {
			if effect.Harm == harm {
				lines = append(lines, effect.Text)
			}
		}
		f := finding{
			Name: string(harm), Text: strings.Join(lines, "\n"), Consent: "I accept that the transaction could " + harm.Risk(),
			from: signing, personal: true,
		}
		if !slices.Contains(volatileHarms, harm) {
			f.digest = digestOf(lines)
		}
		found = append(found, f)
	}
	return found
}

// unlisted returns a finding if the draft pays anyone who is missing from the address book. It stops only sending, so
// that the payee can be added while the draft collects signatures.
func (p *page) unlisted(d draft) []finding {
	op, lookups := d.File.Body.Op, p.lookups(d)
	var lines []string
	for i, leg := range describe.Outflows(op) {
		if lookups.IsUnlisted(leg) {
			lines = append(lines, fmt.Sprintf("row %d: %s is not in the address book", describe.RowOfLeg(op, i), leg.To))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return []finding{{
		Name: unlistedPayee, Text: firstLines(lines), Consent: "I have verified the unlisted payees’ addresses",
		digest: digestOf(lines), from: sending,
	}}
}
