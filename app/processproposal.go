package app

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/ledger"
)

var (
	accept = &abci.ResponseProcessProposal{Status: abci.ResponseProcessProposal_ACCEPT}
	reject = &abci.ResponseProcessProposal{Status: abci.ResponseProcessProposal_REJECT}
)

// objection is a reason to reject a proposed block.
type objection struct {
	index  int // index of the transaction, or -1 for the block as a whole
	tx     *ledger.Tx
	code   ledger.Code
	reason string
}

// ProcessProposal validates a proposed block, which is untrusted input. The result depends only on the
// block and the committed state, so all honest nodes agree on it. The exception is an upgrade height,
// at which Options.SkipUpgrades also applies. An accepted block starts executing in the background.
func (a *Application) ProcessProposal(_ context.Context, req *abci.RequestProcessProposal) (*abci.ResponseProcessProposal, error) {
	if err := a.checkNextBlock(); err != nil {
		return nil, err
	}
	defer a.leave()
	if err := a.enter(); err != nil {
		return nil, err
	}
	defer a.timed("process")()
	if a.running.is(req.Hash) {
		return accept, nil // already validated against this state in an earlier round
	}
	if a.proposer != nil && bytes.Equal(req.ProposerAddress, a.proposer) {
		return accept, nil
	}
	txs, problem, err := a.validate(a.latest.Load(), req)
	if err != nil {
		return nil, a.fail(fmt.Errorf("process proposal %d: %w", req.Height, err))
	}
	if problem != nil {
		a.logRejection(req, problem)
		return reject, nil
	}
	block := blockOf(req.Hash, req.Height, blockTime(req.Time), txs, req.Misbehavior)
	block.WithoutUpgrade = a.latest.Load().skipped(req.Txs)
	a.begin(block)
	return accept, nil
}

// validate decodes the block and returns an objection if it is invalid. The cheapest
// checks come first, so an oversized block costs no signature recovery.
func (a *Application) validate(c *committed, req *abci.RequestProcessProposal) ([]*ledger.Tx, *objection, error) {
	switch {
	case c.net == nil:
		return nil, &objection{index: -1, reason: "the chain has not started on this node"}, nil
	case req.Height != c.next():
		return nil, &objection{index: -1, reason: fmt.Sprintf("the block does not follow the committed height %d", c.height)}, nil
	case req.Time.Unix() < 0:
		return nil, &objection{index: -1, reason: "the block's time is before 1970"}, nil
	}
	if problem := a.checkSkip(c, req.Txs); problem != nil {
		return nil, problem, nil
	}
	if c.skipped(req.Txs) {
		return a.decodeBlock(c.net, req.Txs).txs, nil, nil
	}
	params, err := ledger.ReadParams(c.reader)
	if err != nil {
		return nil, nil, err
	}
	b, problem := a.decodeProposal(c, req.Txs, &params)
	if problem != nil {
		return nil, problem, nil
	}
	if problem, err = a.validateDecoded(c, b, blockTime(req.Time)); problem != nil || err != nil {
		return nil, problem, err
	}
	for _, i := range b.unseen {
		a.cache.put(b.txs[i])
	}
	return b.txs, nil, nil
}

// decodeProposal decodes a block. It returns an objection if a transaction fails the
// stateless checks or the block exceeds its limits, without recovering any signer.
func (a *Application) decodeProposal(c *committed, raws [][]byte, params *ledger.Params) (*decodedBlock, *objection) {
	var size, signatures, legs uint64
	for i, raw := range raws {
		if size += uint64(len(raw)); size > params.MaxBlockBytes || uint64(i) >= params.MaxBlockSignatures {
			return nil, &objection{index: i, code: ledger.CodeBlockLimit}
		}
	}
	b := a.decodeBlock(c.net, raws)
	if o := b.fault(); o != nil {
		return nil, o
	}
	for i, tx := range b.txs {
		signatures, legs = signatures+uint64(tx.SignatureCount()), legs+uint64(tx.Legs())
		if signatures > params.MaxBlockSignatures || legs > params.MaxBlockLegs {
			return nil, &objection{index: i, tx: tx, code: ledger.CodeBlockLimit}
		}
	}
	return b, nil
}

// validateDecoded validates a block with the given time against committed state. If any signers are unknown,
// it first runs every transaction through the checks that need no signers, so that no signature is recovered
// for an invalid sender. It then recovers the signers in parallel, and finally runs the full check.
func (a *Application) validateDecoded(c *committed, b *decodedBlock, at ledger.UnixTime) (*objection, error) {
	check, err := ledger.NewBlockCheck(c.net, at, c.reader)
	if err != nil {
		return nil, err
	}
	if len(b.unseen) > 0 {
		if o, err := b.firstObjection(check.Precheck); o != nil || err != nil {
			return o, err
		}
		a.recoverBlock(b, true)
		if o := b.fault(); o != nil {
			return o, nil
		}
	}
	return b.firstObjection(check.Admit)
}

// logRejection logs and counts the rejection of a proposed block.
func (a *Application) logRejection(req *abci.RequestProcessProposal, o *objection) {
	a.metrics.rejected.Inc()
	attributes := []any{
		"height", req.Height, "block", hex.EncodeToString(req.Hash), "proposer", hex.EncodeToString(req.ProposerAddress),
	}
	if o.index >= 0 {
		attributes = append(attributes, "index", o.index, "code", uint32(o.code), "name", o.code.String())
		o.reason = o.code.Info().Meaning
	}
	if o.tx != nil {
		attributes = append(attributes, "tx", o.tx.Hash.String())
	}
	a.log.Warn("rejected a proposed block", append(attributes, "reason", o.reason)...)
}
