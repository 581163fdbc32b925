package wire

import (
	"cmp"

	"github.com/tallystick/tallystick/crypto"
)

// Cursor is a position in the ledger's event stream, which is identical on every node
// and ordered by height and then by index. A cursor points just after the item that it
// identifies, so a reader that resumes from the cursor of the last item it received
// sees every item exactly once.
type Cursor struct {
	Height uint64 `json:"height"`
	Index  int64  `json:"index"` // the receipt's index in the block, or one of the constants below
}

// Special values of Cursor.Index that do not identify a receipt.
const (
	IndexBlockBegin = -2        // the start of the block; its block-level events come next
	IndexOwnEvents  = -1        // the block-level events, which precede the receipts
	IndexBlockEnd   = 1<<32 - 1 // the end of the block, however many receipts it has
)

// Compare returns a negative number if c is before other, a positive number if it is
// after, and 0 if they are equal.
func (c Cursor) Compare(other Cursor) int {
	return cmp.Or(cmp.Compare(c.Height, other.Height), cmp.Compare(c.Index, other.Index))
}

// BlockEvents contains a block's block-level events, such as those of scheduled items.
// At height 0 it contains the genesis events, which a successor network sends in several notices.
type BlockEvents struct {
	Height    uint64      `json:"height"`
	BlockHash crypto.Hash `json:"blockHash"`
	BlockTime uint64      `json:"blockTime"`
	Events    []Event     `json:"events"`
}

// Notice is a notification from a subscription or webhook. It normally contains a receipt, a block or
// block-level events. A notice with an error ends the subscription. A notice with only a cursor means that
// there is nothing more to report up to that position.
type Notice struct {
	Cursor  Cursor       `json:"cursor"`
	Block   *Block       `json:"block,omitempty"`   // newBlocks subscriptions
	Own     *BlockEvents `json:"own,omitempty"`     // receipts and newBlocks subscriptions: block-level events
	Receipt *Receipt     `json:"receipt,omitempty"` // receipts subscriptions
	Error   *NoticeError `json:"error,omitempty"`
}

// NoticeError says why a subscription has ended.
type NoticeError struct {
	Code    int       `json:"code"`
	Message string    `json:"message"`
	Data    ErrorData `json:"data"`
}

// SubscribeOptions is the second parameter of ledger_subscribe. An item must match
// every filter that is set.
type SubscribeOptions struct {
	Account   *crypto.Address `json:"account,omitempty"`
	Asset     *crypto.Address `json:"asset,omitempty"`
	Member    *crypto.Address `json:"member,omitempty"`
	Reference *string         `json:"reference,omitempty"`
	Cursor    *Cursor         `json:"cursor,omitempty"` // resume after this position; defaults to the latest block
}
