package native

import (
	"context"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

const (
	formAddress       = "an address: 0x and 40 hex digits, with an EIP-55 checksum or all in one case"
	FormHash          = "a hash: 0x and 64 hex digits"
	formRaw           = "the raw bytes: 0x and an even number of hex digits"
	formNonce         = "a nonce: a whole number up to 2^53 - 1"
	formTimeout       = "a whole number of milliseconds"
	formHeight        = `a height (a whole number) or "latest"`
	formBlock         = `a height (a whole number), a block hash (0x and 64 hex digits) or "latest"`
	formAsset         = "an asset's address (0x and 40 hex digits) or its symbol (1 to 12 of A-Z and 0-9)"
	formPage          = "an object {limit, cursor}: limit is from 1 to 1000, and cursor is the \"next\" field of the previous page"
	formBody          = "a transaction {sender, nonce, validUntil, memo} with one operation, such as transfer:{legs:[{from,to,asset,amount,reference}]}"
	formSigned        = "an object {tx, signatures:[{scheme, signature}]}"
	formProposal      = "a proposal's number: a whole number from 1"
	formSubject       = "an account's address, or an object with one of account (an address), asset (an address or symbol) and reference (1 to 35 bytes)"
	formPendingFilter = "an object {account} with the sender's address"
	formPayees        = "a list of 1 to 4096 addresses"
	formSieve         = "a Bloom filter: 0x and 1 to 262144 bytes in hex"
	formFollow        = `"newBlocks" or "receipts"`
	formOptions       = "an object {account, asset, member, reference, cursor:{height, index}}; all fields are optional, and newBlocks accepts only cursor"
	formID            = "a subscription id returned by ledger_subscribe"
	formWholeNumber   = "a whole number up to 2^53 - 1"
	formStateKey      = "a state key: 0x and 1 to 256 bytes in hex"

	formAllowanceID = `an object {owner, spender, purpose, asset}: purpose is "pay", "issue", "admit", "redeem", "approve", ` +
		`"freeze" or "unfreeze", and asset is an address that is omitted only for "admit"`
	formAllowanceFilter = "an object {owner, spender} with at least one of the two addresses"
)

var (
	ParamHash    = jsonrpc.Required("hash", FormHash)
	ParamRaw     = jsonrpc.Required("raw", formRaw)
	paramTimeout = jsonrpc.Optional("timeoutMs", formTimeout)
	paramHeight  = jsonrpc.Optional("height", formHeight)
	paramPage    = jsonrpc.Optional("page", formPage)
	paramFrom    = jsonrpc.Optional("from", formWholeNumber)
)

// Methods returns the methods in documentation order. Package openrpc has their descriptions.
func (a *API) Methods() []*jsonrpc.Method {
	return []*jsonrpc.Method{
		{
			Name: "ledger_status", Handle: func(ctx context.Context, _ *jsonrpc.Request) (any, error) { return a.node.Status(ctx) },
			Bound: jsonrpc.Allow,
		}, {
			Name: "ledger_typedData", Handle: jsonrpc.With1(a.takeBody, a.typedData),
			Params: []jsonrpc.Param{jsonrpc.Required("tx", formBody)},
			Bound:  jsonrpc.Allow,
		}, {
			Name: "ledger_sendTransaction", Handle: a.sendTransaction,
			Params: []jsonrpc.Param{jsonrpc.Required("signed", formSigned)},
			Scope:  apikey.Submit,
			Bound:  jsonrpc.Check(a.sendTransaction),
		}, {
			Name: "ledger_sendRawTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Bytes, a.submit),
			Params: []jsonrpc.Param{ParamRaw},
			Scope:  apikey.Submit,
			Bound:  jsonrpc.Check(jsonrpc.With1((*jsonrpc.Request).Bytes, a.submit)),
		}, {
			Name: "ledger_sendRawTransactionSync", Handle: jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.sendRawTransactionSync),
			Params: []jsonrpc.Param{ParamRaw, paramTimeout},
			Waits:  true, Scope: apikey.Submit,
			Bound: jsonrpc.Filter(jsonrpc.With2((*jsonrpc.Request).Bytes, takeTimeout, a.boundSendSync)),
		}, {
			Name: "ledger_waitReceipt", Handle: jsonrpc.With2((*jsonrpc.Request).Hash, takeTimeout, a.waitReceipt),
			Params: []jsonrpc.Param{ParamHash, paramTimeout},
			Waits:  true,
			Bound:  jsonrpc.Filter(jsonrpc.With2((*jsonrpc.Request).Hash, takeTimeout, a.boundWaitReceipt)),
		}, {
			Name: "ledger_getReceipt", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getReceipt),
			Params: []jsonrpc.Param{ParamHash},
			Bound:  jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.boundReceipt)),
		}, {
			Name: "ledger_getReceiptByNonce", Handle: jsonrpc.With2((*jsonrpc.Request).Address, takeNonce, a.getReceiptByNonce),
			Params: []jsonrpc.Param{jsonrpc.Required("sender", formAddress), jsonrpc.Required("nonce", formNonce)},
			Bound:  jsonrpc.Check(jsonrpc.With2(takeOwnAccount, takeNonce, a.getReceiptByNonce)),
		}, {
			Name: "ledger_getOutcome", Handle: jsonrpc.With2(a.takeBody, (*jsonrpc.Request).Hash, a.getOutcome),
			Params: []jsonrpc.Param{jsonrpc.Required("tx", formBody), jsonrpc.Optional("bodyHash", FormHash)},
			Bound:  jsonrpc.Filter(jsonrpc.With2(a.takeBody, (*jsonrpc.Request).Hash, a.boundOutcome)),
		}, {
			Name: "ledger_findPayment", Handle: jsonrpc.With2((*jsonrpc.Request).Address, (*jsonrpc.Request).Hash, a.findPayment),
			Params: []jsonrpc.Param{jsonrpc.Required("sender", formAddress), jsonrpc.Required("contentHash", FormHash)},
			Bound:  jsonrpc.Check(jsonrpc.With2(takeOwnAccount, (*jsonrpc.Request).Hash, a.findPayment)),
		}, {
			Name: "ledger_getTransaction", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.getTransaction),
			Params: []jsonrpc.Param{ParamHash},
			Bound:  jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Hash, a.boundTransaction)),
		}, {
			Name: "ledger_getBlock", Handle: jsonrpc.With1(takeBlock, a.getBlock),
			Params: []jsonrpc.Param{jsonrpc.Required("block", formBlock)},
			Bound:  jsonrpc.Filter(jsonrpc.With1(takeBlock, a.boundBlock)),
		}, {
			Name: "ledger_getAccount", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeHeight, a.getAccount),
			Params: []jsonrpc.Param{jsonrpc.Required("address", formAddress), paramHeight},
			Bound:  jsonrpc.Check(jsonrpc.Answer2(takeOwnAccount, takeHeight, a.getAccount)),
		}, {
			Name: "ledger_getAccountInfo", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeHeight, a.getAccountInfo),
			Params: []jsonrpc.Param{jsonrpc.Required("address", formAddress), paramHeight},
			Bound:  jsonrpc.Check(jsonrpc.Answer2(takeOwnAccount, takeHeight, a.getAccountInfo)),
		}, {
			Name: "ledger_listBalances", Handle: jsonrpc.Answer3((*jsonrpc.Request).Address, takeAddressPage, takeHeight, a.listBalances),
			Params: []jsonrpc.Param{jsonrpc.Required("address", formAddress), paramPage, paramHeight},
			Bound:  jsonrpc.Check(jsonrpc.Answer3(takeOwnAccount, takeAddressPage, takeHeight, a.listBalances)),
		}, {
			Name: "ledger_getBalance", Handle: jsonrpc.Answer3((*jsonrpc.Request).Address, (*jsonrpc.Request).Address, takeHeight, a.getBalance),
			Params: []jsonrpc.Param{jsonrpc.Required("address", formAddress), jsonrpc.Required("asset", formAddress), paramHeight},
			Bound:  jsonrpc.Check(jsonrpc.Answer3(takeOwnAccount, (*jsonrpc.Request).Address, takeHeight, a.getBalance)),
		}, {
			Name: "ledger_getAsset", Handle: jsonrpc.Answer1(takeAsset, a.getAsset),
			Params: []jsonrpc.Param{jsonrpc.Required("asset", formAsset)},
			Bound:  jsonrpc.Filter(jsonrpc.With1(takeAsset, a.boundAsset)),
		}, {
			Name: "ledger_listAssets", Handle: jsonrpc.Answer1(takeAddressPage, a.listAssets),
			Params: []jsonrpc.Param{paramPage},
			Bound:  jsonrpc.Filter(jsonrpc.With1(takeAddressPage, a.boundAssets)),
		},

		// Account keys, holds and issuer controls.
		{
			Name: "ledger_getAuthority", Handle: reading(a, (*jsonrpc.Request).Address, readAuthority),
			Params: []jsonrpc.Param{jsonrpc.Required("address", formAddress)},
			Bound:  jsonrpc.Check(reading(a, takeOwnAccount, readAuthority)),
		}, {
			Name: "ledger_getHold", Handle: reading(a, (*jsonrpc.Request).Address, readHold),
			Params: []jsonrpc.Param{jsonrpc.Required("hold", formAddress)},
			Bound:  jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Address, a.boundHold)),
		}, {
			Name: "ledger_getHolder", Handle: reading(a, takeHolder, readHolder),
			Params: []jsonrpc.Param{jsonrpc.Required("asset", formAddress), jsonrpc.Required("account", formAddress)},
			Bound:  jsonrpc.Check(jsonrpc.With1(takeOwnHolder, a.boundHolder)),
		}, {
			Name: "ledger_getMetadata", Handle: reading(a, (*jsonrpc.Request).Address, readMetadata),
			Params: []jsonrpc.Param{jsonrpc.Required("asset", formAddress)},
			Bound:  jsonrpc.Allow,
		},

		// Deposit assets.
		{
			Name: "ledger_getDeposit", Handle: jsonrpc.With1((*jsonrpc.Request).Address, a.getDeposit),
			Params: []jsonrpc.Param{jsonrpc.Required("asset", formAddress)},
			Bound:  jsonrpc.Filter(jsonrpc.With1((*jsonrpc.Request).Address, a.getDeposit)),
		}, {
			Name: "ledger_listDepositChoices", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeAddressPage, a.listDepositChoices),
			Params: []jsonrpc.Param{jsonrpc.Required("account", formAddress), paramPage},
			Bound:  jsonrpc.Check(jsonrpc.Answer2(takeOwnAccount, takeAddressPage, a.listDepositChoices)),
		},

		// Allowances.
		{
			Name: "ledger_getAllowance", Handle: jsonrpc.Answer1(takeAllowanceID, a.getAllowance),
			Params: []jsonrpc.Param{jsonrpc.Required("allowance", formAllowanceID)},
			Bound:  jsonrpc.Check(jsonrpc.Answer1(takeOwnAllowanceID, a.getAllowance)),
		}, {
			Name: "ledger_listAllowances", Handle: jsonrpc.Answer2(takeAllowanceFilter, takeAllowancePage, a.listAllowances),
			Params: []jsonrpc.Param{jsonrpc.Required("filter", formAllowanceFilter), paramPage},
			Bound:  jsonrpc.Check(jsonrpc.Answer2(takeOwnAllowanceFilter, takeAllowancePage, a.listAllowances)),
		},

		// Members and their votes.
		{
			Name: "ledger_listMembers", Handle: reading(a, takeAddressPage, listMembers),
			Params: []jsonrpc.Param{paramPage},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getMember", Handle: reading(a, (*jsonrpc.Request).Address, readMember),
			Params: []jsonrpc.Param{jsonrpc.Required("member", formAddress)},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getSponsored", Handle: jsonrpc.Answer2((*jsonrpc.Request).Address, takeSponsoredPage, a.getSponsored),
			Params: []jsonrpc.Param{jsonrpc.Required("member", formAddress), paramPage},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_listValidators", Handle: reading(a, takeNone, a.listValidators),
			Bound: jsonrpc.Deny,
		}, {
			Name: "ledger_listProposals", Handle: reading(a, takeNumberPage, listProposals),
			Params: []jsonrpc.Param{paramPage},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_listOpenProposals", Handle: reading(a, takeNone, listOpenProposals),
			Bound: jsonrpc.Deny,
		}, {
			Name: "ledger_getProposal", Handle: reading(a, takeProposal, a.getProposal),
			Params: []jsonrpc.Param{jsonrpc.Required("proposal", formProposal)},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getParams", Handle: reading(a, takeNone, readParams),
			Bound: jsonrpc.Allow,
		},

		// History, pending transactions and peers.
		{
			Name: "ledger_getHistory", Handle: jsonrpc.With2(takeSubject, takeHistoryPage, a.getHistory),
			Params: []jsonrpc.Param{jsonrpc.Required("subject", formSubject), paramPage},
			Heavy:  true,
			Bound:  jsonrpc.Filter(jsonrpc.With2(takeSubject, takeHistoryPage, a.boundHistory)),
		},
		{
			Name: "ledger_listDebits", Handle: jsonrpc.With1(takeDebitQuery, a.listDebits),
			Params: []jsonrpc.Param{
				jsonrpc.Required("address", formAddress), jsonrpc.Optional("asset", formAddress), jsonrpc.Optional("since", formWholeNumber), paramPage,
				jsonrpc.Optional("payees", formPayees), jsonrpc.Optional("sieve", formSieve),
			},
			Heavy: true,
			Bound: jsonrpc.Filter(jsonrpc.With1(takeDebitQuery, a.listDebits)),
		}, {
			Name: "ledger_pending", Handle: jsonrpc.With2(takePendingFilter, takeNumberPage, a.pending),
			Params: []jsonrpc.Param{jsonrpc.Optional("filter", formPendingFilter), paramPage},
			Bound:  jsonrpc.Filter(jsonrpc.With2(takePendingFilter, takeNumberPage, a.boundPending)),
		}, {
			Name: "ledger_peers", Handle: a.peers,
			Scope: apikey.Admin,
			Bound: jsonrpc.Deny,
		},

		// Simulation.
		{
			Name: "ledger_simulate", Handle: jsonrpc.With2(a.takeBody, takeHeight, a.simulate),
			Params: []jsonrpc.Param{jsonrpc.Required("tx", formBody), paramHeight},
			Bound:  jsonrpc.Check(jsonrpc.With2(a.takeBody, takeHeight, a.simulate)),
		},

		// Subscriptions.
		{
			Name: "ledger_subscribe", Handle: a.subscribe,
			Params:        []jsonrpc.Param{jsonrpc.Required("kind", formFollow), jsonrpc.Optional("options", formOptions)},
			WebSocketOnly: true,
			Bound:         jsonrpc.Filter(a.boundSubscribe),
		}, {
			Name: "ledger_unsubscribe", Handle: jsonrpc.With1(TakeID, a.unsubscribe),
			Params:        []jsonrpc.Param{jsonrpc.Required("subscription", formID)},
			WebSocketOnly: true,
			Bound:         jsonrpc.Allow,
		},

		// These methods return block data for indexers and auditors, and proofs for clients that trust no node.
		{
			Name: "ledger_getBlockContents", Handle: jsonrpc.With2(takeWholeNumber, takeWholeNumber, a.contents),
			Params: []jsonrpc.Param{jsonrpc.Required("height", formWholeNumber), paramFrom},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getSignedBlock", Handle: jsonrpc.With2(takeWholeNumber, takeWholeNumber, a.signedBlock),
			Params: []jsonrpc.Param{jsonrpc.Required("height", formWholeNumber), paramFrom},
			Bound:  jsonrpc.Deny,
		}, {
			Name: "ledger_getStateProof", Handle: jsonrpc.Answer1(takeStateKey, a.node.Prove),
			Params: []jsonrpc.Param{jsonrpc.Required("key", formStateKey)},
			Bound:  jsonrpc.Deny,
		},
		{
			Name: "ledger_getReceiptProof", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.receiptProof),
			Params: []jsonrpc.Param{ParamHash},
			Heavy:  true,
			Bound:  jsonrpc.Check(jsonrpc.With1((*jsonrpc.Request).Hash, a.boundReceiptProof)),
		},
		{
			Name: "ledger_getFullReceiptProof", Handle: jsonrpc.With1((*jsonrpc.Request).Hash, a.fullReceiptProof),
			Params: []jsonrpc.Param{ParamHash},
			Heavy:  true,
			Bound:  jsonrpc.Deny, // the genesis document lists accounts and balances
		},
	}
}
