package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// adopt stores the payment as the given version if a node has it. An error leaves the outcome unknown.
func (p *payCall) adopt(ctx context.Context, version int) (found *keyRecord, e *Error) {
	if p.options.SkipLookup {
		return nil, nil
	}
	if found, e = p.lookUp(ctx); e != nil {
		return nil, lookupFailure(e)
	}
	if found == nil {
		return nil, nil
	}
	if e := p.storeFound(ctx, *found, version); e != nil {
		return nil, e
	}
	p.lookedUpFor = found.BodyHash
	return found, nil
}

// storeFound stores the result of a lookup. Its error stands unless another caller has stored that version.
func (p *payCall) storeFound(ctx context.Context, found keyRecord, version int) *Error {
	if created, e := p.store(ctx, found, version); created || e != nil {
		return e
	}
	return p.hiddenVersion(version)
}

func lookupFailure(e *Error) *Error {
	unknown := *e
	unknown.Outcome, unknown.Hint = wire.OutcomeUnknown, cmp.Or(e.Hint, sameKeyHint)
	unknown.Message = "cannot check whether the idempotency key has already paid: " + e.Message
	return &unknown
}

// lookUp returns a record of the payment if a node has it. Like prepare, it waits for nodes that are temporarily
// unavailable.
func (p *payCall) lookUp(ctx context.Context) (*keyRecord, *Error) {
	var pause backoff
	for {
		found, failure, retry := p.lookUpRound(ctx)
		if expiry := p.body.ValidUntil; !retry || expiry != 0 && expiry < ledger.UnixTime(time.Now().Unix()) {
			return found, failure
		}
		if !pause.wait(ctx) {
			return nil, &Error{Name: NameTimeout, Message: "no node answered in time (last error: " + failure.Message + ")", cause: ctx.Err()}
		}
	}
}

// lookUpRound returns the first definite answer, or a better one from a node with more history. retry reports
// whether another round can help.
func (p *payCall) lookUpRound(ctx context.Context) (found *keyRecord, failure *Error, retry bool) {
	var unreachable *Error
	var pending *keyRecord // from a node with too little history
	for _, at := range p.client.order() {
		found, err := p.lookUpCovered(ctx, p.client.At(at))
		found = cmp.Or(found, pending)
		if err == nil {
			if pending == nil { // otherwise the next lookup must ask the same nodes, in case this answer's attempt has failed
				p.client.current.Store(int32(at))
			}
			if found = p.lookUpOlder(ctx, at, found); found == nil && ctx.Err() != nil {
				return nil, &Error{Name: NameTimeout, Message: "the context ended during the lookup", cause: ctx.Err()}, false
			}
			return found, nil, false
		}
		pending = found
		e := asError(ctx, "", err)
		if e.Name == NameUnreachable {
			unreachable = e
		} else {
			failure = cmp.Or(failure, e)
		}
		retry = retry || e.waitingMayHelp()
	}
	return nil, cmp.Or(failure, unreachable), retry
}

// lookUpCovered is like lookUpOn, but also returns an error if both the node and the store may lack an applied payment. A
// pending transaction is returned even then.
func (p *payCall) lookUpCovered(ctx context.Context, node *Client) (*keyRecord, error) {
	found, err := p.lookUpOn(ctx, node)
	switch url := node.nodes[0].url; {
	case err != nil && asError(ctx, url, err).Code == codeMethodNotFound:
		return nil, &Error{Name: NameIdempotencyHistory, Node: url, Message: "node " + url + " does not offer ledger_findPayment",
			Hint: "upgrade the node, allow the method in its gateway, or add a node that offers it"}
	case err != nil || found != nil && found.Outcome == wire.OutcomePaid:
		return found, err
	}
	return found, p.checkCoverage(ctx, node)
}

// lookUpOn asks one node, and verifies that the transaction in its answer is this payment.
func (p *payCall) lookUpOn(ctx context.Context, node *Client) (*keyRecord, error) {
	content := wire.ContentHash(node.network, &p.body)
	found, err := answer[wire.FoundPayment](ctx, node, "ledger_findPayment", p.body.Sender, content)
	if err != nil || found.Status == wire.PaymentNone {
		return nil, err
	}
	tx, code := ledger.Decode(node.network, found.Raw)
	if code != ledger.Applied || tx.Sender != p.body.Sender || wire.ContentHash(node.network, &tx.Body) != content {
		return nil, badAnswer(node.nodes[0].url, errors.New("the transaction is not the requested payment"))
	}
	r := p.newRecord(tx)
	r.Adopted = true
	switch receipt := found.Receipt; {
	case found.Status == wire.PaymentPending:
		if slices.Contains(p.failed, tx.BodyHash) { // the node lacks the block that ended this attempt, and perhaps a later payment
			return nil, &Error{Code: wire.CodeUnavailable, Name: "catchingUp", Node: node.nodes[0].url,
				Message: "node " + node.nodes[0].url + " is behind: it lists a failed attempt as pending"}
		}
	case found.Status == wire.PaymentApplied && showsApplied(receipt) && receipt.Hash == tx.Hash:
		receipt.Adopted = true
		r.Outcome, r.Receipt = wire.OutcomePaid, receipt
	default:
		return nil, badAnswer(node.nodes[0].url, errWrongTransaction)
	}
	return &r, nil
}
