// Makes one payment at most once. A signed transaction is stored before it is sent, and another is signed only after the
// stored one has failed. Callers that share a key never lock it: the store lets only one of them create each version.
// A store can be lost or outdated, so the ledger is searched before signing, and before resending an earlier attempt or
// reporting its failure.
import { parseAddress } from "./address.js";
import { IdempotencyConflictError, invalidArgument, messageOf, PaymentError, TallystickError } from "./errors.js";
import { checkReceipt } from "./history-check.js";
import { type Attempt, isSamePayment, type Journal, taggedMemo } from "./idempotency.js";
import type { Coverage } from "./kept-store.js";
import { type Found, findPayment } from "./lookup.js";
import { toMessage } from "./message.js";
import { alternativeTimeoutMs, type Nodes } from "./nodes.js";
import type { Operation, Receipt, UnsignedTransaction } from "./openrpc.js";
import { checkSince, type ExecuteOptions, expiryOf, timeoutOf } from "./options.js";
import { isLostNonce, NonceSkip, type Preparer } from "./prepare.js";
import type { SignedTransaction } from "./signed-transaction.js";
import { type AccountSigner, resolveSigner, signWith } from "./signer.js";
import { outcomeOf, submit } from "./submit.js";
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
  readonly #failedBodies = new Set<string>(); // a lagging node can still list these transactions
  #adoptedBody: string | undefined; // this call's lookup has found it, so sending it needs no other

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
    if (attempt?.outcome === "unknown") return this.#resume(request, version, attempt.transaction, attempt.adopted);
    const found = await this.#lookUp(request, version > 0);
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

  // resume sends a stored attempt, unless a caller with another store has paid the key or is paying it.
  async #resume(request: Request, version: number, transaction: SignedTransaction, adopted = false) {
    let found: Found | undefined;
    try {
      if (this.#looksUp && transaction.bodyHash !== this.#adoptedBody)
        found = await this.#lookUpWithOutcome(request, transaction);
    } catch (error) {
      return { error: withOutcome("unknown", error, transaction), version };
    }
    if (found?.transaction.bodyHash === transaction.bodyHash) {
      if (found.receipt) return this.#storeReceipt(version, found.transaction, found.receipt, adopted);
    } else if (found?.receipt) {
      return this.#adopt(version, found);
    } else if (found && (await this.#hasFailed(request, found.transaction))) {
      this.#failedBodies.add(found.transaction.bodyHash);
      return undefined; // it may have hidden another node's attempt
    } else if (found) {
      // The record stays, because its attempt can still be paid if the pending one fails.
      const message = `another transaction with this idempotency key, ${found.transaction.hash}, is pending, so nothing was sent`;
      return { error: new PaymentError("unknown", "idempotencyPending", message, found), version };
    }
    const result = await this.#settle(request, version, transaction, adopted);
    return result && "error" in result ? { ...result, needsLookup: true } : result;
  }

  // The attempt's own receipt makes the lookup unnecessary. Both are requested at once, so neither uses up the other's time.
  #lookUpWithOutcome({ tx, timeoutMs }: Request, transaction: SignedTransaction): Promise<Found | undefined> {
    return withTimeout(timeoutMs, this.options.signal, async (signal, cancel) => {
      const lookup = findPayment(this.nodes, tx, this.#failedBodies, this.#coverage(true), timeoutMs, signal);
      lookup.then(cancel, () => {});
      const receipt = await outcomeOf(this.nodes, transaction, signal);
      if (typeof receipt === "string") return lookup;
      cancel();
      return { transaction, receipt };
    });
  }

  // A lagging node can still list an attempt that has failed.
  async #hasFailed({ timeoutMs }: Request, transaction: SignedTransaction): Promise<boolean> {
    const waitMs = Math.min(timeoutMs, alternativeTimeoutMs);
    return (await withTimeout(waitMs, this.options.signal, (signal) => outcomeOf(this.nodes, transaction, signal))) === "failed";
  }

  get #looksUp(): boolean {
    return this.options.idempotencyKey !== undefined && this.options.skipLookup !== true;
  }

  #coverage(keyIsStored: boolean): Coverage {
    return { store: this.journal.store, keyIsStored, since: this.options.since };
  }

  async #lookUp({ tx, timeoutMs }: Request, keyIsStored: boolean): Promise<Found | undefined> {
    if (!this.#looksUp) return undefined;
    try {
      return await findPayment(this.nodes, tx, this.#failedBodies, this.#coverage(keyIsStored), timeoutMs, this.options.signal);
    } catch (error) {
      throw withOutcome("unknown", error);
    }
  }

  // adopt returns undefined if the transaction is pending, or if another caller was first. The store then has the next step.
  async #adopt(version: number, { transaction, receipt: original }: Found): Promise<Receipt | undefined> {
    this.#adoptedBody = transaction.bodyHash;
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
    return this.#storeReceipt(version, transaction, receipt, adopted);
  }

  async #storeReceipt(version: number, transaction: SignedTransaction, receipt: Receipt, adopted: boolean): Promise<Receipt> {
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
    checkSince(options);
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
