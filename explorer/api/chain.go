package api

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BlockParam names a block.
type BlockParam struct {
	Block string `path:"block" maxLength:"66" example:"1" doc:"A block height, a block hash, or latest"`
}

// HeightParam names a block by its height.
type HeightParam struct {
	Height uint64 `path:"height" maximum:"9007199254740991" example:"1" doc:"A block height; 0 is genesis"`
}

// HashParam names a transaction.
type HashParam struct {
	Hash string `path:"hash" pattern:"^0x[0-9a-fA-F]{64}$" doc:"A transaction hash"`

	hash crypto.Hash // set by resolve
}

func (in *HashParam) resolve(p *parser) { in.hash = required(p, "hash", in.Hash, crypto.ParseHash) }

func (s *server) blocks(ctx context.Context, in *struct {
	OrderedParams
	PeriodParams
	Proposer string `query:"proposer" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only blocks proposed by this validator (consensus address)"`
	NonEmpty bool   `query:"nonEmpty" doc:"Only blocks that contain transactions"`
}) (*response[query.List[query.Block]], error) {
	p := s.parser(ctx)
	from, to := in.times(p)
	f := query.BlockFilter{From: from, To: to, NonEmpty: in.NonEmpty, Proposer: optional(p, "proposer", in.Proposer, ParseConsensus)}
	return list(p, s.q.Blocks, f, in.page())
}

func (s *server) block(ctx context.Context, in *BlockParam) (*response[query.Block], error) {
	p := s.parser(ctx)
	switch {
	case in.Block == "latest":
		return current(s.q.LatestBlock(ctx))
	case strings.HasPrefix(in.Block, "0x"):
		return get(p, s.q.BlockByHash, required(p, "block", in.Block, crypto.ParseHash), cacheImmutable)
	}
	return get(p, s.q.Block, required(p, "block", in.Block, parseNumber[ledger.Height]), cacheOneHour)
}

func (s *server) blockTransactions(ctx context.Context, in *struct {
	HeightParam
	PageParams
}) (*response[query.List[query.Transaction]], error) {
	page := in.page()
	page.Ascending = true
	return current(s.q.Transactions(ctx, query.TransactionFilter{Height: new(ledger.Height(in.Height))}, page))
}

func (s *server) blockEvents(ctx context.Context, in *struct {
	HeightParam
	PageParams
}) (*response[query.List[query.Event]], error) {
	return current(s.q.BlockEvents(ctx, ledger.Height(in.Height), in.page()))
}

// TransactionParams filter transactions.
type TransactionParams struct {
	OrderedParams
	PeriodParams
	Height  string `query:"height" pattern:"^[0-9]{1,16}$" doc:"Only transactions in this block"`
	Account string `query:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only transactions that this account sent or that affected it"`
	Sender  string `query:"sender" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Only transactions that this account sent"`
	Kind    string `query:"kind" pattern:"^[a-zA-Z]{1,32}$" example:"transfer" doc:"Only transactions of this kind"`
	Status  string `query:"status" enum:"applied,refused" doc:"Only transactions with this status"`
	Code    string `query:"code" pattern:"^[0-9]{1,5}$" doc:"Only transactions with this result code; docs/reference/json-rpc.md lists the codes"`
}

func (s *server) transactions(ctx context.Context, in *TransactionParams) (*response[query.List[query.Transaction]], error) {
	p := s.parser(ctx)
	f := query.TransactionFilter{Kind: in.Kind}
	f.From, f.To = in.times(p)
	f.Height = optional(p, "height", in.Height, parseNumber[ledger.Height])
	f.Account, f.Sender = p.address("account", in.Account), p.address("sender", in.Sender)
	f.Code = optional(p, "code", in.Code, parseNumber[ledger.Code])
	if in.Status != "" {
		f.Refused = new(in.Status == "refused")
	}
	if kinds := ledger.KindNames(); in.Kind != "" && !slices.Contains(kinds, in.Kind) {
		p.fail("kind", in.Kind, "must be one of "+strings.Join(kinds, ", "))
	}
	return list(p, s.q.Transactions, f, in.page())
}

