package api

import (
	"context"
	"errors"
	"net/http"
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
	Block string `path:"block" maxLength:"66" example:"1" doc:"A height, a block's hash, or latest"`
}

// HeightParam names a block by its height.
type HeightParam struct {
	Height uint64 `path:"height" maximum:"9007199254740991" example:"1" doc:"A block's height; 0 is the genesis"`
}

// HashParam names a transaction.
type HashParam struct {
	Hash string `path:"hash" pattern:"^0x[0-9a-fA-F]{64}$" doc:"A transaction's hash"`
}

// chain registers what is asked of blocks and transactions.
func (s *server) chain(a huma.API) {
	read(a, s, huma.Operation{OperationID: "listBlocks", Path: "/blocks", Tags: []string{"Blocks"}, Summary: "Blocks, by height"}, s.blocks)
	read(a, s, huma.Operation{OperationID: "getBlock", Path: "/blocks/{block}", Tags: []string{"Blocks"}, Summary: "A block",
		Description: "A block never changes: by its hash the answer may be kept for ever, by its height for an hour, since another network may come to stand at this address."}, s.block)
	read(a, s, huma.Operation{OperationID: "listBlockTransactions", Path: "/blocks/{height}/transactions", Tags: []string{"Blocks"},
		Summary: "A block's transactions"}, s.blockTransactions)
	read(a, s, huma.Operation{OperationID: "listBlockEvents", Path: "/blocks/{height}/events", Tags: []string{"Blocks"},
		Summary: "What a block did by itself", Description: "What fell due, evidence and upgrades; of height 0 all that the network began with."}, s.blockEvents)
	read(a, s, huma.Operation{OperationID: "listTransactions", Path: "/transactions", Tags: []string{"Transactions"}, Summary: "Transactions, by place in the chain",
		Description: "With several filters a page may be shorter than limit, or empty, and not the last: go on while next is not null."}, s.transactions)
	read(a, s, huma.Operation{OperationID: "getTransaction", Path: "/transactions/{hash}", Tags: []string{"Transactions"}, Summary: "A transaction",
		Description: "All of it: decoded, raw, its signers, and the first hundred of its events."}, s.transaction)
	read(a, s, huma.Operation{OperationID: "listTransactionEvents", Path: "/transactions/{hash}/events", Tags: []string{"Transactions"},
		Summary: "A transaction's events"}, s.transactionEvents)
	read(a, s, huma.Operation{OperationID: "getReceipt", Path: "/transactions/{hash}/receipt", Tags: []string{"Transactions"}, Summary: "A transaction's receipt",
		Description: "What became of it, as ledger_getReceipt of the JSON-RPC says it."}, s.receipt)
}

func (s *server) blocks(ctx context.Context, in *struct {
	OrderedParams
	PeriodParams
	Proposer string `query:"proposer" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Proposed by this validator (consensus address)"`
	NonEmpty bool   `query:"nonEmpty" doc:"With transactions only"`
}) (*answer[query.List[query.Block]], error) {
	from, to, err := in.times()
	if err != nil {
		return nil, err
	}
	f := query.BlockFilter{From: from, To: to, NonEmpty: in.NonEmpty}
	if in.Proposer != "" {
		p, err := consensusOf("proposer", in.Proposer)
		if err != nil {
			return nil, err
		}
		f.Proposer = &p
	}
	return current(s.q.Blocks(ctx, f, in.OrderedParams.page()))
}

func (s *server) block(ctx context.Context, in *BlockParam) (*answer[query.Block], error) {
	switch {
	case in.Block == "latest":
		status, err := s.q.Status(ctx)
		if err != nil {
			return nil, err
		}
		return current(s.q.Block(ctx, ledger.Height(status.Height)))
	case strings.HasPrefix(in.Block, "0x"):
		h, err := hashOf("block", in.Block)
		if err != nil {
			return nil, err
		}
		b, err := s.q.BlockByHash(ctx, h)
		if err != nil {
			return nil, err
		}
		return &answer[query.Block]{CacheControl: forever, Body: *b}, nil
	}
	n, err := number("block", in.Block)
	if err != nil {
		return nil, err
	}
	b, err := s.q.Block(ctx, ledger.Height(n))
	if err != nil {
		return nil, err
	}
	return &answer[query.Block]{CacheControl: lasting, Body: *b}, nil
}

