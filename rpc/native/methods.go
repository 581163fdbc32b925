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
	formAddress       = jsonrpc.NewForm("an address: 0x and 40 hex digits, in EIP-55 or all in one case", jsonrpc.SchemaOf[crypto.Address]())
	FormHash          = jsonrpc.NewForm("a hash: 0x and 64 hex digits", jsonrpc.SchemaOf[crypto.Hash]())
	formRaw           = jsonrpc.NewForm("the raw bytes: 0x and an even number of hex digits", jsonrpc.SchemaOf[wire.Bytes]())
	formNonce         = jsonrpc.NewForm("a nonce: a whole number up to 2^53 - 1", jsonrpc.SchemaNamed("Nonce"))
	formTimeout       = jsonrpc.NewForm("a whole number of milliseconds", jsonrpc.SchemaNamed("TimeoutMs"))
	formHeight        = jsonrpc.NewForm(`a height (a whole number) or "latest"`, jsonrpc.SchemaNamed("StateHeight"))
	formBlock         = jsonrpc.NewForm(`a height (a whole number), a block hash (0x and 64 hex digits) or "latest"`, jsonrpc.SchemaNamed("BlockSelector"))
	formAsset         = jsonrpc.NewForm("an asset's address (0x and 40 hex digits) or its symbol (1 to 12 of A-Z and 0-9)", jsonrpc.SchemaNamed("AssetSelector"))
	formPage          = jsonrpc.NewForm("an object {limit, cursor}: limit from 1 to 1000, cursor the next of the page before", jsonrpc.SchemaOf[wire.Page]())
	formBody          = jsonrpc.NewForm("a transaction {sender, nonce, validUntil, memo} with one operation, such as transfer:{legs:[{from,to,asset,amount,reference}]}", jsonrpc.SchemaOf[ledger.Body]())
	formSigned        = jsonrpc.NewForm("an object {tx, signatures:[{scheme, signature}]}", jsonrpc.SchemaOf[wire.SignedTransaction]())
	formProposal      = jsonrpc.NewForm("a proposal's number: a whole number from 1", jsonrpc.SchemaNamed("ProposalNumber"))
	formSubject       = jsonrpc.NewForm("an account's address, or an object with one of account (an address), asset (an address or symbol) and reference (1 to 35 bytes)", jsonrpc.SchemaNamed("HistorySubject"))
	formPendingFilter = jsonrpc.NewForm("an object {account}: the address of the sender", jsonrpc.SchemaOf[wire.PendingFilter]())
	formFollow        = jsonrpc.NewForm(`"newBlocks" or "receipts"`, jsonrpc.SchemaNamed("SubscriptionKind"))
	formOptions       = jsonrpc.NewForm("an object {account, asset, member, reference, cursor:{height, index}}, of which each may be left out; newBlocks takes the cursor alone", jsonrpc.SchemaOf[wire.SubscribeOptions]())
	formID            = jsonrpc.NewForm("the id of a subscription, as it was returned", jsonrpc.SchemaNamed("SubscriptionID"))
	formWholeNumber   = jsonrpc.NewForm("a whole number up to 2^53 - 1", jsonrpc.SchemaNamed("Height"))
	formStateKey      = jsonrpc.NewForm("a key of the state: 0x and 1 to 256 bytes in hex", jsonrpc.SchemaNamed("StateKey"))
)

var (
	ParamHash      = jsonrpc.Required("hash", FormHash, "The transaction hash.")
	ParamRaw       = jsonrpc.Required("raw", formRaw, "The signed transaction: the native envelope, or a legacy or type 2 Ethereum transaction.")
	paramTimeout   = jsonrpc.Optional("timeoutMs", formTimeout, "How long to wait; 10000 where it is left out. More than the node's longest wait means that.")
	paramHeight    = jsonrpc.Optional("height", formHeight, "The state after this block; the newest where it is left out. A node keeps the state of at least its last 128 blocks.")
	paramPage      = jsonrpc.Optional("page", formPage, "Which part of the list; the first 100 where it is left out.")
	paramSimulated = jsonrpc.Optional("height", formHeight, "On the state after this block; the newest where it is left out. A node keeps the state of at least its last 128 blocks.")
)

