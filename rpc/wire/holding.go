package wire

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// OpenHold is the result of ledger_getHold. The result is null if the hold does not
// exist or has ended.
type OpenHold struct {
	Hold      crypto.Address  `json:"hold"`
	From      crypto.Address  `json:"from"`    // the payer
	To        crypto.Address  `json:"to"`      // the payee, who receives captured funds
	Arbiter   *crypto.Address `json:"arbiter"` // captures instead of the payee; null if none
	Asset     crypto.Address  `json:"asset"`
	Amount    ledger.Amount   `json:"amount"` // the remainder
	Expiry    uint64          `json:"expiry"` // block time at which it expires
	Reference string          `json:"reference"`
	Committed bool            `json:"committed,omitempty"` // the payer's bank has committed its reserves to the remainder
}

// Holder is the result of ledger_getHolder: the issuer's controls on one account for an
// asset.
type Holder struct {
	Asset        crypto.Address `json:"asset"`
	Account      crypto.Address `json:"account"`
	Approved     bool           `json:"approved"`     // it may receive a restricted asset
	Frozen       bool           `json:"frozen"`       // it may neither spend nor receive
	FrozenAmount ledger.Amount  `json:"frozenAmount"` // must remain in the available balance
}

// Metadata is the result of ledger_getMetadata: the location and hash of an asset's
// terms.
type Metadata struct {
	Asset crypto.Address `json:"asset"`
	URI   string         `json:"uri"`  // empty for none
	Hash  crypto.Hash    `json:"hash"` // the document's hash; zero if none
}

// Authority is the result of ledger_getAuthority: the keys that can sign for an
// account. The result is null if the account does not exist.
type Authority struct {
	Account   crypto.Address `json:"account"`
	Threshold uint64         `json:"threshold"` // the weight that must be reached
	Keys      []ledger.Key   `json:"keys"`      // ascending by address; never empty
	Holds     uint64         `json:"holds"`     // number of holds of which it is the payer or payee

	DepositAsset *crypto.Address `json:"depositAsset,omitempty"` // the deposit asset that the account issues, if any
}
