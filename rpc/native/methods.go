package native

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	formAddress       = jsonrpc.NewForm("an address: 0x and 40 hex digits, with an EIP-55 checksum or all in one case", jsonrpc.SchemaOf[crypto.Address]())
	FormHash          = jsonrpc.NewForm("a hash: 0x and 64 hex digits", jsonrpc.SchemaOf[crypto.Hash]())
	formRaw           = jsonrpc.NewForm("the raw bytes: 0x and an even number of hex digits", jsonrpc.SchemaOf[wire.Bytes]())
	formNonce         = jsonrpc.NewForm("a nonce: a whole number up to 2^53 - 1", jsonrpc.SchemaNamed("Nonce"))
	formTimeout       = jsonrpc.NewForm("a whole number of milliseconds", jsonrpc.SchemaNamed("TimeoutMs"))
	formHeight        = jsonrpc.NewForm(`a height (a whole number) or "latest"`, jsonrpc.SchemaNamed("StateHeight"))
	formBlock         = jsonrpc.NewForm(`a height (a whole number), a block hash (0x and 64 hex digits) or "latest"`, jsonrpc.SchemaNamed("BlockSelector"))
	formAsset         = jsonrpc.NewForm("an asset's address (0x and 40 hex digits) or its symbol (1 to 12 of A-Z and 0-9)", jsonrpc.SchemaNamed("AssetSelector"))
	formPage          = jsonrpc.NewForm("an object {limit, cursor}: limit is from 1 to 1000, and cursor is the \"next\" field of the previous page", jsonrpc.SchemaOf[wire.Page]())
	formBody          = jsonrpc.NewForm("a transaction {sender, nonce, validUntil, memo} with one operation, such as transfer:{legs:[{from,to,asset,amount,reference}]}", jsonrpc.SchemaOf[ledger.Body]())
	formSigned        = jsonrpc.NewForm("an object {tx, signatures:[{scheme, signature}]}", jsonrpc.SchemaOf[wire.SignedTransaction]())
	formProposal      = jsonrpc.NewForm("a proposal's number: a whole number from 1", jsonrpc.SchemaNamed("ProposalNumber"))
	formSubject       = jsonrpc.NewForm("an account's address, or an object with one of account (an address), asset (an address or symbol) and reference (1 to 35 bytes)", jsonrpc.SchemaNamed("HistorySubject"))
	formPendingFilter = jsonrpc.NewForm("an object {account} with the sender's address", jsonrpc.SchemaOf[wire.PendingFilter]())
	formFollow        = jsonrpc.NewForm(`"newBlocks" or "receipts"`, jsonrpc.SchemaNamed("SubscriptionKind"))
	formOptions       = jsonrpc.NewForm("an object {account, asset, member, reference, cursor:{height, index}}; all fields are optional, and newBlocks accepts only cursor", jsonrpc.SchemaOf[wire.SubscribeOptions]())
	formID            = jsonrpc.NewForm("a subscription id returned by ledger_subscribe", jsonrpc.SchemaNamed("SubscriptionID"))
	formWholeNumber   = jsonrpc.NewForm("a whole number up to 2^53 - 1", jsonrpc.SchemaNamed("Height"))
	formStateKey      = jsonrpc.NewForm("a state key: 0x and 1 to 256 bytes in hex", jsonrpc.SchemaNamed("StateKey"))

	formAllowanceID     = jsonrpc.NewForm(`an object {owner, spender, purpose, asset}: purpose is "pay", "issue" or "admit", and asset is an address that is omitted only for "admit"`, jsonrpc.SchemaOf[ledger.AllowanceID]())
	formAllowanceFilter = jsonrpc.NewForm("an object {owner, spender} with at least one of the two addresses", jsonrpc.SchemaOf[wire.AllowanceFilter]())
)

