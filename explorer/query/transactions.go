package query

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// TransactionFilter chooses transactions. What is left nil does not matter. Height,
// Account, Sender, Kind and Refused (or a Code above 0) choose which index is read,
// the first of them in this order; with Account, Sender or several, pages may be short.
type TransactionFilter struct {
	Height   *ledger.Height
	Account  *crypto.Address // who sent it or is in its events: an account, member or hold
	Sender   *crypto.Address
	Kind     string           // as in Transaction.Kind
	Refused  *bool            // refused ones only, or applied ones only
	Code     *ledger.Code     // with this result
	From, To *ledger.UnixTime // block times, both included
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
	Events    uint64         `json:"events"`    // how many it has
	Movements uint64         `json:"movements"` // of which move an asset
	// First is its first movement, for lists that say who moved what to whom.
	First *Movement `json:"first"`
}

// TransactionDetail is all of a transaction.
type TransactionDetail struct {
	Transaction
	BodyHash   crypto.Hash      `json:"bodyHash"`
	BlockHash  crypto.Hash      `json:"blockHash"`
	ValidUntil uint64           `json:"validUntil"`
	Signers    []crypto.Address `json:"signers"`
	Raw        wire.Bytes       `json:"raw"`
	Body       *ledger.Body     `json:"body"` // decoded; null where the bytes were at fault
	EventList  []Event          `json:"eventList"`
}

// transactionColumns are of t, its block b and its first movement m.
const (
	transactionColumns = "t.position, b.time_ms, t.hash, t.sender, t.nonce, t.kind, t.envelope, t.code, t.size_bytes, t.events, t.movements, t.memo, " + firstColumns
	firstColumns       = "m.n, m.type, m.asset, m.payer, m.payee, m.amount, m.hold, m.reference"
	transactionJoins   = "JOIN blocks b ON b.height = (t.position >> 20) LEFT JOIN movements m ON m.position = t.position AND m.n = t.first_movement"
)

// movementRow is a movement as it is read, perhaps not there.
type movementRow struct {
	n, kind            *int64
	asset              *crypto.Address
	payer, payee, hold *crypto.Address
	amount             []byte
	reference          *string
}

func (m *movementRow) into() []any {
	return []any{&m.n, &m.kind, address{&m.asset}, address{&m.payer}, address{&m.payee}, &m.amount, address{&m.hold}, &m.reference}
}

// movement is nil where there is none. The asset's symbol is filled in by name.
func (m *movementRow) movement(place Place, hash *crypto.Hash) *Movement {
	if m.n == nil || m.kind == nil || m.asset == nil || m.reference == nil {
		return nil
	}
	value, ok := store.ParseAmountBytes(m.amount)
	if !ok {
		return nil
	}
	return &Movement{
		Place: place, Order: uint32(*m.n), Hash: hash, Type: ledger.EventType(*m.kind).Name(), AssetRef: AssetRef{Asset: *m.asset},
		From: m.payer, To: m.payee, Amount: value, Reference: *m.reference, Hold: m.hold,
	}
}

func scanTransaction(scan store.Scanner) (t Transaction, err error) {
	var position, ms, nonce, kind, envelope int64
	var first movementRow
	into := []any{&position, &ms, store.Bytes(t.Hash[:]), store.Bytes(t.Sender[:]), &nonce, &kind, &envelope, &t.Code, &t.SizeBytes, &t.Events, &t.Movements, &t.Memo}
	if err := scan(append(into, first.into()...)...); err != nil {
		return t, err
	}
	t.Nonce = uint64(nonce) // above 2^63 in what is at fault
	t.Place, t.Kind, t.Envelope = placeOf(position, ms), ledger.Kind(kind).String(), ledger.Envelope(envelope).String()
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
		p := q.pin(p)
		out := page(q, q.transactionList(f), p, scanTransaction)
		nameAssets(q, out.Items, (*Transaction).asset)
		return out
	})
}

// asset is what its first movement is of; nil where it has none.
func (t *Transaction) asset() *AssetRef {
	if t.First == nil {
		return nil
	}
	return &t.First.AssetRef
}

