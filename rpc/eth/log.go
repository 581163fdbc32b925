package eth

import (
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/budget"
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

// isLog reports whether an event is shown as a log.
func isLog(e *ledger.Event) bool { return e.Type.Movement().ChangesOwner() || isApproval(e) }

// isApproval reports whether an owner granted, changed or revoked an allowance to pay. As in OpenZeppelin's ERC-20,
// using an allowance emits no Approval log. Expiry, renewal and recovery emit none either: they happen outside
// transactions, and indexers fail on a log whose transaction is missing.
func isApproval(e *ledger.Event) bool {
	revoked := e.Type == ledger.EventAllowanceEnded && ledger.AllowanceEnd(e.Symbol) == ledger.AllowanceRevoked
	return (revoked || e.Type == ledger.EventAllowanceGranted) && e.AllowanceID().Purpose == ledger.PurposePay
}

// log builds the log for an event that isLog accepts, in the transaction with this hash. From is zero for an issue,
// and To is zero for a redemption. So a conversion appears as a burn, a transfer between the issuers and a mint.
func (w *Place) log(hash crypto.Hash, e *ledger.Event, logIndex uint32) *Log {
	topics, amount := topicsOf(e), dataOf(e)
	return &Log{
		Address: common.Address(e.Asset), Topics: topics[:],
		Data: amount[:], BlockNumber: hexutil.Uint64(w.Height), TransactionHash: common.Hash(hash),
		TransactionIndex: hexutil.Uint64(w.Index), BlockHash: common.Hash(w.Block),
		BlockTimestamp: hexutil.Uint64(w.Time), LogIndex: hexutil.Uint64(logIndex),
	}
}

// topicsOf returns the topics of an event's log.
func topicsOf(e *ledger.Event) [3]common.Hash {
	topic := TransferTopic
	if isApproval(e) {
		topic = ApprovalTopic
	}
	return [...]common.Hash{topic, topicOf(e.From), topicOf(e.To)}
}

// dataOf returns the data of an event's log.
func dataOf(e *ledger.Event) [32]byte {
	if isApproval(e) {
		return e.Remaining.Bytes32()
	}
	return e.Amount.Bytes32()
}

// matchesEvent reports whether the log of an event that isLog accepts matches the filter.
func (f *Filter) matchesEvent(e *ledger.Event) bool {
	topics := topicsOf(e)
	return f.Matches(&Log{Address: common.Address(e.Asset), Topics: topics[:]})
}

// logCollector numbers the logs of a block, and converts only those that match a filter.
type logCollector struct {
	filter *Filter
	logs   []*Log
	next   uint32              // the index of the next log
	memory *budget.Reservation // counts logs; may be nil
}

func (c *logCollector) addEvent(at *Place, hash crypto.Hash, e *ledger.Event) {
	if !isLog(e) {
		return
	}
	if c.filter.matchesEvent(e) {
		c.logs = append(c.logs, at.log(hash, e, c.next))
		c.memory.Add(logBytes)
	}
	c.next++
}

func (c *logCollector) addReceipt(r *wire.Receipt) {
	at := PlaceOf(r)
	for i := range r.Events {
		c.addEvent(at, r.Hash, &r.Events[i].Event)
	}
}

// topicOf left-pads an address with zeros to a 32-byte topic.
func topicOf(a crypto.Address) common.Hash { return common.BytesToHash(a[:]) }

// NewLogs returns a block's logs in order. It needs only the events, not the
// raw transactions. Block-level events (in block 0, the genesis balances) come
// first, with the block's hash in place of a transaction hash.
func NewLogs(c *feed.BlockResults) []*Log { return matchingLogs(c, &Filter{}) }

// matchingLogs returns those of NewLogs that match a filter.
func matchingLogs(block *feed.BlockResults, f *Filter) []*Log {
	c := logCollector{filter: f, logs: []*Log{}}
	own := Place{Height: block.Height, Block: block.Hash, Time: block.Time}
	for i := range block.Events {
		c.addEvent(&own, block.Hash, &block.Events[i])
	}
	for _, r := range block.Receipts {
		c.addReceipt(r)
	}
	return c.logs
}

// logsOf returns the logs of one transaction, numbered from first.
func logsOf(r *wire.Receipt, first uint32) []*Log {
	c := logCollector{filter: &Filter{}, logs: []*Log{}, next: first}
	c.addReceipt(r)
	return c.logs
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