func (s *server) blockTransactions(ctx context.Context, in *struct {
	HeightParam
	PageParams
}) (*answer[query.List[query.Transaction]], error) {
	height := ledger.Height(in.Height)
	page := in.page()
	page.Ascending = true
	return current(s.q.Transactions(ctx, query.TransactionFilter{Height: &height}, page))
}

func (s *server) blockEvents(ctx context.Context, in *struct {
	HeightParam
	PageParams
}) (*answer[query.List[query.Event]], error) {
	return current(s.q.BlockEvents(ctx, ledger.Height(in.Height), in.page()))
}

// TransactionParams choose transactions.
type TransactionParams struct {
	OrderedParams
	PeriodParams
	Height  string `query:"height" pattern:"^[0-9]{1,16}$" doc:"Of this block"`
	Account string `query:"account" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Sent by this account, or with an effect on it"`
	Sender  string `query:"sender" pattern:"^0x[0-9a-fA-F]{40}$" doc:"Sent by this account"`
	Kind    string `query:"kind" pattern:"^[a-zA-Z]{1,32}$" example:"transfer" doc:"Of this kind, as in the field kind"`
	Status  string `query:"status" enum:"applied,refused" doc:"Applied ones only, or refused ones only"`
	Code    string `query:"code" pattern:"^[0-9]{1,5}$" doc:"With this result code; docs/RPC.md lists them"`
}

func (p TransactionParams) filter() (f query.TransactionFilter, err error) {
	if f.From, f.To, err = p.times(); err != nil {
		return f, err
	}
	if p.Height != "" {
		n, err := number("height", p.Height)
		if err != nil {
			return f, err
		}
		h := ledger.Height(n)
		f.Height = &h
	}
	if f.Account, err = addressOr("account", p.Account); err != nil {
		return f, err
	}
	if f.Sender, err = addressOr("sender", p.Sender); err != nil {
		return f, err
	}
	if p.Status != "" {
		refused := p.Status == "refused"
		f.Refused = &refused
	}
	if p.Code != "" {
		n, err := number("code", p.Code)
		if err != nil {
			return f, err
		}
		code := ledger.Code(n)
		f.Code = &code
	}
	f.Kind = p.Kind
	return f, KnownKind(p.Kind)
}

// KnownKind is nil for the name of a kind of transaction, or for no name.
func KnownKind(name string) error {
	if name == "" {
		return nil
	}
	var names []string
	for _, k := range ledger.Kinds() {
		if k.String() == name {
			return nil
		}
		names = append(names, k.String())
	}
	return wrong("kind", name, "is none of "+strings.Join(names, ", "))
}

func (s *server) transactions(ctx context.Context, in *TransactionParams) (*answer[query.List[query.Transaction]], error) {
	f, err := in.filter()
	if err != nil {
		return nil, err
	}
	return current(s.q.Transactions(ctx, f, in.OrderedParams.page()))
}

// settled reports whether a transaction stands where it does for ever. One that
// spent no nonce may yet stand in the chain again.
func settled(code uint32) string {
	if ledger.Code(code).SpendsNonce() {
		return forever
	}
	return revalidate
}

func (s *server) transaction(ctx context.Context, in *HashParam) (*answer[query.TransactionDetail], error) {
	h, err := hashOf("hash", in.Hash)
	if err != nil {
		return nil, err
	}
	t, err := s.q.Transaction(ctx, h)
	if err != nil {
		return nil, err
	}
	return &answer[query.TransactionDetail]{CacheControl: settled(t.Code), Body: *t}, nil
}

func (s *server) transactionEvents(ctx context.Context, in *struct {
	HashParam
	PageParams
}) (*answer[query.List[query.Event]], error) {
	h, err := hashOf("hash", in.Hash)
	if err != nil {
		return nil, err
	}
	return current(s.q.TransactionEvents(ctx, h, in.page()))
}

