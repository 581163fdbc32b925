package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strconv"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Status returns the status of the node that currently serves reads.
func (c *Client) Status(ctx context.Context) (*wire.Status, error) {
	return answer[wire.Status](ctx, c, "ledger_status")
}

// TypedData asks a node for the EIP-712 typed data that a wallet signs for
// body. Network.Digest computes the same digest without a node.
func (c *Client) TypedData(ctx context.Context, body ledger.Body) (*wire.TypedData, error) {
	return answer[wire.TypedData](ctx, c, "ledger_typedData", body)
}

// Receipt returns the receipt of a committed transaction, or nil if no node that
// answers has it. Nil does not prove that the transaction was not paid: see Outcome.
func (c *Client) Receipt(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error) {
	return findOnAny[wire.Receipt](ctx, c, "ledger_getReceipt", hash)
}

// ReceiptByNonce returns the receipt of the transaction that spent a nonce, or
// nil if no node that answers has it.
func (c *Client) ReceiptByNonce(ctx context.Context, sender crypto.Address, nonce ledger.Nonce) (*wire.Receipt, error) {
	return findOnAny[wire.Receipt](ctx, c, "ledger_getReceiptByNonce", sender, nonce)
}

// Transaction returns a transaction, pending or committed, or nil if no node that
// answers has it.
func (c *Client) Transaction(ctx context.Context, hash crypto.Hash) (*wire.Transaction, error) {
	return findOnAny[wire.Transaction](ctx, c, "ledger_getTransaction", hash)
}

// LatestBlock returns the latest block.
func (c *Client) LatestBlock(ctx context.Context) (*wire.Block, error) { return c.block(ctx, "latest") }

// BlockAt returns the block at a height.
func (c *Client) BlockAt(ctx context.Context, height ledger.Height) (*wire.Block, error) {
	return c.block(ctx, uint64(height))
}

// BlockByHash returns the block with the given hash.
func (c *Client) BlockByHash(ctx context.Context, hash crypto.Hash) (*wire.Block, error) {
	return c.block(ctx, hash)
}

func (c *Client) block(ctx context.Context, which any) (*wire.Block, error) {
	return required[wire.Block](ctx, c, entity{"block", which}, "ledger_getBlock", which)
}

// Asset returns the asset with the given address or symbol. If it does not
// exist, the error has the name NameNotFound.
func (c *Client) Asset(ctx context.Context, addressOrSymbol string) (*wire.Asset, error) {
	return required[wire.Asset](ctx, c, entity{"asset", strconv.Quote(addressOrSymbol)}, "ledger_getAsset", addressOrSymbol)
}

// Assets returns a page of assets in ascending order of address. The zero Page
// requests the first page.
func (c *Client) Assets(ctx context.Context, page wire.Page) (*wire.AssetPage, error) {
	return answer[wire.AssetPage](ctx, c, "ledger_listAssets", page)
}

// AllAssets returns every asset, fetching as many pages as needed.
func (c *Client) AllAssets(ctx context.Context) ([]wire.Asset, error) {
	return everyPage(ctx, c, "ledger_listAssets", func(p *wire.AssetPage) ([]wire.Asset, *string) { return p.Items, p.Next })
}

// maxPageLimit is the maximum of wire.Page.Limit.
const maxPageLimit = 1000

// errNoProgress is returned if pagination makes no progress.
var errNoProgress = &Error{Name: NameAnswer, Message: "pagination made no progress: the node returned the same cursor twice"}

// everyPage fetches all pages of a list. The parts function returns a page's items and the cursor of the next
// page. The arguments precede the page in each call.
func everyPage[P, T any](ctx context.Context, c *Client, method string, parts func(*P) (items []T, next *string), args ...any) ([]T, error) {
	all := []T{}
	page := wire.Page{Limit: maxPageLimit}
	for {
		p, err := answer[P](ctx, c, method, append(args, page)...)
		if err != nil {
			return nil, err
		}
		items, next := parts(p)
		all = append(all, items...)
		if next == nil {
			return all, nil
		}
		if *next == page.Cursor {
			return nil, errNoProgress
		}
		page.Cursor = *next
	}
}

