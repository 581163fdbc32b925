import type { ErrorData, Receipt } from "./openrpc.js";
import type { SignedTransaction } from "./signed-transaction.js";

/** A stable identifier of an error: the node's name for it, or one of the package's own. */
export type ErrorCode =
  | ErrorData["name"]
  | "invalidArgument"
  | "unreachable" // no node answered
  | "answer" // a response is not valid for the method
  | "network" // a node, draft or cursor belongs to another network
  | "notFound"
  | "signer" // a signer failed, or signed something else
  | "idempotencyKey"
  | "idempotencyConflict"
  | "idempotencyStore"
  | "idempotencyPending" // the key has a pending transaction other than the stored one
  | "idempotencyHistory" // no node can search far enough back to show that the key has not paid
  | "depositsWithheld" // an iteration ended while its deposits were waiting for a node
  | "startRequired" // deposits has no cursor or height, and starting at the next block could skip a deposit
  | "cursorPruned"
  | "historyChanged" // a recovery has replaced the block of a stored receipt or cursor
  | "invalidProof"
  | "invalidWebhook";

/** The base class of the package's errors. */
export class TallystickError extends Error {
  override name = "TallystickError";

  constructor(
    readonly code: ErrorCode,
    message: string,
    options?: { cause?: unknown },
  ) {
    super(message, options);
  }
}

/** The JSON-RPC error codes that the package acts on. */
export const rpcCodes = {
  notFound: -32001,
  unavailable: -32002,
  rejected: -32003,
  methodNotFound: -32601,
  invalidParams: -32602,
};

/** A node returned an error, or no valid response. */
export class NodeError extends TallystickError {
  override name = "NodeError";
  /** The node's URL, without its API key. */
  readonly node: string;
  /** The JSON-RPC error code, if the node returned one. */
  readonly rpcCode: number | undefined;
  /** The node's details, such as `hint`, `leg` and `retryAfterMs`. */
  readonly data: Partial<ErrorData>;

  constructor(
    code: ErrorCode,
    message: string,
    from: { node: string; rpcCode?: number; data?: Partial<ErrorData>; cause?: unknown },
  ) {
    super(code, message, from);
    this.node = from.node;
    this.rpcCode = from.rpcCode;
    this.data = from.data ?? {};
  }

  /** Whether the same call may succeed later on the same node. */
  get temporary(): boolean {
    if (this.rpcCode === rpcCodes.unavailable) return this.code !== "predecessor" && this.code !== "halted";
    return this.code === "unreachable" || this.code === "answer";
  }
}

/** A payment or another operation was not applied, or its result is not known yet. */
export class PaymentError extends TallystickError {
  override name = "PaymentError";
  /** The last signed transaction, if there is one. */
  readonly transaction: SignedTransaction | undefined;
  /** The receipt, if a block refused the transaction. */
  readonly receipt: Receipt | undefined;

  constructor(
    /**
     * `failed`: nothing was paid, and you may try again. `unknown`: the payment may have been made, or may be made later;
     * repeat the call with the same idempotency key or, without a key, pass `transaction` to `send`.
     */
    readonly outcome: "failed" | "unknown",
    code: ErrorCode,
    message: string,
    details: { transaction?: SignedTransaction; receipt?: Receipt; cause?: unknown } = {},
  ) {
    super(code, outcome === "unknown" ? `outcome unknown, so do not start a new payment: ${message}` : message, details);
    this.transaction = details.transaction;
    this.receipt = details.receipt;
  }
}

/** The idempotency key belongs to a different payment. Nothing was sent. It has no outcome, because retrying cannot help. */
export class IdempotencyConflictError extends TallystickError {
  override name = "IdempotencyConflictError";

  constructor(
    readonly key: string,
    /** The latest transaction that was signed under the key. */
    readonly transaction: SignedTransaction,
    options?: { cause?: unknown },
  ) {
    const message = `the idempotency key ${JSON.stringify(key)} was used for a different payment, or on another network`;
    super("idempotencyConflict", options ? `${message} (${messageOf(options.cause)})` : message, options);
  }
}

/** Every node has pruned the blocks that follow a deposit cursor. */
export class CursorPrunedError extends TallystickError {
  override name = "CursorPrunedError";

  constructor(
    readonly cursor: string,
    cause: NodeError,
  ) {
    super(
      "cursorPruned",
      `no node retains the blocks after the cursor ${cursor}; add a node with more history (${cause.message})`,
      { cause },
    );
  }
}

export const invalidArgument = (message: string) => new TallystickError("invalidArgument", message);

export const messageOf = (error: unknown) => String((error as { message?: unknown } | undefined)?.message ?? error);
