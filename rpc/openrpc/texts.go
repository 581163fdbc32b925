package openrpc

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/internal/operations"
)

// typeTexts holds the descriptions of the structs. init adds those of the operations.
var typeTexts = map[string]string{
	"Status": "The node and its latest height. blockHash, blockTime and appHash (the state root after the block) refer to that height.",
	"TypedDataResult": "The data to sign for a transaction: a wallet signs `typedData`, " +
		"whose hash is `digest` (scheme 0), and a program can sign `bodyHash` instead (scheme 1).",
	"TypedData": "EIP-712 typed data, in the format of eth_signTypedData_v4.",
	"Simulation": "The result that a transaction would have. " +
		"`status` is `applied`, `refused` (the transaction would only spend its nonce) or `notIncludable` (it would " +
		"change nothing). `leg` (an index into legs, from 0) and `address` identify the cause of a rejection, " +
		"if a single leg or address is responsible.",
	"Predecessor": "The network whose state a successor network continues. " +
		"height, blockHash, blockTime and stateRoot refer to the predecessor's last block. " +
		"outage is the number of seconds from that block to the successor's genesis time. " +
		"earlier lists the predecessor's own predecessors, oldest first.",
	"NetworkIDs": "The two identifiers to which a signature is bound.",
	"Outcome": "The outcome of a transaction: `paid`, `failed` or `unknown`. The reason for `paid` is `applied`. " +
		"The reason for `failed` is `refused`, `nonceSpent`, `expired` or `nonceSkipped`. " +
		"The reason for `unknown` is `open`, `notRetained` or `predecessor`. `receipt` belongs to the transaction " +
		"that spent the nonce; if the reason is `nonceSpent`, that is a different transaction.",
	"FoundPayment": "The result of a search for a payment, as of `height`. " +
		"`status` is `applied`, `pending` or `none`. `raw` is the signed transaction, unless the status is `none`. " +
		"`receipt` is present if it is `applied`.",
	"Receipt": "The result of a committed transaction. Code 0 means applied; any other code means refused, " +
		"and `message` gives the reason. Nodes never set `adopted`: a client does, if it found the payment " +
		"with ledger_findPayment instead of signing it.",
	"Transaction": "A transaction. `height`, `index` and `blockHash` are null while the transaction is pending. " +
		"`signatures` is empty for Ethereum envelopes.",
	"Block":       "A block. appHash and resultsHash come from its header, so they describe the state and results of the previous block.",
	"Account":     "An account and its balances, sorted by asset.",
	"AccountInfo": "An account without its balances.",
	"BalancePage": "A page of balances. `next` is the cursor of the following page, or null on the last page.",
	"Asset": "An asset. A cap of 0 means no cap: the supply can reach 2^128 - 1. `supply` and `holds` are omitted, and `partial` " +
		"is true, if the asset is a deposit asset and the API key is bound to accounts other than its issuer.",
	"Member": "A member organisation. Its voting `power` moves towards the value of `target`, " +
		"by less than a third of the total power per block. " +
		"`recovery` is present while a recovery of its admin keys is pending. `unconfirmed` is present, and true, " +
		"if the member cannot be recovered because it was admitted by vote and has not yet signed a governance operation.",
	"MemberPage": "A page of members. `next` is the cursor of the following page, or null on the last page.",
	"Validators": "The validators of the block at `height` + 1. " +
		"A commit needs only just over two thirds of the power, so a healthy validator may be missing from many commits.",
	"Validator":    "A validator, and the number of recent commits that it signed.",
	"Proposal":     "A proposal, and the votes of the currently active members.",
	"ProposalPage": "A page of proposals. `next` is the cursor of the following page, or null on the last page.",
	"ProposalVote": "One member's vote.",
	"Tally": "The votes of the currently active members. `needed` is the number of yes votes required to pass an open " +
		"proposal, or the number of vetoes required to stop a passed proposal during its delay.",
	"ProposalThreshold":  "A voting threshold: more than this fraction of the active members must vote in favour.",
	"Params":             "The settings that members can change by vote.",
	"Parameter":          "A numeric parameter of the ledger, and its allowed range.",
	"ParameterThreshold": "The voting threshold for a kind of action: more than this fraction of the active members must vote in favour.",
	"Upgrade":            "A scheduled protocol upgrade, which takes effect at `height`.",
	"Authority": "The keys that can sign for an account; the signers' weights must reach the threshold. " +
		"`holds` counts the open holds in which the account is the payer or payee. " +
		"`depositAsset` is present if the account issues a deposit asset.",
	"OpenHold": "An open hold and its remaining amount. At expiry (Unix seconds), the remainder returns to the payer automatically. " +
		"`committed` is present, and true, if the payer's bank has committed its reserves to the remainder.",
	"Holder":        "An issuer's controls on one account. Each control applies only if the asset has the corresponding flag.",
	"Metadata":      "The URI of an asset's terms, and the document's hash. The issuer chooses the hash function.",
	"AssetPage":     "A page of assets. `next` is the cursor of the following page, or null on the last page.",
	"Page":          "Selects a page of a list: up to `limit` items (default 100) after `cursor`. Without a cursor, the list starts at its beginning.",
	"Signature":     "One signature of a native transaction, and the address recovered from it.",
	"SentSignature": "One signature: scheme 0 signs the typed data, scheme 1 the body hash.",
	"ErrorData": "The data of every error. `name` is stable, and `code` is the ledger's result code. " +
		"After a timeout, `hash` identifies the awaited transaction. " +
		"After a nonce conflict, the `hash` field identifies the transaction that already uses the nonce. " +
		"`leg` (an index into legs, from 0) and `address` identify the cause of a rejection, " +
		"if a single leg or address is responsible. " +
		"For notKept, `earliestHeight` is the earliest block that the answering node retains; if it is omitted, that block is unknown.",
	"Leg": "One movement of a transfer. The `from` account must authorise it, or in transferFrom must have granted an allowance to the sender.",
	"Key": "One of an account's keys, and its weight.",
	"Capture": "An amount to capture from a hold. The `by` account must authorise the capture, " +
		"and must be the arbiter, or the payee if there is no arbiter.",
	"Hold": "The terms of a new hold. The `from` account must authorise it. If there is no arbiter, the payee can capture it.",

	"Allowance": "A bounded right that an owner has granted to a spender, as of the latest block's time. " +
		"`dormant` is present, and true, if the purpose is neither `pay` nor `admit`, and the owner is no longer the issuer: " +
		"the allowance is unusable unless the asset is handed back. " +
		"`amount` is the limit for each period, or the total limit if `renews` is null. " +
		"For the purpose `admit`, amounts are numbers of accounts and `asset` is null. " +
		"For `approve`, `freeze` and `unfreeze`, they are numbers of operations.",
	"AllowanceID":     "Identifies an allowance. `asset` is omitted if and only if the purpose is `admit`.",
	"AllowanceFilter": "Selects allowances by owner, by spender, or by both. At least one is required.",
	"AllowancePage":   "A page of allowances. `next` is the cursor of the following page, or null on the last page.",

	"Deposit": "The bank behind a deposit asset. The asset converts only while `member` is active. " +
		"`position` is null for a bound API key, unless the key is bound to the issuer.",
	"BankPosition": "A bank's deposits and reserve after one block. `supply` is that of the deposit asset. " +
		"`reserve` is the issuer's balance of the reserve asset, including held and frozen amounts. " +
		"`committed` is the sum of the committed holds. " +
		"`uncommitted` is the part of the reserve that is not held, frozen or committed, which limits new payments to other banks.",
	"DepositChoice":     "The deposit asset that an account receives when it is paid in any deposit asset with this reserve asset.",
	"DepositChoicePage": "A page of choices. `next` is the cursor of the following page, or null on the last page.",

	"InactivePayee": "A payee that can receive funds, but cannot spend or return them. `reason` is `memberSuspended` or `memberRemoved`.",
	"ProposalDryRun": "The result that a proposal's actions would have in the next block. " +
		"Unless `code` is 0, the action at the index `failedAction` would fail, so none would take effect.",

	"RecoverAdminAction": "Starts the recovery of a member's admin account. Only proposeRecovery can propose this action; propose rejects it.",
	"Recovery": "A pending replacement of the keys of a member's admin account. " +
		"It takes effect at the block time `effect`, which a halt of the chain postpones.",
	"Sponsored": "One part of what depends on a member. `accounts` counts the accounts that it sponsors, " +
		"except closed accounts and its admin account. `assets` lists the assets, except retired ones, " +
		"whose issuer it sponsors. `depositAssets` lists those that convert only while the member is active. " +
		"`next` is the cursor of the following part, or null on the last part.",

	"AdmitMemberAction":     "Makes an organisation a member.",
	"SuspendMemberAction":   "Suspends a member's vote, voting power and accounts until it is reinstated.",
	"ReinstateMemberAction": "Ends a suspension.",
	"RemoveMemberAction":    "Permanently removes a member.",
	"SetRolesAction":        "Replaces a member's roles.",
	"SetPowerAction":        "Sets the target voting power of a member's validator.",
	"SetParameterAction": "Sets a parameter that ledger_getParams lists; for accountPolicy, the value is 1 (admitted) " +
		"or 2 (open). maxNewRecords needs protocol 4.",
	"SetThresholdAction":    "Sets the threshold for a kind of action: more than numerator/denominator of the active members must vote in favour.",
	"FreezeAccountAction":   "Freezes an account by vote, independently of any freeze by its registrar.",
	"UnfreezeAccountAction": "Lifts a freeze imposed by the members.",
	"PauseAssetAction":      "Stops every movement of an asset by vote, independently of any pause by its issuer.",
	"ResumeAssetAction":     "Lifts a pause imposed by the members.",
	"ScheduleUpgradeAction": "Schedules a protocol upgrade at a height.",
	"CancelUpgradeAction":   "Cancels the scheduled upgrade to this version.",
	"ResolutionAction": "Records a decision of the members. `hash` is a document's hash, or zero if the decision " +
		"cites no document. The cited document, such as the minutes of a meeting, is kept outside the ledger.",

	"HistoryPage": "A page of a history, newest first. `next` is the cursor of the following page, or null on the last page.",
	"HistoryItem": "A transaction, or the block-level events of one block. For a transaction, `events` is empty. " +
		"Otherwise `events` lists the block-level events that involve the requested account, asset or reference, " +
		"and `index`, `hash` and `receipt` are null.",
	"PendingFilter": "Selects the transactions sent by this account; if omitted, all transactions.",
	"PendingPage": "A page of the node's pending transactions in order of arrival, with totals for the whole mempool. " +
		"`next` is the cursor of the following page, or null on the last page.",
	"PendingItem": "A pending transaction, how long it has been pending on this node, and why it is still pending, if known.",
	"Peers": "The connected peers, sorted by node ID. `nodeId` identifies the responding node. " +
		"`missing` lists the disconnected peers in its `p2p.peers`.",
	"MissingPeer": "A configured peer that is not connected. `memberName` is empty if no member lists the node. " +
		"`reason` says why the latest dial failed, and is empty if unknown. `rejects` is true if the peer is reachable, but closes every connection at once.",
	"Peer": "A connected peer. `moniker` is its self-reported name. `member` is the member that registered the node, " +
		"or null. If several active members list the node and it claims none of their validators, " +
		"`member` is null and `memberName` names them all. " +
		"`release` and `validatorAddress` are its unverified claims, and are omitted if unknown.",
	"Release": "A peer's software, and the protocol versions that it supports. " +
		"`inferred` is no longer set.",

	"BlockContents":    "A block with its transactions and events, possibly paginated. `next` is the start of the following page, or null on the last page.",
	"BlockTransaction": "A transaction as included in its block, and its result.",
	"CommitVote":       "One validator's vote in a commit: signed, nil (a vote for no block) or missing.",
	"StateProof": "A state value (0x if the key is absent) and its proof. " +
		"The proof is a protobuf-encoded ics23.CommitmentProof. " +
		"Verify it with SmtSpec against the appHash of the block at `height` + 1.",

	"ReceiptProof": "A proof of a transaction's result. `header.dataHash` commits to `raw`, " +
		"`nextHeader.lastResultsHash` commits to `outcome`, and `nextHeader.lastBlockId` commits to `header`. " +
		"The validators sign `nextHeader`. `network` is null if `raw` cannot be decoded.",
	"FullReceiptProof": "A receipt proof that can be verified from the genesis hash alone. " +
		"`genesis` is the text of the genesis document. `links` lists signed headers, in ascending order of height, " +
		"that connect the genesis validators to those that signed the receipt.",
	"ProofLink": "A signed header between the genesis and the receipt's block. " +
		"Each link's header names the next validator set. " +
		"The signers of a link must be the set that the previous link named, or hold more than two thirds of " +
		"that set's power. Votes that the proof does not need are marked as missing.",
	"ProofNetwork": "The data needed to decode the transaction, besides the network ID. " +
		"`settlement` is present if the transaction pays with Ethereum's `value` field.",
	"ProofSettlement": "The asset that is paid by the `value` field of an Ethereum transaction.",
	"MerkleStep":      "A sibling hash on the path from a leaf to the root, and its side: left or right.",
	"ProofHeader":     "A block header; its CometBFT hash is the block hash. chainId is the network ID, and time is RFC 3339 in UTC.",
	"ProofBlockID":    "A block's hash and part set header. The hash is 0x for the parent of the first block.",
	"ProofParts":      "The number of parts in a block, and their Merkle root.",
	"ProofCommit":     "The fields shared by all votes for nextHeader.",
	"ProofValidator":  "A validator of nextHeader and its vote: signed, nil (for no block) or missing.",

	"EthBlock": "A block in Ethereum's format. `hash` is CometBFT's block hash, not a hash of these fields. " +
		"`stateRoot` is the header's AppHash, which is the root of the state before the block.",
	"EthTransaction": "A transaction in Ethereum's format. For a native transaction, v, r and s are placeholders. " +
		"The block and index fields are null while it is pending.",
	"EthReceipt": "A receipt in Ethereum's format. `status` is 0x1 if the transaction was applied and 0x0 " +
		"if it was refused; ledger_getReceipt gives the reason.",
	"EthLog":          "An asset movement as an ERC-20 Transfer log at the asset's address. For genesis balances, transactionHash is the hash of block 0.",
	"EthFeeHistory":   "The fees of blocks, which are always zero.",
	"EthSyncProgress": "The progress of a node that is catching up.",

	"Cursor": "A position in the event stream, which is the same on every node. It points just after the item that it names.",
	"SentCursor": "The position to resume from. If `index` is omitted, the cursor points after the whole block. " +
		"{height, index: -2} points just before the block, so {height: 0, index: -2} is the start of the chain.",
	"Notice": "The params.result of a ledger_subscription notification, and an item of a webhook delivery. " +
		"A notice with only a cursor reports that nothing else matched up to that position.",
	"NoticeError":      "The reason why a subscription ended.",
	"BlockEvents":      "The matching block-level events, such as expired holds. At height 0, they describe the genesis state.",
	"SubscribeOptions": "A filter for receipts and block-level events, and the starting cursor. Every given condition must match.",
}

func init() {
	for i, kind := range ledger.Kinds() {
		typeTexts[operationTypes[i].Name()] = operations.Description(kind)
	}
}
