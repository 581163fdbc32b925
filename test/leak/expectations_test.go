//go:build long

package leak

import "github.com/tallystick/tallystick/rpc/apikey"

// withoutMarkers lists the expected access policy of endpoints that return only network data, counts or totals. Their
// responses never contain the test's secret values, so searching for those values cannot detect a wrong policy.
var withoutMarkers = map[string]apikey.Policy{
	"GET /api/v1/status":        apikey.Filtered,
	"ledger_listDepositChoices": apikey.Checked,
	"ledger_getAccountInfo":     apikey.Checked,
	"eth_getTransactionCount":   apikey.Checked,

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

// neverSucceeds lists the endpoints that the customer may call, but for which the test has no valid request.
var neverSucceeds = map[string]bool{
	"/": true, "POST /theme": true, "ledger_unsubscribe": true, "eth_unsubscribe": true,
	"GET /api/v1/assets/{asset}/reconciliation": true, // the customer issues no asset; see checkSupplyHidden
}

// showsPayments lists the endpoints that must show the reference of one of the customer's payments.
var showsPayments = []string{
	"ledger_getReceipt", "ledger_getTransaction", "ledger_getHistory", "ledger_listDebits", "ledger_getHold", "ledger_subscribe receipts", liveStream,
	"GET /api/v1/payments", "GET /api/v1/payments.csv", "GET /api/v1/accounts/{account}/statement.xml", "GET /api/v1/holds",
	"GET /{$}", "GET /payments", "GET /transactions/{hash}", "GET /accounts/{account}/statement",
	"GET /api/v1/transactions/{hash}/legs.csv", "GET /api/v1/transactions/{hash}/status",
}

// showsOwnName lists the endpoints that must show the customer's name from the address book.
var showsOwnName = []string{"GET /api/v1/payments.csv", "GET /api/v1/accounts/{account}/statement.xml", "GET /accounts/{account}/statement"}

// dependsOnClock lists the endpoints whose responses change with the latest block's height or time.
var dependsOnClock = map[string]bool{
	"ledger_status": true, "eth_blockNumber": true, "GET /api/v1/status": true, "GET /api/v1/accounts/{account}/series": true,
}

// These lists name the JSON fields that are ignored when two responses are compared.
var (
	// positionFields may differ between two batch transfers that pay the customer the same amount.
	positionFields = []string{
		"hash", "transactionHash", "nonce", "index", "transactionIndex", "logIndex", "id", "order", "cumulativeGasUsed",
		"s", // of the placeholder signature, which is derived from the hash
	}
	// blockFields may differ between a block of other customers' transactions and an empty block.
	blockFields = []string{"height", "number", "hash", "parentHash", "time", "timestamp", "appHash"}
	// progressFields may change when a block of other customers' transactions is committed. The cursor in "next"
	// contains the latest height.
	progressFields = append([]string{"blockHash", "blockTime", "oldestBlock", "waitingMs", "newest", "next"}, blockFields...)
)
