package store

import (
	"encoding/binary"

	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// RecordKind is the type of record in a row of the versions table. The values are stored in the database.
type RecordKind int

// The record kinds and their keys.
const (
	KindAccount    RecordKind = 1 // key: the account's address
	KindAsset      RecordKind = 2 // key: the asset's address
	KindHolder     RecordKind = 3 // key: asset ‖ account
	KindHold       RecordKind = 4 // key: the hold's ID
	KindMember     RecordKind = 5 // key: the member's address
	KindProposal   RecordKind = 6 // key: the number, 8 bytes
	KindParameters RecordKind = 7 // key: a zero byte
	KindAllowance  RecordKind = 8 // key: see AllowanceKey
	// KindPredecessor is a ledger.Predecessor. Only a successor has this record, at height 0.
	KindPredecessor RecordKind = 9 // key: a zero byte
	// KindChoice is stored only in the versions table.
	KindChoice RecordKind = 10 // key: see ChoiceKey
)

// SingleKey is the key of the kinds that have only one record. It must not be modified.
var SingleKey = []byte{0}

// AccountRecord is an account's state, except its balances and nonces.
type AccountRecord struct {
	Created   Position             `json:"created"`
	Status    ledger.AccountStatus `json:"status"`
	Member    crypto.Address       `json:"member,omitzero"`
	Threshold uint64               `json:"threshold,omitempty"` // 0 if only the account's own key can sign
	Keys      []ledger.Key         `json:"keys,omitempty"`
}

// AssetRecord is an asset's state.
type AssetRecord struct {
	Created  Position           `json:"created"`
	Symbol   string             `json:"symbol"`
	Name     string             `json:"name"`
	Decimals uint8              `json:"decimals"`
	Issuer   crypto.Address     `json:"issuer"`
	Cap      ledger.Amount      `json:"cap"`
	Supply   ledger.Amount      `json:"supply"`
	Flags    uint32             `json:"flags"`
	Status   ledger.AssetStatus `json:"status"`
	URI      string             `json:"uri,omitempty"`
	Hash     crypto.Hash        `json:"hash,omitzero"`
	Holds    uint64             `json:"holds,omitempty"`   // number of open holds
	Deposit  *DepositRecord     `json:"deposit,omitempty"` // nil unless the asset is a deposit asset
}

// HolderRecord holds the issuer's approval and freezes for one account.
type HolderRecord struct {
	Approved     bool          `json:"approved"`
	Frozen       bool          `json:"frozen"`
	FrozenAmount ledger.Amount `json:"frozenAmount"`
}

// HoldStatus is the state of a hold.
type HoldStatus uint8

// The hold statuses.
const (
	HoldOpen     HoldStatus = 1
	HoldCaptured HoldStatus = 2 // fully captured, at once or in parts
	HoldReleased HoldStatus = 3
	HoldExpired  HoldStatus = 4
)

var holdStatusNames = [...]string{"open", "captured", "released", "expired"}

// String returns the status's name in JSON.
func (s HoldStatus) String() string {
	if s == 0 || int(s) > len(holdStatusNames) {
		return "unknown"
	}
	return holdStatusNames[s-1]
}

// HoldRecord is a hold's state. It is retained after the hold ends.
type HoldRecord struct {
	Created   Position        `json:"created"`
	Ended     Position        `json:"ended,omitempty"`
	From      crypto.Address  `json:"from"`
	To        crypto.Address  `json:"to"`
	Arbiter   crypto.Address  `json:"arbiter,omitzero"`
	Asset     crypto.Address  `json:"asset"`
	Amount    ledger.Amount   `json:"amount"` // the original amount
	Captured  ledger.Amount   `json:"captured"`
	Left      ledger.Amount   `json:"left"`
	Expiry    ledger.UnixTime `json:"expiry"`
	Reference string          `json:"reference,omitempty"`
	Status    HoldStatus      `json:"status"`
	Committed bool            `json:"committed,omitempty"` // the hold commits reserves while it is open
}

// MemberRecord is a member's state.
type MemberRecord struct {
	Admitted  Position            `json:"admitted"`
	Name      string              `json:"name"`
	Status    ledger.MemberStatus `json:"status"`
	Roles     ledger.Roles        `json:"roles"`
	Key       ledger.ConsensusKey `json:"key,omitzero"`
	Power     uint64              `json:"power"`
	Target    uint64              `json:"target"`
	Nodes     ledger.NodeIDs      `json:"nodes"`
	RotatedAt ledger.UnixTime     `json:"rotatedAt,omitempty"`
	Open      uint64              `json:"open"`               // number of the member's proposals that have not ended
	Recovery  *RecoveryRecord     `json:"recovery,omitempty"` // nil unless a recovery is pending
}

// RecoveryRecord is a pending replacement of the keys of a member's admin account.
type RecoveryRecord struct {
	Threshold uint64          `json:"threshold"`
	Keys      []ledger.Key    `json:"keys"`
	Started   ledger.UnixTime `json:"started"`
	Effect    ledger.UnixTime `json:"effect"`
}

// ProposalRecord is a proposal's state.
type ProposalRecord struct {
	Created  Position              `json:"created"`
	Proposer crypto.Address        `json:"proposer"`
	Actions  ledger.ActionList     `json:"actions"`
	Status   ledger.ProposalStatus `json:"status"`
	Due      ledger.UnixTime       `json:"due"`
	Delay    uint64                `json:"delay"`
	Votes    []VoteRecord          `json:"votes"`
	Code     ledger.Code           `json:"code,omitempty"`
	Failed   uint64                `json:"failed,omitempty"`
}

// VoteRecord is one member's vote.
type VoteRecord struct {
	Member crypto.Address `json:"member"`
	Choice ledger.Choice  `json:"choice"`
	Cast   Position       `json:"cast"`
}

// ParametersRecord holds the settings that members change by vote. Genesis sets the initial values.
type ParametersRecord struct {
	Protocol uint64         `json:"protocol"`
	Params   ledger.Params  `json:"params"`
	Upgrade  *UpgradeRecord `json:"upgrade,omitempty"`
	// MaxNewRecords is 0 before protocol 4.
	MaxNewRecords uint64 `json:"maxNewRecords,omitempty"`
}

// UpgradeRecord is a scheduled upgrade.
type UpgradeRecord struct {
	Version uint64 `json:"version"`
	Height  uint64 `json:"height"`
	Name    string `json:"name"`
}

// Position encodes a location in the chain as height * 2^20 + order. Order 0 is for block-level events, and
// order i + 1 is for transaction i.
type Position int64

const orderBits = 20

// MaxTransactions is the number of transaction positions in a block.
const MaxTransactions = 1<<orderBits - 1

// OwnAt returns the position of the block-level events, which belong to no transaction.
func OwnAt(h ledger.Height) Position { return Position(h) << orderBits }

// TxAt returns the position of a block's transaction with zero-based index i.
func TxAt(h ledger.Height, i int) Position { return OwnAt(h) + Position(i) + 1 }

// Height returns the block height.
func (p Position) Height() ledger.Height { return ledger.Height(p >> orderBits) }

// Index returns the zero-based transaction index. ok is false for the position of block-level events.
func (p Position) Index() (i uint32, ok bool) {
	order := uint32(p & MaxTransactions)
	return order - 1, order > 0
}

// AmountBytes encodes an amount for the database, as 16 big-endian bytes.
func AmountBytes(a ledger.Amount) []byte {
	b := a.Bytes32()
	return b[16:]
}

// ParseAmountBytes is the inverse of AmountBytes. ok is false if b is not a valid encoding.
func ParseAmountBytes(b []byte) (a ledger.Amount, ok bool) {
	if len(b) != 16 {
		return a, false
	}
	return ledger.AmountFromUint256(new(uint256.Int).SetBytes(b))
}

// ProposalKey encodes a proposal number as a key in the versions table.
func ProposalKey(id uint64) []byte { return binary.BigEndian.AppendUint64(nil, id) }

// ValidatorBytes is the size of one validator in validator_sets: an address and a power.
const ValidatorBytes = 20 + 8
