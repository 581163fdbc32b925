package api

import (
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// route is an operation, and what an API key that is bound to accounts gets from it.
type route struct {
	path     string // below Prefix
	bound    apikey.Policy
	register registration
	huma.Operation
}

// routeGroup is a tag of the OpenAPI document, with its operations.
type routeGroup struct {
	name, description string
	routes            []route
}

// routes lists every operation. API.admits enforces the denials. query.Reader checks and filters, so that the API and
// the pages follow the same rules.
func (s *server) routes() []routeGroup {
	const (
		allowed  = apikey.Allowed
		checked  = apikey.Checked
		filtered = apikey.Filtered
		denied   = apikey.Denied
	)
	return []routeGroup{
		{"Network", "Status, statistics, search and live updates", []route{
			{"/status", filtered, read(s.status), huma.Operation{OperationID: "getStatus", Summary: "Get the index status",
				Description: "The `behind` field is true if the index lags enough to warn users. " +
					"If the `differences` field is above 0, the index disagrees with a proof of the node's state."}},
			{"/totals", denied, read(s.totals), huma.Operation{OperationID: "getTotals", Summary: "Get network totals"}},
			{"/statistics", denied, read(s.statistics), huma.Operation{OperationID: "getStatistics", Summary: "Get network statistics over time",
				Description: "Returns transaction and transfer counts, " +
					"block intervals and block sizes for each period that contains a block. " +
					"The result has at most 2,000 periods: the newest if the request has no start, and otherwise more are rejected."}},
			{"/differences", denied, read(s.differences), huma.Operation{
				OperationID: "listDifferences",
				Summary:     "List differences between the index and the node's proven state",
			}},
			{"/search", denied, read(s.search), huma.Operation{OperationID: "search", Summary: "Search the ledger, best match first",
				Description: "Searches by payment ID, height, hash, address, asset symbol or name, member name, " +
					"reference, memo word, amount, date, or proposal number or text. " +
					"A hash or address can be complete, a prefix or shortened (0x1a5b…5bdc), " +
					"and can be part of pasted text. To list every payment whose reference starts with a text, " +
					"use `/payments?reference=`."}},
			{"/events", filtered, describeEvents, huma.Operation{OperationID: "followEvents", Summary: "Stream live updates as server-sent events"}},
		}},
		{"Payments", "Single payments, and filtered lists with counts and sums", []route{
			{"/payments", filtered, read(s.listPayments), huma.Operation{OperationID: "listPayments", Summary: "Find payments, with their count and sums",
				Description: "Payments are the movements that change who owns an amount: transfers, captures, issues, redemptions and clawbacks. " +
					"A payment between two deposit assets is one transfer or capture with a `conversion`. The banks' `reservesMoved` is " +
					"listed only if the request names an asset, an account or that type. " +
					"All filters can be combined, and both ends of the period are inclusive. A request checks at most 5,000 candidates. " +
					"If there are more, `totals.exact` is false, `totals.sums` is null, and a page can be short without being the last."}},
			{"/payments.csv", filtered, read(s.paymentsCSV), huma.Operation{OperationID: "exportPayments", Summary: "Export payments as CSV",
				Description: "Returns all matching payments, oldest first, with amounts in whole units (RFC 4180, UTF-8). " +
					"Text that a spreadsheet would run as a formula is prefixed with an apostrophe.",
				Responses: fileResponse("The payments", "text/csv")}},
			{"/payments/{id}", filtered, read(s.payment), huma.Operation{OperationID: "getPayment", Summary: "Get a payment",
				Description: "Accepts the ID of any movement, including the placing and release of a hold."}},
		}},
		{"Blocks", "Committed blocks", []route{
			{"/blocks", denied, read(s.blocks), huma.Operation{OperationID: "listBlocks", Summary: "List blocks by height"}},
			{"/blocks/{block}", denied, read(s.block), huma.Operation{OperationID: "getBlock", Summary: "Get a block",
				Description: "Blocks never change. A block requested by hash can be cached indefinitely. " +
					"A block requested by height can be cached for an hour, " +
					"because this server may later serve another network."}},
			{"/blocks/{height}/transactions", denied, read(s.blockTransactions), huma.Operation{
				OperationID: "listBlockTransactions",
				Summary:     "List a block's transactions",
			}},
			{"/blocks/{height}/events", denied, read(s.blockEvents), huma.Operation{
				OperationID: "listBlockEvents",
				Summary:     "List block-level events",
				Description: "These events belong to no transaction: scheduled actions, expiries, " +
					"evidence and upgrades. For height 0, they describe the genesis state.",
			}},
		}},
		{"Transactions", "Transactions, receipts and proofs", []route{
			{"/transactions", filtered, read(s.transactions), huma.Operation{OperationID: "listTransactions", Summary: "List transactions in chain order",
				Description: "With several filters, a page can be short or empty without being the last. Continue until the `next` field is null."}},
			{"/transactions/{hash}", filtered, read(s.transaction), huma.Operation{OperationID: "getTransaction", Summary: "Get a transaction",
				Description: "Returns the decoded and raw transaction, its signers and its first 100 events."}},
			{"/transactions/{hash}/status", filtered, forward(s.transactionStatus), huma.Operation{OperationID: "getTransactionStatus",
				Summary: "Get a transaction's status, even if it is pending", Description: statusDoc, Errors: []int{http.StatusBadGateway}}},
			// Denied, because the receipt has the events that the key can see.
			{"/transactions/{hash}/events", denied, read(s.transactionEvents), huma.Operation{
				OperationID: "listTransactionEvents",
				Summary:     "List a transaction's events",
			}},
			{"/transactions/{hash}/legs.csv", filtered, read(s.legsCSV), huma.Operation{
				OperationID: "exportLegs",
				Summary:     "Export a transaction's legs as CSV",
				Description: "Returns the movements of an applied transaction, or the legs that a refused transfer or settlement requested.",
				Responses:   fileResponse("The legs", "text/csv"),
			}},
			{"/transactions/{hash}/receipt", filtered, read(s.receipt), huma.Operation{OperationID: "getReceipt", Summary: "Get a transaction's receipt",
				Description: "Returns the same result as the JSON-RPC method ledger_getReceipt."}},
			{"/transactions/{hash}/proof", filtered, forward(s.receiptProof), huma.Operation{OperationID: "getReceiptProof", Summary: "Get a receipt proof",
				Description: "The proof lets you verify a transaction's result without trusting this explorer or " +
					"its node. Check it with `tally receipt verify`; docs/reference/formats.md specifies the format. " +
					"The explorer fetches the proof from the node. " +
					"The endpoint returns 409 with Retry-After until the next block exists, " +
					"410 if the node has pruned the block, and 502 if the node does not respond.",
				Errors: []int{http.StatusConflict, http.StatusGone, http.StatusBadGateway}}},
			// Denied, because it contains the genesis document, which lists balances.
			{"/transactions/{hash}/full-proof", denied, forward(s.fullReceiptProof), huma.Operation{
				OperationID: "getFullReceiptProof",
				Summary:     "Get a full receipt proof",
				Description: "A full proof also links the genesis document to the signing validators, " +
					"so the genesis hash is enough to verify it: `tally receipt verify FILE --genesis-hash …`. " +
					"The errors are the same as for a receipt proof.",
				Errors: []int{http.StatusConflict, http.StatusGone, http.StatusBadGateway},
			}},
		}},
		{"Movements", "Transfers and other balance changes", []route{
			{"/movements", checked, read(s.movements), huma.Operation{OperationID: "listMovements", Summary: "List movements in chain order",
				Description: "Movements are transfers, issues, redemptions, clawbacks, holds, and transfers of reserves between banks. " +
					"With the `type` filter, a page can be short without being the last."}},
		}},
		{"Accounts", "Current and past balances, statements and keys", []route{
			{"/accounts", denied, read(s.accounts), huma.Operation{OperationID: "listAccounts", Summary: "List accounts"}},
			{"/accounts/{account}", checked, read(s.account), huma.Operation{
				OperationID: "getAccount",
				Summary:     "Get an account's keys, status and sponsoring member",
				Description: "Returns the current state, or the state at a past height or time.",
			}},
			{"/accounts/{account}/history", checked, read(s.accountHistory), huma.Operation{
				OperationID: "listAccountHistory",
				Summary:     "List changes to an account's keys, status and sponsoring member",
			}},
			{"/accounts/{account}/balances", checked, read(s.balances), huma.Operation{OperationID: "listBalances", Summary: "List an account's balances",
				Description: "Returns the current balances, or those at a past height or time."}},
			{"/accounts/{account}/transactions", checked, read(s.accountTransactions), huma.Operation{
				OperationID: "listAccountTransactions", Summary: "List transactions that an account sent or that affected it",
			}},
			{"/accounts/{account}/pending", checked, forward(s.pending), huma.Operation{OperationID: "listPendingTransactions",
				Summary: "List pending transactions that an account sent", Description: pendingDoc, Errors: []int{http.StatusBadGateway}}},
			{"/accounts/{account}/holds", checked, read(s.accountHolds), huma.Operation{
				OperationID: "listAccountHolds", Summary: "List holds with an account as payer or payee",
			}},
			{"/accounts/{account}/statement", checked, read(s.statement), huma.Operation{OperationID: "getStatement", Summary: "Get an account statement",
				Description: "Every page has the opening and closing balances and the totals of the whole period. " +
					"The `to` parameter is exclusive: that time belongs to the next period."}},
			{"/accounts/{account}/statement.csv", checked, read(s.statementCSV), huma.Operation{
				OperationID: "exportStatement",
				Summary:     "Export an account statement as CSV",
				Description: "Returns the opening balance and then all movements of the period, oldest first (RFC 4180, UTF-8). " +
					"The `to` parameter is exclusive. Text that a spreadsheet would run as a formula is prefixed with an apostrophe.",
				Responses: fileResponse("The statement", "text/csv"),
			}},
			// This operation checks every page before it responds, so it must not hold one database connection throughout.
			{"/accounts/{account}/statement.xml", checked, forward(s.statementCamt), huma.Operation{
				OperationID: "exportCamt053",
				Summary:     "Export an account statement as ISO 20022 camt.053",
				Description: "The `to` parameter is exclusive. A period that has not ended has interim balances instead of closing balances. " +
					"With `currency`, amounts are rounded to five decimals and 18 digits so that the statement adds " +
					"up, and the exact amounts are stated as text. " +
					"Without it, amounts are exact, or the response is 422.",
				Responses: fileResponse("The statement", "application/xml"),
			}},
			{"/accounts/{account}/series", checked, read(s.balanceSeries), huma.Operation{OperationID: "getBalanceSeries", Summary: "Get a balance over time"}},
		}},
		{"Assets", "Supply, holders and activity", []route{
			{"/assets", filtered, read(s.assets), huma.Operation{OperationID: "listAssets", Summary: "List assets by symbol"}},
			{"/assets/{asset}", filtered, read(s.oneAsset), huma.Operation{OperationID: "getAsset", Summary: "Get an asset"}},
			{"/assets/{asset}/events", denied, read(s.assetEvents), huma.Operation{OperationID: "listAssetEvents", Summary: "List an asset's events",
				Description: "Includes pauses, changes of issuer and metadata, holder approvals and freezes, and choices of the asset. " +
					"Movements are listed separately."}},
			{"/assets/{asset}/movements", denied, read(s.assetMovements), huma.Operation{
				OperationID: "listAssetMovements",
				Summary:     "List an asset's movements",
			}},
			{"/assets/{asset}/holders", denied, read(s.holders), huma.Operation{
				OperationID: "listHolders",
				Summary:     "List an asset's holders, now or at a record date",
				Description: "Current holders are sorted by balance, largest first. With `day`, `time` or `height`, holders are sorted by " +
					"address, and a page can be short or empty without being the last.",
			}},
			{"/assets/{asset}/holders.csv", denied, read(s.holdersCSV), huma.Operation{
				OperationID: "exportHolders",
				Summary:     "Export an asset's holders as CSV",
				Description: "Returns all holders, now or at a record date, sorted by address. Their totals add up to the supply.",
				Responses:   fileResponse("The holders", "text/csv"),
			}},
			// Denied, because its steps are other customers' issues and redemptions.
			{"/assets/{asset}/supply", denied, read(s.supply), huma.Operation{OperationID: "getSupplySeries", Summary: "Get an asset's supply over time"}},
			{"/assets/{asset}/reconciliation", checked, read(s.reconciliation), huma.Operation{
				OperationID: "getReconciliation",
				Summary:     "Reconcile a deposit asset's supply and reserve over a period",
				Description: "The period is that of a statement, so the `to` parameter is exclusive. Other assets have only their opening and closing supply. " +
					"A bound key must be bound to the issuer.",
			}},
		}},
		{"Holds", "Amounts reserved for a payee", []route{
			{"/holds", filtered, read(s.holds), huma.Operation{OperationID: "listHolds", Summary: "List holds",
				Description: "A hold reserves an amount for a payee. The list includes open and ended holds."}},
			{"/holds/{hold}", filtered, read(s.hold), huma.Operation{OperationID: "getHold", Summary: "Get a hold"}},
		}},
		{"Allowances", "Limited rights to act for another account", []route{
			{"/allowances", filtered, read(s.listAllowances), huma.Operation{
				OperationID: "listAllowances",
				Summary:     "List allowances by owner or spender",
				Description: allowancesDoc,
			}},
		}},
		{"Members", "The organisations that run the network", []route{
			{"/members", denied, read(s.members), huma.Operation{OperationID: "listMembers", Summary: "List all current and former members by name"}},
			{"/members/{member}", denied, read(s.member), huma.Operation{OperationID: "getMember", Summary: "Get a member"}},
			{"/members/{member}/history", denied, read(s.memberHistory), huma.Operation{OperationID: "listMemberHistory", Summary: "List changes to a member"}},
		}},
		{"Validators", "Voting power and uptime", []route{
			{"/validators", denied, read(s.validators), huma.Operation{
				OperationID: "listValidators",
				Summary:     "List validators with their power, uptime and missed blocks",
				Description: "The block counts cover the last 1,000 blocks. " +
					"A healthy validator can miss many blocks because its vote arrived slightly late, " +
					"which does not reduce its uptime. " + uptimeDoc,
			}},
			{"/validators/{validator}/uptime", denied, read(s.uptime), huma.Operation{
				OperationID: "getValidatorUptime",
				Summary:     "Get the uptime of a current or former validator",
				Description: uptimeDoc,
			}},
			{"/validators/{validator}/outages", denied, read(s.validatorOutages), huma.Operation{
				OperationID: "listValidatorOutages",
				Summary:     "List a validator's outages, newest first",
				Description: "Includes the outages of the member's other consensus keys, " +
					"and the halts while one of its keys was in the validator set. " + outageDoc,
			}},
			{"/outages", denied, read(s.outages), huma.Operation{
				OperationID: "listOutages",
				Summary:     "List the outages of all validators and the network's halts, newest first",
				Description: outageDoc,
			}},
			{"/validators/{validator}/votes", denied, read(s.votes), huma.Operation{
				OperationID: "getValidatorVotes",
				Summary:     "Get a validator's votes on recent blocks",
			}},
			{"/validators/{validator}/power", denied, read(s.power), huma.Operation{
				OperationID: "listValidatorPower",
				Summary:     "List changes to a validator's power",
			}},
		}},
		{"Proposals", "Governance proposals, votes and parameters", []route{
			{"/proposals", denied, read(s.proposals), huma.Operation{OperationID: "listProposals", Summary: "List proposals and their votes, newest first"}},
			{"/proposals/{proposal}", denied, read(s.proposal), huma.Operation{OperationID: "getProposal", Summary: "Get a proposal and its votes"}},
			{"/parameters", allowed, read(s.parameters), huma.Operation{
				OperationID: "getParameters",
				Summary:     "Get the parameters that members can change by vote",
				Description: "Returns the current values, or those at a past height or time.",
			}},
		}},
	}
}