// The at function appends height to an RPC method's parameters, unless height is nil.
func at(height *ledger.Height, args ...any) []any {
	if height == nil {
		return args
	}
	return append(args, uint64(*height))
}

// The answer function calls an RPC method whose result is never null.
func answer[T any](ctx context.Context, c *Client, method string, args ...any) (*T, error) {
	v := new(T)
	if err := c.read(ctx, v, method, args...); err != nil {
		return nil, err
	}
	return v, nil
}

// The optional function calls an RPC method whose result may be null.
func optional[T any](ctx context.Context, c *Client, method string, args ...any) (*T, error) {
	var v *T
	if err := c.read(ctx, &v, method, args...); err != nil {
		return nil, err
	}
	return v, nil
}

// findOnAny is like the optional function, for history that a pruned or lagging node may lack: it asks every node
// until one has the value. Later reads go to that node.
func findOnAny[T any](ctx context.Context, c *Client, method string, args ...any) (*T, error) {
	var failure, mayExist error
	absent := false
	for _, at := range c.order() {
		v, err := optional[T](ctx, c.At(at), method, args...)
		switch {
		case v != nil:
			c.current.Store(int32(at))
			return v, nil
		case err == nil:
			absent = true
		case asError(ctx, "", err).Name == "notYetProvable":
			return nil, err
		case notFound(err): // the node has pruned the block
			mayExist = err
		case failure == nil:
			failure = err
		}
	}
	if absent || mayExist != nil {
		return nil, mayExist
	}
	return nil, failure
}

// entity identifies an object on the ledger in an error.
type entity struct {
	kind string // see Error.Missing
	id   any    // nil if the message omits it
}

func (e entity) String() string {
	if e.id == nil {
		return "the " + e.kind
	}
	return fmt.Sprintf("%s %v", e.kind, e.id)
}

// The required function calls an RPC method, and turns a null result into a NameNotFound error.
func required[T any](ctx context.Context, c *Client, what entity, method string, args ...any) (*T, error) {
	v, err := optional[T](ctx, c, method, args...)
	if err == nil && v == nil {
		err = &Error{Code: wire.CodeNotFound, Name: NameNotFound, Message: what.String() + " is not on the ledger", Missing: what.kind}
	}
	return v, err
}

// Authority returns the keys that must sign an account's transactions. If the
// account does not exist, the error has the name NameNotFound.
func (c *Client) Authority(ctx context.Context, account crypto.Address) (*wire.Authority, error) {
	return required[wire.Authority](ctx, c, entity{"account", account}, "ledger_getAuthority", account)
}

// Hold returns an open hold. If the hold has ended or never existed, or a bound API key
// is not a party to it, the error has the name NameNotFound.
func (c *Client) Hold(ctx context.Context, hold crypto.Address) (*wire.OpenHold, error) {
	return required[wire.OpenHold](ctx, c, entity{"hold", hold}, "ledger_getHold", hold)
}

// Holder returns the controls that an asset's issuer has set on an account.
func (c *Client) Holder(ctx context.Context, asset, account crypto.Address) (*wire.Holder, error) {
	return answer[wire.Holder](ctx, c, "ledger_getHolder", asset, account)
}

// Metadata returns the URI and hash of an asset's terms.
func (c *Client) Metadata(ctx context.Context, asset crypto.Address) (*wire.Metadata, error) {
	return answer[wire.Metadata](ctx, c, "ledger_getMetadata", asset)
}

// Member returns the member with the given admin account. If it does not exist,
// the error has the name NameNotFound.
func (c *Client) Member(ctx context.Context, member crypto.Address) (*wire.Member, error) {
	return required[wire.Member](ctx, c, entity{"member", member}, "ledger_getMember", member)
}

