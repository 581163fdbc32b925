package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func (s *site) blocks(r *http.Request) (*view, error) {
	p := parametersOf(r)
	f := query.BlockFilter{From: p.time("from"), To: p.until("to"), Proposer: optional(p, "proposer", 42, api.ParseConsensus), NonEmpty: p.choice("nonempty", "1") != ""}
	return list(r, p, view{name: "blocks", Title: "Blocks", Nav: "blocks", Live: r.URL.RawQuery == ""}, s.q.Blocks, f)
}

type blockData struct {
	*query.Block
	Txs       []query.Transaction
	Pager     pager
	Events    *query.List[query.Event]
	Previous  string
	Following string
	Proposed  string // the proposer's name
}

func (s *site) block(r *http.Request) (*view, error) {
	b, err := s.findBlock(r)
	if err != nil {
		return nil, err
	}
	p := parametersOf(r)
	page := p.page()
	if p.err != nil {
		return nil, p.err
	}
	page.Ascending = true
	height := ledger.Height(b.Height)
	list, listErr := s.q.Transactions(r.Context(), query.TransactionFilter{Height: &height}, page)
	events, err := s.q.BlockEvents(r.Context(), height, query.Page{Limit: describe.MaxSentences})
	if err := cmp.Or(listErr, err); err != nil {
		return nil, err
	}
	d := &blockData{Block: b, Txs: list.Items, Pager: pagerOf(r, list.Next, list.AsOf), Events: events}
	if b.Height > 0 {
		d.Previous = fmt.Sprint(b.Height - 1)
	}
	if status, err := s.q.Status(r.Context()); err == nil && status.Height > b.Height {
		d.Following = fmt.Sprint(b.Height + 1)
	}
	d.Proposed = s.validatorName(r, b.Proposer)
	title := "Block " + count(b.Height)
	if b.Height == 0 {
		title = "Genesis"
	}
	return &view{name: "block", Title: title, Nav: "blocks", Data: d}, nil
}

// findBlock resolves the path's height, hash or "latest".
func (s *site) findBlock(r *http.Request) (*query.Block, error) {
	switch text := r.PathValue("block"); {
	case text == "latest":
		return s.q.LatestBlock(r.Context())
	case strings.HasPrefix(text, "0x"):
		return lookUp(r, "block", crypto.ParseHash, s.q.BlockByHash)
	}
	return lookUp(r, "block", parseNumber[ledger.Height], s.q.Block)
}

// validatorName returns the name of the member that currently uses a consensus address, or "".
func (s *site) validatorName(r *http.Request, consensus []byte) string {
	members, err := s.q.Members(r.Context())
	if err != nil || len(consensus) == 0 {
		return ""
	}
	for _, m := range members {
		if string(m.ConsensusAddress) == string(consensus) {
			return m.Name
		}
	}
	return ""
}

type transactionsData struct {
	Transactions         []query.Transaction
	Pager                pager
	Kind, Result         string
	From, To             string
	Account              string
	Movements            []query.Movement // replaces Transactions when filtering by reference
	Reference, AssetName string
}

func (s *site) transactions(r *http.Request) (*view, error) {
	p := parametersOf(r)
	f := query.TransactionFilter{From: p.time("from"), To: p.until("to"), Account: p.address("account"), Kind: p.choice("kind", ledger.KindNames()...)}
	result := p.choice("result", "applied", "refused")
	if result != "" {
		f.Refused = new(result == "refused")
	}
	page, reference := p.page(), p.reference("reference")
	if p.err != nil {
		return nil, p.err
	}
	if reference != "" && isCustomer(r) { // a customer cannot list movements by reference
		return &view{location: paymentsWithReference(reference)}, nil
	}
	d := &transactionsData{Kind: f.Kind, Result: result, From: p.text("from", 40), To: p.text("to", 40), Account: p.text("account", 42), Reference: reference}
	v := &view{name: "transactions", Title: "Transactions", Nav: "transactions", Live: r.URL.RawQuery == "" && !isCustomer(r), Data: d}
	if reference != "" {
		if result == "refused" {
			return v, nil // a refused transaction has no movements
		}
		list, err := s.q.Movements(r.Context(), query.MovementFilter{Reference: reference, Account: f.Account, Kind: f.Kind, From: f.From, To: f.To}, page)
		if err != nil {
			return nil, err
		}
		d.Movements, d.Pager = list.Items, pagerOf(r, list.Next, list.AsOf)
		return v, nil
	}
	list, err := s.q.Transactions(r.Context(), f, page)
	if err != nil {
		return nil, err
	}
	d.Transactions, d.Pager = list.Items, pagerOf(r, list.Next, list.AsOf)
	return v, nil
}

