package query

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// TransactionFilter selects transactions; unset fields match everything. The query uses the first
// index that applies: Height, Account, Sender, Kind, or Refused (or a non-zero Code). If Account, Sender or
// several fields are set, a page can have fewer items than its limit.
type TransactionFilter struct {
	Height   *ledger.Height
	Account  *crypto.Address // the sender, or an account, member or hold that its events mention
	Sender   *crypto.Address
	Kind     string           // as in Transaction.Kind
	Refused  *bool            // true selects refused transactions, false applied ones
	Code     *ledger.Code     // the result code
	From, To *ledger.UnixTime // inclusive block times
}

// Transaction is a committed transaction.
type Transaction struct {
	Hash crypto.Hash `json:"hash"`
	Place
	Sender    crypto.Address `json:"sender"`
	Nonce     uint64         `json:"nonce"`
	Kind      string         `json:"kind"`
	Envelope  string         `json:"envelope"` // native, legacy or dynamicFee
	Code      uint32         `json:"code"`     // 0: applied
	CodeName  string         `json:"codeName"` // stable, lowerCamelCase
	Status    string         `json:"status"`   // applied or refused
	Message   string         `json:"message"`  // the code's meaning; empty when applied
	Memo      string         `json:"memo"`
	SizeBytes uint64         `json:"sizeBytes"`
	Events    uint64         `json:"events"`    // number of events
	Movements uint64         `json:"movements"` // number of events that move an asset; a conversion counts once
	// First is the transaction's first movement. Transaction lists show it as a summary.
	First   *Movement `json:"first"`
	Partial bool      `json:"partial,omitempty" doc:"True if the API key can see only a part of the transaction. The events, their counts and 'first' then cover only the key's accounts, and the size, raw bytes, body, body hash, signers and validUntil are empty or 0. The memo is empty unless the key sees every leg of a payment under an allowance"`

	FirstOfAccount *Movement  `json:"firstOfAccount,omitempty" doc:"In a list for one account, the first movement of its funds"`
	Requested      *Requested `json:"requested,omitempty" doc:"What a refused transaction asked for"`
}

// TransactionDetail is a transaction with its signers, raw bytes and events.
type TransactionDetail struct {
	Transaction
	BodyHash   crypto.Hash      `json:"bodyHash"`
	BlockHash  crypto.Hash      `json:"blockHash"`
	ValidUntil uint64           `json:"validUntil"`
	Signers    []crypto.Address `json:"signers"`
	Raw        wire.Bytes       `json:"raw"`
	Body       *ledger.Body     `json:"body"` // null if the bytes cannot be decoded
	EventList  []Event          `json:"eventList"`
}

// transactionColumns selects from a transaction t, its block b and its first movement m.
var transactionColumns = "t.position, b.time_ms, t.hash, t.sender, t.nonce, t.kind, t.envelope, t.code, t.size_bytes, t.events, t.movements, t.memo, " +
	spenderColumn + ", " + firstColumns

var firstColumns = "m.n, m.type, m.asset, m.payer, m.payee, m.amount, m.hold, m.reference, coalesce(m.hold_reference, ''), " + conversionColumn

const transactionJoins = "JOIN blocks b ON b.height = (t.position >> 20) LEFT JOIN movements m ON m.position = t.position AND m.n = t.first_movement"

// movementRow is a scanned movement. Its fields are nil if an outer join found none.
type movementRow struct {
	n, kind            *int64
	asset              *crypto.Address
	payer, payee, hold *crypto.Address
	spender            *crypto.Address // not among firstColumns; see spenderColumn
	amount             []byte
	reference          *string
	holdReference      string
	conversion         conversionEvent
}

func (m *movementRow) into() []any {
	return []any{
		&m.n,
		&m.kind,
		store.OrNil(&m.asset),
		store.OrNil(&m.payer),
		store.OrNil(&m.payee),
		&m.amount,
		store.OrNil(&m.hold),
		&m.reference,
		&m.holdReference,
		&m.conversion,
	}
}

// movement converts the row, or returns nil if it is empty. reading.present completes the assets.
func (m *movementRow) movement(place Place, hash *crypto.Hash) *Movement {
	if m.n == nil || m.kind == nil || m.asset == nil || m.reference == nil {
		return nil
	}
	value, ok := store.ParseAmountBytes(m.amount)
	if !ok {
		return nil
	}
	out := &Movement{
		ID:            paymentID(place, uint32(*m.n)),
		Place:         place,
		Order:         uint32(*m.n),
		Hash:          hash,
		Type:          ShownType(ledger.EventType(*m.kind)).Name(),
		AssetRef:      AssetRef{Asset: *m.asset},
		From:          m.payer,
		To:            m.payee,
		Amount:        value,
		Reference:     *m.reference,
		Hold:          m.hold,
		HoldReference: m.holdReference,
		Spender:       m.spender,
	}
	if !out.addConversion(ledger.EventType(*m.kind), m.conversion) {
		return nil
	}
	return out
}