// AllMembers returns every member, including removed ones, in ascending order
// of address.
func (c *Client) AllMembers(ctx context.Context) ([]wire.Member, error) {
	return everyPage(ctx, c, "ledger_listMembers", func(p *wire.MemberPage) ([]wire.Member, *string) { return p.Items, p.Next })
}

// Validators returns the validators that vote on the next block.
func (c *Client) Validators(ctx context.Context) (*wire.Validators, error) {
	return answer[wire.Validators](ctx, c, "ledger_listValidators")
}

// Proposal returns the proposal with the given number. If it does not exist, the error has the name NameNotFound.
// DryRun is never nil if the proposal is open or waiting.
func (c *Client) Proposal(ctx context.Context, proposal ledger.ProposalID) (*wire.Proposal, error) {
	p, err := required[completeProposal](ctx, c, entity{"proposal", proposal}, "ledger_getProposal", uint64(proposal))
	return (*wire.Proposal)(p), err
}

// completeProposal rejects a result that lacks its dry run, which could be mistaken for actions that would succeed.
type completeProposal wire.Proposal

func (p *completeProposal) UnmarshalJSON(data []byte) error {
	*p = completeProposal{} // discard another node's invalid answer
	if err := json.Unmarshal(data, (*wire.Proposal)(p)); err != nil {
		return err
	}
	pending := p.Status == ledger.ProposalOpen.String() || p.Status == ledger.ProposalWaiting.String()
	if pending && p.DryRun == nil {
		return errors.New("the proposal lacks dryRun")
	}
	return nil
}

// AllProposals returns every proposal, newest first.
func (c *Client) AllProposals(ctx context.Context) ([]wire.Proposal, error) {
	return everyPage(ctx, c, "ledger_listProposals", func(p *wire.ProposalPage) ([]wire.Proposal, *string) { return p.Items, p.Next })
}

// OpenProposals returns the proposals that can still be voted on or vetoed, newest first.
func (c *Client) OpenProposals(ctx context.Context) ([]wire.Proposal, error) {
	var page wire.ProposalPage
	err := c.read(ctx, &page, "ledger_listOpenProposals")
	return page.Items, err
}

// Params returns the network parameters, which members can change by vote.
func (c *Client) Params(ctx context.Context) (*wire.Params, error) {
	return answer[wire.Params](ctx, c, "ledger_getParams")
}

// History returns a page of a subject's history, newest first. A page may have
// fewer items than its limit; the last page has no Next.
func (c *Client) History(ctx context.Context, of wire.Subject, page wire.Page) (*wire.HistoryPage, error) {
	return answer[wire.HistoryPage](ctx, c, "ledger_getHistory", of, page)
}

