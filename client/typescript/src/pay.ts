// Makes one payment at most once. A signed transaction is stored before it is sent, and another is signed only after the
// stored one has failed. Callers that share a key never lock it: the store lets only one of them create each version.
import { parseAddress } from "./address.js";
import { IdempotencyConflictError, invalidArgument, messageOf, PaymentError, TallystickError } from "./errors.js";
import { type Attempt, isSamePayment, type Journal, taggedMemo } from "./idempotency.js";
import { toMessage } from "./message.js";
import type { Nodes } from "./nodes.js";
import type { Operation, Receipt, UnsignedTransaction } from "./openrpc.js";
import { type ExecuteOptions, expiryOf, timeoutOf } from "./options.js";
import { isLostNonce, NonceSkip, type Preparer } from "./prepare.js";
import { type AccountSigner, resolveSigner, signWith } from "./signer.js";
import { submit } from "./submit.js";
import { encodeTransaction, type SignedTransaction } from "./transaction.js";
import { typedData } from "./typed-data.js";
import { withTimeout } from "./waiting.js";

interface Request {
  /** The transaction, except for its nonce. */
  tx: UnsignedTransaction;
  signers: AccountSigner[];
  timeoutMs: number;
}

export class Payment {
  readonly #skip = new NonceSkip();

  constructor(
    private readonly nodes: Nodes,
    private readonly preparer: Preparer,
    private readonly journal: Journal,
    private readonly options: ExecuteOptions,
  ) {}

  /** operationOf receives the sender, which can depend on the signer. */
  async run(operationOf: (sender: string) => Operation): Promise<Receipt> {
    const request = await this.#resolve(operationOf).catch((error) => this.#rejectRequest(error));
    let failure: { error: PaymentError; version: number } | undefined;
    for (;;) {
      const { version, attempt } = await this.journal.load();
      if (attempt && !isSamePayment(this.nodes.network, request.tx, attempt.transaction)) {
        throw new IdempotencyConflictError(this.journal.key, attempt.transaction);
      }
      if (attempt?.outcome === "paid") return attempt.receipt;
      // A failure stands only if no other caller has advanced the key. Its payment may be why a simulation failed.
      if (failure?.version === version) throw failure.error;
      const step = await this.#advance(request, version, attempt);
      if (step && "hash" in step) return step;
      failure = step;
    }
  }

  // advance returns the receipt, or a failure with the key's version after it, or undefined to start again.
  async #advance(request: Request, version: number, attempt: Attempt | undefined) {
    if (attempt?.outcome === "unknown") return this.#settle(request, version, attempt.transaction);
    let transaction: SignedTransaction;
    try {
      transaction = await this.#sign(request);
    } catch (error) {
      return { error: withOutcome("failed", error), version };
    }
    if (await this.journal.create(version + 1, { transaction, outcome: "unknown" }))
      return this.#settle(request, version + 1, transaction);
    this.preparer.nonces.release(transaction.tx.sender, transaction.tx.nonce); // another caller was first; these bytes are never sent
    return undefined;
  }

  async #settle({ timeoutMs }: Request, version: number, transaction: SignedTransaction) {
    let receipt: Receipt;
    try {
      receipt = await withTimeout(timeoutMs, this.options.signal, (signal) => submit(this.nodes, transaction, signal));
    } catch (error) {
      if (!(error instanceof PaymentError)) throw withOutcome("unknown", error, transaction);
      if (error.outcome === "unknown") throw error;
      await this.journal.create(version + 1, { transaction, outcome: "failed" });
      if (!isLostNonce(error.code)) return { error, version: version + 1 };
      this.#skip.widen();
      return undefined;
    }
    // If this write fails, the next call finds the same receipt on a node.
    await this.journal.create(version + 1, { transaction, outcome: "paid", receipt }).catch(() => false);
    return receipt;
  }

  async #sign({ tx: template, signers, timeoutMs }: Request): Promise<SignedTransaction> {
    const { network } = this.nodes;
    const tx = await withTimeout(timeoutMs, this.options.signal, (signal) =>
      this.preparer.prepare({ tx: template, signers: signers.map(({ address }) => address), skip: this.#skip, signal }),
    );
    try {
      const signatures = [];
      for (const signer of signers) signatures.push(await signWith(signer, typedData(network, tx)));
      if (this.options.signal?.aborted) throw new TallystickError("timeout", "the payment was cancelled before it was sent");
      return encodeTransaction(network, tx, signatures);
    } catch (error) {
      this.preparer.nonces.release(tx.sender, tx.nonce);
      throw error;
    }
  }

  async #resolve(operationOf: (sender: string) => Operation): Promise<Request> {
    const { options } = this;
    const signers = [];
    for (const signer of [options.signer].flat()) signers.push(await resolveSigner(signer, options.sender));
    if (!signers[0]) throw invalidArgument("a transaction needs at least one signer");
    const sender = parseAddress(options.sender ?? signers[0].address, "the sender");
    const header = { sender, nonce: 0, validUntil: expiryOf(options), memo: taggedMemo(this.journal.key, options.memo) };
    const tx = { ...checkOperation(operationOf(sender)), ...header };
    toMessage(tx);
    return { tx: structuredClone(tx), signers, timeoutMs: timeoutOf(options) };
  }

  // An unusable request is a failure only if no earlier call with the key can have paid.
  async #rejectRequest(error: unknown): Promise<never> {
    const { attempt } = await this.journal.load();
    if (!attempt || attempt.outcome === "failed") throw withOutcome("failed", error);
    if (error instanceof TallystickError && error.code === "signer") throw withOutcome("unknown", error, attempt.transaction);
    throw new IdempotencyConflictError(this.journal.key, attempt.transaction, { cause: error });
  }
}

/** Rejects an operation that also has fields of a transaction, which would otherwise be replaced silently. */
export function checkOperation(operation: Operation): Operation {
  const names = Object.keys(operation ?? {});
  if (names.length !== 1)
    throw invalidArgument(`an operation must have exactly one field, such as transfer, but it has: ${names}`);
  return operation;
}

export function withOutcome(outcome: "failed" | "unknown", cause: unknown, transaction?: SignedTransaction): PaymentError {
  return new PaymentError(outcome, cause instanceof TallystickError ? cause.code : "internal", messageOf(cause), {
    cause,
    transaction,
  });
}