func scanTransaction(scan store.Scanner) (t Transaction, err error) {
	var position, ms, nonce, kind, envelope int64
	var first movementRow
	into := []any{
		&position,
		&ms,
		store.Bytes(t.Hash[:]),
		store.Bytes(t.Sender[:]),
		&nonce,
		&kind,
		&envelope,
		&t.Code,
		&t.SizeBytes,
		&t.Events,
		&t.Movements,
		&t.Memo,
		store.OrNil(&first.spender),
	}
	if err := scan(append(into, first.into()...)...); err != nil {
		return t, err
	}
	t.Nonce = uint64(nonce) // can exceed 2^63 in an invalid transaction
	t.Place = placeOf(position, ms)
	t.Kind = ledger.Kind(kind).String()
	t.Envelope = ledger.Envelope(envelope).String()
	t.Status = "applied"
	info := ledger.Code(t.Code).Info()
	t.CodeName = info.Name
	if t.Code != 0 {
		t.Status, t.Message = "refused", info.Meaning
	}
	t.First = first.movement(t.Place, &t.Hash)
	return t, nil
}

// Transactions lists transactions.
func (r *Reader) Transactions(ctx context.Context, f TransactionFilter, p Page) (*List[Transaction], error) {
	return view(ctx, r, func(q *reading) *List[Transaction] {
		p := q.pin(q.matchCursor(p, f))
		var out *List[Transaction]
		if l, accounts := q.transactionList(f); accounts != nil {
			out = pageOfAccounts(q, l, accounts, p, scanTransaction)
		} else {
			out = page(q, l, p, scanTransaction)
		}
		q.restrictTransactions(out.Items)
		q.addRequested(out.Items)
		q.presentTransactions(out.Items)
		if f.Account != nil {
			q.addFirstOfAccount(out.Items, *f.Account)
		}
		return out
	})
}

// presentTransactions completes the assets of the first movements and the requested payments.
func (q *reading) presentTransactions(list []Transaction) {
	var firsts []*Movement
	var requested []*AssetRef
	for _, t := range list {
		if firsts = append(firsts, t.First); t.Requested != nil {
			requested = append(requested, &t.Requested.AssetRef)
		}
	}
	q.present(q.keysViewpoint(), firsts...)
	q.nameRefs(requested)
}

// transactionList chooses the index for a filter. If accounts is not nil, their positions replace the index.
func (q *reading) transactionList(f TransactionFilter) (l *list, accounts []crypto.Address) {
	l = &list{
		letter:  't',
		what:    "transactions",
		from:    "transactions",
		where:   "1 = 1",
		numbers: []string{"position"},
		span:    q.during(f.From, f.To),
		columns: transactionColumns,
		joins:   "JOIN transactions t ON t.position = d.position " + transactionJoins,
	}
	if f.Height != nil {
		if uint64(*f.Height) > ledger.MaxJSONInteger>>20 {
			q.fail(&InvalidError{"height", "is too large for a block height"})
		}
		q.indexedBlock(*f.Height) // fail if it is not indexed: an empty list would imply an empty block
		l.span.low = max(l.span.low, int64(store.OwnAt(*f.Height)))
		l.span.high = min(l.span.high, int64(store.OwnAt(*f.Height+1))-1)
	}
	// The first condition uses an index, and the others filter its rows. "+ 0" stops the query planner from
	// starting with their indexes instead.
	hasIndex := f.Height != nil
	choose := func(indexed, condition string, args ...any) {
		if hasIndex {
			l.only(condition, args...)
			return
		}
		l.where = indexed
		l.args = args
		hasIndex = true
	}
	accounts = q.scope(f.Account)
	if f.Sender != nil {
		if f.Account == nil && q.binding().Allows(*f.Sender) {
			accounts = []crypto.Address{*f.Sender}
		}
		l.only("t.sender = ?", f.Sender[:])
	}
	hasIndex = hasIndex || accounts != nil
	if f.Kind != "" {
		choose("kind = ?", "t.kind + 0 = ?", q.kind(f.Kind))
	}
	if f.Code != nil && *f.Code != ledger.Applied {
		choose("code <> 0 AND code = ?", "t.code + 0 = ?", int64(*f.Code))
	} else if f.Refused != nil && *f.Refused {
		choose("code <> 0", "t.code + 0 <> 0")
	}
	if f.Refused != nil && !*f.Refused || f.Code != nil && *f.Code == ledger.Applied {
		l.only("t.code = 0")
	}
	return l, accounts
}

// reading.kind returns the number of the transaction kind with the given name.
func (q *reading) kind(name string) int64 {
	i := slices.Index(ledger.KindNames(), name)
	switch {
	case name == "unknown":
		return 0
	case i < 0:
		q.fail(&InvalidError{"kind", "is not a known transaction kind"})
		return 0
	}
	return int64(ledger.Kinds()[i])
}