func (s *server) receipt(ctx context.Context, in *HashParam) (*answer[wire.Receipt], error) {
	h, err := hashOf("hash", in.Hash)
	if err != nil {
		return nil, err
	}
	t, err := s.q.Transaction(ctx, h)
	if err != nil {
		return nil, err
	}
	receipt := wire.Receipt{
		Hash: t.Hash, BodyHash: t.BodyHash, Height: t.Height, BlockHash: t.BlockHash, BlockTime: t.Time,
		Sender: t.Sender, Nonce: t.Nonce, Kind: t.Kind, Code: t.Code, Status: t.Status, Message: t.Message, Events: []wire.Event{},
	}
	if t.Index != nil {
		receipt.Index = *t.Index
	}
	events, err := s.q.AllEvents(ctx, t)
	for _, e := range events {
		receipt.Events = append(receipt.Events, e.Event)
	}
	return &answer[wire.Receipt]{CacheControl: settled(t.Code), Body: receipt}, err
}

// proofRetry is after how many seconds the next block should be there.
const proofRetry = "2"

// proof registers what is asked of the node in place of the index.
func (s *server) proof(a huma.API) {
	forward(a, s, huma.Operation{OperationID: "getReceiptProof", Path: "/transactions/{hash}/proof", Tags: []string{"Transactions"}, Summary: "A transaction's receipt with its proof",
		Description: "All that is needed to check what became of it, for who trusts neither this explorer nor its node: `tally receipt verify` does, and docs/FORMATS.md says how. " +
			"It comes from the node: 409 before the next block is there (Retry-After says when to ask again), 410 where the node no longer keeps the block, 502 where the node does not answer.",
		Errors: []int{http.StatusConflict, http.StatusGone, http.StatusBadGateway}}, s.receiptProof)
	forward(a, s, huma.Operation{OperationID: "getFullReceiptProof", Path: "/transactions/{hash}/full-proof", Tags: []string{"Transactions"}, Summary: "The same for who has the genesis hash alone",
		Description: "The receipt proof with the way from the genesis document to the validators that signed it. `tally receipt verify FILE --genesis-hash …` checks it. The errors are those of the receipt proof.",
		Errors:      []int{http.StatusConflict, http.StatusGone, http.StatusBadGateway}}, s.fullReceiptProof)
}

func (s *server) receiptProof(ctx context.Context, in *HashParam) (*answer[wire.ReceiptProof], error) {
	return proved(ctx, s, in, explorer.Prover.ReceiptProof)
}

func (s *server) fullReceiptProof(ctx context.Context, in *HashParam) (*answer[wire.FullReceiptProof], error) {
	return proved(ctx, s, in, explorer.Prover.FullReceiptProof)
}

func proved[T any](ctx context.Context, s *server, in *HashParam, prove func(explorer.Prover, context.Context, crypto.Hash) (*T, error)) (*answer[T], error) {
	h, err := hashOf("hash", in.Hash)
	if err != nil {
		return nil, err
	}
	t, err := s.q.Transaction(ctx, h)
	if err != nil {
		return nil, err
	}
	var p *T
	if err = explorer.ErrNoProof; s.proofs != nil {
		p, err = explorer.Prove(ctx, s.proofs, prove, h, ledger.Height(t.Height))
	}
	switch {
	case errors.Is(err, explorer.ErrNoProof):
		early := huma.Error409Conflict("the receipt cannot be proved before the next block, whose header commits to it: ask again in a moment; an idle network makes a block at its heartbeat")
		return nil, huma.ErrorWithHeaders(early, http.Header{"Retry-After": {proofRetry}})
	case errors.Is(err, explorer.ErrPruned):
		return nil, huma.Error410Gone("the node behind this explorer no longer keeps the block: ask a node with full history, or run `tally receipt proof --archive`")
	case err != nil && ctx.Err() != nil:
		return nil, err
	case err != nil:
		s.log.Error("explorer: the node does not prove a receipt", "hash", h, "err", err)
		return nil, huma.NewError(http.StatusBadGateway, "the node behind this explorer does not answer; this has been logged")
	case p == nil:
		return nil, huma.Error404NotFound("the transaction is committed, but the node behind this explorer has not reached its block: try again later")
	}
	return &answer[T]{CacheControl: revalidate, Body: *p}, nil
}
