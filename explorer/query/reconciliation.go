package query

import (
	"cmp"
	"context"
	"math/big"

	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// AssetReconciliation is an asset's supply at both ends of a period, and the reasons for a deposit asset's change.
type AssetReconciliation struct {
	Stamp
	AssetRef
	From          uint64        `json:"from" doc:"The start of the period, inclusive"`
	To            uint64        `json:"to" doc:"The end of the period, exclusive; 0 if open-ended"`
	Over          bool          `json:"final" doc:"True if the period has ended, so that the figures cannot change"`
	OpeningSupply ledger.Amount `json:"openingSupply"`
	ClosingSupply ledger.Amount `json:"closingSupply" doc:"For a deposit asset: openingSupply + issued - redeemed + paidIn - paidOut"`
	Deposit       *BankChanges  `json:"deposit" doc:"Null unless the asset is a deposit asset"`
}

// BankChanges explains how a deposit asset's supply and reserve changed. The sums can exceed 2^128.
type BankChanges struct {
	Issued   string `json:"issued" pattern:"^[0-9]+$"`
	Redeemed string `json:"redeemed" pattern:"^[0-9]+$"`
	PaidIn   string `json:"paidIn" pattern:"^[0-9]+$" doc:"The payments from other banks, which raise the supply and the reserve"`
	PaidOut  string `json:"paidOut" pattern:"^[0-9]+$" doc:"The payments to other banks, which lower the supply and the reserve"`

	OpeningReserve ledger.Amount `json:"openingReserve"`
	ReserveFunding string        `json:"reserveFunding" pattern:"^-?[0-9]+$" doc:"The remainder of the reserve's change, after paidIn and paidOut. It is derived, so compare it with the issuer's statement of the reserve asset"`
	ClosingReserve ledger.Amount `json:"closingReserve" doc:"openingReserve + paidIn - paidOut + reserveFunding"`
}

// ReconcileAsset returns an asset's figures for a period, whose bounds are as in StatementFilter. It reads running
// sums, so its cost does not depend on the number of payments. A bound key must be bound to the issuer.
func (r *Reader) ReconcileAsset(ctx context.Context, asset crypto.Address, from, to *ledger.UnixTime) (*AssetReconciliation, error) {
	return view(ctx, r, func(q *reading) *AssetReconciliation {
		recordAt := func(end int64) *store.AssetRecord {
			return recordBefore[store.AssetRecord](q, store.KindAsset, asset[:], end)
		}
		ref, now := q.known(asset), recordAt(q.end())
		q.requireOwn(now.Issuer)
		f := StatementFilter{Account: now.Issuer, From: from, To: to}
		if now.Deposit != nil {
			f.Asset = now.Deposit.ReserveAsset
		}
		var reserve Statement
		period := reserve.period(q, f)
		first, last := recordAt(period.low), recordAt(period.high+1)
		out := &AssetReconciliation{q.stamp(q.end()), ref, reserve.From, reserve.To, reserve.Over(), first.Supply, last.Supply, nil}
		if now.Deposit != nil {
			none := new(store.DepositRecord) // before the asset was created
			out.Deposit = bankChanges(cmp.Or(first.Deposit, none), cmp.Or(last.Deposit, none), &reserve)
		}
		return out
	})
}

func bankChanges(before, after *store.DepositRecord, reserve *Statement) *BankChanges {
	paidIn, paidOut := difference(&after.PaidIn, &before.PaidIn), difference(&after.PaidOut, &before.PaidOut)
	funding := difference(reserve.Closing.Total.Uint256(), reserve.Opening.Total.Uint256())
	return &BankChanges{
		Issued:         difference(&after.Issued, &before.Issued).String(),
		Redeemed:       difference(&after.Redeemed, &before.Redeemed).String(),
		PaidIn:         paidIn.String(),
		PaidOut:        paidOut.String(),
		OpeningReserve: reserve.Opening.Total,
		ReserveFunding: funding.Add(funding.Sub(funding, paidIn), paidOut).String(),
		ClosingReserve: reserve.Closing.Total,
	}
}

func difference(a, b *uint256.Int) *big.Int { return new(big.Int).Sub(a.ToBig(), b.ToBig()) }
