package wire

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Deposit is the result of ledger_getDeposit: what a deposit asset has in addition to its Asset. The result is null
// for any other asset.
type Deposit struct {
	Asset        crypto.Address `json:"asset"`
	Issuer       crypto.Address `json:"issuer"`
	Member       crypto.Address `json:"member"`     // the asset converts only while this member is active
	MemberName   string         `json:"memberName"` // lets a customer check which bank it chooses
	ReserveAsset crypto.Address `json:"reserveAsset"`
	Position     *BankPosition  `json:"position"` // null if a bound key may not see it
}

// BankPosition is what a bank owes its depositors, and what it has to settle with. All amounts are of one block.
type BankPosition struct {
	Supply      ledger.Amount `json:"supply"`      // of the deposit asset
	Reserve     ledger.Amount `json:"reserve"`     // the issuer's balance of the reserve asset, including held and frozen amounts
	Committed   ledger.Amount `json:"committed"`   // the sum of the committed holds
	Uncommitted ledger.Amount `json:"uncommitted"` // the part of the reserve that is not held, frozen or committed
}

// DepositChoice is the deposit asset that an account receives when it is paid in any with the same reserve asset.
type DepositChoice struct {
	ReserveAsset crypto.Address `json:"reserveAsset"`
	Asset        crypto.Address `json:"asset"`
}

// DepositChoicePage is the result of ledger_listDepositChoices, ascending by reserve asset.
type DepositChoicePage struct {
	Items []DepositChoice `json:"items"`
	Next  *string         `json:"next"` // cursor of the next page; null when there is none
}
