export { parseAddress } from "./address.js";
export { formatAmount, parseAmount } from "./amount.js";
export { type Client, type ClientOptions, connect } from "./client.js";
export { type Deposit, type DepositBatch, type DepositOptions, depositsIn } from "./deposits.js";
export { type Draft, formatDraft, parseDraft, signDraft } from "./draft.js";
export {
  CursorPrunedError,
  type ErrorCode,
  IdempotencyConflictError,
  NodeError,
  PaymentError,
  TallystickError,
} from "./errors.js";
export { type IdempotencyStore, MemoryStore } from "./idempotency.js";
export { parseJson, stringifyJson } from "./json.js";
export type * as rpc from "./openrpc.js";
export type { Account, Asset, Balance, HistoryItem, Operation, Receipt, Status, UnsignedTransaction } from "./openrpc.js";
export type { BuildOptions, ExecuteOptions, PayOptions, SendOptions } from "./options.js";
export { type ProvenReceipt, verifyReceiptProof } from "./proof/verify.js";
export type { SignedTransaction } from "./signed-transaction.js";
export type { AccountSigner, Eip1193Provider, EthersSigner, Signer, WalletClientSigner } from "./signer.js";
export { bodyHash, encodeTransaction, type Signature } from "./transaction.js";
export { type Network, type TypedData, typedData, typedDataDigest } from "./typed-data.js";
export { verifyWebhook, type WebhookDelivery, type WebhookRequest } from "./webhook.js";