var (
	ParamHash    = jsonrpc.Required("hash", FormHash, "The transaction hash.")
	ParamRaw     = jsonrpc.Required("raw", formRaw, "The signed transaction: the native envelope, or a legacy or type 2 Ethereum transaction.")
	paramTimeout = jsonrpc.Optional("timeoutMs", formTimeout, "How long to wait. Defaults to 10000, and is capped at the node's rpc.wait_timeout.")
	paramHeight  = jsonrpc.Optional("height", formHeight, "Use the state after this block. Defaults to the latest block. A node keeps the state of at least its last 128 blocks.")
	paramPage    = jsonrpc.Optional("page", formPage, "The page to return. Defaults to the first 100 items.")
	paramFrom    = jsonrpc.Optional("from", formWholeNumber, "The `next` field of the previous part. Defaults to 0.")
)

// Methods returns the methods in documentation order.
func (a *API) Methods() []*jsonrpc.Method {
	return []*jsonrpc.Method{
		{
			Name: "ledger_status", Handle: func(ctx context.Context, _ *jsonrpc.Request) (any, error) { return a.node.Status(ctx) }, Summary: "Get the node's status and latest height.",
			Description: "All other methods can return data up to this height. earliestHeight and earliestBlockTime identify the oldest block that the node retains with its receipts; both are omitted if the node has no blocks yet. predecessor is present only on a successor network, and identifies the network and block whose state it continues.",
			Result:      jsonrpc.Returns("status", jsonrpc.SchemaOf[wire.Status]()),
			Bound:       jsonrpc.Allow,
		}, {
			Name: "ledger_typedData", Handle: jsonrpc.With1(takeBody, a.typedData), Summary: "Get the data to sign for an unsigned transaction.",
			Description: "For scheme 0, pass typedData to eth_signTypedData_v4. For scheme 1, sign bodyHash. A transaction that could never be included is rejected.",
			Params:      []jsonrpc.Param{jsonrpc.Required("tx", formBody, "The unsigned transaction.")},
			Result:      jsonrpc.Returns("typedData", jsonrpc.SchemaOf[wire.TypedData]()), Errors: []int{wire.CodeRejected},
			Bound: jsonrpc.Allow,
		}, {
			Name: "ledger_sendTransaction", Handle: a.sendTransaction, Summary: "Submit a transaction in JSON with its signatures.",
			Description: "Returns once the transaction is admitted. The signatures can be in any order. Resending the same transaction returns the same hash.",
			Params:      []jsonrpc.Param{jsonrpc.Required("signed", formSigned, "The transaction and its signatures.")},
			Result:      jsonrpc.Returns("hash", jsonrpc.SchemaOf[crypto.Hash]()), Errors: []int{wire.CodeRejected}, Scope: apikey.Submit,
			Bound: jsonrpc.Check(a.sendTransaction),
		}, {
			Name: "ledger_sendRawTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Bytes, a.submit), Summary: "Submit a signed transaction.",
			Description: "Returns once the transaction is admitted. Resending a pending or committed transaction returns the same hash, unless the node has pruned its block. An error does not prove that the transaction was not paid: use ledger_getOutcome.",
			Params:      []jsonrpc.Param{ParamRaw},
			Result:      jsonrpc.Returns("hash", jsonrpc.SchemaOf[crypto.Hash]()), Errors: []int{wire.CodeRejected}, Scope: apikey.Submit,
			Bound: jsonrpc.Check(jsonrpc.With1((*jsonrpc.Request).Bytes, a.submit)),
		}, {
			Name: "ledger_sendRawTransactionSync", Handle: jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendRawTransactionSync), Summary: "Submit a signed transaction and wait for its receipt.",
			Description: "On a timeout the error's data.hash is the transaction hash: the transaction may still be committed. At most 4 calls of a batch may wait.",
			Params:      []jsonrpc.Param{ParamRaw, paramTimeout},
			Result:      jsonrpc.Returns("receipt", jsonrpc.SchemaOf[wire.Receipt]()), Errors: []int{wire.CodeRejected}, Waits: true, Scope: apikey.Submit,
			Bound: jsonrpc.Filter(jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.boundSendSync)),
		}, {
			Name: "ledger_waitReceipt", Handle: jsonrpc.With2((*jsonrpc.Request).Hash, takeTimeout, a.waitReceipt), Summary: "Wait for the receipt of a transaction.",
			Description: "The node does not need to know the transaction yet. On a timeout the error's data.hash is the transaction hash. At most 4 calls of a batch may wait.",
			Params:      []jsonrpc.Param{ParamHash, paramTimeout},
			Result:      jsonrpc.Returns("receipt", jsonrpc.SchemaOf[wire.Receipt]()), Waits: true,
			Bound: jsonrpc.Filter(jsonrpc.With2((*jsonrpc.Request).Hash, takeTimeout, a.boundWaitReceipt)),
		}, {
			Name: "ledger_getReceipt", Handle: jsonrpc.Answer1((*jsonrpc.Request).Hash, a.node.Receipt), Summary: "Get a transaction's receipt.",
			Description: "Once a node has returned a receipt, every later read from it sees the transaction's effects. A null result does not prove that the transaction was not paid, because the node may be pruned or lagging: use ledger_getOutcome.",
			Params:      []jsonrpc.Param{ParamHash},
			Result:      jsonrpc.ReturnsOrNull("receipt", "no block that this node retains includes the transaction", jsonrpc.SchemaOf[wire.Receipt]()),
			Bound:       jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.boundReceipt)),
		}, {
			Name: "ledger_getReceiptByNonce", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeNonce, a.node.ReceiptByNonce), Summary: "Get the receipt of the transaction that spent a nonce.",
			Description: "Sender and nonce together are an idempotency key: once this method returns a receipt, the result never changes. The error notKept means that the nonce may have been spent in a pruned block, or on the network's predecessor.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("sender", formAddress, "The transaction's sender."), jsonrpc.Required("nonce", formNonce, "The transaction's nonce."),
			},
			Result: jsonrpc.ReturnsOrNull("receipt", "the sender has not spent this nonce", jsonrpc.SchemaOf[wire.Receipt]()),
			Bound:  jsonrpc.Check(jsonrpc.Answer2(takeOwnAccount, takeNonce, a.node.ReceiptByNonce)),
		}, {
			Name: "ledger_getOutcome", Handle: jsonrpc.Answer2(takeBody, (*jsonrpc.Request).Hash, a.getOutcome), Summary: "Find out whether a transaction was paid, can never be paid, or is undecided.",
			Description: "Call this after any error from a submission. The outcomes `paid` and `failed` are final, even from a pruned or lagging node. Sign the payment under a new nonce only if the outcome is `failed`. The transaction is identified by its body, regardless of who signed it.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("tx", formBody, "The transaction exactly as it was signed, without its signatures."),
				jsonrpc.Optional("bodyHash", FormHash, "The body hash that was stored when the transaction was signed, which identifies its network. If omitted, a successor network reports `failed` only for a transaction that one of its blocks refused."),
			},
			Result: jsonrpc.Returns("outcome", jsonrpc.SchemaOf[wire.Outcome]()), Errors: []int{wire.CodeRejected, wire.CodeNotFound},
			Bound: jsonrpc.Filter(jsonrpc.With2(takeBody, (*jsonrpc.Request).Hash, a.boundOutcome)),
		}, {
			Name: "ledger_getTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransaction), Summary: "Get a committed or pending transaction.",
			Description: "`height`, `index` and `blockHash` are null while the transaction is pending. For an Ethereum transaction, `tx` is the native equivalent.",
			Params:      []jsonrpc.Param{ParamHash},
			Result:      jsonrpc.ReturnsOrNull("transaction", "this node knows no transaction with this hash", jsonrpc.SchemaOf[wire.Transaction]()),
			Bound:       jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.boundTransaction)),
		}, {
			Name: "ledger_getBlock", Handle: jsonrpc.Answer1(takeBlock, a.getBlock), Summary: "Get a block by height or hash, or the latest block.",
			Params: []jsonrpc.Param{jsonrpc.Required("block", formBlock, "The height, the block hash, or \"latest\".")},
			Result: jsonrpc.ReturnsOrNull("block", "no block has this hash (an unknown height is an error)", jsonrpc.SchemaOf[wire.Block]()), Errors: []int{wire.CodeNotFound},
			Bound: jsonrpc.Filter(jsonrpc.With1(takeBlock, a.boundBlock)),
		}, {
			Name: "ledger_getAccount", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeHeight, a.getAccount), Summary: "Get an account with all its balances.",
			Params: []jsonrpc.Param{jsonrpc.Required("address", formAddress, "The account."), paramHeight},
			Result: jsonrpc.ReturnsOrNull("account", "there is no account at this address", jsonrpc.SchemaOf[wire.Account]()), Errors: []int{wire.CodeNotFound},
			Bound: jsonrpc.Check(jsonrpc.Answer2(takeOwnAccount, takeHeight, a.getAccount)),
		}, {
			Name: "ledger_getBalance", Handle: jsonrpc.Answer3((*jsonrpc.Request).Address, (*jsonrpc.Request).Address, takeHeight, a.getBalance), Summary: "Get an account's balance of one asset.",
			Description: "The balance is zero if the account or asset does not exist.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("address", formAddress, "The account."), jsonrpc.Required("asset", formAddress, "The asset's address."), paramHeight,
			},
			Result: jsonrpc.Returns("balance", jsonrpc.SchemaOf[wire.Balance]()), Errors: []int{wire.CodeNotFound},
			Bound: jsonrpc.Check(jsonrpc.Answer3(takeOwnAccount, (*jsonrpc.Request).Address, takeHeight, a.getBalance)),
		}, {
			Name: "ledger_getAsset", Handle: jsonrpc.Answer1(takeAsset, a.getAsset), Summary: "Get an asset by address or symbol.",
			Params: []jsonrpc.Param{jsonrpc.Required("asset", formAsset, "The asset's address, or its symbol.")},
			Result: jsonrpc.ReturnsOrNull("asset", "there is no such asset", jsonrpc.SchemaOf[wire.Asset]()),
			Bound:  jsonrpc.Allow,
		}, {
			Name: "ledger_listAssets", Handle: jsonrpc.Answer1(takeAddressPage, a.listAssets), Summary: "List assets, sorted by address.",
			Params: []jsonrpc.Param{paramPage},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.AssetPage]()),
			Bound:  jsonrpc.Allow,
		},

		// Account keys, holds and issuer controls.
		{
			Name: "ledger_getAuthority", Handle: reading(a, (*jsonrpc.Request).Address, readAuthority), Summary: "Get an account's signing keys and threshold.",
			Description: "By default, an account's only key is its address, and the threshold is 1.",
			Params:      []jsonrpc.Param{jsonrpc.Required("address", formAddress, "The account.")},
			Result:      jsonrpc.ReturnsOrNull("authority", "there is no account at this address", jsonrpc.SchemaOf[wire.Authority]()),
			Bound:       jsonrpc.Check(reading(a, takeOwnAccount, readAuthority)),
		}, {
			Name: "ledger_getHold", Handle: reading(a, (*jsonrpc.Request).Address, readHold), Summary: "Get an open hold and its remaining amount.",
			Params: []jsonrpc.Param{jsonrpc.Required("hold", formAddress, "The hold's ID, from its holdCreated event.")},
			Result: jsonrpc.ReturnsOrNull("hold", "there is no such hold, or it has ended", jsonrpc.SchemaOf[wire.OpenHold]()),
			Bound:  jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Address, a.boundHold)),
		}, {
			Name: "ledger_getHolder", Handle: reading(a, takeHolder, readHolder), Summary: "Get the issuer's controls on an account: approval and freezes.",
			Description: "By default, an account is neither approved nor frozen. The method also returns this default if the account or asset does not exist.",
			Params:      []jsonrpc.Param{jsonrpc.Required("asset", formAddress, "The asset's address."), jsonrpc.Required("account", formAddress, "The account.")},
			Result:      jsonrpc.Returns("holder", jsonrpc.SchemaOf[wire.Holder]()),
			Bound:       jsonrpc.Check(reading(a, takeOwnHolder, readHolder)),
		}, {
			Name: "ledger_getMetadata", Handle: reading(a, (*jsonrpc.Request).Address, readMetadata), Summary: "Get the URI and hash of an asset's terms.",
			Description: "The URI is empty and the hash is zero if no terms are set or the asset does not exist.",
			Params:      []jsonrpc.Param{jsonrpc.Required("asset", formAddress, "The asset's address.")},
			Result:      jsonrpc.Returns("metadata", jsonrpc.SchemaOf[wire.Metadata]()),
			Bound:       jsonrpc.Allow,
		},

		// Allowances.
		{
			Name: "ledger_getAllowance", Handle: jsonrpc.Answer1(takeAllowanceID, a.getAllowance), Summary: "Get an allowance with its terms and remaining amount.",
			Description: "`spent`, `remaining` and `renews` are as of the latest block's time. There are no allowances before protocol 3.",
			Params:      []jsonrpc.Param{jsonrpc.Required("allowance", formAllowanceID, "The allowance's owner, spender, purpose and asset.")},
			Result:      jsonrpc.ReturnsOrNull("allowance", "there is no such allowance, or it has ended", jsonrpc.SchemaOf[wire.Allowance]()),
			Bound:       jsonrpc.Check(jsonrpc.Answer1(takeOwnAllowanceID, a.getAllowance)),
		}, {
			Name: "ledger_listAllowances", Handle: jsonrpc.Answer2(takeAllowanceFilter, takeAllowancePage, a.listAllowances), Summary: "List the allowances that an owner has granted or a spender has received.",
			Description: "The list is sorted by spender, owner, asset and purpose. Expired allowances are omitted, so a page can have fewer than `limit` items: continue until `next` is null.",
			Params:      []jsonrpc.Param{jsonrpc.Required("filter", formAllowanceFilter, "The owner, the spender, or both."), paramPage},
			Result:      jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.AllowancePage]()),
			Bound:       jsonrpc.Check(jsonrpc.Answer2(takeOwnAllowanceFilter, takeAllowancePage, a.listAllowances)),
		},

		// Members and their votes.
		{
			Name: "ledger_listMembers", Handle: reading(a, takeAddressPage, listMembers), Summary: "List members, including removed members, sorted by address.",
			Params: []jsonrpc.Param{paramPage},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.MemberPage]()),
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getMember", Handle: reading(a, (*jsonrpc.Request).Address, readMember), Summary: "Get a member by the address of its admin account.",
			Params: []jsonrpc.Param{jsonrpc.Required("member", formAddress, "The member: the address of its admin account.")},
			Result: jsonrpc.ReturnsOrNull("member", "there is no member with this admin account", jsonrpc.SchemaOf[wire.Member]()),
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getSponsored", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeSponsoredPage, a.getSponsored), Summary: "Count the accounts that a member sponsors, and list the assets that they issue.",
			Description: "Each call reads up to `limit` of the ledger's accounts and assets, whoever sponsors them. Add up the parts until `next` is null. Each part uses the latest state, so the total can miss changes made between the calls.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("member", formAddress, "The member: the address of its admin account."),
				jsonrpc.Optional("page", formPage, "The part to return. Defaults to the first 100 records."),
			},
			Result: jsonrpc.ReturnsOrNull("sponsored", "there is no member with this admin account", jsonrpc.SchemaOf[wire.Sponsored]()),
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_listValidators", Handle: reading(a, takeNone, a.listValidators), Summary: "List the next block's validators, with their voting power and recent signatures.",
			Result: jsonrpc.Returns("validators", jsonrpc.SchemaOf[wire.Validators]()),
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_listProposals", Handle: reading(a, takeNumberPage, listProposals), Summary: "List proposals with their votes, newest first.",
			Params: []jsonrpc.Param{paramPage},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.ProposalPage]()),
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getProposal", Handle: reading(a, takeProposal, getProposal), Summary: "Get a proposal with its votes.",
			Params: []jsonrpc.Param{jsonrpc.Required("proposal", formProposal, "The proposal's number.")},
			Result: jsonrpc.ReturnsOrNull("proposal", "there is no proposal with this number", jsonrpc.SchemaOf[wire.Proposal]()),
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getParams", Handle: reading(a, takeNone, readParams), Summary: "Get the network parameters, voting thresholds and protocol version.",
			Result: jsonrpc.Returns("params", jsonrpc.SchemaOf[wire.Params]()),
			Bound:  jsonrpc.Allow,
		},

		// History, pending transactions and peers.
		{
			Name: "ledger_getHistory", Handle: jsonrpc.Answer2(takeSubject, takeHistoryPage, a.getHistory), Summary: "List the history of an account, asset or reference with full receipts, newest first.",
			Description: "An item with a `receipt` is a transaction. An item without one contains block-level events, such as expired holds; at height 0, these describe the genesis state. " +
				"An account's history includes the transactions that it sent, even refused ones, and every event that names it. Holds and members also have histories. " +
				"The history of an asset or reference is based on events, so it excludes refused transactions. " +
				"Pages are limited in size, so a page can have fewer than `limit` items, and a block's events can span several items. The cursor in `next` stays valid as new blocks arrive. " +
				"A pruned node returns the items that it retains, and then the error notKept for the following page. On a successor network, every search by reference ends in the same way, because the predecessor's transactions are missing.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("subject", formSubject, "The account, asset or reference."),
				jsonrpc.Optional("page", formPage, "The page to return. Defaults to the newest 100 items."),
			},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.HistoryPage]()), Errors: []int{wire.CodeNotFound}, Heavy: true,
			Bound: jsonrpc.Filter(jsonrpc.With2(takeSubject, takeHistoryPage, a.boundHistory)),
		},
		{
			Name: "ledger_pending", Handle: jsonrpc.With2(takePendingFilter, takeNumberPage, a.pending), Summary: "List this node's pending transactions in order of arrival, with the reason why each is pending.",
			Description: "The list and the reasons reflect this node only: other nodes can have different transactions and a different order. " +
				"A transaction that is not listed and has no receipt is either unknown to this node or can no longer be included in a block.",
			Params: []jsonrpc.Param{jsonrpc.Optional("filter", formPendingFilter, "Selects one sender. Defaults to all senders."), paramPage},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.PendingPage]()),
			Bound:  jsonrpc.Filter(jsonrpc.With2(takePendingFilter, takeNumberPage, a.boundPending)),
		}, {
			Name: "ledger_peers", Handle: a.peers, Summary: "List this node's connected peers.",
			Description: "On a network with members, only nodes that a member has registered can connect.",
			Result:      jsonrpc.Returns("peers", jsonrpc.SchemaOf[wire.Peers]()), Scope: apikey.Admin,
			Bound: jsonrpc.Deny,
		},

		// Simulation.
		{
			Name: "ledger_simulate", Handle: jsonrpc.With2(takeBody, takeHeight, a.simulate), Summary: "Simulate an unsigned transaction as if it had all required signatures.",
			Description: "Runs the transaction as if it were alone in the next block, ignoring pending transactions and scheduled items such as hold expiries. The `authorisers` field lists the accounts that must sign, starting with the sender.",
			Params:      []jsonrpc.Param{jsonrpc.Required("tx", formBody, "The unsigned transaction."), paramHeight},
			Result:      jsonrpc.Returns("simulation", jsonrpc.SchemaOf[wire.Simulation]()), Errors: []int{wire.CodeNotFound},
			Bound: jsonrpc.Check(jsonrpc.With2(takeBody, takeHeight, a.simulate)),
		},

		// Subscriptions.
		{
			Name: "ledger_subscribe", Handle: a.subscribe, Summary: "Subscribe to blocks or receipts on this WebSocket.",
			Description: "Returns the subscription's id. The node then sends ledger_subscription notifications, each with a Notice (see Subscriptions). Notifications start after the given cursor, which can be of any age. Without a cursor, they start after the latest block.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("kind", formFollow, "newBlocks for every block, or receipts for the receipts and block-level events that match the options."),
				jsonrpc.Optional("options", formOptions, "The filters and the starting cursor."),
			},
			Result: jsonrpc.Returns("subscription", jsonrpc.SchemaNamed("SubscriptionID")), Errors: []int{wire.CodeNotFound}, WebSocketOnly: true,
			Bound: jsonrpc.Filter(a.boundSubscribe),
		}, {
			Name: "ledger_unsubscribe", Handle: jsonrpc.With1(TakeID, a.unsubscribe), Summary: "End a subscription on this WebSocket.",
			Description: "Returns whether the subscription existed. No notifications for it follow this response.",
			Params:      []jsonrpc.Param{jsonrpc.Required("subscription", formID, "The subscription's id.")},
			Result:      jsonrpc.Returns("ended", jsonrpc.SchemaOf[bool]()), WebSocketOnly: true,
			Bound: jsonrpc.Allow,
		},

		// These methods return block data for indexers and auditors, and proofs for clients that trust no node.
		{
			Name: "ledger_getBlockContents", Handle: jsonrpc.Answer2(takeWholeNumber, takeWholeNumber, a.contents), Summary: "Get a block with its transactions, results and events, in parts of bounded size.",
			Description: "Returns the header, the votes for the previous block, the block-level events, and each transaction with its result. Height 0 is the genesis state. " +
				"A large block is returned in parts: pass `next` as `from` to get the following part. Both are item offsets, which count block-level events first and then transactions.",
			Params: []jsonrpc.Param{jsonrpc.Required("height", formWholeNumber, "The block's height."), paramFrom},
			Result: jsonrpc.Returns("contents", jsonrpc.SchemaOf[wire.BlockContents]()), Errors: []int{wire.CodeNotFound},
			Bound: jsonrpc.Deny,
		}, {
			Name: "ledger_getSignedBlock", Handle: jsonrpc.Answer2(takeWholeNumber, takeWholeNumber, a.signedBlock), Summary: "Get a raw block with the validators' signatures.",
			Description: "Use this to verify and replay the chain, as `tally audit --rpc` does. A large block is returned in parts, and `next` is the byte offset of the following part.",
			Params:      []jsonrpc.Param{jsonrpc.Required("height", formWholeNumber, "The block's height, from 1."), paramFrom},
			Result:      jsonrpc.Returns("block", jsonrpc.SchemaOf[wire.SignedBlock]()), Errors: []int{wire.CodeNotFound},
			Bound: jsonrpc.Deny,
		}, {
			Name: "ledger_getStateProof", Handle: jsonrpc.Answer1(takeStateKey, a.node.Prove), Summary: "Get a state value with a Merkle proof, or a proof of its absence.",
			Description: "Uses the latest state whose root is in a block header. The root for a height appears in the next block's header.",
			Params:      []jsonrpc.Param{jsonrpc.Required("key", formStateKey, "The state key in hex, as specified in docs/FORMATS.md.")},
			Result:      jsonrpc.Returns("proof", jsonrpc.SchemaOf[wire.StateProof]()),
			Bound:       jsonrpc.Deny,
		},
		{
			Name: "ledger_getReceiptProof", Handle: jsonrpc.Answer1((*jsonrpc.Request).Hash, a.receiptProof), Summary: "Get a transaction's receipt with a proof that can be verified offline.",
			Description: "The proof contains the transaction, its result, their Merkle paths to two consecutive headers, and the validators' signatures on the second header. " +
				"The hash of the result appears in the following block's header, so the method returns the error notYetProvable until that block exists. " +
				"Verify the proof with `tally receipt verify`, or as specified in docs/FORMATS.md.",
			Params: []jsonrpc.Param{ParamHash},
			Result: jsonrpc.ReturnsOrNull("proof", "no committed transaction has this hash", jsonrpc.SchemaOf[wire.ReceiptProof]()), Errors: []int{wire.CodeNotFound}, Heavy: true,
			Bound: jsonrpc.Check(jsonrpc.With1((*jsonrpc.Request).Hash, a.boundReceiptProof)),
		},
		{
			Name: "ledger_getFullReceiptProof", Handle: jsonrpc.Answer1((*jsonrpc.Request).Hash, a.fullReceiptProof), Summary: "Get a receipt proof that can be verified with only the genesis hash.",
			Description: "Adds the genesis document to the receipt proof, with the signed headers that link the genesis validators to those that signed the receipt. " +
				"The proof grows with the number of validator set changes. The errors are the same as for ledger_getReceiptProof.",
			Params: []jsonrpc.Param{ParamHash},
			Result: jsonrpc.ReturnsOrNull("proof", "no committed transaction has this hash", jsonrpc.SchemaOf[wire.FullReceiptProof]()), Errors: []int{wire.CodeNotFound}, Heavy: true,
			Bound: jsonrpc.Deny, // the genesis document lists accounts and balances
		},
	}
}
