package wire

import (
	"strconv"

	"github.com/tallystick/tallystick/crypto"
)

// Subject selects the history to return. Exactly one field must be set. A plain address
// string is shorthand for an object with the account field.
type Subject struct {
	Account   *crypto.Address `json:"account,omitempty"`   // an account, member or hold
	Asset     string          `json:"asset,omitempty"`     // address or symbol
	Reference string          `json:"reference,omitempty"` // compared after Unicode normalisation (SameReference)
}

// HistoryPage is one page of a history, newest first.
type HistoryPage struct {
	Items []HistoryItem `json:"items"`
	Next  *string       `json:"next"` // cursor of the next page; null when there is none
}

// HistoryItem is a transaction or, if receipt is null, a block's block-level events. At
// height 0, these are the genesis events.
type HistoryItem struct {
	Height    uint64       `json:"height"`
	Index     *uint32      `json:"index"`     // the transaction's index in its block; null for block-level events
	Hash      *crypto.Hash `json:"hash"`      // the transaction hash; null for block-level events
	BlockHash crypto.Hash  `json:"blockHash"` // at height 0, the hash that eth_* methods report for block 0
	BlockTime uint64       `json:"blockTime"`
	Receipt   *Receipt     `json:"receipt"` // the complete receipt; null for block-level events
	Events    []Event      `json:"events"`  // block-level events that concern the subject; [] for a transaction
}

// AppendJSON appends the item's JSON encoding to out. The output is identical to that
// of encoding/json, which a test verifies.
func (h *HistoryItem) AppendJSON(out []byte) (_ []byte, err error) {
	out = strconv.AppendUint(append(out, `{"height":`...), h.Height, 10)
	if h.Index == nil {
		out = append(out, `,"index":null`...)
	} else {
		out = strconv.AppendUint(append(out, `,"index":`...), uint64(*h.Index), 10)
	}
	if h.Hash == nil {
		out = append(out, `,"hash":null`...)
	} else {
		out = appendHash(append(out, `,"hash":`...), h.Hash)
	}
	out = appendHash(append(out, `,"blockHash":`...), &h.BlockHash)
	out = strconv.AppendUint(append(out, `,"blockTime":`...), h.BlockTime, 10)
	out = append(out, `,"receipt":`...)
	if h.Receipt == nil {
		out = append(out, "null"...)
	} else if out, err = h.Receipt.AppendJSON(out); err != nil {
		return nil, err
	}
	if out, err = appendEvents(append(out, `,"events":`...), h.Events); err != nil {
		return nil, err
	}
	return append(out, '}'), nil
}

// ledger_pending reports one of these reasons to explain why a transaction is not yet in a block, as far as the
// node can tell. PendingReasons describes them.
const (
	PendingNext       = "nextBlock"
	PendingQueued     = "queued"
	PendingPaced      = "paced"
	PendingNew        = "new"
	PendingDoubted    = "doubted"
	PendingNoBlocks   = "noBlocks"
	PendingCatchingUp = "catchingUp"
	PendingHalted     = "halted"
)

// PendingReason is a reason's name and description.
type PendingReason struct{ Name, Meaning string }

// PendingReasons lists all reasons in order of precedence.
var PendingReasons = []PendingReason{
	{PendingHalted, "the node has halted: its release does not support the next block's protocol version"},
	{PendingCatchingUp, "the node may be behind the network, and proposes no blocks until it has caught up"},
	{PendingNoBlocks, "the network has not produced a block recently: a third or more of the voting power may be unreachable"},
	{PendingDoubted, "it was invalid in a block that this node proposed, and will be rechecked after the next block"},
	{PendingNext, "it is expected in the next block"},
	{PendingPaced, "other transactions come first, and the node is keeping blocks small to protect members with little traffic"},
	{PendingNew, "it has just arrived and the mempool holds more than one block of transactions; its queue position is not known yet"},
	{PendingQueued, "the mempool holds more than one block of transactions, and others come first"},
}

// PendingFilter is the parameter of ledger_pending.
type PendingFilter struct {
	Account *crypto.Address `json:"account,omitempty"` // the sender; nil for all senders
}

// PendingPage is the result of ledger_pending, in order of arrival.
type PendingPage struct {
	Height    uint64        `json:"height"`    // height of the latest block
	BlockTime uint64        `json:"blockTime"` // time of that block
	Total     int           `json:"total"`     // number of pending transactions on the node, from all senders
	Items     []PendingItem `json:"items"`
	Next      *string       `json:"next"`              // cursor of the next page; null when there is none
	Halted    string        `json:"halted,omitempty"`  // as in ledger_status
	Partial   bool          `json:"partial,omitempty"` // total counts only one sender, and items are sorted by nonce
}

// PendingItem is a transaction in the node's mempool.
type PendingItem struct {
	Hash       crypto.Hash    `json:"hash"`
	BodyHash   crypto.Hash    `json:"bodyHash"`
	Sender     crypto.Address `json:"sender"`
	Nonce      uint64         `json:"nonce"`
	Kind       string         `json:"kind"`
	ValidUntil uint64         `json:"validUntil"` // 0: no limit
	SizeBytes  uint64         `json:"sizeBytes"`  // size of its raw bytes
	WaitingMs  uint64         `json:"waitingMs"`  // time since this node received it
	Reason     string         `json:"reason"`
	Message    string         `json:"message"` // description of the reason
}

// Peer is a node to which this node is connected.
type Peer struct {
	NodeID      string          `json:"nodeId"` // CometBFT node ID: 40 hex digits, no 0x
	Moniker     string          `json:"moniker"`
	Address     string          `json:"address"`   // remote IP address and port
	Direction   string          `json:"direction"` // "out" if this node dialled, otherwise "in"
	ConnectedMs uint64          `json:"connectedMs"`
	Height      *uint64         `json:"height"` // the latest block it is known to have; null if it has not reported one
	Member      *crypto.Address `json:"member"` // the member that registered the node; null if none, or if MemberName names several
	MemberName  string          `json:"memberName"`

	Release          *Release `json:"release,omitempty"`          // omitted if unknown
	ValidatorAddress *Bytes   `json:"validatorAddress,omitempty"` // the consensus address with which it claims to vote, if any
}

// Release is the software that a node claims to run.
type Release struct {
	Version   string   `json:"version"`
	Protocols []uint64 `json:"protocols"`          // the protocol versions that it supports
	Inferred  bool     `json:"inferred,omitempty"` // no longer set
}

// Peers is the result of ledger_peers, sorted by node ID.
type Peers struct {
	NodeID string `json:"nodeId"` // ID of the responding node
	Items  []Peer `json:"items"`
	// Missing lists the disconnected peers in p2p.peers. It is nil if unknown.
	Missing []MissingPeer `json:"missing,omitzero"`
}

// MissingPeer is a configured peer that is not connected.
type MissingPeer struct {
	NodeID     string `json:"nodeId"`
	Address    string `json:"address"`    // host:port, as in p2p.peers
	MemberName string `json:"memberName"` // empty if no member lists the node
	Reason     string `json:"reason"`     // why the latest dial failed; empty if unknown
	Rejects    bool   `json:"rejects"`    // the peer is reachable, but closes every connection at once
}
