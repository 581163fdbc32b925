package approvals

import (
	"context"
	"errors"
	"net/http"
	"reflect"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payrun"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// replacement says what the transaction that spent a draft's nonce means for the draft. It is empty if the
// transaction was refused, is unrelated or is unknown.
type replacement string

const (
	samePayment    replacement = "same"
	similarPayment replacement = "similar" // a correction of the draft, or some of its payments
	cancelled      replacement = "cancelled"
	tooLate        replacement = "late" // the draft is a cancellation, and the transaction is not
)

// spender is the other transaction that has spent a draft's nonce.
type spender struct {
	Hash      crypto.Hash
	Refusal   string       // why a block refused it; empty if it was applied
	Draft     *crypto.Hash // the service's draft of it, if there is one
	Cancelled bool         // it is a cancellation
	Target    bool         // it is the draft that the failed draft was meant to cancel
	Sentences []describe.Sentence
	More      int // the number of omitted sentences

	body     *ledger.Body // nil if it was refused
	replaced replacement
}

// readSpender reads the transaction of a receipt, and compares it with the draft whose nonce it has spent.
func (s *Service) readSpender(ctx context.Context, d draft, receipt *wire.Receipt) (*spender, error) {
	if receipt == nil {
		return nil, errors.New("the network does not show which transaction that was")
	}
	sp := &spender{Hash: receipt.Hash}
	other, unknown := s.store.get(receipt.BodyHash)
	if unknown == nil {
		sp.Draft = &other.ID
	}
	if ledger.Code(receipt.Code) != ledger.Applied {
		sp.Refusal = ledger.Code(receipt.Code).Info().Meaning
		return sp, nil
	}
	tx, err := s.Node.Transaction(ctx, receipt.Hash)
	if err != nil {
		return nil, err
	}
	if tx == nil || tx.Partial {
		return nil, reject(http.StatusConflict, "the network does not show all of transaction %s", receipt.Hash)
	}
	sp.body, sp.Cancelled = &tx.Tx, isCancellation(&tx.Tx)
	if sp.replaced, err = s.compareBodies(ctx, &d.File.Body, sp.body); err != nil {
		return nil, err
	}
	// Two drafts that were open together share a nonce on purpose, whatever they pay.
	rivals := unknown == nil && (d.Finished.IsZero() || other.Created.Before(d.Finished))
	switch {
	case sp.replaced != "":
	case sp.Cancelled:
		sp.replaced = cancelled
	case d.Cancels != nil:
		sp.replaced, sp.Target = tooLate, *d.Cancels == receipt.BodyHash
	case rivals:
		sp.replaced = similarPayment
	}
	return sp, nil
}

func isCancellation(body *ledger.Body) bool {
	legs := describe.Legs(body.Op)
	return body.Op.Kind() == ledger.KindTransfer && len(legs) == 1 && legs[0].From == legs[0].To && legs[0].Amount.IsZero()
}

// compareBodies says how far an applied transaction did the work of a draft.
func (s *Service) compareBodies(ctx context.Context, drafted, applied *ledger.Body) (replacement, error) {
	legs, kind := describe.Legs(drafted.Op), drafted.Op.Kind()
	switch duplicates, suspects, err := payrun.Overlap(ctx, s.Node, drafted, applied); {
	case err != nil:
		return "", err
	case reflect.DeepEqual(drafted.Op, applied.Op), duplicates > 0 && duplicates == len(legs) && kind != ledger.KindSettle:
		return samePayment, nil
	case duplicates+suspects > 0, kind == applied.Op.Kind() && kind != ledger.KindTransfer:
		return similarPayment, nil
	}
	return "", nil
}

// explainFailure returns the other transaction that spent the nonce of a failed draft, or nil if there is none. Even
// after the draft has expired, a copy with a later expiry can pay, so explainFailure asks again each time, and stores
// what it learns for the list of drafts.
func (p *page) explainFailure(d draft) (draft, *spender, error) {
	ctx, body := p.Request.Context(), &d.File.Body
	o, err := p.Node.OutcomeOn(ctx, d.File.Network, *body)
	switch {
	case err != nil:
		return d, nil, err
	case o.Outcome != wire.OutcomeFailed:
		return d, nil, reject(http.StatusConflict, "the service cannot read that part of the network's history")
	case o.Reason != wire.ReasonNonceSpent:
		return d, nil, nil
	}
	sp, err := p.readSpender(ctx, d, o.Receipt)
	if err != nil {
		return d, nil, err
	}
	if sp.body != nil {
		sentences, more := describe.Describer{Names: p}.Operation(sp.body.Sender, sp.body.Op)
		shown := min(describe.FewRows, len(sentences))
		sp.Sentences, sp.More = sentences[:shown], more+len(sentences)-shown
	}
	if sp.replaced == "" && d.Replaced != samePayment { // the copy that made the payment may have been in a lost block
		return d, sp, nil
	}
	d, err = p.store.update(d, func(d *draft) error {
		d.Replaced, d.Transaction = sp.replaced, &sp.Hash
		return nil
	})
	return d, sp, err
}

// spenderAdvice continues the error for a file that can no longer be sent, if another transaction has spent its nonce.
func (s *Service) spenderAdvice(ctx context.Context, f *txfile.File, o *wire.Outcome) string {
	if o.Reason != wire.ReasonNonceSpent {
		return ""
	}
	switch sp, err := s.readSpender(ctx, draft{File: f}, o.Receipt); {
	case err == nil && sp.Refusal != "":
		return ", which was refused and moved nothing"
	case err == nil && sp.Cancelled:
		return ", which is a cancellation"
	case err == nil && sp.replaced == samePayment:
		return ", which did the same as this file, so do not build it again"
	}
	return ", which may have made this payment; read it with `tally tx get` before you build the file again"
}
