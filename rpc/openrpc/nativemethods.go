package openrpc

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	paramHash    = paramDoc{"hash", schemaOf[crypto.Hash](), "The transaction hash."}
	paramRaw     = paramDoc{"raw", schemaOf[wire.Bytes](), "The signed transaction: the native envelope, or a legacy or type 2 Ethereum transaction."}
	paramTimeout = paramDoc{"timeoutMs", schemaNamed("TimeoutMs"), "How long to wait. Defaults to 10000, and is capped at the node's rpc.wait_timeout."}
	paramHeight  = paramDoc{
		"height",
		schemaNamed("StateHeight"),
		"Use the state after this block. Defaults to the latest block. A node keeps the state of at least its last 128 blocks.",
	}
	paramPage = paramDoc{"page", schemaOf[wire.Page](), "The page to return. Defaults to the first 100 items."}
	paramFrom = paramDoc{"from", schemaNamed("Height"), "The `next` field of the previous part. Defaults to 0."}
)

// nativeDocs documents the methods in rpc/native/methods.go.
var nativeDocs = map[string]methodDoc{
	"ledger_status": {
		summary: "Get the node's status and latest height.",
		description: "All other methods can return data up to this height. " +
			"If the node has a problem, reason describes it to a person, and causes lists its parts with stable names " +
			"(docs/operate/monitoring.md#causes). " +
			"earliestHeight and earliestBlockTime identify the oldest block that the node retains with its receipts; " +
			"both are omitted if the node has no blocks yet. predecessor is present only on a successor network, " +
			"and identifies the network and block whose state it continues.",
		result: returns("status", schemaOf[wire.Status]()),
	},
	"ledger_typedData": {
		summary: "Get the data to sign for an unsigned transaction.",
		description: "For scheme 0, pass typedData to eth_signTypedData_v4. For scheme 1, sign bodyHash. " +
			"A transaction that could never be included is rejected.",
		params: []paramDoc{{"tx", schemaOf[ledger.Body](), "The unsigned transaction."}},
		result: returns("typedData", schemaOf[wire.TypedData]()),
		errors: []int{wire.CodeRejected},
	},
	"ledger_sendTransaction": {
		summary:     "Submit a transaction in JSON with its signatures.",
		description: "Returns once the transaction is admitted. The signatures can be in any order. Resending the same transaction returns the same hash.",
		params:      []paramDoc{{"signed", schemaOf[wire.SignedTransaction](), "The transaction and its signatures."}},
		result:      returns("hash", schemaOf[crypto.Hash]()),
		errors:      []int{wire.CodeRejected},
	},
	"ledger_sendRawTransaction": {
		summary: "Submit a signed transaction.",
		description: "Returns once the transaction is admitted. " +
			"Resending a pending or committed transaction returns the same hash, unless the node has " +
			"pruned its block. An error does not prove that the transaction was not paid: use ledger_getOutcome.",
		params: []paramDoc{paramRaw},
		result: returns("hash", schemaOf[crypto.Hash]()),
		errors: []int{wire.CodeRejected},
	},
	"ledger_sendRawTransactionSync": {
		summary:     "Submit a signed transaction and wait for its receipt.",
		description: "On a timeout the error's data.hash is the transaction hash: the transaction may still be committed. At most 4 calls of a batch may wait.",
		params:      []paramDoc{paramRaw, paramTimeout},
		result:      returns("receipt", schemaOf[wire.Receipt]()),
		errors:      []int{wire.CodeRejected},
	},
	"ledger_waitReceipt": {
		summary: "Wait for the receipt of a transaction.",
		description: "The node does not need to know the transaction yet. " +
			"On a timeout the error's data.hash is the transaction hash. At most 4 calls of a batch may wait.",
		params: []paramDoc{paramHash, paramTimeout},
		result: returns("receipt", schemaOf[wire.Receipt]()),
	},
	"ledger_getReceipt": {
		summary: "Get a transaction's receipt.",
		description: "Once a node has returned a receipt, every later read from it sees the transaction's effects. " +
			"A null result does not prove that the transaction was not paid, because the node may be pruned " +
			"or lagging: use ledger_getOutcome.",
		params: []paramDoc{paramHash},
		result: returnsOrNull("receipt", "no block that this node retains includes the transaction", schemaOf[wire.Receipt]()),
	},
	"ledger_getReceiptByNonce": {
		summary: "Get the receipt of the transaction that spent a nonce.",
		description: "A sender can spend each nonce only once: after this method returns a receipt, " +
			"the result never changes. The error notKept means that the nonce may have been spent in a pruned block, " +
			"or on the network's predecessor.",
		params: []paramDoc{
			{"sender", schemaOf[crypto.Address](), "The transaction's sender."}, {"nonce", schemaNamed("Nonce"), "The transaction's nonce."},
		},
		result: returnsOrNull("receipt", "the sender has not spent this nonce", schemaOf[wire.Receipt]()),
	},
	"ledger_getOutcome": {
		summary: "Find out whether a transaction was paid, can never be paid, or is undecided.",
		description: "Call this after any error from a submission. The outcomes `paid` and `failed` are final, " +
			"even from a pruned or lagging node. Sign the payment under a new nonce only if the outcome is `failed`. " +
			"The transaction is identified by its body, regardless of who signed it.",
		params: []paramDoc{
			{"tx", schemaOf[ledger.Body](), "The transaction exactly as it was signed, without its signatures."},
			{
				"bodyHash",
				schemaOf[crypto.Hash](),
				"The body hash that was stored when the transaction was signed, which identifies its network. " +
					"If omitted, a successor network reports `failed` only for a transaction that one of its blocks refused.",
			},
		},
		result: returns("outcome", schemaOf[wire.Outcome]()),
		errors: []int{wire.CodeRejected, wire.CodeNotFound},
	},
	"ledger_findPayment": {
		summary: "Find a sender's applied or pending payment by its contents.",
		description: "Call this before signing under an idempotency key. " +
			"It finds only transactions whose memo ends with a key's tag: `idem:` and 32 lowercase hex digits. " +
			"It returns the earliest applied transaction that the node retains, or else the latest in its mempool. Refused transactions do not count. " +
			"A node that knows that it is behind, or is still indexing, returns the error catchingUp or halted instead of `none`. " +
			"The status `none` does not cover pruned blocks, other nodes' mempools or a predecessor network.",
		params: []paramDoc{
			{"sender", schemaOf[crypto.Address](), "The transaction's sender."},
			{
				"contentHash",
				schemaOf[crypto.Hash](),
				"The body hash of the transaction with `nonce`, `validUntil` and the `expiry` of createHold " +
					"or grantAllowance set to 0.",
			},
		},
		result: returns("payment", schemaOf[wire.FoundPayment]()),
	},
	"ledger_getTransaction": {
		summary:     "Get a committed or pending transaction.",
		description: "`height`, `index` and `blockHash` are null while the transaction is pending. For an Ethereum transaction, `tx` is the native equivalent.",
		params:      []paramDoc{paramHash},
		result:      returnsOrNull("transaction", "this node knows no transaction with this hash", schemaOf[wire.Transaction]()),
	},
	"ledger_getBlock": {
		summary: "Get a block by height or hash, or the latest block.",
		params:  []paramDoc{{"block", schemaNamed("BlockSelector"), "The height, the block hash, or \"latest\"."}},
		result:  returnsOrNull("block", "no block has this hash (an unknown height is an error)", schemaOf[wire.Block]()),
		errors:  []int{wire.CodeNotFound},
	},
	"ledger_getAccount": {
		summary: "Get an account with all its balances.",
		description: "The result has no size limit, and any issuer can add balances to it. " +
			"Prefer ledger_getAccountInfo, which has the same other fields, and ledger_listBalances.",
		params: []paramDoc{{"address", schemaOf[crypto.Address](), "The account."}, paramHeight},
		result: returnsOrNull("account", "there is no account at this address", schemaOf[wire.Account]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_getAccountInfo": {
		summary: "Get an account's status, next nonce and sponsor.",
		description: "`canAct` says whether the account can send transactions and pay. If it is false, `inactiveReason` is the status, " +
			"or `memberSuspended` or `memberRemoved` if the status is `active`. Both fields are omitted, which means unknown, " +
			"if `height` is a number, and can be omitted while the node is catching up.",
		params: []paramDoc{{"address", schemaOf[crypto.Address](), "The account."}, paramHeight},
		result: returnsOrNull("account", "there is no account at this address", schemaOf[wire.AccountInfo]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_listBalances": {
		summary: "List an account's nonzero balances, sorted by asset.",
		description: "The list is empty if the account does not exist. A page can have fewer than `limit` items, " +
			"so continue until `next` is null. Pass a height to read all pages from the same state.",
		params: []paramDoc{{"address", schemaOf[crypto.Address](), "The account."}, paramPage, paramHeight},
		result: returns("page", schemaOf[wire.BalancePage]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_getBalance": {
		summary:     "Get an account's balance of one asset.",
		description: "The balance is zero if the account or asset does not exist.",
		params: []paramDoc{
			{"address", schemaOf[crypto.Address](), "The account."}, {"asset", schemaOf[crypto.Address](), "The asset's address."}, paramHeight,
		},
		result: returns("balance", schemaOf[wire.Balance]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_getAsset": {
		summary: "Get an asset by address or symbol.",
		params:  []paramDoc{{"asset", schemaNamed("AssetSelector"), "The asset's address, or its symbol."}},
		result:  returnsOrNull("asset", "there is no such asset", schemaOf[wire.Asset]()),
	},
	"ledger_listAssets": {
		summary: "List assets, sorted by address.",
		params:  []paramDoc{paramPage},
		result:  returns("page", schemaOf[wire.AssetPage]()),
	},

	// Account keys, holds and issuer controls.
	"ledger_getAuthority": {
		summary:     "Get an account's signing keys and threshold.",
		description: "By default, an account's only key is its address, and the threshold is 1.",
		params:      []paramDoc{{"address", schemaOf[crypto.Address](), "The account."}},
		result:      returnsOrNull("authority", "there is no account at this address", schemaOf[wire.Authority]()),
	},
	"ledger_getHold": {
		summary: "Get an open hold and its remaining amount.",
		params:  []paramDoc{{"hold", schemaOf[crypto.Address](), "The hold's ID, from its holdCreated event."}},
		result:  returnsOrNull("hold", "there is no such hold, or it has ended", schemaOf[wire.OpenHold]()),
	},
	"ledger_getHolder": {
		summary:     "Get the issuer's controls on an account: approval and freezes.",
		description: "By default, an account is neither approved nor frozen. The method also returns this default if the account or asset does not exist.",
		params:      []paramDoc{{"asset", schemaOf[crypto.Address](), "The asset's address."}, {"account", schemaOf[crypto.Address](), "The account."}},
		result:      returns("holder", schemaOf[wire.Holder]()),
	},
	"ledger_getMetadata": {
		summary:     "Get the URI and hash of an asset's terms.",
		description: "The URI is empty and the hash is zero if no terms are set or the asset does not exist.",
		params:      []paramDoc{{"asset", schemaOf[crypto.Address](), "The asset's address."}},
		result:      returns("metadata", schemaOf[wire.Metadata]()),
	},

	// Deposit assets.
	"ledger_getDeposit": {
		summary: "Get a deposit asset's bank, with its supply, reserve and committed reserves.",
		description: "Monitor `position.uncommitted`: a larger payment to another bank is refused with `bankCannotSettle`. " +
			"There are no deposit assets before protocol 5.",
		params: []paramDoc{{"asset", schemaOf[crypto.Address](), "The asset's address."}},
		result: returnsOrNull("deposit", "there is no such deposit asset", schemaOf[wire.Deposit]()),
	},
	"ledger_listDepositChoices": {
		summary: "List the deposit assets that an account has chosen to receive, sorted by reserve asset.",
		params:  []paramDoc{{"account", schemaOf[crypto.Address](), "The account."}, paramPage},
		result:  returns("page", schemaOf[wire.DepositChoicePage]()),
	},

	// Allowances.
	"ledger_getAllowance": {
		summary:     "Get an allowance with its terms and remaining amount.",
		description: "`spent`, `remaining` and `renews` are as of the latest block's time. There are no allowances before protocol 3.",
		params:      []paramDoc{{"allowance", schemaOf[ledger.AllowanceID](), "The allowance's owner, spender, purpose and asset."}},
		result:      returnsOrNull("allowance", "there is no such allowance, or it has ended", schemaOf[wire.Allowance]()),
	},
	"ledger_listAllowances": {
		summary: "List the allowances that an owner has granted or a spender has received.",
		description: "The list is sorted by spender, owner, asset and purpose. " +
			"Expired allowances are omitted, so a page can have fewer than `limit` items: continue until `next` is null.",
		params: []paramDoc{{"filter", schemaOf[wire.AllowanceFilter](), "The owner, the spender, or both."}, paramPage},
		result: returns("page", schemaOf[wire.AllowancePage]()),
	},

	// Members and their votes.
	"ledger_listMembers": {
		summary: "List members, including removed members, sorted by address.",
		params:  []paramDoc{paramPage},
		result:  returns("page", schemaOf[wire.MemberPage]()),
	},
	"ledger_getMember": {
		summary: "Get a member by the address of its admin account.",
		params:  []paramDoc{{"member", schemaOf[crypto.Address](), "The member: the address of its admin account."}},
		result:  returnsOrNull("member", "there is no member with this admin account", schemaOf[wire.Member]()),
	},
	"ledger_getSponsored": {
		summary: "Count the accounts that a member sponsors, and list the assets that they issue.",
		description: "Each call reads up to `limit` of the ledger's accounts and assets, whoever sponsors them. " +
			"Add up the parts until `next` is null. " +
			"Each part uses the latest state, so the total can miss changes made between the calls.",
		params: []paramDoc{
			{"member", schemaOf[crypto.Address](), "The member: the address of its admin account."},
			{"page", schemaOf[wire.Page](), "The part to return. Defaults to the first 100 records."},
		},
		result: returnsOrNull("sponsored", "there is no member with this admin account", schemaOf[wire.Sponsored]()),
	},
	"ledger_listValidators": {
		summary: "List the next block's validators, with their voting power and recent signatures.",
		result:  returns("validators", schemaOf[wire.Validators]()),
	},
	"ledger_listProposals": {
		summary: "List proposals with their votes, newest first.",
		params:  []paramDoc{paramPage},
		result:  returns("page", schemaOf[wire.ProposalPage]()),
	},
	"ledger_listOpenProposals": {
		summary:     "List the proposals that can still be voted on or vetoed, newest first.",
		description: "The ledger allows at most 64 such proposals, so `next` is always null.",
		result:      returns("page", schemaOf[wire.ProposalPage]()),
	},
	"ledger_getProposal": {
		summary:     "Get a proposal with its votes.",
		description: "For an open or waiting proposal, `dryRun` says whether its actions would fail now. Lists of proposals omit this field.",
		params:      []paramDoc{{"proposal", schemaNamed("ProposalNumber"), "The proposal's number."}},
		result:      returnsOrNull("proposal", "there is no proposal with this number", schemaOf[wire.Proposal]()),
	},
	"ledger_getParams": {
		summary: "Get the network parameters, voting thresholds and protocol version.",
		result:  returns("params", schemaOf[wire.Params]()),
	},

	// History, pending transactions and peers.
	"ledger_getHistory": {
		summary: "List the history of an account, asset or reference with full receipts, newest first.",
		description: "An item with a `receipt` is a transaction. An item without one contains block-level events, " +
			"such as expired holds; at height 0, these describe the genesis state. " +
			"An account's history includes the transactions that it sent, even refused ones, " +
			"and every event that names it. Holds and members also have histories. " +
			"The history of an asset or reference is based on events, so it excludes refused transactions. " +
			"Pages are limited in size, so a page can have fewer than `limit` items, " +
			"and a block's events can span several items. The cursor in `next` stays valid as new blocks arrive. " +
			"A pruned node returns the items that it retains, and then the error notKept for the following page. " +
			"On a successor network, every search by reference ends in the same way, " +
			"because the predecessor's transactions are missing.",
		params: []paramDoc{
			{"subject", schemaNamed("HistorySubject"), "The account, asset or reference."},
			{"page", schemaOf[wire.Page](), "The page to return. Defaults to the newest 100 items."},
		},
		result: returns("page", schemaOf[wire.HistoryPage]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_listDebits": {
		summary: "List the transactions that transferred an asset from an account, newest first.",
		description: "The items are those of ledger_getHistory that have a `transfer` or `paidOut` event from the account, " +
			"including payments by its spenders. Captures, redemptions, clawbacks and `reservesMoved` events are not listed. " +
			"Each call examines up to `limit` transactions that the account sent or that debited it, so incoming payments cost nothing. " +
			"Unless the API key is bound, a call may examine the payees' transactions instead, and a `sieve` raises that bound to 16 times `limit`. " +
			"A page can therefore be empty; continue until `next` is null. " +
			"A pruned node returns the error notKept after its last item, unless it has a block older than `since`.",
		params: []paramDoc{
			{"address", schemaOf[crypto.Address](), "The debited account."},
			{"asset", schemaOf[crypto.Address](), "The asset's address. A deposit asset also selects the others with the same reserve asset, " +
				"so that a payer that has changed its bank still finds its payments. Defaults to any asset."},
			{"since", schemaNamed("UnixTime"), "The earliest block time, in Unix seconds. Defaults to 0."},
			paramPage,
			{"payees", schemaNamed("Payees"), "Return only the transactions in which the account transferred the asset to one of these 1 to 4096 addresses. " +
				"Defaults to any payee."},
			{"sieve", schemaNamed("Sieve"), "Return only the transactions in which such a transfer passes this filter. Defaults to any amount and reference."},
		},
		result: returns("page", schemaOf[wire.HistoryPage]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_pending": {
		summary: "List this node's pending transactions in order of arrival, with the reason why each is pending.",
		description: "The list and the reasons reflect this node only: other nodes can have different transactions and a different order. " +
			"A transaction that is not listed and has no receipt is either unknown to this node or can no longer be included in a block.",
		params: []paramDoc{{"filter", schemaOf[wire.PendingFilter](), "Selects one sender. Defaults to all senders."}, paramPage},
		result: returns("page", schemaOf[wire.PendingPage]()),
	},
	"ledger_peers": {
		summary:     "List this node's connected and missing peers.",
		description: "On a network with members, only nodes that a member has registered can connect.",
		result:      returns("peers", schemaOf[wire.Peers]()),
	},

	// Simulation.
	"ledger_simulate": {
		summary: "Simulate an unsigned transaction as if it had all required signatures.",
		description: "Runs the transaction as if it were alone in the next block, " +
			"ignoring pending transactions and scheduled items such as hold expiries. " +
			"The `authorisers` field lists the accounts that must sign, starting with the sender. " +
			"`inactivePayees` lists the payees that could not spend or return the funds, because their member is suspended or removed; " +
			"a bound API key gets only its own accounts.",
		params: []paramDoc{{"tx", schemaOf[ledger.Body](), "The unsigned transaction."}, paramHeight},
		result: returns("simulation", schemaOf[wire.Simulation]()),
		errors: []int{wire.CodeNotFound},
	},

	// Subscriptions.
	"ledger_subscribe": {
		summary: "Subscribe to blocks or receipts on this WebSocket.",
		description: "Returns the subscription's id. The node then sends ledger_subscription notifications, " +
			"each with a Notice (see Subscriptions). Notifications start after the given cursor, " +
			"which can be of any age. Without a cursor, they start after the latest block.",
		params: []paramDoc{
			{"kind", schemaNamed("SubscriptionKind"), "newBlocks for every block, or receipts for the receipts and block-level events that match the options."},
			{"options", schemaOf[wire.SubscribeOptions](), "The filters and the starting cursor."},
		},
		result: returns("subscription", schemaNamed("SubscriptionID")),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_unsubscribe": {
		summary:     "End a subscription on this WebSocket.",
		description: "Returns whether the subscription existed. No notifications for it follow this response.",
		params:      []paramDoc{{"subscription", schemaNamed("SubscriptionID"), "The subscription's id."}},
		result:      returns("ended", schemaOf[bool]()),
	},

	// These methods return block data for indexers and auditors, and proofs for clients that trust no node.
	"ledger_getBlockContents": {
		summary: "Get a block with its transactions, results and events, in parts of bounded size.",
		description: "Returns the header, the votes for the previous block, the block-level events, " +
			"and each transaction with its result. Height 0 is the genesis state. " +
			"A large block is returned in parts: pass `next` as `from` to get the following part. " +
			"Both are item offsets, which count block-level events first and then transactions.",
		params: []paramDoc{{"height", schemaNamed("Height"), "The block's height."}, paramFrom},
		result: returns("contents", schemaOf[wire.BlockContents]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_getSignedBlock": {
		summary: "Get a raw block with the validators' signatures.",
		description: "Use this to verify and replay the chain, as `tally audit --rpc` does. " +
			"A large block is returned in parts, and `next` is the byte offset of the following part.",
		params: []paramDoc{{"height", schemaNamed("Height"), "The block's height, from 1."}, paramFrom},
		result: returns("block", schemaOf[wire.SignedBlock]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_getStateProof": {
		summary:     "Get a state value with a Merkle proof, or a proof of its absence.",
		description: "Uses the latest state whose root is in a block header. The root for a height appears in the next block's header.",
		params:      []paramDoc{{"key", schemaNamed("StateKey"), "The state key in hex, as specified in docs/reference/formats.md."}},
		result:      returns("proof", schemaOf[wire.StateProof]()),
	},
	"ledger_getReceiptProof": {
		summary: "Get a transaction's receipt with a proof that can be verified offline.",
		description: "The proof contains the transaction, its result, their Merkle paths to two consecutive headers, " +
			"and the validators' signatures on the second header. " +
			"The hash of the result appears in the following block's header, so the method returns the error notYetProvable until that block exists. " +
			"Verify the proof with `tally receipt verify`, or as specified in docs/reference/formats.md.",
		params: []paramDoc{paramHash},
		result: returnsOrNull("proof", "no committed transaction has this hash", schemaOf[wire.ReceiptProof]()),
		errors: []int{wire.CodeNotFound},
	},
	"ledger_getFullReceiptProof": {
		summary: "Get a receipt proof that can be verified with only the genesis hash.",
		description: "Adds the genesis document to the receipt proof, with the signed headers " +
			"that link the genesis validators to those that signed the receipt. " +
			"The proof grows with the number of validator set changes. The errors are the same as for ledger_getReceiptProof.",
		params: []paramDoc{paramHash},
		result: returnsOrNull("proof", "no committed transaction has this hash", schemaOf[wire.FullReceiptProof]()),
		errors: []int{wire.CodeNotFound},
	},
}
