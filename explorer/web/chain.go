package web

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func (s *site) blocks(r *http.Request) (*view, error) {
	p := parametersOf(r, "from", "to", "proposer", "nonempty", "cursor")
	f := query.BlockFilter{
		Proposer: optional(p, "proposer", 42, api.ParseConsensus),
		NonEmpty: p.choice("nonempty", "1") != "",
		Pinned:   true,
	}
	f.From, f.To = p.period()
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
	events, err := s.q.BlockEvents(r.Context(), height, firstRows(r.Context(), effectRows))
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
	p := parametersOf(r, "from", "to", "account", "kind", "result", "reference", "cursor")
	f := query.TransactionFilter{Account: p.address("account"), Kind: p.choice("kind", ledger.KindNames()...)}
	f.From, f.To = p.period()
	result := p.choice("result", "applied", "refused")
	if result != "" {
		f.Refused = new(result == "refused")
	}
	page, reference := p.page(), p.reference("reference")
	if p.err != nil {
		return nil, p.err
	}
	if reference != "" && isCustomer(r) { // a customer cannot list movements by reference
		maps.DeleteFunc(p.values, func(_ string, v []string) bool { return v[0] == "" }) // that page rejects even an empty `kind`
		return &view{location: "/payments?" + p.values.Encode()}, nil
	}
	d := &transactionsData{Kind: f.Kind, Result: result, From: p.text("from", 40), To: p.text("to", 40), Account: p.text("account", 42), Reference: reference}
	v := &view{name: "transactions", Title: "Transactions", Nav: "transactions", Live: r.URL.RawQuery == "" && !isCustomer(r), Data: d}
	if reference != "" {
		v.name = "transactionsByReference"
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

// effectRows is the number of events or requested actions per page.
const effectRows = 100

type transactionData struct {
	*query.TransactionDetail
	Effects      []query.Event   // all events, or only those of Window; see readEffects
	skipped      int             // the number of events before Effects
	Encoding     string          // describes the envelope type
	NonceUnspent bool            // the transaction did not spend its nonce
	Provable     bool            // the next block, whose header commits to the result, is indexed
	own          *apikey.Binding // the customer's accounts; nil for staff
	Window       window          // of the events or, if the transaction was refused, of the requested actions
	Legs         []ledger.Leg    // the payments made or requested; nil if there are other movements too
	Asset        query.AssetRef  // of a batch's first leg; its symbol is empty if the asset is unknown
	decodedBytes int             // limits the result of Pretty
}

// legsOf returns the value of transactionData.Legs.
func legsOf(t *query.TransactionDetail, effects []query.Event) (legs []ledger.Leg) {
	if t.Code != 0 && t.Body != nil {
		if _, settles := t.Body.Op.(*ledger.Settle); settles {
			return nil
		}
		return describe.Legs(t.Body.Op)
	}
	for _, e := range query.MovementEvents(effects) {
		leg, ok := e.Event.Leg()
		if !ok {
			return nil
		}
		legs = append(legs, leg)
	}
	return legs
}

// PlacesHolds reports whether the transaction placed any hold.
func (d *transactionData) PlacesHolds() bool {
	return slices.ContainsFunc(d.Effects, func(e query.Event) bool { return e.Event.Type == ledger.EventHoldCreated })
}

// Total returns the sum of a transfer's legs. It returns nil for other transactions, and if the legs have different
// assets, their sum overflows, or they go in opposite directions.
func (d *transactionData) Total() *ledger.Amount {
	if d.Asset.Symbol == "" || d.bothWays() {
		return nil
	}
	var total ledger.Amount
	for _, l := range d.Legs {
		var ok bool
		if total, ok = total.Add(l.Amount); !ok || l.Asset != d.Asset.Asset {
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
	for _, l := range d.Legs {
		if from, to := party(l.From), party(l.To); from != to {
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
	status, err := s.q.Status(r.Context())
	if err != nil {
		return nil, err
	}
	d := &transactionData{own: apikey.BindingOf(r.Context()), TransactionDetail: t, NonceUnspent: !ledger.Code(t.Code).SpendsNonce()}
	sentences := int(t.Events)
	if t.Code != 0 && t.Body != nil {
		sentences = describe.SentenceCount(t.Body.Op)
	}
	d.Window, d.decodedBytes = windowOf(r, sentences, effectRows), fitted(r.Context(), maxDecoded)
	d.Provable = status.Height > t.Height
	if err := s.readEffects(r, d); err != nil {
		return nil, err
	}
	if len(d.Legs) > 1 {
		if d.Asset, err = s.q.AssetRef(r.Context(), d.Legs[0].Asset); err != nil && !errors.Is(err, query.ErrNotFound) {
			return nil, err
		}
	}
	d.Encoding = map[string]string{
		"native": "Native envelope, type 0x54", "legacy": "Ethereum transaction with EIP-155 protection", "dynamicFee": "Ethereum transaction, type 0x02",
	}[t.Envelope]
	return &view{name: "transaction", Title: "Transaction " + t.Hash.String()[:10] + "…", Nav: "transactions", Data: d}, nil
}

// readEffects sets Effects and Legs. The body of a transfer has its legs, so its page reads only the events that it shows.
func (s *site) readEffects(r *http.Request, d *transactionData) (err error) {
	t := d.TransactionDetail
	isTransfer := t.Kind == ledger.KindTransfer.String() || t.Kind == ledger.KindTransferFrom.String()
	if isTransfer && t.Events > query.MaxEvents && t.Body != nil && !isComplete(r) {
		d.Legs, d.skipped = describe.Legs(t.Body.Op), d.Window.Start
		d.Effects, err = s.q.EventRange(r.Context(), t, d.Window.Start, d.Window.End)
		return err
	}
	d.Effects, err = s.q.AllEvents(r.Context(), t)
	d.Legs = legsOf(t, d.Effects)
	return err
}

// ShownEffects returns the events of Window.
func (d *transactionData) ShownEffects() []query.Event {
	return d.Effects[d.Window.Start-d.skipped : d.Window.End-d.skipped]
}

// requested describes a page of the legs or actions that a transaction asked for.
func requested(d describe.Describer, body *ledger.Body, w window) []describe.Sentence {
	sentences := d.Range(body.Sender, body.Op, w.Start, w.End)
	for i, s := range sentences {
		sentences[i] = truncatedSentence(s)
	}
	return sentences
}

// IsBatch reports whether the transaction made or requested several movements.
func (d *transactionData) IsBatch() bool {
	if d.Code == 0 || d.Body == nil {
		return d.Movements > 1
	}
	_, settles := d.Body.Op.(*ledger.Settle)
	return d.Window.Count > 1 && (settles || describe.Legs(d.Body.Op) != nil)
}

// RawText returns up to maxRaw of the raw bytes in hex.
func (d *transactionData) RawText() string {
	return fmt.Sprintf("0x%x", []byte(d.Raw[:min(len(d.Raw), maxRaw)]))
}

// RawCut reports whether RawText is truncated.
func (d *transactionData) RawCut() bool { return len(d.Raw) > maxRaw }

// maxDecoded limits the bytes of JSON on a page.
const maxDecoded = 16 << 10

// Pretty formats v as indented JSON for display.
func (d *transactionData) Pretty(v any) string {
	b, err := json.MarshalIndent(v, "", "  ")
	switch {
	case err != nil:
		return "" // the page still links to the API response
	case len(b) > d.decodedBytes:
		return withCodePoints(strings.ToValidUTF8(string(b[:d.decodedBytes]), "")) + "\n… (truncated; the API response has the rest)"
	}
	return withCodePoints(string(b))
}

// withQuery appends name-value pairs to `path` as a query string.
func withQuery(path string, pairs ...string) string {
	values := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		values.Set(pairs[i], pairs[i+1])
	}
	return path + "?" + values.Encode()
}