// WholeHistory iterates over a subject's entire history, newest first, fetching
// pages on demand. An error ends the sequence.
func (c *Client) WholeHistory(ctx context.Context, of wire.Subject) iter.Seq2[*wire.HistoryItem, error] {
	of.Account = clone(of.Account)
	return func(yield func(*wire.HistoryItem, error) bool) {
		var page wire.Page
		for {
			p, err := c.History(ctx, of, page)
			if err == nil && p.Next != nil && *p.Next == page.Cursor {
				err = errNoProgress
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range p.Items {
				if !yield(&p.Items[i], nil) {
					return
				}
			}
			if p.Next == nil {
				return
			}
			page.Cursor = *p.Next
		}
	}
}

// Pending returns a page of one node's pending transactions, in order of
// arrival. Other nodes may have different pending transactions.
func (c *Client) Pending(ctx context.Context, of wire.PendingFilter, page wire.Page) (*wire.PendingPage, error) {
	return answer[wire.PendingPage](ctx, c, "ledger_pending", of, page)
}

// Peers returns the peers of the node that answers.
func (c *Client) Peers(ctx context.Context) (*wire.Peers, error) {
	return answer[wire.Peers](ctx, c, "ledger_peers")
}

// Contents returns a block with all its transactions and events, fetching as
// many parts as needed. Height 0 is the genesis state. If the node has not
// reached the height or has pruned it, the error has the code
// wire.CodeNotFound.
func (c *Client) Contents(ctx context.Context, height ledger.Height) (*wire.BlockContents, error) {
	var whole *wire.BlockContents
	for from := uint64(0); ; {
		part, err := c.ContentsPart(ctx, height, from)
		if err != nil {
			return nil, err
		}
		if whole == nil {
			whole = part
		} else {
			whole.Events, whole.Transactions = append(whole.Events, part.Events...), append(whole.Transactions, part.Transactions...)
		}
		if part.Next == nil {
			whole.Next = nil
			return whole, nil
		}
		if *part.Next <= from {
			return nil, fmt.Errorf("block %d: pagination made no progress at offset %d", height, *part.Next)
		}
		from = *part.Next
	}
}

// ContentsPart returns one part of Contents. The offset "from" is 0 for the first
// part, and otherwise the previous part's Next. Use it for block 0 of a successor
// network, which can have millions of events.
func (c *Client) ContentsPart(ctx context.Context, height ledger.Height, from uint64) (*wire.BlockContents, error) {
	return answer[wire.BlockContents](ctx, c, "ledger_getBlockContents", uint64(height), from)
}

// SignedBlock returns a block as the validators signed it, fetching as many
// parts as needed. If the node has not reached the height or has pruned it, the
// error has the code wire.CodeNotFound.
func (c *Client) SignedBlock(ctx context.Context, height ledger.Height) (*wire.SignedBlock, error) {
	var whole wire.Bytes
	for from := uint64(0); ; {
		part := new(wire.SignedBlock)
		if err := c.read(ctx, part, "ledger_getSignedBlock", uint64(height), from); err != nil {
			return nil, err
		}
		whole = append(whole, part.Block...)
		if part.Next == nil {
			part.Block = whole
			return part, nil
		}
		if *part.Next <= from {
			return nil, fmt.Errorf("block %d: pagination made no progress at offset %d", height, *part.Next)
		}
		from = *part.Next
	}
}

// ContentsOfAny is like Contents, but uses whichever node has the block,
// because nodes may lag or retain less history. Later reads go to that node
// first. It returns nil if no node has reached the height, and an error with
// the name NamePruned if every node has pruned the block.
func (c *Client) ContentsOfAny(ctx context.Context, height ledger.Height) (*wire.BlockContents, error) {
	contents, err := c.Contents(ctx, height)
	if !notFound(err) {
		return contents, err
	}
	var failure error
	behind, pruned := 0, 0
	for i := range c.nodes {
		one := c.At(i)
		status, err := one.Status(ctx) // read first, because the block may be committed between the calls
		if err != nil {
			failure = err
			continue
		}
		contents, err := one.Contents(ctx, height)
		switch {
		case err == nil:
			c.current.Store(int32(i))
			return contents, nil
		case !notFound(err):
			failure = err
		case ledger.Height(status.Height) < height:
			behind++
		default:
			pruned++
		}
	}
	switch {
	case pruned == len(c.nodes):
		return nil, &Error{Code: wire.CodeNotFound, Name: NamePruned, Message: fmt.Sprintf("all nodes have pruned block %d", height)}
	case pruned > 0 || behind == 0:
		return nil, &Error{Name: NameUnreachable, Message: fmt.Sprintf("no reachable node has block %d", height), cause: failure}
	}
	return nil, nil
}

// notFound reports whether err is a node's "not found" error.
func notFound(err error) bool {
	e, is := errors.AsType[*Error](err)
	return is && e.Code == wire.CodeNotFound
}

// StateProof returns a value from the committed state with its proof. It does not verify the proof. The
// proof's root is the appHash of the next block.
func (c *Client) StateProof(ctx context.Context, key []byte) (*wire.StateProof, error) {
	return answer[wire.StateProof](ctx, c, "ledger_getStateProof", wire.Bytes(key))
}