// cachePolicy returns the Cache-Control value for a transaction's result. A transaction that did
// not spend its nonce can be included again, so its result can change.
func cachePolicy(code uint32) string {
	if ledger.Code(code).SpendsNonce() {
		return cacheImmutable
	}
	return cacheRevalidate
}

func (s *server) transaction(ctx context.Context, in *HashParam) (*response[query.TransactionDetail], error) {
	t, err := s.q.Transaction(ctx, in.hash)
	if err != nil {
		return nil, err
	}
	return &response[query.TransactionDetail]{CacheControl: cachePolicy(t.Code), Body: *t}, nil
}

func (s *server) transactionEvents(ctx context.Context, in *struct {
	HashParam
	PageParams
}) (*response[query.List[query.Event]], error) {
	return current(s.q.TransactionEvents(ctx, in.hash, in.page()))
}

func (s *server) receipt(ctx context.Context, in *HashParam) (*response[wire.Receipt], error) {
	t, err := s.q.Transaction(ctx, in.hash)
	if err != nil {
		return nil, err
	}
	receipt := wire.Receipt{
		Hash: t.Hash, BodyHash: t.BodyHash, Height: t.Height, BlockHash: t.BlockHash, BlockTime: t.Time,
		Sender: t.Sender, Nonce: t.Nonce, Kind: t.Kind, Code: t.Code, Status: t.Status, Message: t.Message, Events: []wire.Event{},
		Partial: t.Partial,
	}
	if t.Index != nil {
		receipt.Index = *t.Index
	}
	events, err := s.q.AllEvents(ctx, t)
	receipt.Events = slices.Grow(receipt.Events, len(events))
	for _, e := range events {
		receipt.Events = append(receipt.Events, e.Event)
	}
	return &response[wire.Receipt]{CacheControl: cachePolicy(t.Code), Body: receipt}, err
}

// proofRetry is the Retry-After value, in seconds, while a proof needs the next block.
const proofRetry = "2"

func (s *server) receiptProof(ctx context.Context, in *HashParam) (*response[wire.ReceiptProof], error) {
	return serveProof(ctx, s, in, explorer.Prover.ReceiptProof)
}

func (s *server) fullReceiptProof(ctx context.Context, in *HashParam) (*response[wire.FullReceiptProof], error) {
	return serveProof(ctx, s, in, explorer.Prover.FullReceiptProof)
}

func serveProof[T any](
	ctx context.Context,
	s *server,
	in *HashParam,
	prove func(explorer.Prover, context.Context, crypto.Hash) (*T, error),
) (*response[T], error) {
	t, err := s.q.Provable(ctx, in.hash)
	if err != nil {
		return nil, err
	}
	if err := t.ReserveEvents(ctx); err != nil {
		return nil, err
	}
	var p *T
	if err = explorer.ErrNoProof; s.proofs != nil {
		p, err = explorer.Prove(ctx, s.proofs, prove, in.hash, ledger.Height(t.Height))
	}
	switch {
	case errors.Is(err, explorer.ErrNoProof):
		early := huma.Error409Conflict(
			"the receipt cannot be proved until the next block commits to it; " +
				"try again shortly (an idle network produces a block at every heartbeat)")
		return nil, huma.ErrorWithHeaders(early, http.Header{"Retry-After": {proofRetry}})
	case errors.Is(err, explorer.ErrPruned):
		return nil, huma.Error410Gone("this explorer's node has pruned the block: use a node with full history, or run `tally receipt proof --archive`")
	case err != nil && ctx.Err() != nil:
		return nil, err
	case err != nil:
		s.log.Error("explorer: failed to fetch a receipt proof from the node", "hash", in.hash, "err", err)
		return nil, huma.NewError(http.StatusBadGateway, "this explorer's node did not return the proof; the explorer's log has the cause")
	case p == nil:
		return nil, huma.Error404NotFound("the transaction is committed, but this explorer's node has not reached its block; try again later")
	}
	return &response[T]{CacheControl: cacheRevalidate, Body: *p}, nil
}
