// Code generated from rpc/openrpc.json by `npm run generate`. DO NOT EDIT.

/** An account and its balances, sorted by asset. */
export type Account = {
  address: Address;
  status: "active" | "frozen" | "frozenByNetwork" | "frozenByBoth" | "closed";
  nextNonce: number;
  balances: Array<AssetBalance>;
  member: Address | null;
  canAct?: boolean;
  inactiveReason?: string;
};

/** An account without its balances. */
export type AccountInfo = {
  address: Address;
  status: "active" | "frozen" | "frozenByNetwork" | "frozenByBoth" | "closed";
  nextNonce: number;
  member: Address | null;
  canAct?: boolean;
  inactiveReason?: string;
};

export type ActionList = Array<{
  admitMember: AdmitMemberAction;
} | {
  suspendMember: SuspendMemberAction;
} | {
  reinstateMember: ReinstateMemberAction;
} | {
  removeMember: RemoveMemberAction;
} | {
  setRoles: SetRolesAction;
} | {
  setPower: SetPowerAction;
} | {
  setParameter: SetParameterAction;
} | {
  setThreshold: SetThresholdAction;
} | {
  freezeAccount: FreezeAccountAction;
} | {
  unfreezeAccount: UnfreezeAccountAction;
} | {
  pauseAsset: PauseAssetAction;
} | {
  resumeAsset: ResumeAssetAction;
} | {
  scheduleUpgrade: ScheduleUpgradeAction;
} | {
  cancelUpgrade: CancelUpgradeAction;
} | {
  resolution: ResolutionAction;
} | {
  recoverAdmin: RecoverAdminAction;
}>;

/** 20 bytes, 0x hex; results have an EIP-55 checksum; parameters must have that checksum or be all in one case */
export type Address = string;

/** Creates an account sponsored by the sender's member, or takes over an account of a removed member; the sender must be a registrar. */
export type AdmitAccount = {
  account: Address;
};

/** Creates an account under the `admit` allowance that a member's admin account (`owner`) granted to the sender. Needs protocol 3. */
export type AdmitFor = {
  owner: Address;
  account: Address;
};

/** Makes an organisation a member. */
export type AdmitMemberAction = {
  admin: Address;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
  roles: Array<"validator" | "issuer" | "registrar" | "auditor">;
  consensusKey: ConsensusKey;
  power: number;
  nodeIds: NodeIDs;
};

/** A bounded right that an owner has granted to a spender, as of the latest block's time. `dormant` is present, and true, if the purpose is neither `pay` nor `admit`, and the owner is no longer the issuer: the allowance is unusable unless the asset is handed back. `amount` is the limit for each period, or the total limit if `renews` is null. For the purpose `admit`, amounts are numbers of accounts and `asset` is null. For `approve`, `freeze` and `unfreeze`, they are numbers of operations. */
export type Allowance = {
  owner: Address;
  spender: Address;
  purpose: "pay" | "issue" | "admit" | "redeem" | "approve" | "freeze" | "unfreeze";
  asset: Address | null;
  amount: Amount;
  period: number;
  monthly: boolean;
  anyPayee: boolean;
  payees: Array<Address>;
  /** The block time (Unix seconds) at which the allowance expires; at most 3660 days ahead */
  expiry: number;
  spent: Amount;
  remaining: Amount;
  renews: number | null;
  dormant?: boolean;
};

/** Selects allowances by owner, by spender, or by both. At least one is required. */
export type AllowanceFilter = {
  owner?: Address;
  spender?: Address;
};

/** Identifies an allowance. `asset` is omitted if and only if the purpose is `admit`. */
export type AllowanceID = {
  owner: Address;
  spender: Address;
  purpose: "pay" | "issue" | "admit" | "redeem" | "approve" | "freeze" | "unfreeze";
  asset?: Address;
};

/** A page of allowances. `next` is the cursor of the following page, or null on the last page. */
export type AllowancePage = {
  items: Array<Allowance>;
  next: string | null;
};

/** A whole number of the asset's smallest unit, below 2^128. */
export type Amount = bigint;

/** ERC-20's approve: sets the remaining amount of a `pay` allowance that permits any payee and expires after 366 days. An amount of 0 revokes the allowance. Needs protocol 3. */
export type Approve = {
  asset: Address;
  spender: Address;
  amount: Amount;
};

/** Lets an account receive a restricted asset. The sender must be the asset's issuer or, from protocol 5, have the issuer's `approve` allowance. */
export type ApproveHolder = {
  asset: Address;
  account: Address;
};

/** An asset. A cap of 0 means no cap: the supply can reach 2^128 - 1. `supply` and `holds` are omitted, and `partial` is true, if the asset is a deposit asset and the API key is bound to accounts other than its issuer. If `partial` is true, reading `supply` or `holds` throws. */
export type Asset = {
  asset: Address;
  symbol: AssetSymbol;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
  decimals: number;
  issuer: Address;
  cap: Amount;
  supply: Amount;
  holds: number;
  flags: number;
  status: "active" | "paused" | "pausedByNetwork" | "pausedByBoth" | "retired" | "retiredAndPaused";
  partial?: boolean;
};

export type AssetBalance = {
  asset: Address;
  symbol: AssetSymbol;
  available: Amount;
  held: Amount;
};

/** A page of assets. `next` is the cursor of the following page, or null on the last page. */
export type AssetPage = {
  items: Array<Asset>;
  next: string | null;
};

export type AssetSelector = Address | AssetSymbol;

/** The keys that can sign for an account; the signers' weights must reach the threshold. `holds` counts the open holds in which the account is the payer or payee. `depositAsset` is present if the account issues a deposit asset. */
export type Authority = {
  account: Address;
  threshold: number;
  keys: Array<Key>;
  holds: number;
  depositAsset?: Address;
};

export type Balance = {
  available: Amount;
  held: Amount;
};

/** A page of balances. `next` is the cursor of the following page, or null on the last page. */
export type BalancePage = {
  items: Array<AssetBalance>;
  next: string | null;
};

/** A bank's deposits and reserve after one block. `supply` is that of the deposit asset. `reserve` is the issuer's balance of the reserve asset, including held and frozen amounts. `committed` is the sum of the committed holds. `uncommitted` is the part of the reserve that is not held, frozen or committed, which limits new payments to other banks. */
export type BankPosition = {
  supply: Amount;
  reserve: Amount;
  committed: Amount;
  uncommitted: Amount;
};

/** A block. appHash and resultsHash come from its header, so they describe the state and results of the previous block. */
export type Block = {
  height: number;
  hash: Hash;
  parentHash: Hash;
  time: number;
  /** The address of the proposer's consensus key, 20 bytes */
  proposer: string;
  appHash: Hash;
  resultsHash: Hash;
  sizeBytes: number;
  transactions: Array<Hash>;
  partial?: boolean;
};

/** A block with its transactions and events, possibly paginated. `next` is the start of the following page, or null on the last page. */
export type BlockContents = {
  block: Block;
  millis: number;
  votes: Array<CommitVote>;
  params: Params | null;
  events: Array<Event>;
  transactions: Array<BlockTransaction>;
  next: number | null;
};

/** The matching block-level events, such as expired holds. At height 0, they describe the genesis state. */
export type BlockEvents = {
  height: number;
  blockHash: Hash;
  blockTime: number;
  events: Array<Event>;
};

export type BlockSelector = Height | Hash | "latest";

/** A transaction as included in its block, and its result. */
export type BlockTransaction = {
  raw: Bytes;
  code: number;
  bodyHash: Hash;
  events: Array<Event>;
};

/** Raw bytes, 0x hex; returned in lower case */
export type Bytes = string;

/** Cancels the pending recovery of the sender's account. Needs protocol 3. */
export type CancelRecovery = Record<string, never>;

/** Cancels the scheduled upgrade to this version. */
export type CancelUpgradeAction = {
  version: number;
};

/** An amount to capture from a hold. The `by` account must authorise the capture, and must be the arbiter, or the payee if there is no arbiter. */
export type Capture = {
  hold: Address;
  by: Address;
  amount: Amount;
};

