// Package wire defines the JSON types of the native RPC: the parameters and results of
// the ledger_* methods. The server and all clients share them.
//
// Hashes, addresses and raw bytes are 0x-prefixed hex, and addresses have an EIP-55
// checksum. Amounts are decimal strings in the asset's smallest unit. Heights and times
// (Unix seconds) are JSON numbers, and no number exceeds 2^53 - 1. New fields may be added, but existing
// fields are never renamed or removed.
package wire

import (
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Bytes is raw data, 0x hex in JSON.
type Bytes []byte

// MarshalText writes 0x and lower-case hex.
func (b Bytes) MarshalText() ([]byte, error) {
	return hex.AppendEncode([]byte("0x"), b), nil
}

// UnmarshalText reads 0x and an even number of hex digits.
func (b *Bytes) UnmarshalText(text []byte) error {
	if len(text) < 2 || text[0] != '0' || text[1] != 'x' {
		return fmt.Errorf("raw bytes must be hex that begins with 0x")
	}
	out := make([]byte, hex.DecodedLen(len(text)-2))
	if _, err := hex.Decode(out, text[2:]); err != nil {
		return fmt.Errorf("raw bytes: %w", err)
	}
	*b = out
	return nil
}

// Status is the result of ledger_status. Its height is the latest that all other
// methods can serve, and blockHash, blockTime and appHash refer to that block.
type Status struct {
	ChainID          uint64         `json:"chainId"`
	NetworkID        string         `json:"networkId"`
	Height           uint64         `json:"height"`
	BlockHash        crypto.Hash    `json:"blockHash"`
	BlockTime        uint64         `json:"blockTime"`
	AppHash          crypto.Hash    `json:"appHash"`    // the state root after this block
	CatchingUp       bool           `json:"catchingUp"` // the network may have newer blocks than this node
	Version          string         `json:"version"`
	NodeID           string         `json:"nodeId"`              // CometBFT node ID: 40 hex digits, no 0x
	ValidatorAddress Bytes          `json:"validatorAddress"`    // address of the node's consensus key, 20 bytes
	SettlementAsset  crypto.Address `json:"settlementAsset"`     // the asset moved by an Ethereum transaction's value field
	Reason           string         `json:"reason,omitempty"`    // human-readable reason why it is catching up or no blocks are produced
	Protocols        []uint64       `json:"protocols,omitempty"` // the protocol versions that the node's release supports
	Halted           string         `json:"halted,omitempty"`    // why the node has halted and what to do; empty if it has not

	// Causes has the parts of Reason, with names for programs. If Reason is set and Causes is empty, the node's release
	// does not name its causes, so they are unknown.
	Causes Causes `json:"causes,omitempty"`

	// These fields give the height and time of the earliest block whose receipts the node retains. Both are 0
	// if the node has no blocks, or runs a release that does not report them.
	EarliestHeight    uint64 `json:"earliestHeight,omitempty"`
	EarliestBlockTime uint64 `json:"earliestBlockTime,omitempty"`

	// Predecessor identifies the network whose state this network continues. It is nil unless the network is a
	// successor.
	Predecessor *ledger.Predecessor `json:"predecessor,omitempty"`
}

// Signature is one signature of a native transaction.
type Signature struct {
	Scheme    uint8           `json:"scheme"`           // 0: EIP-712 typed data, 1: body hash
	Signature Bytes           `json:"signature"`        // 65 bytes r ‖ s ‖ v; v may be 0, 1, 27 or 28 when sent
	Signer    *crypto.Address `json:"signer,omitempty"` // the recovered address; omit it in requests
}

// SignedTransaction is the parameter of ledger_sendTransaction.
type SignedTransaction struct {
	Tx         ledger.Body `json:"tx"`
	Signatures []Signature `json:"signatures"`
}

// TypedData is the result of ledger_typedData.
type TypedData struct {
	TypedData ledger.TypedData `json:"typedData"` // the argument for eth_signTypedData_v4
	Digest    crypto.Hash      `json:"digest"`    // the digest to sign with scheme 0
	BodyHash  crypto.Hash      `json:"bodyHash"`  // the digest to sign with scheme 1
}

// Receipt is the result of a committed transaction. Once a node has returned a receipt,
// every later read from that node reflects the transaction's effects.
type Receipt struct {
	Hash      crypto.Hash    `json:"hash"`
	BodyHash  crypto.Hash    `json:"bodyHash"`
	Height    uint64         `json:"height"`
	Index     uint32         `json:"index"` // zero-based index in the block
	BlockHash crypto.Hash    `json:"blockHash"`
	BlockTime uint64         `json:"blockTime"`
	Sender    crypto.Address `json:"sender"`
	Nonce     uint64         `json:"nonce"`
	Kind      string         `json:"kind"`
	Code      uint32         `json:"code"`    // 0: applied
	Status    string         `json:"status"`  // "applied" or "refused"
	Message   string         `json:"message"` // the code's meaning; empty when applied
	Events    []Event        `json:"events"`
	Partial   bool           `json:"partial,omitempty"` // other accounts' events are omitted, and bodyHash can be zero
	Adopted   bool           `json:"adopted,omitempty"` // set by a client that found the payment on the node instead of signing it
}

// Event is an event in JSON: {"type": …} and the fields of its type.
type Event struct{ ledger.Event }

// MarshalJSON implements json.Marshaler.
func (e Event) MarshalJSON() ([]byte, error) { return e.appendJSON(nil) }

func quote(s string) []byte {
	b, err := json.Marshal(s)
	if err != nil {
		panic("wire: cannot marshal a string: " + err.Error())
	}
	return b
}

// Transaction is the result of ledger_getTransaction. Height, index and
// blockHash are null while it is pending.
type Transaction struct {
	Hash       crypto.Hash  `json:"hash"`
	BodyHash   crypto.Hash  `json:"bodyHash"`
	Envelope   string       `json:"envelope"` // "native", "legacy" or "dynamicFee"
	Tx         ledger.Body  `json:"tx"`
	Signatures []Signature  `json:"signatures"` // empty unless the envelope is native
	Raw        Bytes        `json:"raw"`
	Height     *uint64      `json:"height"`
	Index      *uint32      `json:"index"`
	BlockHash  *crypto.Hash `json:"blockHash"`
	Partial    bool         `json:"partial,omitempty"` // other accounts' legs are omitted; bodyHash, signatures and raw are blank, and memo can be
}

// Block is the result of ledger_getBlock.
type Block struct {
	Height       uint64        `json:"height"`
	Hash         crypto.Hash   `json:"hash"`
	ParentHash   crypto.Hash   `json:"parentHash"` // zero for the first block
	Time         uint64        `json:"time"`
	Proposer     Bytes         `json:"proposer"`    // consensus address, 20 bytes
	AppHash      crypto.Hash   `json:"appHash"`     // from the header: the state root after the previous block
	ResultsHash  crypto.Hash   `json:"resultsHash"` // from the header: the hash of the previous block's results
	SizeBytes    uint64        `json:"sizeBytes"`
	Transactions []crypto.Hash `json:"transactions"`
	Partial      bool          `json:"partial,omitempty"` // resultsHash, sizeBytes and transactions are blank
}

// Balance is the result of ledger_getBalance.
type Balance struct {
	Available ledger.Amount `json:"available"`
	Held      ledger.Amount `json:"held"`
}

// AssetBalance is one of an account's balances.
type AssetBalance struct {
	Asset     crypto.Address `json:"asset"`
	Symbol    string         `json:"symbol"`
	Available ledger.Amount  `json:"available"`
	Held      ledger.Amount  `json:"held"`
}

// Account is the result of ledger_getAccount. The result is null if the account does
// not exist.
type Account struct {
	Address   crypto.Address  `json:"address"`
	Status    string          `json:"status"` // "active", "frozen", "frozenByNetwork", "frozenByBoth" or "closed"
	NextNonce uint64          `json:"nextNonce"`
	Balances  []AssetBalance  `json:"balances"` // ascending by asset
	Member    *crypto.Address `json:"member"`   // the sponsoring member; null if none

	// CanAct reports whether the account can send transactions and pay. It is nil if that is unknown: the call named a
	// height, or the node is catching up.
	CanAct *bool `json:"canAct,omitempty"`
	// InactiveReason is set if CanAct is false: Status unless that is "active", or else MemberSuspended or MemberRemoved.
	InactiveReason string `json:"inactiveReason,omitempty"`
}

// The reasons why an account whose own status is "active" cannot act. Such an account can still receive funds.
const (
	MemberSuspended = "memberSuspended"
	MemberRemoved   = "memberRemoved"
)

// AccountInfo is the result of ledger_getAccountInfo: an Account without its balances.
type AccountInfo struct {
	Address   crypto.Address  `json:"address"`
	Status    string          `json:"status"`
	NextNonce uint64          `json:"nextNonce"`
	Member    *crypto.Address `json:"member"`

	CanAct         *bool  `json:"canAct,omitempty"`
	InactiveReason string `json:"inactiveReason,omitempty"`
}

// WithBalances returns the account with the given balances.
func (a *AccountInfo) WithBalances(balances []AssetBalance) *Account {
	return &Account{
		Address: a.Address, Status: a.Status, NextNonce: a.NextNonce, Balances: balances, Member: a.Member,
		CanAct: a.CanAct, InactiveReason: a.InactiveReason,
	}
}

// BalancePage is the result of ledger_listBalances, ascending by asset.
type BalancePage struct {
	Items []AssetBalance `json:"items"`
	Next  *string        `json:"next"` // cursor of the next page; null when there is none
}

// Asset is the result of ledger_getAsset. The result is null if the asset does not
// exist.
type Asset struct {
	Asset    crypto.Address `json:"asset"`
	Symbol   string         `json:"symbol"`
	Name     string         `json:"name"`
	Decimals uint8          `json:"decimals"`
	Issuer   crypto.Address `json:"issuer"`
	Cap      ledger.Amount  `json:"cap"` // maximum supply; "0" means 2^128 - 1
	Supply   ledger.Amount  `json:"supply"`
	Holds    uint64         `json:"holds"` // number of open holds of this asset
	Flags    uint32         `json:"flags"`
	Status   string         `json:"status"` // "active", "paused", "pausedByNetwork", "pausedByBoth", "retired" or "retiredAndPaused"
	// Partial is true if a bound key may not see Supply and Holds. They are then unknown, and not zero.
	Partial bool `json:"partial,omitempty"`
}

// ShownAsset is an Asset whose JSON omits the fields that are unknown.
type ShownAsset struct {
	Asset
	Supply *ledger.Amount `json:"supply,omitempty"`
	Holds  *uint64        `json:"holds,omitempty"`
}

// Shown returns the form in which to encode an asset that may be partial.
func (a Asset) Shown() ShownAsset {
	if a.Partial {
		return ShownAsset{Asset: a}
	}
	return ShownAsset{a, &a.Supply, &a.Holds}
}

// Page contains the pagination parameters of a list request.
type Page struct {
	Limit  int    `json:"limit,omitempty"`  // 1..1000; defaults to 100
	Cursor string `json:"cursor,omitempty"` // the previous page's Next field; empty for the first page
}

// AssetPage is the result of ledger_listAssets, ascending by asset.
type AssetPage struct {
	Items []Asset `json:"items"`
	Next  *string `json:"next"` // cursor of the next page; null when there is none
}

// Error codes of the native RPC (EIP-1474). Only CodeUnavailable is worth retrying.
const (
	CodeInvalidInput = -32000 // a parameter is well formed but its value is invalid
	CodeNotFound     = -32001 // the requested item does not exist, or no longer does
	CodeUnavailable  = -32002 // temporary: timeout, busy or catching up
	CodeRejected     = -32003 // the ledger's rules reject the transaction
)