// transactionList chooses the index for a filter.
func (q *reading) transactionList(f TransactionFilter) *list {
	l := &list{letter: 't', what: "transactions", from: "transactions", where: "1 = 1", numbers: []string{"position"}, span: q.during(f.From, f.To), columns: transactionColumns,
		joins: "JOIN transactions t ON t.position = d.position " + transactionJoins}
	if f.Height != nil {
		if uint64(*f.Height) > ledger.MaxJSONInteger>>20 {
			q.fail(&InvalidError{"height", "no block has it"})
		}
		q.indexedBlock(*f.Height) // an empty list would claim that the block has no transactions
		l.span.low = max(l.span.low, int64(store.OwnAt(*f.Height)))
		l.span.high = min(l.span.high, int64(store.OwnAt(*f.Height+1))-1)
	}
	// Of several conditions the first has an index; the others choose among what it gives.
	along := f.Height != nil
	choose := func(indexed, condition string, args ...any) {
		if along {
			l.only(condition, args...)
			return
		}
		l.where, l.args, along = indexed, args, true
	}
	if f.Account != nil {
		l.from, l.where, l.args, l.sparse, along = "subjects", "subject = ?", []any{f.Account[:]}, true, true
	}
	if f.Sender != nil {
		if f.Account == nil {
			l.from, l.where, l.args, along = "subjects", "subject = ?", []any{f.Sender[:]}, true
		}
		l.only("t.sender = ?", f.Sender[:])
	}
	if f.Kind != "" {
		choose("kind = ?", "t.kind = ?", q.kind(f.Kind))
	}
	if f.Code != nil && *f.Code != ledger.Applied {
		choose("code <> 0 AND code = ?", "t.code = ?", int64(*f.Code))
	} else if f.Refused != nil && *f.Refused {
		choose("code <> 0", "t.code <> 0")
	}
	if f.Refused != nil && !*f.Refused || f.Code != nil && *f.Code == ledger.Applied {
		l.only("t.code = 0")
	}
	return l
}

// kind finds a kind by its name.
func (q *reading) kind(name string) int64 {
	i := slices.Index(ledger.KindNames(), name)
	switch {
	case name == "unknown":
		return 0
	case i < 0:
		q.fail(&InvalidError{"kind", "there is no kind of transaction of this name"})
		return 0
	}
	return int64(ledger.Kinds()[i])
}

// Transaction is one transaction with its raw bytes, body and the first
// MaxEvents of its events. One that spent no nonce may stand in the chain
// again; then it is where its nonce was spent, or else the first.
func (r *Reader) Transaction(ctx context.Context, hash crypto.Hash) (*TransactionDetail, error) {
	return view(ctx, r, func(q *reading) *TransactionDetail {
		position := q.findTransaction(hash)
		d := one(q, "a transaction", scanDetail,
			"SELECT t.body_hash, b.hash, t.valid_until, t.signers, t.raw, "+transactionColumns+" FROM transactions t "+transactionJoins+" WHERE t.position = ?", int64(position))
		nameAssets(q, []Transaction{d.Transaction}, (*Transaction).asset)
		d.Body = q.body(d)
		d.EventList = q.eventsAt(position, Page{Limit: MaxEvents, Ascending: true}).Items
		return d
	})
}

// findTransaction finds the place of a transaction: where its nonce was spent, or
// else the first.
func (q *reading) findTransaction(hash crypto.Hash) (found store.Position) {
	q.row("a transaction", "SELECT position FROM transactions WHERE hash = ? ORDER BY code IN ("+unspent+"), position LIMIT 1", []any{hash[:]}, &found)
	return found
}

// unspent are the codes with which a transaction does not spend its nonce.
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
	var until int64 // above 2^63 in what is at fault
	d.Transaction, err = scanTransaction(func(into ...any) error {
		return scan(append([]any{store.Bytes(d.BodyHash[:]), store.Bytes(d.BlockHash[:]), &until, &signers, (*[]byte)(&d.Raw)}, into...)...)
	})
	d.ValidUntil, d.Signers = uint64(until), []crypto.Address{}
	for signer := range slices.Chunk(signers, crypto.AddressSize) {
		d.Signers = append(d.Signers, crypto.Address(signer))
	}
	return d, err
}

// body decodes the raw bytes; the sender of an Ethereum transaction, whom its signature
// shows, is known already. It is nil where the bytes are at fault.
func (q *reading) body(d *TransactionDetail) *ledger.Body {
	net := q.network()
	if q.err != nil {
		return nil
	}
	tx, _ := ledger.Decode(net, d.Raw)
	if tx.Op == nil {
		return nil
	}
	body := tx.Body
	body.Sender = d.Sender
	return &body
}

// TransactionEvents are all the events of a transaction.
func (r *Reader) TransactionEvents(ctx context.Context, hash crypto.Hash, p Page) (*List[Event], error) {
	return view(ctx, r, func(q *reading) *List[Event] { return q.eventsAt(q.findTransaction(hash), p) })
}

// AllEvents returns every event of a transaction. The transaction's size bounds their number.
func (r *Reader) AllEvents(ctx context.Context, t *TransactionDetail) ([]Event, error) {
	if uint64(len(t.EventList)) == t.Events {
		return t.EventList, nil
	}
	return view(ctx, r, func(q *reading) (events []Event) {
		for p := (Page{Limit: MaxLimit}); ; {
			part := q.eventsAt(store.Position(t.position()), p)
			if events = append(events, part.Items...); part.Next == nil {
				return events
			}
			p.Cursor = *part.Next
		}
	})
}

// BlockEvents are the events of a block itself; of height 0 the genesis'.
func (r *Reader) BlockEvents(ctx context.Context, height ledger.Height, p Page) (*List[Event], error) {
	if uint64(height) > ledger.MaxJSONInteger>>20 {
		return nil, ErrNotFound
	}
	return view(ctx, r, func(q *reading) *List[Event] { return q.eventsAt(store.OwnAt(height), p) })
}