// Transaction returns a transaction with its raw bytes, body and first MaxEvents events. See
// findTransaction for a transaction that was included more than once.
func (r *Reader) Transaction(ctx context.Context, hash crypto.Hash) (*TransactionDetail, error) {
	return view(ctx, r, func(q *reading) *TransactionDetail {
		position := q.findTransaction(hash)
		d := one(q, "transaction", scanDetail,
			"SELECT t.body_hash, b.hash, t.valid_until, t.signers, t.raw, "+transactionColumns+" FROM transactions t "+
				transactionJoins+" WHERE t.position = ?",
			int64(position))
		q.present(q.keysViewpoint(), d.First)
		if net := q.network(); q.err == nil {
			d.Body = decodeBody(net, d.Sender, d.Raw)
		}
		if q.restrictDetail(d); !d.Partial {
			// A stranger must not learn from a refusal that the transaction exists. Until here, the number of
			// database connections bounds the memory.
			if q.err == nil {
				q.fail(limit.Memory(ctx).Fit(len(d.Raw) * bytesPerRawByte))
			}
			d.EventList = q.eventsAt(position, Page{Limit: MaxEvents, Ascending: true}).Items
		}
		if d.Code != 0 {
			d.Requested = q.requested(d.Body)
		}
		return d
	})
}

// findTransaction returns a transaction's position. A transaction that did not spend its nonce can be included
// again, so one hash can have several positions. findTransaction returns the position at which the nonce was
// spent, or the first position if the nonce was never spent.
func (q *reading) findTransaction(hash crypto.Hash) (found store.Position) {
	q.row("transaction", "SELECT position FROM transactions WHERE position IN ("+q.db.HashPositions("short_hash = ?")+") AND hash = ?"+
		" ORDER BY code IN ("+unspent+"), position LIMIT 1", []any{store.ShortHash(hash), hash[:]}, &found)
	return found
}

// unspent is an SQL list of the result codes that do not spend the nonce.
var unspent = func() string {
	var codes []string
	for _, c := range ledger.Codes() {
		if !c.Code.SpendsNonce() {
			codes = append(codes, strconv.Itoa(int(c.Code)))
		}
	}
	return strings.Join(codes, ", ")
}()

func scanDetail(scan store.Scanner) (d TransactionDetail, err error) {
	var signers []byte
	var until int64 // can exceed 2^63 in an invalid transaction
	d.Transaction, err = scanTransaction(func(into ...any) error {
		return scan(append([]any{store.Bytes(d.BodyHash[:]), store.Bytes(d.BlockHash[:]), &until, &signers, (*[]byte)(&d.Raw)}, into...)...)
	})
	d.ValidUntil, d.Signers = uint64(until), []crypto.Address{}
	for signer := range slices.Chunk(signers, crypto.AddressSize) {
		d.Signers = append(d.Signers, crypto.Address(signer))
	}
	return d, err
}

// decodeBody decodes the raw bytes, or returns nil if they are malformed. It uses the indexed sender
// instead of recovering it from an Ethereum transaction's signature.
func decodeBody(net *ledger.Network, sender crypto.Address, raw []byte) *ledger.Body {
	tx, _ := ledger.Decode(net, raw)
	if tx.Op == nil {
		return nil
	}
	body := tx.Body
	body.Sender = sender
	if transfer, ok := body.Op.(*ledger.Transfer); ok && tx.Envelope != ledger.EnvelopeNative {
		transfer.Legs[0].From = sender // the bytes do not name the payer either
	}
	return &body
}

// TransactionEvents lists a transaction's events. It does not filter them for a bound key.
func (r *Reader) TransactionEvents(ctx context.Context, hash crypto.Hash, p Page) (*List[Event], error) {
	return view(ctx, r, func(q *reading) *List[Event] { return q.eventsAt(q.findTransaction(hash), p) })
}

// AllEvents returns every event of a transaction that the request's key can see. The transaction's size limits the event count.
func (r *Reader) AllEvents(ctx context.Context, t *TransactionDetail) ([]Event, error) {
	if uint64(len(t.EventList)) == t.Events {
		return t.EventList, nil
	}
	if err := t.ReserveEvents(ctx); err != nil {
		return nil, err
	}
	return view(ctx, r, func(q *reading) []Event {
		if t.Partial {
			seen := partialViews(q, []Place{t.Place})[t.position()]
			return t.placed(q.ownEvents(seen.of, allEvents))
		}
		return q.eventsFrom(store.Position(t.position()), 0, int(t.Events))
	})
}

// EventRange returns the events from index `start` to before `end` of a transaction that the request's key sees in full.
func (r *Reader) EventRange(ctx context.Context, t *TransactionDetail, start, end int) ([]Event, error) {
	switch {
	case t.Partial:
		return nil, ErrPartial
	case end <= len(t.EventList):
		return t.EventList[start:end], nil
	}
	return view(ctx, r, func(q *reading) []Event { return q.eventsFrom(store.Position(t.position()), int64(start), end-start) })
}

// BlockEvents lists the block-level events, which belong to no transaction. Height 0 has the genesis events.
func (r *Reader) BlockEvents(ctx context.Context, height ledger.Height, p Page) (*List[Event], error) {
	if uint64(height) > ledger.MaxJSONInteger>>20 {
		return nil, ErrNotFound
	}
	return view(ctx, r, func(q *reading) *List[Event] { return q.eventsAt(store.OwnAt(height), p) })
}
