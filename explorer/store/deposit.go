package store

import (
	"slices"

	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A conversion is three events, n to n + 2, which are all in the events table. It has two rows in movements:
//
//	n      paidOut or holdPaidOut: the payment from one customer to the other, in the asset that was paid
//	n + 1  reservesMoved: the transfer between the two issuers
//
// The rows that paidIn adds to entries and supplies have the index n too. Every index therefore leads to the same
// payment, as it does for a transfer, and supplies is the index of the payments that an asset received.

// PaidInOffset is the distance from the first event of a conversion to its paidIn event.
const PaidInOffset = 2

// DepositRecord is the part of an AssetRecord that only a deposit asset has.
type DepositRecord struct {
	Member       crypto.Address `json:"member"`
	ReserveAsset crypto.Address `json:"reserveAsset"`
	Committed    ledger.Amount  `json:"committed"`

	// The sums of all changes to the supply so far, which can exceed ledger.MaxAmount.
	Issued   uint256.Int `json:"issued"`
	Redeemed uint256.Int `json:"redeemed"`
	PaidIn   uint256.Int `json:"paidIn"`
	PaidOut  uint256.Int `json:"paidOut"`
}

// ChoiceRecord is the deposit asset that an account has chosen among those with one reserve asset.
type ChoiceRecord struct {
	Asset crypto.Address `json:"asset"`
}

// ChoiceKey returns a choice's key in the versions table.
func ChoiceKey(account, reserveAsset crypto.Address) []byte {
	return slices.Concat(account[:], reserveAsset[:])
}
