package api

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

var legColumns = []string{
	"payment id", "status", "type", "amount", "asset", "payer", "payee", "reference", "smallest units", "hold", "transaction", "as of height",
	"payer name", "payee name", "received asset",
}

// leg is a movement that a transaction made or, if it was refused, requested.
type leg struct {
	paymentID string // empty if the transaction was refused
	*ledger.Event
	received crypto.Address // the payee's asset; zero unless the payment converted
}

// legsCSV exports a transaction's legs. The transaction's size limits its memory use.
func (s *server) legsCSV(ctx context.Context, in *struct {
	HashParam
	Spreadsheet bool `query:"spreadsheet" doc:"Format the file for spreadsheets, as in /payments.csv"`
}) (*huma.StreamResponse, error) {
	t, err := s.q.Transaction(ctx, in.hash)
	if err != nil {
		return nil, err
	}
	legs, err := s.legsOf(ctx, t)
	if err != nil {
		return nil, err
	}
	assets, err := s.assetsOf(ctx, legs)
	if err != nil {
		return nil, err
	}
	at, err := s.q.AsOf(ctx)
	if err != nil {
		return nil, err
	}
	return s.download("legs-"+t.Hash.String()+".csv", csvType, at, func(ctx context.Context, w io.Writer) error {
		out, text := newCSV(w, in.Spreadsheet, legColumns)
		for _, l := range legs {
			out.Write(l.row(ctx, &t.Transaction, assets, at, text)) // out.Error reports a failure
		}
		out.Flush()
		return out.Error()
	}), nil
}

// legsOf returns the legs that the request's key can see.
func (s *server) legsOf(ctx context.Context, t *query.TransactionDetail) (legs []leg, err error) {
	if t.Code != 0 && t.Body != nil {
		return requestedLegs(t.Body.Op), nil
	}
	events, err := s.q.AllEvents(ctx, t)
	received := map[string]crypto.Address{}
	for _, e := range events {
		if e.Event.Type == ledger.EventPaidIn {
			received[e.PaymentID()] = e.Event.Asset
		}
	}
	for _, e := range query.MovementEvents(events) {
		l := leg{e.PaymentID(), &e.Event.Event, received[e.PaymentID()]}
		if l.Type == ledger.EventReservesMoved {
			l.Other = crypto.Address{} // it is not a hold
		} else {
			l.Type, l.To = query.ShownType(l.Type), l.Payee()
		}
		legs = append(legs, l)
	}
	return legs, err
}

// requestedLegs returns the captures of a settlement, and then an operation's payments and new holds.
func requestedLegs(op ledger.Operation) (legs []leg) {
	if settle, ok := op.(*ledger.Settle); ok {
		for _, c := range settle.Captures {
			legs = append(legs, leg{Event: &ledger.Event{Type: ledger.EventHoldCaptured, Amount: c.Amount, Other: c.Hold}})
		}
	}
	for i, l := range describe.Outflows(op) {
		e := &ledger.Event{Type: ledger.EventTransfer, From: l.From, To: l.To, Asset: l.Asset, Amount: l.Amount, Reference: l.Reference}
		if i >= len(describe.Legs(op)) {
			e.Type = ledger.EventHoldCreated
		}
		legs = append(legs, leg{Event: e})
	}
	return legs
}

// assetsOf looks up the legs' assets. A refused leg can name an unknown asset, whose symbol is then empty.
func (s *server) assetsOf(ctx context.Context, legs []leg) (map[crypto.Address]query.AssetRef, error) {
	assets := map[crypto.Address]query.AssetRef{}
	for _, l := range legs {
		for _, address := range []crypto.Address{l.Asset, l.received} {
			if _, found := assets[address]; found {
				continue
			}
			asset, err := s.q.AssetRef(ctx, address)
			if err != nil && !errors.Is(err, query.ErrNotFound) {
				return nil, err
			}
			assets[address] = asset
		}
	}
	return assets, nil
}

func (l leg) row(ctx context.Context, t *query.Transaction, assets map[crypto.Address]query.AssetRef, at query.AsOf, text func(string) string) []string {
	amount, symbol := "", OrEmpty(unlessZero(l.Asset))
	if asset := assets[l.Asset]; asset.Symbol != "" {
		amount, symbol = describe.PlainDecimal(l.Amount, asset.Decimals), text(asset.Symbol)
	}
	payer, payee := unlessZero(l.From), unlessZero(l.To)
	return []string{
		l.paymentID, t.Status, l.Type.Name(), amount, symbol, OrEmpty(payer), OrEmpty(payee), text(strings.ToValidUTF8(l.Reference, "\uFFFD")),
		l.Amount.String(), OrEmpty(unlessZero(l.Other)), t.Hash.String(), strconv.FormatUint(at.Height, 10),
		text(NameOf(ctx, payer)), text(NameOf(ctx, payee)), text(assets[l.received].Symbol),
	}
}

func unlessZero(a crypto.Address) *crypto.Address {
	if a.IsZero() {
		return nil
	}
	return &a
}