/** Pays all or part of a hold to its payee; the sender must be the arbiter, or the payee if there is no arbiter. */
export type CaptureHold = {
  hold: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Casts a member's vote: 1 (yes) or 2 (no) on an open proposal, or 3 (veto) on a passed proposal during its delay. A vote cannot be changed. */
export type CastVote = {
  proposal: number;
  choice: number;
};

export type Cause = {
  name: string;
  message: string;
  hint?: string;
};

/** Makes another account the issuer of an asset; the sender must be its issuer, and the `to` account must authorise it. */
export type ChangeIssuer = {
  asset: Address;
  to: Address;
};

/** Selects the deposit asset that the sender receives when it is paid in any deposit asset with the same reserve asset. The sender must be an approved, unfrozen holder. Replaces its earlier choice. `validUntil` is required. Needs protocol 5. */
export type ChooseDeposit = {
  asset: Address;
};

/** Moves an asset with the clawback flag from one account to another, even if the funds are frozen. The sender must be the asset's issuer. */
export type Clawback = {
  asset: Address;
  from: Address;
  to: Address;
  amount: Amount;
  reason: number;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Permanently closes an empty account sponsored by the sender's member, which must be a registrar. */
export type CloseAccount = {
  account: Address;
};

/** One validator's vote in a commit: signed, nil (a vote for no block) or missing. */
export type CommitVote = {
  consensusAddress: Bytes;
  power: number;
  vote: string;
};

/** An Ed25519 public key, 32 bytes, 0x hex; empty for none */
export type ConsensusKey = string;

/** Creates an asset whose issuer is the sender. */
export type CreateAsset = {
  symbol: AssetSymbol;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
  decimals: number;
  cap: Amount;
  flags: number;
};

/** Creates a deposit asset, whose issuer is permanently the sender. The sender's balance of `reserveAsset` settles payments to other banks. `member` must be another account that sponsors the sender, has the issuer role and authorises the operation. Needs protocol 5. */
export type CreateDeposit = {
  symbol: AssetSymbol;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
  reserveAsset: Address;
  member: Address;
};

/** Reserves an amount for the `to` account until expiry. The `from` account must authorise it. */
export type CreateHold = {
  from: Address;
  to: Address;
  arbiter?: Address;
  asset: Address;
  amount: Amount;
  /** The block time (Unix seconds) at which the hold expires; at most 366 days ahead */
  expiry: number;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** A position in the event stream, which is the same on every node. It points just after the item that it names. */
export type Cursor = {
  height: number;
  /** The receipt's index in the block. Index -1 refers to the block-level events, which precede the receipts. Index -2 refers to the start of the block */
  index: number;
};

/** The bank behind a deposit asset. The asset converts only while `member` is active. `position` is null for a bound API key, unless the key is bound to the issuer. */
export type Deposit = {
  asset: Address;
  issuer: Address;
  member: Address;
  memberName: string;
  reserveAsset: Address;
  position: BankPosition | null;
};

/** The deposit asset that an account receives when it is paid in any deposit asset with this reserve asset. */
export type DepositChoice = {
  reserveAsset: Address;
  asset: Address;
};

/** A page of choices. `next` is the cursor of the following page, or null on the last page. */
export type DepositChoicePage = {
  items: Array<DepositChoice>;
  next: string | null;
};

/** The data of every error. `name` is stable, and `code` is the ledger's result code. After a timeout, `hash` identifies the awaited transaction. After a nonce conflict, the `hash` field identifies the transaction that already uses the nonce. `leg` (an index into legs, from 0) and `address` identify the cause of a rejection, if a single leg or address is responsible. For notKept, `earliestHeight` is the earliest block that the answering node retains; if it is omitted, that block is unknown. */
export type ErrorData = {
  name: "parseError" | "invalidRequest" | "batchTooLarge" | "requestTooLarge" | "methodNotFound" | "invalidParams" | "executionReverted" | "transactionTimeout" | "alreadyKnown" | "tooManyLogs" | "subscriptionNotFound" | "filterNotFound" | "tooManyFilters" | "tooManyWaitingInBatch" | "responseTooLarge" | "webSocketOnly" | "keyMissing" | "keyUnknown" | "scopeMissing" | "notPermitted" | "unknownHeight" | "noSuchAsset" | "notKept" | "blockPruned" | "tooManySubscriptions" | "lagging" | "timeout" | "busy" | "rateLimited" | "poolFull" | "accountQuota" | "memberQuota" | "catchingUp" | "halted" | "notYetProvable" | "requestTimeout" | "shuttingDown" | "cancelled" | "internal" | "predecessor" | "notRetained" | "reasonWithheld" | "malformed" | "tooLarge" | "unsupportedType" | "wrongNetwork" | "unsupportedCall" | "inexactValue" | "amountOutOfRange" | "limitExceeded" | "invalidField" | "zeroAmount" | "unlimitedAllowance" | "unknownSender" | "senderInactive" | "nonceSpent" | "nonceTooLow" | "nonceTooHigh" | "expired" | "tooManySignatures" | "invalidSignature" | "signatureOrder" | "unauthorized" | "superfluousSignature" | "lifetimeRequired" | "lifetimeTooLong" | "duplicateNonce" | "blockLimit" | "keylessRecipient" | "unknownAsset" | "notIssuer" | "assetPaused" | "assetNotPaused" | "sourceInactive" | "recipientIsAsset" | "recipientNotAdmitted" | "recipientInactive" | "newAccountLimit" | "insufficientBalance" | "capExceeded" | "symbolTaken" | "addressTaken" | "unsupportedFlags" | "authorityUnchanged" | "notMember" | "missingRole" | "unknownAccount" | "notOwnAccount" | "adminAccount" | "accountExists" | "accountIsAsset" | "accountClosed" | "accountFrozen" | "accountNotFrozen" | "accountHasBalances" | "accountHasHolds" | "assetRetired" | "assetHasHolds" | "settlementAsset" | "notFreezable" | "notClawback" | "notRestricted" | "unknownHolder" | "holderApproved" | "holderNotApproved" | "holderFrozen" | "holderNotFrozen" | "frozenUnchanged" | "metadataUnchanged" | "recipientNotApproved" | "recipientFrozen" | "sourceFrozen" | "balanceFrozen" | "newIssuerInactive" | "notIssuerMember" | "unknownHold" | "holdDue" | "notHoldParty" | "captorInactive" | "exceedsHold" | "expiryPassed" | "expiryTooFar" | "holdTaken" | "tooManyProposals" | "unknownProposal" | "proposalClosed" | "alreadyVoted" | "notProposer" | "memberExists" | "memberNameTaken" | "unknownMember" | "memberStatus" | "lastMember" | "lastValidator" | "keyUsed" | "keyCooldown" | "noConsensusKey" | "parameterRange" | "upgradeScheduled" | "noUpgrade" | "upgradeVersion" | "upgradeHeight" | "delayTooShort" | "noChange" | "adminUnfit" | "tooManyMembers" | "noNodes" | "oddPower" | "memberNotActive" | "memberUnconfirmed" | "recoveryPending" | "noRecovery" | "unknownAllowance" | "payeeNotPermitted" | "exceedsAllowance" | "spenderFrozen" | "invalidSpender" | "allowanceTooLong" | "tooManyAllowances" | "allowanceHasTerms" | "growthLimit" | "proposalLimit" | "reserveIsDeposit" | "notDeposit" | "depositIssuer" | "bankCannotReceive" | "bankCannotSettle" | "issuerIsAdmin";
  code?: ResultCode;
  hint?: string;
  hash?: Hash;
  bodyHash?: Hash;
  leg?: number;
  address?: Address;
  retryAfterMs?: number;
  earliestHeight?: number;
  onlyPredecessor?: boolean;
};

/** One effect of a transaction. Every balance can be rebuilt from events alone. */
export type Event = TransferEvent | IssueEvent | RedeemEvent | AssetCreatedEvent | AssetPausedEvent | AssetResumedEvent | AccountCreatedEvent | AccountAdmittedEvent | AccountFrozenEvent | AccountUnfrozenEvent | AccountClosedEvent | AuthorityChangedEvent | AssetRetiredEvent | IssuerChangedEvent | MetadataChangedEvent | HolderApprovedEvent | HolderRevokedEvent | HolderFrozenEvent | HolderUnfrozenEvent | BalanceFrozenEvent | ClawbackEvent | HoldCreatedEvent | HoldCapturedEvent | HoldReleasedEvent | MemberAdmittedEvent | MemberSuspendedEvent | MemberReinstatedEvent | MemberRemovedEvent | RolesChangedEvent | PowerChangedEvent | ValidatorKeyChangedEvent | NodesChangedEvent | ValidatorPunishedEvent | ProposalCreatedEvent | VoteCastEvent | ProposalEndedEvent | ParameterChangedEvent | AssetPausedByNetworkEvent | AssetResumedByNetworkEvent | UpgradeScheduledEvent | UpgradeCancelledEvent | UpgradeAppliedEvent | ResolutionEvent | ProposalPassedEvent | ThresholdChangedEvent | PowerMovedEvent | AllowanceGrantedEvent | AllowanceUsedEvent | AllowanceEndedEvent | RecoveryStartedEvent | RecoveryPostponedEvent | RecoveryEndedEvent | DepositCreatedEvent | DepositChosenEvent | PaidOutEvent | HoldPaidOutEvent | ReservesMovedEvent | PaidInEvent | HoldCommittedEvent;

export type AccountAdmittedEvent = {
  type: "accountAdmitted";
  account: Address;
  member: Address;
};

export type AccountClosedEvent = {
  type: "accountClosed";
  account: Address;
  member: Address;
};

export type AccountCreatedEvent = {
  type: "accountCreated";
  account: Address;
};

export type AccountFrozenEvent = {
  type: "accountFrozen";
  account: Address;
  member: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type AccountUnfrozenEvent = {
  type: "accountUnfrozen";
  account: Address;
  member: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type AllowanceEndedEvent = {
  type: "allowanceEnded";
  owner: Address;
  spender: Address;
  purpose: "pay" | "issue" | "admit" | "redeem" | "approve" | "freeze" | "unfreeze";
  asset: Address;
  cause: "revoked" | "expired" | "exhausted" | "recovered";
};

export type AllowanceGrantedEvent = {
  type: "allowanceGranted";
  owner: Address;
  spender: Address;
  purpose: "pay" | "issue" | "admit" | "redeem" | "approve" | "freeze" | "unfreeze";
  asset: Address;
  amount: Amount;
  period: number;
  monthly: number;
  /** The permitted payees, comma-separated, in ascending order; `any` if every payee is permitted */
  payees: string;
  expiry: number;
  spent: Amount;
  remaining: Amount;
  renews: number;
};

export type AllowanceUsedEvent = {
  type: "allowanceUsed";
  owner: Address;
  spender: Address;
  purpose: "pay" | "issue" | "admit" | "redeem" | "approve" | "freeze" | "unfreeze";
  asset: Address;
  amount: Amount;
  spent: Amount;
  remaining: Amount;
  renews: number;
};

export type AssetCreatedEvent = {
  type: "assetCreated";
  asset: Address;
  symbol: AssetSymbol;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
  decimals: number;
  issuer: Address;
  cap: Amount;
  flags: number;
};

export type AssetPausedEvent = {
  type: "assetPaused";
  asset: Address;
};

export type AssetPausedByNetworkEvent = {
  type: "assetPausedByNetwork";
  asset: Address;
};

export type AssetResumedEvent = {
  type: "assetResumed";
  asset: Address;
};

export type AssetResumedByNetworkEvent = {
  type: "assetResumedByNetwork";
  asset: Address;
};

export type AssetRetiredEvent = {
  type: "assetRetired";
  asset: Address;
};

export type AuthorityChangedEvent = {
  type: "authorityChanged";
  account: Address;
  threshold: number;
  /** The new keys as comma-separated address=weight pairs, in ascending order; empty if the account has returned to its own key */
  keys: string;
};

export type BalanceFrozenEvent = {
  type: "balanceFrozen";
  asset: Address;
  account: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type ClawbackEvent = {
  type: "clawback";
  asset: Address;
  from: Address;
  to: Address;
  amount: Amount;
  reason: number;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type DepositChosenEvent = {
  type: "depositChosen";
  account: Address;
  asset: Address;
};

export type DepositCreatedEvent = {
  type: "depositCreated";
  asset: Address;
  member: Address;
  reserveAsset: Address;
};

export type HoldCapturedEvent = {
  type: "holdCaptured";
  hold: Address;
  from: Address;
  to: Address;
  asset: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type HoldCommittedEvent = {
  type: "holdCommitted";
  hold: Address;
  from: Address;
  to: Address;
  arbiter: Address;
  asset: Address;
};

export type HoldCreatedEvent = {
  type: "holdCreated";
  hold: Address;
  from: Address;
  to: Address;
  arbiter: Address;
  asset: Address;
  amount: Amount;
  expiry: number;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type HoldPaidOutEvent = {
  type: "holdPaidOut";
  hold: Address;
  from: Address;
  payee: Address;
  asset: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type HoldReleasedEvent = {
  type: "holdReleased";
  hold: Address;
  from: Address;
  to: Address;
  asset: Address;
  amount: Amount;
  cause: "released" | "expired";
};

export type HolderApprovedEvent = {
  type: "holderApproved";
  asset: Address;
  account: Address;
};

export type HolderFrozenEvent = {
  type: "holderFrozen";
  asset: Address;
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type HolderRevokedEvent = {
  type: "holderRevoked";
  asset: Address;
  account: Address;
};

export type HolderUnfrozenEvent = {
  type: "holderUnfrozen";
  asset: Address;
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type IssueEvent = {
  type: "issue";
  asset: Address;
  to: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type IssuerChangedEvent = {
  type: "issuerChanged";
  asset: Address;
  issuer: Address;
};

export type MemberAdmittedEvent = {
  type: "memberAdmitted";
  member: Address;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
  roles: number;
  /** The Ed25519 key of the member's validator; empty for none */
  key: string;
  power: number;
  /** The member's node IDs, comma-separated, in ascending order */
  nodes: string;
};

export type MemberReinstatedEvent = {
  type: "memberReinstated";
  member: Address;
};

export type MemberRemovedEvent = {
  type: "memberRemoved";
  member: Address;
};

export type MemberSuspendedEvent = {
  type: "memberSuspended";
  member: Address;
};

export type MetadataChangedEvent = {
  type: "metadataChanged";
  asset: Address;
  /** At most 256 bytes of UTF-8, without control characters */
  uri: string;
  hash: Hash;
};

export type NodesChangedEvent = {
  type: "nodesChanged";
  member: Address;
  /** The member's node IDs, comma-separated, in ascending order */
  nodes: string;
};

export type PaidInEvent = {
  type: "paidIn";
  payer: Address;
  to: Address;
  asset: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
  hold: Address;
};

export type PaidOutEvent = {
  type: "paidOut";
  from: Address;
  payee: Address;
  asset: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type ParameterChangedEvent = {
  type: "parameterChanged";
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
  value: number;
};

export type PowerChangedEvent = {
  type: "powerChanged";
  member: Address;
  power: number;
};

export type PowerMovedEvent = {
  type: "powerMoved";
  member: Address;
  power: number;
};

export type ProposalCreatedEvent = {
  type: "proposalCreated";
  proposal: number;
  member: Address;
  expiry: number;
  delay: number;
  /** The proposal's actions, encoded as in the transaction's payload */
  actions: string;
};

export type ProposalEndedEvent = {
  type: "proposalEnded";
  proposal: number;
  status: "executed" | "failed" | "rejected" | "expired" | "vetoed" | "withdrawn";
  code: number;
  failedAction: number;
};

export type ProposalPassedEvent = {
  type: "proposalPassed";
  proposal: number;
  effect: number;
};

export type RecoveryEndedEvent = {
  type: "recoveryEnded";
  member: Address;
  cause: "completed" | "cancelled" | "keysChanged" | "memberInactive";
};

export type RecoveryPostponedEvent = {
  type: "recoveryPostponed";
  member: Address;
  effect: number;
};

export type RecoveryStartedEvent = {
  type: "recoveryStarted";
  member: Address;
  threshold: number;
  /** The new keys as comma-separated address=weight pairs, in ascending order; empty if the account has returned to its own key */
  keys: string;
  effect: number;
};

export type RedeemEvent = {
  type: "redeem";
  asset: Address;
  from: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type ReservesMovedEvent = {
  type: "reservesMoved";
  from: Address;
  to: Address;
  asset: Address;
  amount: Amount;
  payer: Address;
  payee: Address;
};

export type ResolutionEvent = {
  type: "resolution";
  /** At most 1024 bytes of UTF-8, without control characters */
  text: string;
  hash: Hash;
};

export type RolesChangedEvent = {
  type: "rolesChanged";
  member: Address;
  roles: number;
};

export type ThresholdChangedEvent = {
  type: "thresholdChanged";
  action: string;
  numerator: number;
  denominator: number;
};

export type TransferEvent = {
  type: "transfer";
  from: Address;
  to: Address;
  asset: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

export type UpgradeAppliedEvent = {
  type: "upgradeApplied";
  version: number;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
};

export type UpgradeCancelledEvent = {
  type: "upgradeCancelled";
  version: number;
};

export type UpgradeScheduledEvent = {
  type: "upgradeScheduled";
  version: number;
  height: number;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
};

export type ValidatorKeyChangedEvent = {
  type: "validatorKeyChanged";
  member: Address;
  /** The Ed25519 key of the member's validator; empty for none */
  key: string;
};

export type ValidatorPunishedEvent = {
  type: "validatorPunished";
  member: Address;
  /** CometBFT's address of the consensus key that double-signed */
  validator: string;
};

export type VoteCastEvent = {
  type: "voteCast";
  proposal: number;
  member: Address;
  choice: number;
};

/** The result of a search for a payment, as of `height`. `status` is `applied`, `pending` or `none`. `raw` is the signed transaction, unless the status is `none`. `receipt` is present if it is `applied`. */
export type FoundPayment = {
  status: "applied" | "pending" | "none";
  height: number;
  raw?: Bytes;
  receipt?: Receipt;
};

/** Freezes an account, so that it cannot send or receive. The sender's member must be a registrar and must sponsor the account. */
export type FreezeAccount = {
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Freezes an account by vote, independently of any freeze by its registrar. */
export type FreezeAccountAction = {
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Sets the amount of a freezable asset that an account must keep available; 0 removes the freeze. The sender must be the asset's issuer or, from protocol 5, have the issuer's `freeze` allowance. Lowering the amount needs its `unfreeze` allowance instead. */
export type FreezeBalance = {
  asset: Address;
  account: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Stops an account from spending and receiving a freezable asset. The sender must be the asset's issuer or, from protocol 5, have the issuer's `freeze` allowance. */
export type FreezeHolder = {
  asset: Address;
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** A receipt proof that can be verified from the genesis hash alone. `genesis` is the text of the genesis document. `links` lists signed headers, in ascending order of height, that connect the genesis validators to those that signed the receipt. */
export type FullReceiptProof = {
  format: string;
  genesis: string;
  links: Array<ProofLink>;
  receipt: ReceiptProof;
};

/** Lets the spender pay from the sender's balance, issue the sender's asset, or admit accounts for the sender's member. The amount renews every `period` seconds (at least 60), every calendar month in UTC if `monthly` is true, or never. Either `anyPayee` or `payees`, in ascending order, is required. `asset` is omitted for `admit`. Replaces an allowance with the same spender, purpose and asset. Needs protocol 3. From protocol 5, the purposes `redeem`, `approve`, `freeze` and `unfreeze` let the spender send the issuer's own operations. */
export type GrantAllowance = {
  spender: Address;
  purpose: "pay" | "issue" | "admit" | "redeem" | "approve" | "freeze" | "unfreeze";
  asset?: Address;
  amount: Amount;
  period?: number;
  monthly?: boolean;
  anyPayee?: boolean;
  payees?: Array<Address>;
  /** The block time (Unix seconds) at which the allowance expires; at most 3660 days ahead */
  expiry: number;
};

/** 32 bytes, 0x hex; returned in lower case */
export type Hash = string;

export type Height = number;

/** A transaction, or the block-level events of one block. For a transaction, `events` is empty. Otherwise `events` lists the block-level events that involve the requested account, asset or reference, and `index`, `hash` and `receipt` are null. */
export type HistoryItem = {
  height: number;
  index: number | null;
  hash: Hash | null;
  blockHash: Hash;
  blockTime: number;
  receipt: Receipt | null;
  events: Array<Event>;
};

/** A page of a history, newest first. `next` is the cursor of the following page, or null on the last page. */
export type HistoryPage = {
  items: Array<HistoryItem>;
  next: string | null;
};

/** Selects the history of an account, member, hold, asset or reference. An asset is given by address or symbol. A reference can be in any Unicode normalisation form */
export type HistorySubject = Address | {
  account: Address;
} | {
  asset: AssetSelector;
} | {
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
};

/** The terms of a new hold. The `from` account must authorise it. If there is no arbiter, the payee can capture it. */
export type Hold = {
  from: Address;
  to: Address;
  arbiter?: Address;
  asset: Address;
  amount: Amount;
  /** The block time (Unix seconds) at which the hold expires; at most 366 days ahead */
  expiry: number;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** An issuer's controls on one account. Each control applies only if the asset has the corresponding flag. */
export type Holder = {
  asset: Address;
  account: Address;
  approved: boolean;
  frozen: boolean;
  frozenAmount: Amount;
};

/** A payee that can receive funds, but cannot spend or return them. `reason` is `memberSuspended` or `memberRemoved`. */
export type InactivePayee = {
  account: Address;
  reason: string;
};

/** Creates an amount of an asset; the sender must be its issuer. */
export type Issue = {
  asset: Address;
  to: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Issues an asset under the `issue` allowance that its issuer (`owner`) granted to the sender. Needs protocol 3. */
export type IssueFor = {
  owner: Address;
  asset: Address;
  to: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** One of an account's keys, and its weight. */
export type Key = {
  address: Address;
  weight: number;
};

/** One movement of a transfer. The `from` account must authorise it, or in transferFrom must have granted an allowance to the sender. */
export type Leg = {
  from: Address;
  to: Address;
  asset: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** A member organisation. Its voting `power` moves towards the value of `target`, by less than a third of the total power per block. `recovery` is present while a recovery of its admin keys is pending. `unconfirmed` is present, and true, if the member cannot be recovered because it was admitted by vote and has not yet signed a governance operation. */
export type Member = {
  member: Address;
  name: string;
  status: string;
  roles: Array<string>;
  consensusKey: ConsensusKey | null;
  consensusAddress: Bytes;
  power: number;
  target: number;
  nodeIds: NodeIDs;
  rotatedAt: number;
  openProposals: number;
  unconfirmed?: boolean;
  recovery?: Recovery;
};

/** A page of members. `next` is the cursor of the following page, or null on the last page. */
export type MemberPage = {
  items: Array<Member>;
  next: string | null;
};

/** A sibling hash on the path from a leaf to the root, and its side: left or right. */
export type MerkleStep = {
  side: string;
  hash: Hash;
};

/** The URI of an asset's terms, and the document's hash. The issuer chooses the hash function. */
export type Metadata = {
  asset: Address;
  uri: string;
  hash: Hash;
};

/** A configured peer that is not connected. `memberName` is empty if no member lists the node. `reason` says why the latest dial failed, and is empty if unknown. `rejects` is true if the peer is reachable, but closes every connection at once. */
export type MissingPeer = {
  nodeId: string;
  address: string;
  memberName: string;
  reason: string;
  rejects: boolean;
};

/** The two identifiers to which a signature is bound. */
export type NetworkIDs = {
  networkId: string;
  chainId: number;
};

export type NodeIDs = Array<string>;

export type Nonce = number;

/** The params.result of a ledger_subscription notification, and an item of a webhook delivery. A notice with only a cursor reports that nothing else matched up to that position. */
export type Notice = {
  cursor: Cursor;
  block?: Block;
  own?: BlockEvents;
  receipt?: Receipt;
  error?: NoticeError;
};

/** The reason why a subscription ended. */
export type NoticeError = {
  code: number;
  message: string;
  data: ErrorData;
};

/** An open hold and its remaining amount. At expiry (Unix seconds), the remainder returns to the payer automatically. `committed` is present, and true, if the payer's bank has committed its reserves to the remainder. */
export type OpenHold = {
  hold: Address;
  from: Address;
  to: Address;
  arbiter: Address | null;
  asset: Address;
  amount: Amount;
  /** The block time (Unix seconds) at which the hold expires; at most 366 days ahead */
  expiry: number;
  /** At most 35 bytes of UTF-8, without control characters */
  reference: string;
  committed?: boolean;
};

/** The outcome of a transaction: `paid`, `failed` or `unknown`. The reason for `paid` is `applied`. The reason for `failed` is `refused`, `nonceSpent`, `expired` or `nonceSkipped`. The reason for `unknown` is `open`, `notRetained` or `predecessor`. `receipt` belongs to the transaction that spent the nonce; if the reason is `nonceSpent`, that is a different transaction. */
export type Outcome = {
  outcome: string;
  reason: string;
  message: string;
  bodyHash: Hash;
  height: number;
  receipt: Receipt | null;
};

/** Selects a page of a list: up to `limit` items (default 100) after `cursor`. Without a cursor, the list starts at its beginning. */
export type Page = {
  limit?: number;
  cursor?: string;
};

/** A numeric parameter of the ledger, and its allowed range. */
export type Parameter = {
  name: string;
  value: number;
  least: number;
  most: number;
};

/** The voting threshold for a kind of action: more than this fraction of the active members must vote in favour. */
export type ParameterThreshold = {
  action: string;
  numerator: number;
  denominator: number;
};

/** The settings that members can change by vote. */
export type Params = {
  protocol: number;
  upgrade: Upgrade | null;
  parameters: Array<Parameter>;
  thresholds: Array<ParameterThreshold>;
};

/** Stops every movement of an asset; the sender must be its issuer. */
export type PauseAsset = {
  asset: Address;
};

/** Stops every movement of an asset by vote, independently of any pause by its issuer. */
export type PauseAssetAction = {
  asset: Address;
};

export type Payees = Array<Address>;

/** A connected peer. `moniker` is its self-reported name. `member` is the member that registered the node, or null. If several active members list the node and it claims none of their validators, `member` is null and `memberName` names them all. `release` and `validatorAddress` are its unverified claims, and are omitted if unknown. */
export type Peer = {
  nodeId: string;
  moniker: string;
  address: string;
  direction: "in" | "out";
  connectedMs: number;
  height: number | null;
  member: Address | null;
  memberName: string;
  release?: Release;
  validatorAddress?: Bytes;
};

/** The connected peers, sorted by node ID. `nodeId` identifies the responding node. `missing` lists the disconnected peers in its `p2p.peers`. */
export type Peers = {
  nodeId: string;
  items: Array<Peer>;
  missing?: Array<MissingPeer>;
};

/** Selects the transactions sent by this account; if omitted, all transactions. */
export type PendingFilter = {
  account?: Address;
};

/** A pending transaction, how long it has been pending on this node, and why it is still pending, if known. */
export type PendingItem = {
  hash: Hash;
  bodyHash: Hash;
  sender: Address;
  nonce: Nonce;
  kind: "transfer" | "createAsset" | "issue" | "redeem" | "pauseAsset" | "resumeAsset" | "setKeys" | "admitAccount" | "freezeAccount" | "unfreezeAccount" | "closeAccount" | "retireAsset" | "changeIssuer" | "setMetadata" | "approveHolder" | "revokeHolder" | "freezeHolder" | "unfreezeHolder" | "freezeBalance" | "clawback" | "createHold" | "captureHold" | "releaseHold" | "settle" | "propose" | "castVote" | "withdrawProposal" | "rotateValidatorKey" | "setNodes" | "grantAllowance" | "revokeAllowance" | "revokeAllAllowances" | "approve" | "transferFrom" | "issueFor" | "admitFor" | "proposeRecovery" | "cancelRecovery" | "createDeposit" | "chooseDeposit";
  validUntil: number;
  sizeBytes: number;
  waitingMs: number;
  /** Why the transaction is pending. `halted`: the node has halted: its release does not support the next block's protocol version. `catchingUp`: the node may be behind the network, and proposes no blocks until it has caught up. `noBlocks`: the network has not produced a block recently: a third or more of the voting power may be unreachable. `doubted`: it was invalid in a block that this node proposed, and will be rechecked after the next block. `nextBlock`: it is expected in the next block. `paced`: other transactions come first, and the node is keeping blocks small to protect members with little traffic. `new`: it has just arrived and the mempool holds more than one block of transactions; its queue position is not known yet. `queued`: the mempool holds more than one block of transactions, and others come first */
  reason: "halted" | "catchingUp" | "noBlocks" | "doubted" | "nextBlock" | "paced" | "new" | "queued";
  message: string;
};

/** A page of the node's pending transactions in order of arrival, with totals for the whole mempool. `next` is the cursor of the following page, or null on the last page. */
export type PendingPage = {
  height: number;
  blockTime: number;
  total: number;
  items: Array<PendingItem>;
  next: string | null;
  halted?: string;
  partial?: boolean;
};

/** The network whose state a successor network continues. height, blockHash, blockTime and stateRoot refer to the predecessor's last block. outage is the number of seconds from that block to the successor's genesis time. earlier lists the predecessor's own predecessors, oldest first. */
export type Predecessor = {
  format: string;
  networkId: string;
  chainId: number;
  genesisHash: Hash;
  height: number;
  blockHash: Hash;
  blockTime: number;
  stateRoot: Hash;
  stateFileHash: Hash;
  outage: number;
  settlement: Address;
  settlementDecimals: number;
  earlier?: Array<NetworkIDs>;
};

/** A block's hash and part set header. The hash is 0x for the parent of the first block. */
export type ProofBlockID = {
  hash: Bytes;
  parts: ProofParts;
};

/** The fields shared by all votes for nextHeader. */
export type ProofCommit = {
  round: number;
  parts: ProofParts;
};

/** A block header; its CometBFT hash is the block hash. chainId is the network ID, and time is RFC 3339 in UTC. */
export type ProofHeader = {
  blockVersion: number;
  appVersion: number;
  chainId: string;
  height: number;
  time: string;
  lastBlockId: ProofBlockID;
  lastCommitHash: Bytes;
  dataHash: Bytes;
  validatorsHash: Bytes;
  nextValidatorsHash: Bytes;
  consensusHash: Bytes;
  appHash: Bytes;
  lastResultsHash: Bytes;
  evidenceHash: Bytes;
  proposerAddress: Bytes;
};

/** A signed header between the genesis and the receipt's block. Each link's header names the next validator set. The signers of a link must be the set that the previous link named, or hold more than two thirds of that set's power. Votes that the proof does not need are marked as missing. */
export type ProofLink = {
  header: ProofHeader;
  commit: ProofCommit;
  validators: Array<ProofValidator>;
};

/** The data needed to decode the transaction, besides the network ID. `settlement` is present if the transaction pays with Ethereum's `value` field. */
export type ProofNetwork = {
  chainId: number;
  settlement?: ProofSettlement;
};

/** The number of parts in a block, and their Merkle root. */
export type ProofParts = {
  total: number;
  hash: Bytes;
};

/** The asset that is paid by the `value` field of an Ethereum transaction. */
export type ProofSettlement = {
  asset: Address;
  decimals: number;
};

/** A validator of nextHeader and its vote: signed, nil (for no block) or missing. */
export type ProofValidator = {
  publicKey: Bytes;
  power: number;
  vote: string;
  time: string;
  /** Ed25519, 64 bytes; 0x if the vote is missing */
  signature: string;
};

/** A proposal, and the votes of the currently active members. */
export type Proposal = {
  proposal: number;
  proposer: Address;
  status: string;
  actions: ActionList;
  created: number;
  due: number;
  delay: number;
  votes: Array<ProposalVote>;
  tally: Tally;
  threshold: ProposalThreshold;
  code: number;
  message: string;
  failedAction: number;
  dryRun?: ProposalDryRun;
};

/** The result that a proposal's actions would have in the next block. Unless `code` is 0, the action at the index `failedAction` would fail, so none would take effect. */
export type ProposalDryRun = {
  code: number;
  message: string;
  failedAction: number;
};

export type ProposalNumber = number;

/** A page of proposals. `next` is the cursor of the following page, or null on the last page. */
export type ProposalPage = {
  items: Array<Proposal>;
  next: string | null;
};

/** A voting threshold: more than this fraction of the active members must vote in favour. */
export type ProposalThreshold = {
  numerator: number;
  denominator: number;
};

/** One member's vote. */
export type ProposalVote = {
  member: Address;
  choice: string;
};

/** Proposes actions that the members vote on and that apply atomically. The sender must be a member's admin account, and its proposal counts as a yes vote. */
export type Propose = {
  actions: ActionList;
  votingPeriod: number;
  delay: number;
};

/** Proposes to replace the keys of a member's admin account. If the proposal passes, the keys are replaced after seven days, unless the current keys cancel the recovery. Needs protocol 3. */
export type ProposeRecovery = {
  member: Address;
  threshold: number;
  keys: Array<Key>;
  votingPeriod: number;
  delay: number;
};

/** The result of a committed transaction. Code 0 means applied; any other code means refused, and `message` gives the reason. Nodes never set `adopted`: a client does, if it found the payment with ledger_findPayment instead of signing it. */
export type Receipt = {
  hash: Hash;
  bodyHash: Hash;
  height: number;
  index: number;
  blockHash: Hash;
  blockTime: number;
  sender: Address;
  nonce: Nonce;
  kind: "transfer" | "createAsset" | "issue" | "redeem" | "pauseAsset" | "resumeAsset" | "setKeys" | "admitAccount" | "freezeAccount" | "unfreezeAccount" | "closeAccount" | "retireAsset" | "changeIssuer" | "setMetadata" | "approveHolder" | "revokeHolder" | "freezeHolder" | "unfreezeHolder" | "freezeBalance" | "clawback" | "createHold" | "captureHold" | "releaseHold" | "settle" | "propose" | "castVote" | "withdrawProposal" | "rotateValidatorKey" | "setNodes" | "grantAllowance" | "revokeAllowance" | "revokeAllAllowances" | "approve" | "transferFrom" | "issueFor" | "admitFor" | "proposeRecovery" | "cancelRecovery" | "createDeposit" | "chooseDeposit";
  code: ResultCode;
  status: "applied" | "refused";
  message: string;
  events: Array<Event>;
  partial?: boolean;
  adopted?: boolean;
};

/** A proof of a transaction's result. `header.dataHash` commits to `raw`, `nextHeader.lastResultsHash` commits to `outcome`, and `nextHeader.lastBlockId` commits to `header`. The validators sign `nextHeader`. `network` is null if `raw` cannot be decoded. */
export type ReceiptProof = {
  format: string;
  hash: Hash;
  raw: Bytes;
  network: ProofNetwork | null;
  code: number;
  bodyHash: Hash;
  events: Array<Event>;
  outcome: Bytes;
  transactionPath: Array<MerkleStep>;
  resultPath: Array<MerkleStep>;
  header: ProofHeader;
  nextHeader: ProofHeader;
  commit: ProofCommit;
  validators: Array<ProofValidator>;
};

/** Starts the recovery of a member's admin account. Only proposeRecovery can propose this action; propose rejects it. */
export type RecoverAdminAction = {
  member: Address;
  threshold: number;
  keys: Array<Key>;
};

/** A pending replacement of the keys of a member's admin account. It takes effect at the block time `effect`, which a halt of the chain postpones. */
export type Recovery = {
  threshold: number;
  keys: Array<Key>;
  started: number;
  effect: number;
};

/** Destroys an amount of an asset, which the `from` account must authorise. The sender must be the asset's issuer or, from protocol 5, have the issuer's `redeem` allowance. */
export type Redeem = {
  asset: Address;
  from: Address;
  amount: Amount;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Ends a suspension. */
export type ReinstateMemberAction = {
  member: Address;
};

/** A peer's software, and the protocol versions that it supports. `inferred` is no longer set. */
export type Release = {
  version: string;
  protocols: Array<number>;
  inferred?: boolean;
};

/** Ends a hold and returns its remaining amount to the payer. The sender must be the payee, the arbiter, or the issuer of an asset with the clawback flag. */
export type ReleaseHold = {
  hold: Address;
};

/** Permanently removes a member. */
export type RemoveMemberAction = {
  member: Address;
};

/** Records a decision of the members. `hash` is a document's hash, or zero if the decision cites no document. The cited document, such as the minutes of a meeting, is kept outside the ledger. */
export type ResolutionAction = {
  /** At most 1024 bytes of UTF-8, without control characters */
  text: string;
  hash: Hash;
};

/** The ledger's result code: 0 applied, 1 malformed, 2 tooLarge, 3 unsupportedType, 4 wrongNetwork, 5 unsupportedCall, 6 inexactValue, 7 amountOutOfRange, 8 limitExceeded, 9 invalidField, 10 zeroAmount, 11 unlimitedAllowance, 20 unknownSender, 21 senderInactive, 22 nonceSpent, 23 nonceTooLow, 24 nonceTooHigh, 25 expired, 26 tooManySignatures, 27 invalidSignature, 28 signatureOrder, 29 unauthorized, 30 superfluousSignature, 31 lifetimeRequired, 32 lifetimeTooLong, 33 duplicateNonce, 34 blockLimit, 40 keylessRecipient, 100 unknownAsset, 101 notIssuer, 102 assetPaused, 103 assetNotPaused, 104 sourceInactive, 105 recipientIsAsset, 106 recipientNotAdmitted, 107 recipientInactive, 108 newAccountLimit, 109 insufficientBalance, 110 capExceeded, 111 symbolTaken, 112 addressTaken, 113 unsupportedFlags, 120 authorityUnchanged, 121 notMember, 122 missingRole, 123 unknownAccount, 124 notOwnAccount, 125 adminAccount, 126 accountExists, 127 accountIsAsset, 128 accountClosed, 129 accountFrozen, 130 accountNotFrozen, 131 accountHasBalances, 132 accountHasHolds, 140 assetRetired, 141 assetHasHolds, 142 settlementAsset, 143 notFreezable, 144 notClawback, 145 notRestricted, 146 unknownHolder, 147 holderApproved, 148 holderNotApproved, 149 holderFrozen, 150 holderNotFrozen, 151 frozenUnchanged, 152 metadataUnchanged, 153 recipientNotApproved, 154 recipientFrozen, 155 sourceFrozen, 156 balanceFrozen, 157 newIssuerInactive, 158 notIssuerMember, 160 unknownHold, 161 holdDue, 162 notHoldParty, 163 captorInactive, 164 exceedsHold, 165 expiryPassed, 166 expiryTooFar, 167 holdTaken, 180 tooManyProposals, 181 unknownProposal, 182 proposalClosed, 183 alreadyVoted, 184 notProposer, 185 memberExists, 186 memberNameTaken, 187 unknownMember, 188 memberStatus, 189 lastMember, 190 lastValidator, 191 keyUsed, 192 keyCooldown, 193 noConsensusKey, 194 parameterRange, 195 upgradeScheduled, 196 noUpgrade, 197 upgradeVersion, 198 upgradeHeight, 199 delayTooShort, 200 noChange, 201 adminUnfit, 202 tooManyMembers, 203 noNodes, 204 oddPower, 205 memberNotActive, 206 memberUnconfirmed, 207 recoveryPending, 208 noRecovery, 220 unknownAllowance, 221 payeeNotPermitted, 222 exceedsAllowance, 223 spenderFrozen, 224 invalidSpender, 225 allowanceTooLong, 226 tooManyAllowances, 227 allowanceHasTerms, 240 growthLimit, 241 proposalLimit, 250 reserveIsDeposit, 251 notDeposit, 252 depositIssuer, 253 bankCannotReceive, 254 bankCannotSettle, 255 issuerIsAdmin */
export type ResultCode = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 20 | 21 | 22 | 23 | 24 | 25 | 26 | 27 | 28 | 29 | 30 | 31 | 32 | 33 | 34 | 40 | 100 | 101 | 102 | 103 | 104 | 105 | 106 | 107 | 108 | 109 | 110 | 111 | 112 | 113 | 120 | 121 | 122 | 123 | 124 | 125 | 126 | 127 | 128 | 129 | 130 | 131 | 132 | 140 | 141 | 142 | 143 | 144 | 145 | 146 | 147 | 148 | 149 | 150 | 151 | 152 | 153 | 154 | 155 | 156 | 157 | 158 | 160 | 161 | 162 | 163 | 164 | 165 | 166 | 167 | 180 | 181 | 182 | 183 | 184 | 185 | 186 | 187 | 188 | 189 | 190 | 191 | 192 | 193 | 194 | 195 | 196 | 197 | 198 | 199 | 200 | 201 | 202 | 203 | 204 | 205 | 206 | 207 | 208 | 220 | 221 | 222 | 223 | 224 | 225 | 226 | 227 | 240 | 241 | 250 | 251 | 252 | 253 | 254 | 255;

/** Resumes a paused asset; the sender must be its issuer. */
export type ResumeAsset = {
  asset: Address;
};

/** Lifts a pause imposed by the members. */
export type ResumeAssetAction = {
  asset: Address;
};

/** Permanently retires an asset, after which it can only be redeemed or clawed back. The sender must be the asset's issuer. */
export type RetireAsset = {
  asset: Address;
};

/** Ends every allowance that the sender has granted. Needs protocol 3. */
export type RevokeAllAllowances = Record<string, never>;

/** Ends one of the sender's allowances. Needs protocol 3. */
export type RevokeAllowance = {
  spender: Address;
  purpose: "pay" | "issue" | "admit" | "redeem" | "approve" | "freeze" | "unfreeze";
  asset?: Address;
};

/** Revokes a holder's approval; the account keeps its balance. The sender must be the asset's issuer or, from protocol 5, have the issuer's `approve` allowance. */
export type RevokeHolder = {
  asset: Address;
  account: Address;
};

/** Replaces the consensus key of the sender's validator with a key that has never been used. */
export type RotateValidatorKey = {
  /** An Ed25519 public key, 32 bytes, 0x hex */
  consensusKey: string;
};

/** Schedules a protocol upgrade at a height. */
export type ScheduleUpgradeAction = {
  version: number;
  height: number;
  /** At most 64 bytes of UTF-8, without control characters */
  name: string;
};

/** One signature: scheme 0 signs the typed data, scheme 1 the body hash. */
export type SentSignature = {
  scheme: 0 | 1;
  /** r ‖ s ‖ v, 65 bytes; v is 0 or 1 (27 and 28 are also accepted) */
  signature: string;
};

/** Replaces the sender's keys. An empty list with a threshold of 0 restores the account's own key. */
export type SetKeys = {
  threshold: number;
  keys: Array<Key>;
};

/** Sets the URI and hash of an asset's terms; an empty URI and a zero hash clear them. The sender must be the asset's issuer. */
export type SetMetadata = {
  asset: Address;
  /** At most 256 bytes of UTF-8, without control characters */
  uri: string;
  hash: Hash;
};

/** Replaces the list of the sender's nodes that may connect to the network. */
export type SetNodes = {
  nodeIds: NodeIDs;
};

/** Sets a parameter that ledger_getParams lists; for accountPolicy, the value is 1 (admitted) or 2 (open). maxNewRecords needs protocol 4. */
export type SetParameterAction = {
  name: "accountPolicy" | "maxNewAccounts" | "maxMultiPartyLifetime" | "maxBlockSignatures" | "maxBlockLegs" | "maxBlockBytes" | "minProposalDelay" | "keyRotationCooldown" | "maxNewRecords";
  value: number;
};

/** Sets the target voting power of a member's validator. */
export type SetPowerAction = {
  member: Address;
  power: number;
};

/** Replaces a member's roles. */
export type SetRolesAction = {
  member: Address;
  roles: Array<"validator" | "issuer" | "registrar" | "auditor">;
};

/** Sets the threshold for a kind of action: more than numerator/denominator of the active members must vote in favour. */
export type SetThresholdAction = {
  action: "admitMember" | "suspendMember" | "reinstateMember" | "removeMember" | "setRoles" | "setPower" | "setParameter" | "setThreshold" | "freezeAccount" | "unfreezeAccount" | "pauseAsset" | "resumeAsset" | "scheduleUpgrade" | "cancelUpgrade" | "resolution";
  numerator: number;
  denominator: number;
};

/** Atomically applies captures, then legs, then new holds. The three lists must have 1 to 4096 items in total, and an empty list can be omitted. */
export type Settle = {
  captures?: Array<Capture>;
  legs?: Array<Leg>;
  holds?: Array<Hold>;
};

/** A Bloom filter of 1 to 262144 bytes, in 0x hex. A transfer has two keys, which begin with the payee's 20 bytes. One continues with `=` and the amount in base units, in decimal. The other continues with `#` and the reference's digits 1 to 9, so `INV-2027-002` gives `#2272`, and `Rent` or an empty reference gives `#`. The SHA-256 hash of a key is read as eight big-endian 32-bit numbers. Each of them, modulo the number of bits, selects a bit; bit 0 is the lowest of the first byte. A transfer passes if all the bits of either key are set, or if its reference has a character outside ASCII that is not a letter. With three bytes per key, about one other transfer in 10,000 passes too, so check each result */
export type Sieve = string;

/** One signature of a native transaction, and the address recovered from it. */
export type Signature = {
  scheme: 0 | 1;
  /** r ‖ s ‖ v, 65 bytes; v is 0 or 1 (27 and 28 are also accepted) */
  signature: string;
  signer?: Address;
};

export type SignedBlock = {
  height: number;
  block: Bytes;
  commit: Bytes;
  validators: Bytes;
  next: number | null;
};

/** A transaction and its signatures, in any order. */
export type SignedTransaction = {
  tx: UnsignedTransaction;
  signatures: Array<SentSignature>;
};

/** The result that a transaction would have. `status` is `applied`, `refused` (the transaction would only spend its nonce) or `notIncludable` (it would change nothing). `leg` (an index into legs, from 0) and `address` identify the cause of a rejection, if a single leg or address is responsible. */
export type Simulation = {
  height: number;
  bodyHash: Hash;
  code: ResultCode;
  status: "applied" | "refused" | "notIncludable";
  message: string;
  events: Array<Event>;
  authorisers: Array<Authority>;
  leg?: number;
  address?: Address;
  inactivePayees?: Array<InactivePayee>;
};

/** One part of what depends on a member. `accounts` counts the accounts that it sponsors, except closed accounts and its admin account. `assets` lists the assets, except retired ones, whose issuer it sponsors. `depositAssets` lists those that convert only while the member is active. `next` is the cursor of the following part, or null on the last part. */
export type Sponsored = {
  accounts: number;
  assets: Array<Address>;
  next: string | null;
  depositAssets?: Array<Address>;
};

export type StateHeight = Height | "latest";

/** A key of the state, 1 to 256 bytes, 0x hex */
export type StateKey = string;

/** A state value (0x if the key is absent) and its proof. The proof is a protobuf-encoded ics23.CommitmentProof. Verify it with SmtSpec against the appHash of the block at `height` + 1. */
export type StateProof = {
  height: number;
  key: Bytes;
  value: Bytes;
  proof: Bytes;
};

/** The node and its latest height. blockHash, blockTime and appHash (the state root after the block) refer to that height. */
export type Status = {
  chainId: number;
  networkId: string;
  height: number;
  blockHash: Hash;
  blockTime: number;
  appHash: Hash;
  catchingUp: boolean;
  version: string;
  /** CometBFT's node ID: 40 hex digits without 0x */
  nodeId: string;
  /** The address of the node's consensus key, 20 bytes */
  validatorAddress: string;
  settlementAsset: Address;
  reason?: string;
  protocols?: Array<number>;
  halted?: string;
  causes?: Array<Cause>;
  earliestHeight?: number;
  earliestBlockTime?: number;
  predecessor?: Predecessor;
};

/** Suspends a member's vote, voting power and accounts until it is reinstated. */
export type SuspendMemberAction = {
  member: Address;
};

/** An asset's symbol */
export type AssetSymbol = string;

/** The votes of the currently active members. `needed` is the number of yes votes required to pass an open proposal, or the number of vetoes required to stop a passed proposal during its delay. */
export type Tally = {
  active: number;
  yes: number;
  no: number;
  veto: number;
  needed: number;
};

export type TimeoutMs = number;

/** A transaction. `height`, `index` and `blockHash` are null while the transaction is pending. `signatures` is empty for Ethereum envelopes. */
export type Transaction = {
  hash: Hash;
  bodyHash: Hash;
  envelope: "native" | "legacy" | "dynamicFee";
  tx: UnsignedTransaction;
  signatures: Array<Signature>;
  raw: Bytes;
  height: number | null;
  index: number | null;
  blockHash: Hash | null;
  partial?: boolean;
};

/** Moves assets in one or more legs, atomically. */
export type Transfer = {
  legs: Array<Leg>;
};

/** Moves assets in one or more legs, atomically. Each leg uses the `pay` allowance that its `from` account granted to the sender, so only the sender signs. Needs protocol 3. */
export type TransferFrom = {
  legs: Array<Leg>;
};

/** Lifts a registrar's freeze of an account. A freeze imposed by the members' vote stays in effect. The sender must be the registrar. */
export type UnfreezeAccount = {
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Lifts a freeze imposed by the members. */
export type UnfreezeAccountAction = {
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

/** Reverses freezeHolder. The sender must be the asset's issuer or, from protocol 5, have the issuer's `unfreeze` allowance. */
export type UnfreezeHolder = {
  asset: Address;
  account: Address;
  /** At most 35 bytes of UTF-8, without control characters */
  reference?: string;
};

export type UnixTime = number;

/** The fields of each operation, by name. */
export type Operations = {
  transfer: Transfer;
  createAsset: CreateAsset;
  issue: Issue;
  redeem: Redeem;
  pauseAsset: PauseAsset;
  resumeAsset: ResumeAsset;
  setKeys: SetKeys;
  admitAccount: AdmitAccount;
  freezeAccount: FreezeAccount;
  unfreezeAccount: UnfreezeAccount;
  closeAccount: CloseAccount;
  retireAsset: RetireAsset;
  changeIssuer: ChangeIssuer;
  setMetadata: SetMetadata;
  approveHolder: ApproveHolder;
  revokeHolder: RevokeHolder;
  freezeHolder: FreezeHolder;
  unfreezeHolder: UnfreezeHolder;
  freezeBalance: FreezeBalance;
  clawback: Clawback;
  createHold: CreateHold;
  captureHold: CaptureHold;
  releaseHold: ReleaseHold;
  settle: Settle;
  propose: Propose;
  castVote: CastVote;
  withdrawProposal: WithdrawProposal;
  rotateValidatorKey: RotateValidatorKey;
  setNodes: SetNodes;
  grantAllowance: GrantAllowance;
  revokeAllowance: RevokeAllowance;
  revokeAllAllowances: RevokeAllAllowances;
  approve: Approve;
  transferFrom: TransferFrom;
  issueFor: IssueFor;
  admitFor: AdmitFor;
  proposeRecovery: ProposeRecovery;
  cancelRecovery: CancelRecovery;
  createDeposit: CreateDeposit;
  chooseDeposit: ChooseDeposit;
};

/** One operation, keyed by its name. */
export type Operation = { [Name in keyof Operations]: Pick<Operations, Name> }[keyof Operations];

/** An unsigned transaction, with exactly one operation keyed by its name. */
export type UnsignedTransaction = Operation & {
  sender: Address;
  nonce: Nonce;
  /** The last block time (Unix seconds) at which the transaction may be included; 0 means no limit */
  validUntil?: number;
  /** At most 256 bytes of UTF-8, without control characters */
  memo?: string;
};

/** A scheduled protocol upgrade, which takes effect at `height`. */
export type Upgrade = {
  version: number;
  height: number;
  name: string;
};

/** A validator, and the number of recent commits that it signed. */
export type Validator = {
  consensusAddress: Bytes;
  consensusKey: Bytes;
  power: number;
  member: Address | null;
  name: string;
  target: number;
  signed: number;
  lastSigned: number | null;
};

/** The validators of the block at `height` + 1. A commit needs only just over two thirds of the power, so a healthy validator may be missing from many commits. */
export type Validators = {
  height: number;
  totalPower: number;
  window: number;
  items: Array<Validator>;
};

/** Withdraws the sender's open proposal. */
export type WithdrawProposal = {
  proposal: number;
};

export type Methods = {
  /** Get the node's status and latest height. */
  ledger_status: { params: []; result: Status };
  /** Submit a transaction in JSON with its signatures. */
  ledger_sendTransaction: { params: [signed: SignedTransaction]; result: Hash };
  /** Submit a signed transaction. */
  ledger_sendRawTransaction: { params: [raw: Bytes]; result: Hash };
  /** Submit a signed transaction and wait for its receipt. */
  ledger_sendRawTransactionSync: { params: [raw: Bytes, timeoutMs?: TimeoutMs]; result: Receipt };
  /** Wait for the receipt of a transaction. */
  ledger_waitReceipt: { params: [hash: Hash, timeoutMs?: TimeoutMs]; result: Receipt };
  /** Get a transaction's receipt. */
  ledger_getReceipt: { params: [hash: Hash]; result: Receipt | null };
  /** Get the receipt of the transaction that spent a nonce. */
  ledger_getReceiptByNonce: { params: [sender: Address, nonce: Nonce]; result: Receipt | null };
  /** Find out whether a transaction was paid, can never be paid, or is undecided. */
  ledger_getOutcome: { params: [tx: UnsignedTransaction, bodyHash?: Hash]; result: Outcome };
  /** Find a sender's applied or pending payment by its contents. */
  ledger_findPayment: { params: [sender: Address, contentHash: Hash]; result: FoundPayment };
  /** Get a committed or pending transaction. */
  ledger_getTransaction: { params: [hash: Hash]; result: Transaction | null };
  /** Get a block by height or hash, or the latest block. */
  ledger_getBlock: { params: [block: BlockSelector]; result: Block | null };
  /** Get an account with all its balances. */
  ledger_getAccount: { params: [address: Address, height?: StateHeight]; result: Account | null };
  /** Get an account's status, next nonce and sponsor. */
  ledger_getAccountInfo: { params: [address: Address, height?: StateHeight]; result: AccountInfo | null };
  /** List an account's nonzero balances, sorted by asset. */
  ledger_listBalances: { params: [address: Address, page?: Page, height?: StateHeight]; result: BalancePage };
  /** Get an account's balance of one asset. */
  ledger_getBalance: { params: [address: Address, asset: Address, height?: StateHeight]; result: Balance };
  /** Get an asset by address or symbol. */
  ledger_getAsset: { params: [asset: AssetSelector]; result: Asset | null };
  /** List assets, sorted by address. */
  ledger_listAssets: { params: [page?: Page]; result: AssetPage };
  /** Get an account's signing keys and threshold. */
  ledger_getAuthority: { params: [address: Address]; result: Authority | null };
  /** Get an open hold and its remaining amount. */
  ledger_getHold: { params: [hold: Address]; result: OpenHold | null };
  /** Get the issuer's controls on an account: approval and freezes. */
  ledger_getHolder: { params: [asset: Address, account: Address]; result: Holder };
  /** Get the URI and hash of an asset's terms. */
  ledger_getMetadata: { params: [asset: Address]; result: Metadata };
  /** Get a deposit asset's bank, with its supply, reserve and committed reserves. */
  ledger_getDeposit: { params: [asset: Address]; result: Deposit | null };
  /** List the deposit assets that an account has chosen to receive, sorted by reserve asset. */
  ledger_listDepositChoices: { params: [account: Address, page?: Page]; result: DepositChoicePage };
  /** Get an allowance with its terms and remaining amount. */
  ledger_getAllowance: { params: [allowance: AllowanceID]; result: Allowance | null };
  /** List the allowances that an owner has granted or a spender has received. */
  ledger_listAllowances: { params: [filter: AllowanceFilter, page?: Page]; result: AllowancePage };
  /** List members, including removed members, sorted by address. */
  ledger_listMembers: { params: [page?: Page]; result: MemberPage };
  /** Get a member by the address of its admin account. */
  ledger_getMember: { params: [member: Address]; result: Member | null };
  /** Count the accounts that a member sponsors, and list the assets that they issue. */
  ledger_getSponsored: { params: [member: Address, page?: Page]; result: Sponsored | null };
  /** List the next block's validators, with their voting power and recent signatures. */
  ledger_listValidators: { params: []; result: Validators };
  /** List proposals with their votes, newest first. */
  ledger_listProposals: { params: [page?: Page]; result: ProposalPage };
  /** List the proposals that can still be voted on or vetoed, newest first. */
  ledger_listOpenProposals: { params: []; result: ProposalPage };
  /** Get a proposal with its votes. */
  ledger_getProposal: { params: [proposal: ProposalNumber]; result: Proposal | null };
  /** Get the network parameters, voting thresholds and protocol version. */
  ledger_getParams: { params: []; result: Params };
  /** List the history of an account, asset or reference with full receipts, newest first. */
  ledger_getHistory: { params: [subject: HistorySubject, page?: Page]; result: HistoryPage };
  /** List the transactions that transferred an asset from an account, newest first. */
  ledger_listDebits: { params: [address: Address, asset?: Address, since?: UnixTime, page?: Page, payees?: Payees, sieve?: Sieve]; result: HistoryPage };
  /** List this node's pending transactions in order of arrival, with the reason why each is pending. */
  ledger_pending: { params: [filter?: PendingFilter, page?: Page]; result: PendingPage };
  /** List this node's connected and missing peers. */
  ledger_peers: { params: []; result: Peers };
  /** Simulate an unsigned transaction as if it had all required signatures. */
  ledger_simulate: { params: [tx: UnsignedTransaction, height?: StateHeight]; result: Simulation };
  /** Get a block with its transactions, results and events, in parts of bounded size. */
  ledger_getBlockContents: { params: [height: Height, from?: Height]; result: BlockContents };
  /** Get a raw block with the validators' signatures. */
  ledger_getSignedBlock: { params: [height: Height, from?: Height]; result: SignedBlock };
  /** Get a state value with a Merkle proof, or a proof of its absence. */
  ledger_getStateProof: { params: [key: StateKey]; result: StateProof };
  /** Get a transaction's receipt with a proof that can be verified offline. */
  ledger_getReceiptProof: { params: [hash: Hash]; result: ReceiptProof | null };
  /** Get a receipt proof that can be verified with only the genesis hash. */
  ledger_getFullReceiptProof: { params: [hash: Hash]; result: FullReceiptProof | null };
};

/** @internal */
export const resultShapes: Record<keyof Methods, { nullable: boolean; fields: string[] }> = {
  ledger_status: { nullable: false, fields: ["chainId","networkId","height","blockHash","blockTime","appHash","catchingUp","version","nodeId","validatorAddress","settlementAsset"] },
  ledger_sendTransaction: { nullable: false, fields: [] },
  ledger_sendRawTransaction: { nullable: false, fields: [] },
  ledger_sendRawTransactionSync: { nullable: false, fields: ["hash","bodyHash","height","index","blockHash","blockTime","sender","nonce","kind","code","status","message","events"] },
  ledger_waitReceipt: { nullable: false, fields: ["hash","bodyHash","height","index","blockHash","blockTime","sender","nonce","kind","code","status","message","events"] },
  ledger_getReceipt: { nullable: true, fields: ["hash","bodyHash","height","index","blockHash","blockTime","sender","nonce","kind","code","status","message","events"] },
  ledger_getReceiptByNonce: { nullable: true, fields: ["hash","bodyHash","height","index","blockHash","blockTime","sender","nonce","kind","code","status","message","events"] },
  ledger_getOutcome: { nullable: false, fields: ["outcome","reason","message","bodyHash","height","receipt"] },
  ledger_findPayment: { nullable: false, fields: ["status","height"] },
  ledger_getTransaction: { nullable: true, fields: ["hash","bodyHash","envelope","tx","signatures","raw","height","index","blockHash"] },
  ledger_getBlock: { nullable: true, fields: ["height","hash","parentHash","time","proposer","appHash","resultsHash","sizeBytes","transactions"] },
  ledger_getAccount: { nullable: true, fields: ["address","status","nextNonce","balances","member"] },
  ledger_getAccountInfo: { nullable: true, fields: ["address","status","nextNonce","member"] },
  ledger_listBalances: { nullable: false, fields: ["items","next"] },
  ledger_getBalance: { nullable: false, fields: ["available","held"] },
  ledger_getAsset: { nullable: true, fields: ["asset","symbol","name","decimals","issuer","cap","flags","status"] },
  ledger_listAssets: { nullable: false, fields: ["items","next"] },
  ledger_getAuthority: { nullable: true, fields: ["account","threshold","keys","holds"] },
  ledger_getHold: { nullable: true, fields: ["hold","from","to","arbiter","asset","amount","expiry","reference"] },
  ledger_getHolder: { nullable: false, fields: ["asset","account","approved","frozen","frozenAmount"] },
  ledger_getMetadata: { nullable: false, fields: ["asset","uri","hash"] },
  ledger_getDeposit: { nullable: true, fields: ["asset","issuer","member","memberName","reserveAsset","position"] },
  ledger_listDepositChoices: { nullable: false, fields: ["items","next"] },
  ledger_getAllowance: { nullable: true, fields: ["owner","spender","purpose","asset","amount","period","monthly","anyPayee","payees","expiry","spent","remaining","renews"] },
  ledger_listAllowances: { nullable: false, fields: ["items","next"] },
  ledger_listMembers: { nullable: false, fields: ["items","next"] },
  ledger_getMember: { nullable: true, fields: ["member","name","status","roles","consensusKey","consensusAddress","power","target","nodeIds","rotatedAt","openProposals"] },
  ledger_getSponsored: { nullable: true, fields: ["accounts","assets","next"] },
  ledger_listValidators: { nullable: false, fields: ["height","totalPower","window","items"] },
  ledger_listProposals: { nullable: false, fields: ["items","next"] },
  ledger_listOpenProposals: { nullable: false, fields: ["items","next"] },
  ledger_getProposal: { nullable: true, fields: ["proposal","proposer","status","actions","created","due","delay","votes","tally","threshold","code","message","failedAction"] },
  ledger_getParams: { nullable: false, fields: ["protocol","upgrade","parameters","thresholds"] },
  ledger_getHistory: { nullable: false, fields: ["items","next"] },
  ledger_listDebits: { nullable: false, fields: ["items","next"] },
  ledger_pending: { nullable: false, fields: ["height","blockTime","total","items","next"] },
  ledger_peers: { nullable: false, fields: ["nodeId","items"] },
  ledger_simulate: { nullable: false, fields: ["height","bodyHash","code","status","message","events","authorisers"] },
  ledger_getBlockContents: { nullable: false, fields: ["block","millis","votes","params","events","transactions","next"] },
  ledger_getSignedBlock: { nullable: false, fields: ["height","block","commit","validators","next"] },
  ledger_getStateProof: { nullable: false, fields: ["height","key","value","proof"] },
  ledger_getReceiptProof: { nullable: true, fields: ["format","hash","raw","network","code","bodyHash","events","outcome","transactionPath","resultPath","header","nextHeader","commit","validators"] },
  ledger_getFullReceiptProof: { nullable: true, fields: ["format","genesis","links","receipt"] },
};

/** @internal */
export const resultCodes: Record<number, ErrorData["name"]> = {
  1: "malformed",
  2: "tooLarge",
  3: "unsupportedType",
  4: "wrongNetwork",
  5: "unsupportedCall",
  6: "inexactValue",
  7: "amountOutOfRange",
  8: "limitExceeded",
  9: "invalidField",
  10: "zeroAmount",
  11: "unlimitedAllowance",
  20: "unknownSender",
  21: "senderInactive",
  22: "nonceSpent",
  23: "nonceTooLow",
  24: "nonceTooHigh",
  25: "expired",
  26: "tooManySignatures",
  27: "invalidSignature",
  28: "signatureOrder",
  29: "unauthorized",
  30: "superfluousSignature",
  31: "lifetimeRequired",
  32: "lifetimeTooLong",
  33: "duplicateNonce",
  34: "blockLimit",
  40: "keylessRecipient",
  100: "unknownAsset",
  101: "notIssuer",
  102: "assetPaused",
  103: "assetNotPaused",
  104: "sourceInactive",
  105: "recipientIsAsset",
  106: "recipientNotAdmitted",
  107: "recipientInactive",
  108: "newAccountLimit",
  109: "insufficientBalance",
  110: "capExceeded",
  111: "symbolTaken",
  112: "addressTaken",
  113: "unsupportedFlags",
  120: "authorityUnchanged",
  121: "notMember",
  122: "missingRole",
  123: "unknownAccount",
  124: "notOwnAccount",
  125: "adminAccount",
  126: "accountExists",
  127: "accountIsAsset",
  128: "accountClosed",
  129: "accountFrozen",
  130: "accountNotFrozen",
  131: "accountHasBalances",
  132: "accountHasHolds",
  140: "assetRetired",
  141: "assetHasHolds",
  142: "settlementAsset",
  143: "notFreezable",
  144: "notClawback",
  145: "notRestricted",
  146: "unknownHolder",
  147: "holderApproved",
  148: "holderNotApproved",
  149: "holderFrozen",
  150: "holderNotFrozen",
  151: "frozenUnchanged",
  152: "metadataUnchanged",
  153: "recipientNotApproved",
  154: "recipientFrozen",
  155: "sourceFrozen",
  156: "balanceFrozen",
  157: "newIssuerInactive",
  158: "notIssuerMember",
  160: "unknownHold",
  161: "holdDue",
  162: "notHoldParty",
  163: "captorInactive",
  164: "exceedsHold",
  165: "expiryPassed",
  166: "expiryTooFar",
  167: "holdTaken",
  180: "tooManyProposals",
  181: "unknownProposal",
  182: "proposalClosed",
  183: "alreadyVoted",
  184: "notProposer",
  185: "memberExists",
  186: "memberNameTaken",
  187: "unknownMember",
  188: "memberStatus",
  189: "lastMember",
  190: "lastValidator",
  191: "keyUsed",
  192: "keyCooldown",
  193: "noConsensusKey",
  194: "parameterRange",
  195: "upgradeScheduled",
  196: "noUpgrade",
  197: "upgradeVersion",
  198: "upgradeHeight",
  199: "delayTooShort",
  200: "noChange",
  201: "adminUnfit",
  202: "tooManyMembers",
  203: "noNodes",
  204: "oddPower",
  205: "memberNotActive",
  206: "memberUnconfirmed",
  207: "recoveryPending",
  208: "noRecovery",
  220: "unknownAllowance",
  221: "payeeNotPermitted",
  222: "exceedsAllowance",
  223: "spenderFrozen",
  224: "invalidSpender",
  225: "allowanceTooLong",
  226: "tooManyAllowances",
  227: "allowanceHasTerms",
  240: "growthLimit",
  241: "proposalLimit",
  250: "reserveIsDeposit",
  251: "notDeposit",
  252: "depositIssuer",
  253: "bankCannotReceive",
  254: "bankCannotSettle",
  255: "issuerIsAdmin",
};

/** @internal */
export const amountFields = new Set(["amount","available","cap","frozenAmount","held","remaining","spent","supply"]);
