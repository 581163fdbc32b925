package native

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func takeNonce(req *jsonrpc.Request) ledger.Nonce { return ledger.Nonce(takeWholeNumber(req)) }

// takeTimeout takes a timeout in milliseconds, which defaults to UsualWait.
func takeTimeout(req *jsonrpc.Request) time.Duration {
	n, ok := req.NumberOf(req.Take())
	if !ok {
		return req.Wait(UsualWait)
	}
	return req.Wait(time.Duration(min(n, 1<<32)) * time.Millisecond)
}

// UsualWait is the default timeout of a waiting call.
const UsualWait = 10 * time.Second

// takeHeight takes a height. It returns nil for "latest", which is the default.
func takeHeight(req *jsonrpc.Request) *ledger.Height {
	raw := req.Take()
	if raw == nil || string(raw) == latestText {
		return nil
	}
	n, _ := req.NumberOf(raw)
	return (*ledger.Height)(&n)
}

const latestText = `"latest"`

// blockName identifies a block by hash or height. If both are nil, it means the
// latest block.
type blockName struct {
	hash   *crypto.Hash
	height *ledger.Height
}

// takeBlock takes a height, a block hash, or "latest".
func takeBlock(req *jsonrpc.Request) (name blockName) {
	raw := req.Take()
	if raw == nil || string(raw) == latestText {
		return name
	}
	if raw[0] == '"' {
		text, _ := req.TextOf(raw)
		return blockName{hash: new(req.HashOf(text))}
	}
	n, _ := req.NumberOf(raw)
	return blockName{height: (*ledger.Height)(&n)}
}

// assetName identifies an asset by symbol or, if symbol is empty, by address.
type assetName struct {
	address crypto.Address
	symbol  string
}

func takeAsset(req *jsonrpc.Request) (name assetName) {
	if s, ok := req.Text(); ok {
		name = assetOf(req, s)
	}
	return name
}

func assetOf(req *jsonrpc.Request, s string) (name assetName) {
	text, _ := pasted.Find(s)
	switch {
	case strings.HasPrefix(text, "0x"):
		name.address = req.AddressOf(s)
	case ledger.ValidSymbol(text):
		name.symbol = text
	default:
		req.Fail("names %s, which is neither an address nor a symbol", jsonrpc.Quote(s))
	}
	return name
}

// A page is a request for the part of a list after a cursor. Clients pass cursors back unchanged. The zero
// cursor starts the list.
type page[C any] struct {
	limit int
	after C
}

// takeAddressPage takes a page whose cursor is the address of the previous
// page's last item.
func takeAddressPage(req *jsonrpc.Request) page[crypto.Address] {
	return takePage(req, func(cursor string) (crypto.Address, bool) {
		a, err := crypto.ParseAddress(cursor)
		return a, err == nil
	})
}

// takeNumberPage takes a page whose cursor is a number above 0.
func takeNumberPage(req *jsonrpc.Request) page[uint64] {
	return takePage(req, func(cursor string) (uint64, bool) {
		n, err := strconv.ParseUint(cursor, 10, 53)
		return n, err == nil && n > 0
	})
}

func takePage[C any](req *jsonrpc.Request, parse func(cursor string) (after C, ok bool)) (p page[C]) {
	const usual, most = 100, 1000
	p.limit = usual
	var given struct {
		Limit  *json.RawMessage `json:"limit"`
		Cursor *string          `json:"cursor"`
	}
	if !req.Object(req.Take(), &given) {
		return p
	}
	if given.Limit != nil {
		n, _ := req.NumberOf(*given.Limit)
		if p.limit = int(n); n < 1 || n > most {
			req.Fail("has the limit %d", n)
		}
	}
	if given.Cursor != nil && *given.Cursor != "" {
		ok := false
		if p.after, ok = parse(*given.Cursor); !ok {
			req.Fail("has a cursor that this method did not return")
		}
	}
	return p
}