type transactionData struct {
	*query.TransactionDetail
	Effects      []query.Event   // all events; EventList has only the first query.MaxEvents
	Encoding     string          // describes the envelope type
	NonceUnspent bool            // the transaction did not spend its nonce
	Provable     bool            // the next block, whose header commits to the result, is indexed
	own          *apikey.Binding // the customer's accounts; nil for staff
}

// Total returns the sum of a transfer's legs. It returns nil for other transactions, and if the legs have different
// assets, their sum overflows, or they go in opposite directions.
func (d *transactionData) Total() *ledger.Amount {
	if d.First == nil || d.bothWays() {
		return nil
	}
	var total ledger.Amount
	for _, e := range d.Effects {
		if e.Event.Type == ledger.EventAllowanceUsed || e.Event.Type == ledger.EventAllowanceEnded {
			continue // these events accompany the legs of a transferFrom
		}
		var ok bool
		if total, ok = total.Add(e.Event.Amount); !ok || e.Event.Type != ledger.EventTransfer || e.Event.Asset != d.First.Asset {
			return nil
		}
	}
	return &total
}

// bothWays reports whether an account pays in one leg and is paid in another. A customer's accounts count as one.
func (d *transactionData) bothWays() bool {
	party := func(account crypto.Address) crypto.Address {
		if d.own != nil && d.own.Allows(account) {
			return d.own.Accounts()[0]
		}
		return account
	}
	pays, paid := map[crypto.Address]bool{}, map[crypto.Address]bool{}
	for _, e := range d.Effects {
		if from, to := party(e.Event.From), party(e.Event.To); e.Event.Type == ledger.EventTransfer && from != to {
			if pays[from], paid[to] = true, true; paid[from] || pays[to] {
				return true
			}
		}
	}
	return false
}

// maxRaw limits the raw bytes on a page. The API returns all of them.
const maxRaw = 8 << 10

func (s *site) transaction(r *http.Request) (*view, error) {
	t, err := lookUp(r, "hash", crypto.ParseHash, s.q.Transaction)
	if err != nil {
		return nil, err
	}
	effects, effectsErr := s.q.AllEvents(r.Context(), t)
	status, err := s.q.Status(r.Context())
	if err := cmp.Or(effectsErr, err); err != nil {
		return nil, err
	}
	d := &transactionData{own: apikey.BindingOf(r.Context()), TransactionDetail: t, NonceUnspent: !ledger.Code(t.Code).SpendsNonce()}
	d.Effects, d.Provable = effects, status.Height > t.Height
	d.Encoding = map[string]string{
		"native": "Native envelope, type 0x54", "legacy": "Ethereum transaction with EIP-155 protection", "dynamicFee": "Ethereum transaction, type 0x02",
	}[t.Envelope]
	return &view{name: "transaction", Title: "Transaction " + t.Hash.String()[:10] + "…", Nav: "transactions", Data: d}, nil
}

// requested describes every leg or action that a transaction asked for.
func requested(d describe.Describer, body *ledger.Body) []describe.Sentence {
	sentences, omitted := d.Operation(body.Sender, body.Op)
	if omitted > 0 {
		return d.Whole(body.Sender, body.Op)
	}
	return sentences
}

// RawText returns up to maxRaw of the raw bytes in hex.
func (d *transactionData) RawText() string {
	return fmt.Sprintf("0x%x", []byte(d.Raw[:min(len(d.Raw), maxRaw)]))
}

// RawCut reports whether RawText is truncated.
func (d *transactionData) RawCut() bool { return len(d.Raw) > maxRaw }

// maxDecoded limits the bytes of JSON on a page.
const maxDecoded = 16 << 10

// pretty formats v as indented JSON.
func pretty(v any) string {
	b, err := json.MarshalIndent(v, "", "  ")
	switch {
	case err != nil:
		return "" // the page still links to the API response
	case len(b) > maxDecoded:
		return strings.ToValidUTF8(string(b[:maxDecoded]), "") + "\n… (truncated; the API response has the rest)"
	}
	return string(b)
}

// withQuery appends name-value pairs to `path` as a query string.
func withQuery(path string, pairs ...string) string {
	values := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		values.Set(pairs[i], pairs[i+1])
	}
	return path + "?" + values.Encode()
}