// Methods returns the methods in documentation order.
func (a *API) Methods() []*jsonrpc.Method {
	return []*jsonrpc.Method{
		{
			Name: "ledger_status", Handle: func(ctx context.Context, _ *jsonrpc.Request) (any, error) { return a.node.Status(ctx) }, Summary: "The node and its newest height.",
			Description: "Every other method answers for this height. The node retains blocks and receipts from earliestHeight, whose time is earliestBlockTime; both are omitted while it has no block.",
			Result:      jsonrpc.Returns("status", jsonrpc.SchemaOf[wire.Status]()),
		}, {
			Name: "ledger_typedData", Handle: jsonrpc.With1(takeBody, a.typedData), Summary: "What to sign for an unsigned transaction.",
			Description: "typedData is what eth_signTypedData_v4 takes (scheme 0); bodyHash is what scheme 1 signs. A transaction that could never be included is refused.",
			Params:      []jsonrpc.Param{jsonrpc.Required("tx", formBody, "The unsigned transaction.")},
			Result:      jsonrpc.Returns("typedData", jsonrpc.SchemaOf[wire.TypedData]()), Errors: []int{wire.CodeRejected},
		}, {
			Name: "ledger_sendTransaction", Handle: a.sendTransaction, Summary: "Submit a transaction in JSON with its signatures.",
			Description: "Returns once the transaction is admitted. The signatures may stand in any order. The same transaction again returns the same hash.",
			Params:      []jsonrpc.Param{jsonrpc.Required("signed", formSigned, "The transaction and its signatures.")},
			Result:      jsonrpc.Returns("hash", jsonrpc.SchemaOf[crypto.Hash]()), Errors: []int{wire.CodeRejected}, Scope: apikey.Submit,
		}, {
			Name: "ledger_sendRawTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Bytes, a.submit), Summary: "Submit a signed transaction.",
			Description: "Returns once the transaction is admitted. Resending pending or committed bytes returns the same hash while the node retains their block. An error does not prove that the transaction was not paid: use ledger_getOutcome.",
			Params:      []jsonrpc.Param{ParamRaw},
			Result:      jsonrpc.Returns("hash", jsonrpc.SchemaOf[crypto.Hash]()), Errors: []int{wire.CodeRejected}, Scope: apikey.Submit,
		}, {
			Name: "ledger_sendRawTransactionSync", Handle: jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendRawTransactionSync), Summary: "Submit a signed transaction and wait for its receipt.",
			Description: "On a timeout the error's data.hash is the transaction hash: the transaction may still be committed. At most 4 calls of a batch may wait.",
			Params:      []jsonrpc.Param{ParamRaw, paramTimeout},
			Result:      jsonrpc.Returns("receipt", jsonrpc.SchemaOf[wire.Receipt]()), Errors: []int{wire.CodeRejected}, Waits: true, Scope: apikey.Submit,
		}, {
			Name: "ledger_waitReceipt", Handle: jsonrpc.With2((*jsonrpc.Request).Hash, takeTimeout, a.waitReceipt), Summary: "Wait for the receipt of a transaction.",
			Description: "Also for a transaction that the node does not know yet. On a timeout the error's data.hash is the transaction hash. At most 4 calls of a batch may wait.",
			Params:      []jsonrpc.Param{ParamHash, paramTimeout},
			Result:      jsonrpc.Returns("receipt", jsonrpc.SchemaOf[wire.Receipt]()), Waits: true,
		}, {
			Name: "ledger_getReceipt", Handle: jsonrpc.Answer1((*jsonrpc.Request).Hash, a.node.Receipt), Summary: "What became of a transaction.",
			Description: "Once a node has returned a receipt, every later read from it sees the transaction's effects. A null result does not prove that the transaction was not paid, because the node may be pruned or lagging: use ledger_getOutcome.",
			Params:      []jsonrpc.Param{ParamHash},
			Result:      jsonrpc.ReturnsOrNull("receipt", "no block that this node retains includes the transaction", jsonrpc.SchemaOf[wire.Receipt]()),
		}, {
			Name: "ledger_getReceiptByNonce", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeNonce, a.node.ReceiptByNonce), Summary: "What became of the transaction that spent a nonce.",
			Description: "Sender and nonce together are an idempotency key: the answer never changes once it is not null.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("sender", formAddress, "The transaction's sender."), jsonrpc.Required("nonce", formNonce, "The transaction's nonce."),
			},
			Result: jsonrpc.ReturnsOrNull("receipt", "the sender has not spent this nonce", jsonrpc.SchemaOf[wire.Receipt]()),
		}, {
			Name: "ledger_getOutcome", Handle: jsonrpc.Answer1(takeBody, a.getOutcome), Summary: "Whether a transaction was paid, can never be paid, or is undecided.",
			Description: "Call this after any error from a submission. The outcomes paid and failed are final, also on a pruned or lagging node. Sign the payment under a new nonce only after failed. The transaction is identified by its body, whoever signed it.",
			Params:      []jsonrpc.Param{jsonrpc.Required("tx", formBody, "The transaction exactly as it was signed, without its signatures.")},
			Result:      jsonrpc.Returns("outcome", jsonrpc.SchemaOf[wire.Outcome]()), Errors: []int{wire.CodeRejected, wire.CodeNotFound},
		}, {
			Name: "ledger_getTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransaction), Summary: "A transaction, committed or pending.",
			Description: "height, index and blockHash are null while it is pending. Of an Ethereum transaction, tx is the native equivalent.",
			Params:      []jsonrpc.Param{ParamHash},
			Result:      jsonrpc.ReturnsOrNull("transaction", "this node knows no transaction with this hash", jsonrpc.SchemaOf[wire.Transaction]()),
		}, {
			Name: "ledger_getBlock", Handle: jsonrpc.Answer1(takeBlock, a.getBlock), Summary: "A block by height or hash, or the newest.",
			Params: []jsonrpc.Param{jsonrpc.Required("block", formBlock, "The height, the block hash, or \"latest\".")},
			Result: jsonrpc.ReturnsOrNull("block", "no block has this hash (an unknown height is an error)", jsonrpc.SchemaOf[wire.Block]()), Errors: []int{wire.CodeNotFound},
		}, {
			Name: "ledger_getAccount", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeHeight, a.getAccount), Summary: "An account with all its balances.",
			Params: []jsonrpc.Param{jsonrpc.Required("address", formAddress, "The account."), paramHeight},
			Result: jsonrpc.ReturnsOrNull("account", "there is no account at this address", jsonrpc.SchemaOf[wire.Account]()), Errors: []int{wire.CodeNotFound},
		}, {
			Name: "ledger_getBalance", Handle: jsonrpc.Answer3((*jsonrpc.Request).Address, (*jsonrpc.Request).Address, takeHeight, a.getBalance), Summary: "An account's balance of one asset.",
			Description: "Zero for an account or asset that does not exist.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("address", formAddress, "The account."), jsonrpc.Required("asset", formAddress, "The asset's address."), paramHeight,
			},
			Result: jsonrpc.Returns("balance", jsonrpc.SchemaOf[wire.Balance]()), Errors: []int{wire.CodeNotFound},
		}, {
			Name: "ledger_getAsset", Handle: jsonrpc.Answer1(takeAsset, a.getAsset), Summary: "An asset by address or symbol.",
			Params: []jsonrpc.Param{jsonrpc.Required("asset", formAsset, "The asset's address, or its symbol.")},
			Result: jsonrpc.ReturnsOrNull("asset", "there is no such asset", jsonrpc.SchemaOf[wire.Asset]()),
		}, {
			Name: "ledger_listAssets", Handle: jsonrpc.Answer1(takeAddressPage, a.listAssets), Summary: "All assets, page by page, ascending by address.",
			Params: []jsonrpc.Param{paramPage},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.AssetPage]()),
		},

		// Account keys, holds and issuer controls.
		{
			Name: "ledger_getAuthority", Handle: reading(a, (*jsonrpc.Request).Address, readAuthority), Summary: "Whose signatures an account's transactions need.",
			Description: "An account with no keys of its own has its address as the only one, with the threshold 1.",
			Params:      []jsonrpc.Param{jsonrpc.Required("address", formAddress, "The account.")},
			Result:      jsonrpc.ReturnsOrNull("authority", "there is no account at this address", jsonrpc.SchemaOf[wire.Authority]()),
		}, {
			Name: "ledger_getHold", Handle: reading(a, (*jsonrpc.Request).Address, readHold), Summary: "A hold and what is left of it.",
			Params: []jsonrpc.Param{jsonrpc.Required("hold", formAddress, "The hold's ID, which its holdCreated event tells.")},
			Result: jsonrpc.ReturnsOrNull("hold", "there is no such hold, or it has ended", jsonrpc.SchemaOf[wire.OpenHold]()),
		}, {
			Name: "ledger_getHolder", Handle: reading(a, takeHolder, readHolder), Summary: "What an asset's issuer has said about an account.",
			Description: "Not approved and not frozen where nothing was said, whether account and asset exist or not.",
			Params:      []jsonrpc.Param{jsonrpc.Required("asset", formAddress, "The asset's address."), jsonrpc.Required("account", formAddress, "The account.")},
			Result:      jsonrpc.Returns("holder", jsonrpc.SchemaOf[wire.Holder]()),
		}, {
			Name: "ledger_getMetadata", Handle: reading(a, (*jsonrpc.Request).Address, readMetadata), Summary: "Where an asset's terms stand, and their hash.",
			Description: "Empty and zero where there are none, whether the asset exists or not.",
			Params:      []jsonrpc.Param{jsonrpc.Required("asset", formAddress, "The asset's address.")},
			Result:      jsonrpc.Returns("metadata", jsonrpc.SchemaOf[wire.Metadata]()),
		},

		// Members and their votes.
		{
			Name: "ledger_listMembers", Handle: reading(a, takeAddressPage, listMembers), Summary: "All members, page by page, ascending by address, removed ones included.",
			Params: []jsonrpc.Param{paramPage},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.MemberPage]()),
		}, {
			Name: "ledger_getMember", Handle: reading(a, (*jsonrpc.Request).Address, readMember), Summary: "A member by the address of its admin account.",
			Params: []jsonrpc.Param{jsonrpc.Required("member", formAddress, "The member: the address of its admin account.")},
			Result: jsonrpc.ReturnsOrNull("member", "there is no member with this admin account", jsonrpc.SchemaOf[wire.Member]()),
		}, {
			Name: "ledger_listValidators", Handle: reading(a, takeNone, a.listValidators), Summary: "Who votes on the next block, with power and recent signatures.",
			Result: jsonrpc.Returns("validators", jsonrpc.SchemaOf[wire.Validators]()),
		}, {
			Name: "ledger_listProposals", Handle: reading(a, takeNumberPage, listProposals), Summary: "All proposals, page by page, the newest first, with how members stand on them.",
			Params: []jsonrpc.Param{paramPage},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.ProposalPage]()),
		}, {
			Name: "ledger_getProposal", Handle: reading(a, takeProposal, getProposal), Summary: "A proposal, with how members stand on it.",
			Params: []jsonrpc.Param{jsonrpc.Required("proposal", formProposal, "The proposal's number.")},
			Result: jsonrpc.ReturnsOrNull("proposal", "there is no proposal with this number", jsonrpc.SchemaOf[wire.Proposal]()),
		}, {
			Name: "ledger_getParams", Handle: reading(a, takeNone, readParams), Summary: "What members can change by vote: parameters, thresholds and the version of the rules.",
			Result: jsonrpc.Returns("params", jsonrpc.SchemaOf[wire.Params]()),
		},

		// History, pending transactions and peers.
		{
			Name: "ledger_getHistory", Handle: jsonrpc.Answer2(takeSubject, takeHistoryPage, a.getHistory), Summary: "Everything that concerns an account, an asset or a reference, page by page, the newest first, with whole receipts.",
			Description: "An item is a transaction with its receipt, or, where receipt is null, what a block did by itself before its transactions: holds that fell due, and at height 0 what the network began with. " +
				"An account's history has what it sent, refused transactions included, and every event that names it; the address of a hold or of a member has one too. " +
				"The histories of an asset and of a reference have the events about them, and so no refused transactions. " +
				"A page may have fewer items than limit, so that an answer stays short, and a block's own events may come in several items; next says where it goes on, and stays valid while new blocks come. " +
				"A node that does not have the first blocks shows what it has, and answers the page after that with the error notKept.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("subject", formSubject, "Whose history."),
				jsonrpc.Optional("page", formPage, "Which part of it; the newest 100 items where it is left out."),
			},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.HistoryPage]()), Errors: []int{wire.CodeNotFound}, Heavy: true,
		},
		{
			Name: "ledger_pending", Handle: jsonrpc.With2(takePendingFilter, takeNumberPage, a.pending), Summary: "What waits on this node for a block, page by page, in the order in which it came, with the reason why it waits.",
			Description: "Another node may have other transactions waiting, and give them their turns in another order: reasons are what this node knows. " +
				"A transaction that is not listed here and has no receipt is not known to this node, or can stand in no block any more.",
			Params: []jsonrpc.Param{
				jsonrpc.Optional("filter", formPendingFilter, "Whose transactions; everybody's where it is left out."),
				jsonrpc.Optional("page", formPage, "Which part of the list; the first 100 where it is left out."),
			},
			Result: jsonrpc.Returns("page", jsonrpc.SchemaOf[wire.PendingPage]()),
		}, {
			Name: "ledger_peers", Handle: a.peers, Summary: "The nodes that this one is connected with now.",
			Description: "Of a network with members only nodes that members list may be connected.",
			Result:      jsonrpc.Returns("peers", jsonrpc.SchemaOf[wire.Peers]()), Scope: apikey.Admin,
		},

		// Simulation.
		{
			Name: "ledger_simulate", Handle: jsonrpc.Answer2(takeBody, takeHeight, a.simulate), Summary: "What an unsigned transaction would do, if those who must had signed it.",
			Description: "Judged by the ledger's own rules, as if it were alone in the next block. What falls due before it, and what is pending, are left out. authorisers are the accounts that must sign, the sender first.",
			Params:      []jsonrpc.Param{jsonrpc.Required("tx", formBody, "The unsigned transaction."), paramSimulated},
			Result:      jsonrpc.Returns("simulation", jsonrpc.SchemaOf[wire.Simulation]()), Errors: []int{wire.CodeNotFound},
		},

		// Subscriptions.
		{
			Name: "ledger_subscribe", Handle: a.subscribe, Summary: "Follow the ledger over this WebSocket.",
			Description: "Returns the subscription's id. Notifications ledger_subscription follow, each with a Notice: see Subscriptions. Without a cursor they begin after the newest block; from one, with what stands behind it, however far back.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("kind", formFollow, "What to follow: every block, or the receipts and blocks' own events that the options choose."),
				jsonrpc.Optional("options", formOptions, "What to choose, and where to begin."),
			},
			Result: jsonrpc.Returns("subscription", jsonrpc.SchemaNamed("SubscriptionID")), Errors: []int{wire.CodeNotFound}, WebSocketOnly: true,
		}, {
			Name: "ledger_unsubscribe", Handle: jsonrpc.With1(takeID, a.unsubscribe), Summary: "End a subscription of this WebSocket.",
			Description: "Returns whether there was one. After the answer no notification of it comes.",
			Params:      []jsonrpc.Param{jsonrpc.Required("subscription", formID, "The id.")},
			Result:      jsonrpc.Returns("ended", jsonrpc.SchemaOf[bool]()), WebSocketOnly: true,
		},

		// Block data for indexers and auditors, and proofs for clients that trust
		// no node.
		{
			Name: "ledger_getBlockContents", Handle: jsonrpc.Answer2(takeWholeNumber, takeWholeNumber, a.contents), Summary: "A block with all that it did, in parts of a bounded size.",
			Description: "Header, the votes on the block before, the block's own events, and each transaction with its result. Height 0 is what the network began with. " +
				"A part ends before it gets long; next says where the next part begins: first the block's own events are counted, then its transactions.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("height", formWholeNumber, "The block's height."),
				jsonrpc.Optional("from", formWholeNumber, "The next of the part before; 0 where it is left out."),
			},
			Result: jsonrpc.Returns("contents", jsonrpc.SchemaOf[wire.BlockContents]()), Errors: []int{wire.CodeNotFound},
		}, {
			Name: "ledger_getSignedBlock", Handle: jsonrpc.Answer2(takeWholeNumber, takeWholeNumber, a.signedBlock), Summary: "A block as the validators signed it, with their signatures.",
			Description: "For who checks and runs the chain again, as `tally audit --rpc` does. The bytes of a long block come in parts: next says where the next part begins.",
			Params: []jsonrpc.Param{
				jsonrpc.Required("height", formWholeNumber, "The block's height, from 1."),
				jsonrpc.Optional("from", formWholeNumber, "The next of the part before; 0 where it is left out."),
			},
			Result: jsonrpc.Returns("block", jsonrpc.SchemaOf[wire.SignedBlock]()), Errors: []int{wire.CodeNotFound},
		}, {
			Name: "ledger_getStateProof", Handle: jsonrpc.Answer1(takeStateKey, a.node.Prove), Summary: "A value of the committed state, or its absence, with a proof.",
			Description: "The state is the newest of which the root stands in a header already: that of the block after.",
			Params:      []jsonrpc.Param{jsonrpc.Required("key", formStateKey, "The key of the state, as the formats list them, in hex.")},
			Result:      jsonrpc.Returns("proof", jsonrpc.SchemaOf[wire.StateProof]()),
		},
		{
			Name: "ledger_getReceiptProof", Handle: jsonrpc.Answer1((*jsonrpc.Request).Hash, a.receiptProof), Summary: "What became of a transaction, with a proof for who trusts no node.",
			Description: "Beside the transaction and its outcome: the paths to the headers that commit to them, and the signatures of the validators under the second. " +
				"The outcome stands in the header of the block after, so a receipt can be proved one block later than it is there: until then the error is notYetProvable. " +
				"docs/FORMATS.md says how to check it, and `tally receipt verify` does.",
			Params: []jsonrpc.Param{ParamHash},
			Result: jsonrpc.ReturnsOrNull("proof", "no committed transaction has this hash", jsonrpc.SchemaOf[wire.ReceiptProof]()), Errors: []int{wire.CodeNotFound}, Heavy: true,
		},
		{
			Name: "ledger_getFullReceiptProof", Handle: jsonrpc.Answer1((*jsonrpc.Request).Hash, a.fullReceiptProof), Summary: "The same, for who has the genesis hash alone.",
			Description: "The receipt proof with the genesis document, and with the signed headers that lead from its validators to those that signed the receipt. " +
				"It holds however often the validators have changed, and grows with that. The errors are those of ledger_getReceiptProof.",
			Params: []jsonrpc.Param{ParamHash},
			Result: jsonrpc.ReturnsOrNull("proof", "no committed transaction has this hash", jsonrpc.SchemaOf[wire.FullReceiptProof]()), Errors: []int{wire.CodeNotFound}, Heavy: true,
		},
	}
}