func takeProposal(req *jsonrpc.Request) ledger.ProposalID {
	n, ok := req.NumberOf(req.Take())
	if ok && n == 0 {
		req.Fail("is 0")
	}
	return ledger.ProposalID(n)
}

// takeBody takes an unsigned transaction without validating it.
func (a *API) takeBody(req *jsonrpc.Request) (b ledger.Body) {
	if shortened, ok := takeShortened(req, &b); ok && shortened {
		a.requireInvalid(req, &b)
	}
	noteBody(req, &b)
	return b
}

// sentTransaction is the decoded parameter of ledger_sendTransaction.
type sentTransaction struct {
	Tx         *ledger.Body    `json:"tx"`
	Signatures []sentSignature `json:"signatures"`
}

type sentSignature struct {
	Scheme    *uint8      `json:"scheme"`
	Signature *wire.Bytes `json:"signature"`
}

func (a *API) takeSigned(req *jsonrpc.Request) (body ledger.Body, signatures []sentSignature) {
	var given sentTransaction
	shortened, ok := takeShortened(req, &given)
	if !ok {
		return body, nil
	}
	if given.Tx == nil || given.Signatures == nil {
		req.Fail("lacks the field \"tx\" or \"signatures\"")
		return body, nil
	}
	for i, s := range given.Signatures {
		switch {
		case s.Scheme == nil || s.Signature == nil:
			req.Fail("has signatures[%d] without scheme or signature", i)
		case *s.Scheme > uint8(ledger.SchemeBodyHash):
			req.Fail("has signatures[%d].scheme %d, which is neither 0 (typed data) nor 1 (body hash)", i, *s.Scheme)
		case len(*s.Signature) != crypto.SignatureSize:
			req.Fail("has signatures[%d].signature of %d bytes instead of %d", i, len(*s.Signature), crypto.SignatureSize)
		}
	}
	if shortened && len(given.Signatures) <= ledger.MaxSignatures {
		a.requireInvalid(req, given.Tx)
	}
	return *given.Tx, given.Signatures
}

// takeWholeNumber takes a non-negative integer, which defaults to 0.
func takeWholeNumber(req *jsonrpc.Request) uint64 {
	n, _ := req.NumberOf(req.Take())
	return n
}

// subject is the account, asset or reference whose history is requested. The symbol field is set if an asset
// was given by symbol and its address has not been looked up yet.
type subject struct {
	PlaceQuery
	symbol string
}

func takeSubject(req *jsonrpc.Request) (of subject) {
	raw := req.Take()
	if raw != nil && raw[0] == '"' {
		text, _ := req.TextOf(raw)
		of.Account = new(req.AddressOf(text))
		return of
	}
	var given struct {
		Account   *string `json:"account"`
		Asset     *string `json:"asset"`
		Reference *string `json:"reference"`
	}
	if !req.Object(raw, &given) {
		return of
	}
	count := 0
	for _, part := range []*string{given.Account, given.Asset, given.Reference} {
		if part != nil {
			count++
		}
	}
	switch {
	case count != 1:
		req.Fail("names %d subjects instead of one", count)
	case given.Account != nil:
		of.Account = new(req.AddressOf(*given.Account))
	case given.Asset != nil:
		if name := assetOf(req, *given.Asset); name.symbol != "" {
			of.symbol = name.symbol
		} else {
			of.Asset = &name.address
		}
	case !wire.PossibleReference(*given.Reference):
		req.Fail("has a reference of %d bytes", len(*given.Reference))
	default:
		of.Reference = *given.Reference
	}
	return of
}

// takePendingFilter takes {account}. It returns nil for all accounts.
func takePendingFilter(req *jsonrpc.Request) *crypto.Address {
	var given struct {
		Account *string `json:"account"`
	}
	if !req.Object(req.Take(), &given) || given.Account == nil {
		return nil
	}
	return new(req.AddressOf(*given.Account))
}

// TakeID takes the id of a subscription or filter.
func TakeID(req *jsonrpc.Request) string {
	id, _ := req.Text()
	return id
}
