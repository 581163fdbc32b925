package query

import (
	"bytes"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// Bank is the member behind a deposit asset, and the asset in which it settles with other banks.
type Bank struct {
	Member       crypto.Address `json:"member" doc:"The asset converts only while this member is active"`
	MemberName   string         `json:"memberName"`
	ReserveAsset AssetRef       `json:"reserveAsset"`
}

// Deposit is what a deposit asset has in addition to the fields of every asset.
type Deposit struct {
	Bank
	Position *BankPosition `json:"position" doc:"Null if the API key is bound to accounts other than the issuer"`
}

// BankPosition is what a bank has to settle with.
type BankPosition struct {
	Reserve   ledger.Amount `json:"reserve" doc:"The issuer's balance of the reserve asset, including held and frozen amounts"`
	Committed ledger.Amount `json:"committed" doc:"The sum of the open holds that commit reserves"`
}

// DepositChoice is the asset that an account receives when it is paid in any deposit asset with the same reserve asset.
type DepositChoice struct {
	AssetRef
	Bank
}

// depositRecord returns nil unless the asset is a deposit asset.
func (q *reading) depositRecord(asset crypto.Address) *store.DepositRecord {
	return recordBefore[store.AssetRecord](q, store.KindAsset, asset[:], math.MaxInt64).Deposit
}

func (q *reading) isDeposit(asset *crypto.Address) bool {
	return asset != nil && q.depositRecord(*asset) != nil
}

func (q *reading) bank(d *store.DepositRecord) Bank {
	b := Bank{Member: d.Member, ReserveAsset: q.known(d.ReserveAsset)}
	q.find("member", "SELECT name FROM members WHERE member = ?", []any{d.Member[:]}, &b.MemberName)
	return b
}

// addDeposit sets the asset's Deposit if it is a deposit asset. The position would reveal other customers' payments
// to a key that is not bound to the issuer.
func (q *reading) addDeposit(a *Asset) {
	if a.deposit == nil {
		return
	}
	a.Deposit = &Deposit{Bank: q.bank(a.deposit)}
	if q.binding().Allows(a.Issuer) {
		a.Deposit.Position = &BankPosition{q.entryBefore(a.Issuer, a.deposit.ReserveAsset, math.MaxInt64).Total, a.deposit.Committed}
	}
}

// maxChoices limits the reserve assets for which an account's choices are shown.
const maxChoices = 100

// choicesBefore returns an account's choices before a position, ascending by reserve asset. It seeks from each key to
// the next, because a choice can have any number of versions.
func (q *reading) choicesBefore(account crypto.Address, end int64) (choices []DepositChoice) {
	key, last := account[:], slices.Concat(account[:], bytes.Repeat([]byte{0xff}, crypto.AddressSize))
	for range maxChoices {
		if !q.find("choices", "SELECT key FROM versions WHERE kind = ? AND key > ? AND key <= ? ORDER BY key LIMIT 1",
			[]any{int64(store.KindChoice), key, last}, &key) {
			break
		}
		asset := recordBefore[store.ChoiceRecord](q, store.KindChoice, key, end).Asset // zero if it was first chosen later
		if d := q.depositRecord(asset); d != nil {
			choices = append(choices, DepositChoice{q.known(asset), q.bank(d)})
		}
	}
	return choices
}
