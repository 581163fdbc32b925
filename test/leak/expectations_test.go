//go:build long

package leak

import "github.com/tallystick/tallystick/rpc/apikey"

// withoutMarkers pins the policy of each entry that is not allowed, although its unrestricted answers contain no
// marker. These entries show the consortium's affairs, or counts and totals.
var withoutMarkers = map[string]apikey.Policy{
	"GET /api/v1/assets":         apikey.Filtered,
	"GET /api/v1/assets/{asset}": apikey.Filtered,
	"GET /api/v1/status":         apikey.Filtered,
	"GET /assets":                apikey.Filtered,
	"ledger_getAccountInfo":      apikey.Checked,
	"eth_getTransactionCount":    apikey.Checked,

	"GET /api/v1/assets/{asset}/events":          apikey.Denied,
	"GET /api/v1/assets/{asset}/supply":          apikey.Denied,
	"GET /api/v1/blocks":                         apikey.Denied,
	"GET /api/v1/blocks/{block}":                 apikey.Denied,
	"GET /api/v1/differences":                    apikey.Denied,
	"GET /api/v1/members/{member}/history":       apikey.Denied,
	"GET /api/v1/outages":                        apikey.Denied,
	"GET /api/v1/statistics":                     apikey.Denied,
	"GET /api/v1/totals":                         apikey.Denied,
	"GET /api/v1/validators":                     apikey.Denied,
	"GET /api/v1/validators/{validator}/outages": apikey.Denied,
	"GET /api/v1/validators/{validator}/power":   apikey.Denied,
	"GET /api/v1/validators/{validator}/uptime":  apikey.Denied,
	"GET /api/v1/validators/{validator}/votes":   apikey.Denied,
	"GET /block/{block}":                         apikey.Denied,
	"GET /blocks":                                apikey.Denied,
	"GET /members":                               apikey.Denied,
	"GET /network":                               apikey.Denied,
	"GET /validators":                            apikey.Denied,
	"GET /validators/{validator}":                apikey.Denied,
	"eth_getBlockTransactionCountByHash":         apikey.Denied,
	"eth_getBlockTransactionCountByNumber":       apikey.Denied,
	"ledger_getSponsored":                        apikey.Denied,
	"ledger_listOpenProposals":                   apikey.Denied,
	"ledger_listValidators":                      apikey.Denied,
	"ledger_peers":                               apikey.Denied,
	"net_peerCount":                              apikey.Denied,
}

// neverSucceeds lists the entries that a bound key may call, but for which the test has no valid call.
var neverSucceeds = map[string]bool{"/": true, "POST /theme": true, "ledger_unsubscribe": true, "eth_unsubscribe": true}

// showsPayments lists entries that must show the reference of one of the customer's payments.
var showsPayments = []string{
	"ledger_getReceipt", "ledger_getTransaction", "ledger_getHistory", "ledger_listDebits", "ledger_getHold", "ledger_subscribe receipts", liveStream,
	"GET /api/v1/payments", "GET /api/v1/payments.csv", "GET /api/v1/accounts/{account}/statement.xml", "GET /api/v1/holds",
	"GET /{$}", "GET /payments", "GET /transactions/{hash}", "GET /accounts/{account}/statement",
	"GET /api/v1/transactions/{hash}/legs.csv", "GET /api/v1/transactions/{hash}/status",
}

// showsOwnName lists entries that must show the customer's name from the address book.
var showsOwnName = []string{"GET /api/v1/payments.csv", "GET /api/v1/accounts/{account}/statement.xml", "GET /accounts/{account}/statement"}

// dependsOnClock lists the entries that report the node's progress, or sample the time up to the latest block.
var dependsOnClock = map[string]bool{
	"ledger_status": true, "eth_blockNumber": true, "GET /api/v1/status": true, "GET /api/v1/accounts/{account}/series": true,
}

// The fields in which two answers may differ.
var (
	// Between two batches that pay the customer the same amount.
	positionFields = []string{
		"hash", "transactionHash", "nonce", "index", "transactionIndex", "logIndex", "id", "order", "cumulativeGasUsed",
	}
	// Between a block of strangers' transactions and an empty block.
	blockFields = []string{"height", "number", "hash", "parentHash", "time", "timestamp", "appHash"}
	// Before and after a block of strangers' transactions. The cursor in "next" contains the latest height.
	progressFields = append([]string{"blockHash", "blockTime", "oldestBlock", "waitingMs", "newest", "next"}, blockFields...)
)
