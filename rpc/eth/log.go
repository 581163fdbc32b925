package eth

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The first topic of every log is one of these.
var (
	TransferTopic = common.Hash(crypto.Keccak256([]byte("Transfer(address,address,uint256)")))
	ApprovalTopic = common.Hash(crypto.Keccak256([]byte("Approval(address,address,uint256)")))
)

// Log is an ERC-20 log: a movement of an asset, or an owner's change to an allowance.
type Log struct {
	Address          common.Address `json:"address"` // the asset
	Topics           []common.Hash  `json:"topics"`  // TransferTopic, from, to; or ApprovalTopic, owner, spender
	Data             hexutil.Bytes  `json:"data"`    // the amount in the asset's smallest unit, 32 bytes
	BlockNumber      hexutil.Uint64 `json:"blockNumber"`
	TransactionHash  common.Hash    `json:"transactionHash"` // the block's hash for a block-level event
	TransactionIndex hexutil.Uint64 `json:"transactionIndex"`
	BlockHash        common.Hash    `json:"blockHash"`
	BlockTimestamp   hexutil.Uint64 `json:"blockTimestamp"`
	LogIndex         hexutil.Uint64 `json:"logIndex"` // in the block
	Removed          bool           `json:"removed"`  // always false: blocks are final
}

// logPosition holds the log fields that depend on the transaction.
type logPosition struct {
	height ledger.Height
	block  crypto.Hash
	time   uint64
	hash   crypto.Hash
	index  uint32
}

// isLog reports whether an event is shown as a log.
func isLog(e *ledger.Event) bool { return e.Type.Movement().ChangesOwner() || isApproval(e) }

// isApproval reports whether an owner granted, changed or revoked an allowance to pay. As in OpenZeppelin's ERC-20,
// using an allowance emits no Approval log. Expiry, renewal and recovery emit none either: they happen outside
// transactions, and indexers fail on a log whose transaction is missing.
func isApproval(e *ledger.Event) bool {
	revoked := e.Type == ledger.EventAllowanceEnded && ledger.AllowanceEnd(e.Symbol) == ledger.AllowanceRevoked
	return (revoked || e.Type == ledger.EventAllowanceGranted) && e.AllowanceID().Purpose == ledger.PurposePay
}

// log builds the log for an event that isLog accepts. From is zero for an issue, and To is zero for a redemption.
func (w *logPosition) log(e *ledger.Event, logIndex uint32) *Log {
	topic, amount := TransferTopic, e.Amount.Bytes32()
	if isApproval(e) {
		topic, amount = ApprovalTopic, e.Remaining.Bytes32()
	}
	return &Log{
		Address: common.Address(e.Asset), Topics: []common.Hash{topic, topicOf(e.From), topicOf(e.To)},
		Data: amount[:], BlockNumber: hexutil.Uint64(w.height), TransactionHash: common.Hash(w.hash),
		TransactionIndex: hexutil.Uint64(w.index), BlockHash: common.Hash(w.block),
		BlockTimestamp: hexutil.Uint64(w.time), LogIndex: hexutil.Uint64(logIndex),
	}
}

// topicOf left-pads an address with zeros to a 32-byte topic.
func topicOf(a crypto.Address) common.Hash { return common.BytesToHash(a[:]) }

// NewLogs returns a block's logs in order. It needs only the events, not the
// raw transactions. Block-level events (in block 0, the genesis balances) come
// first, with the block's hash in place of a transaction hash.
func NewLogs(c *feed.BlockResults) []*Log {
	logs := []*Log{}
	own := logPosition{c.Height, c.Hash, uint64(c.Time), c.Hash, 0}
	for i := range c.Events {
		if e := &c.Events[i]; isLog(e) {
			logs = append(logs, own.log(e, uint32(len(logs))))
		}
	}
	for _, r := range c.Receipts {
		logs = append(logs, logsOf(r, uint32(len(logs)))...)
	}
	return logs
}

// logsOf returns the logs of one transaction, numbered from first.
func logsOf(r *wire.Receipt, first uint32) []*Log {
	logs := []*Log{}
	at := logPosition{ledger.Height(r.Height), r.BlockHash, r.BlockTime, r.Hash, r.Index}
	for i := range r.Events {
		if e := &r.Events[i].Event; isLog(e) {
			logs = append(logs, at.log(e, first+uint32(len(logs))))
		}
	}
	return logs
}

// countLogs returns the number of logs that events produce.
func countLogs(events []wire.Event) (n uint32) {
	for i := range events {
		if isLog(&events[i].Event) {
			n++
		}
	}
	return n
}

// bloomOf returns the Bloom filter of the logs' addresses and topics.
func bloomOf(logs []*Log) (b types.Bloom) {
	for _, l := range logs {
		b.Add(l.Address[:])
		for i := range l.Topics {
			b.Add(l.Topics[i][:])
		}
	}
	return b
}
