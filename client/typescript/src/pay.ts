// Makes one payment at most once. A signed transaction is stored before it is sent, and another is signed only after the
// stored one has failed. Callers that share a key never lock it: the store lets only one of them create each version.
// A store can be lost or outdated, so the ledger is searched before signing, and before reporting an earlier attempt's failure.
import { parseAddress } from "./address.js";
import { IdempotencyConflictError, invalidArgument, messageOf, PaymentError, TallystickError } from "./errors.js";
import { checkReceipt } from "./history-check.js";
import { type Attempt, isSamePayment, type Journal, taggedMemo } from "./idempotency.js";
import { type Found, findPayment } from "./lookup.js";
import { toMessage } from "./message.js";
import type { Nodes } from "./nodes.js";
import type { Operation, Receipt, UnsignedTransaction } from "./openrpc.js";
import { type ExecuteOptions, expiryOf, timeoutOf } from "./options.js";
import { isLostNonce, NonceSkip, type Preparer } from "./prepare.js";
import type { SignedTransaction } from "./signed-transaction.js";
import { type AccountSigner, resolveSigner, signWith } from "./signer.js";
import { submit } from "./submit.js";
import { encodeTransaction } from "./transaction.js";
import { typedData } from "./typed-data.js";
import { withTimeout } from "./waiting.js";

interface Request {
  /** The transaction, except for its nonce. */
  tx: UnsignedTransaction;
  signers: AccountSigner[];
  timeoutMs: number;
}

interface Failure {
  error: PaymentError;
  /** The key's version after the failure. */
  version: number;
  /** Whether the failed attempt was signed before this call, so that a later attempt may be missing from the store. */
  needsLookup?: boolean;
}

export class Payment {
  readonly #skip = new NonceSkip();
  readonly #failedBodies = new Set<string>(); // a mempool can still hold these transactions

  constructor(
    private readonly nodes: Nodes,
    private readonly preparer: Preparer,
    private readonly journal: Journal,
    private readonly options: ExecuteOptions,
  ) {}

  /** operationOf receives the sender, which can depend on the signer. */
  async run(operationOf: (sender: string) => Operation): Promise<Receipt> {
    const request = await this.#resolve(operationOf);
    let failure: Failure | undefined;
    for (;;) {
      const { version, attempt } = await this.journal.load();
      if (attempt && !isSamePayment(this.nodes.network, request.tx, attempt.transaction)) {
        throw new IdempotencyConflictError(this.journal.key, attempt.transaction);
      }
      if (attempt?.outcome === "paid") {
        await withTimeout(request.timeoutMs, this.options.signal, (signal) => checkReceipt(this.nodes, attempt.receipt, signal));
        return attempt.receipt;
      }
      if (attempt?.outcome === "failed") this.#failedBodies.add(attempt.transaction.bodyHash);
      // A failure stands only if no other caller has advanced the key. Its payment may be why a simulation failed.
      const step = await this.#advance(request, version, attempt, failure?.version === version ? failure : undefined);
      if (step && "hash" in step) return step;
      failure = step;
    }
  }

  /** Reports an unusable option. */
  refuse(error: unknown): Promise<never> {
    return this.#reject(error, (sent) => withOutcome("unknown", error, sent));
  }

  // advance returns the receipt, or a new failure, or undefined to start again.
  async #advance(
    request: Request,
    version: number,
    attempt?: Attempt,
    failure?: Failure,
  ): Promise<Receipt | Failure | undefined> {
    if (failure && !failure.needsLookup) throw failure.error;
    if (attempt?.outcome === "unknown") {
      const result = await this.#settle(request, version, attempt.transaction, attempt.adopted);
      return result && "error" in result ? { ...result, needsLookup: true } : result;
    }
    const found = await this.#lookUp(request);
    if (found) return this.#adopt(version, found);
    if (failure) return { ...failure, needsLookup: false };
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

  get #looksUp(): boolean {
    return this.options.idempotencyKey !== undefined && this.options.skipLookup !== true;
  }

  async #lookUp({ tx, timeoutMs }: Request): Promise<Found | undefined> {
    if (!this.#looksUp) return undefined;
    try {
      const found = await withTimeout(timeoutMs, this.options.signal, (signal) => findPayment(this.nodes, tx, signal));
      return found && (found.receipt || !this.#failedBodies.has(found.transaction.bodyHash)) ? found : undefined;
    } catch (error) {
      throw withOutcome("unknown", error);
    }
  }

  // adopt returns undefined if the transaction is pending, or if another caller was first. The store then has the next step.
  async #adopt(version: number, { transaction, receipt: original }: Found): Promise<Receipt | undefined> {
    const receipt = original && { ...original, adopted: true };
    const attempt: Attempt = receipt
      ? { transaction, outcome: "paid", receipt }
      : { transaction, outcome: "unknown", adopted: true };
    return (await this.journal.create(version + 1, attempt)) ? receipt : undefined;
  }

  async #settle({ timeoutMs }: Request, version: number, transaction: SignedTransaction, adopted = false) {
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
    if (adopted) receipt.adopted = true;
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
    const { options, journal } = this;
    const { signers, firstSigner, validUntil, timeoutMs } = await this.#resolveOptions().catch((error) => this.refuse(error));
    try {
      const sender = parseAddress(options.sender ?? firstSigner, "the sender");
      const header = { sender, nonce: 0, validUntil, memo: taggedMemo(journal.key, options.memo) };
      const tx = { ...checkOperation(operationOf(sender)), ...header };
      toMessage(tx);
      return { tx, signers, timeoutMs };
    } catch (cause) {
      // The stored payment is valid, so this is a different one.
      return this.#reject(cause, (sent) => new IdempotencyConflictError(journal.key, sent, { cause }));
    }
  }

  // These options can differ between the repeats of one payment.
  async #resolveOptions() {
    const { options } = this;
    const signers = [];
    for (const signer of [options.signer].flat()) signers.push(await resolveSigner(signer, options.sender));
    if (!signers[0]) throw invalidArgument("a transaction needs at least one signer");
    return { signers, firstSigner: signers[0].address, validUntil: expiryOf(options), timeoutMs: timeoutOf(options) };
  }

  // An unusable request is a failure only if no earlier call with the key can have paid.
  async #reject(error: unknown, ifMayBePaid: (sent: SignedTransaction) => TallystickError): Promise<never> {
    const { attempt } = await this.journal.load();
    if (attempt && attempt.outcome !== "failed") throw ifMayBePaid(attempt.transaction);
    // A signer that is unavailable prevents the lookup.
    throw withOutcome(this.#looksUp && error instanceof TallystickError && error.code === "signer" ? "unknown" : "failed", error);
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
