import { randomBytes } from "@noble/hashes/utils.js";
import { parseAddress } from "./address.js";
import { copyOf, findMisplaced, startNow } from "./arguments.js";
import { toHex } from "./bytes.js";
import { type DepositBatch, type DepositOptions, followDeposits } from "./deposits.js";
import type { Draft } from "./draft.js";
import { invalidArgument, NodeError, PaymentError, rpcCodes, TallystickError } from "./errors.js";
import { checkKey, hasTag, type IdempotencyStore, Journal, MemoryStore } from "./idempotency.js";
import { stringifyJson } from "./json.js";
import { markKept } from "./kept-store.js";
import { asNodeError, Nodes } from "./nodes.js";
import type { Account, Asset, Balance, HistoryItem, HistorySubject, Operation, Receipt, Status } from "./openrpc.js";
import { type BuildOptions, type ExecuteOptions, expiryOf, type PayOptions, type SendOptions, timeoutOf } from "./options.js";
import { checkOperation, Payment, withOutcome } from "./pay.js";
import { nextNonce, Preparer } from "./prepare.js";
import { canonicalProof } from "./proof/file.js";
import type { SignedTransaction } from "./signed-transaction.js";
import { submit } from "./submit.js";
import { bodyHash, encodeTransaction } from "./transaction.js";
import type { Method, Params, Result } from "./transport.js";
import type { Network } from "./typed-data.js";
import { Backoff, Semaphore, withTimeout } from "./waiting.js";

export interface ClientOptions {
  /** The HTTP or HTTPS URLs of one network's nodes. If a node fails, the client uses the next one. */
  nodes: readonly string[];
  /** Sent to every node whose URL does not end in `/key/KEY`. */
  apiKey?: string;
  /** The network that the nodes must belong to. Defaults to the network of the first node that answers. */
  network?: Network;
  /** Stores idempotency keys. With a store, every `pay` and `execute` needs a key. */
  store?: IdempotencyStore;
}

// Further payments wait. With the nonces that a payment can skip, this keeps a client inside an account's nonce window.
const maxPaymentsInFlight = 512;

/** Creates a client. It holds no connection that needs closing, and any number of calls can use it at once. */
export async function connect(options: ClientOptions): Promise<Client> {
  const { nodes, apiKey, network, store } = options;
  const misplaced = findMisplaced("connect", [options]);
  if (misplaced) throw misplaced;
  return new Client(await Nodes.connect(nodes, apiKey, network), store);
}

/** Each method copies its arguments when it is called, so the caller can then modify them. */
export class Client {
  readonly #nodes: Nodes;
  readonly #store: IdempotencyStore | undefined;
  readonly #preparer: Preparer;
  readonly #payments = new Semaphore(maxPaymentsInFlight);

  /** @internal */
  constructor(nodes: Nodes, store: IdempotencyStore | undefined) {
    this.#nodes = nodes;
    this.#store = store;
    this.#preparer = new Preparer(nodes);
  }

  get network(): Network {
    return this.#nodes.network;
  }

  /** Calls a native JSON-RPC method. Amounts are bigints in both the parameters and the result. */
  async call<M extends Method>(method: M, ...params: Params<M>): Promise<Result<M>> {
    return this.#nodes.call(method, JSON.parse(stringifyJson(params)));
  }

  status(): Promise<Status> {
    return this.call("ledger_status");
  }

  /** Finds an asset by its symbol or address. */
  async asset(symbolOrAddress: string): Promise<Asset> {
    return found(await this.call("ledger_getAsset", symbolOrAddress), `the asset ${symbolOrAddress}`);
  }

  /**
   * Returns an account with all of its balances, or null if it does not exist. Any issuer can add balances, so prefer
   * `balance`, or call `ledger_getAccountInfo` and `ledger_listBalances`.
   */
  account(address: string): Promise<Account | null> {
    return this.call("ledger_getAccount", address);
  }

  /** Returns an account's balance of the asset with the given address. */
  balance(account: string, asset: string): Promise<Balance> {
    return this.call("ledger_getBalance", account, asset);
  }

  /** Lists the history of an account, asset or reference, newest first. It throws if it reaches blocks that every node has pruned. */
  history(subject: HistorySubject): AsyncGenerator<HistoryItem, void> {
    return startNow(() => this.#history(JSON.parse(stringifyJson([subject]))[0]));
  }

  async *#history(subject: HistorySubject): AsyncGenerator<HistoryItem, void> {
    let cursor: string | undefined;
    do {
      const page = await this.call("ledger_getHistory", subject, { cursor });
      yield* page.items;
      cursor = page.next ?? undefined;
    } while (cursor !== undefined);
  }

  /**
   * Returns the text of a transaction's full receipt proof, for `verifyReceiptProof`. A proof needs the next block, for which
   * it waits. An idle network makes one at every heartbeat.
   */
  async receiptProof(hash: string, options: SendOptions = {}): Promise<string> {
    const proof = await withTimeout(timeoutOf(options), options.signal, (signal) => this.#awaitProof(hash, signal));
    // Another transaction's proof would pass verification.
    if (proof.receipt?.hash !== hash.toLowerCase()) {
      throw new TallystickError("invalidProof", `the node's receipt proof is not for the transaction ${hash}`);
    }
    return canonicalProof(proof);
  }

  /**
   * Follows the deposits to a set of accounts, in order, and reconnects to any node as necessary. Store each batch's cursor
   * atomically with its deposits, and pass the last one after a restart: no deposit is then missed or repeated.
   */
  deposits(options: DepositOptions): AsyncGenerator<DepositBatch, void> {
    return startNow(() => followDeposits(this.#nodes, options));
  }

  /**
   * Transfers an asset, and returns the receipt. With an idempotency key, it pays at most once, however often and however
   * concurrently it is called. Without a key, every call is a separate payment.
   *
   * @throws {PaymentError} whose outcome is `failed` or `unknown`.
   * @throws {IdempotencyConflictError} if the key belongs to a different payment.
   * @throws {TallystickError} with the code `historyChanged` if the network has lost the block that paid the key.
   */
  pay(options: PayOptions): Promise<Receipt>;
  async pay({ from, to, asset, amount, reference, ...options }: PayOptions, ...extra: unknown[]): Promise<Receipt> {
    return this.#execute("pay", { ...options, sender: from }, extra, (sender) => {
      if ("sender" in options) throw invalidArgument("pay has no option sender; use from");
      return { transfer: { legs: [{ from: sender, to, asset, amount, reference }] } };
    });
  }

  /** Like `pay`, for any operation. */
  execute(operation: Operation, options: ExecuteOptions): Promise<Receipt>;
  async execute(operation: Operation, options: ExecuteOptions, ...extra: unknown[]): Promise<Receipt> {
    const copy = copyOf(operation);
    return this.#execute("execute", options, extra, () => copy);
  }

  /**
   * Marks the client's store as having the records of every idempotency key that can still be repeated on this network. A new
   * key then needs no `since`, although the nodes lack old blocks.
   *
   * Call it once, for example in a migration, and never at startup: it would also mark the empty store that replaces a lost
   * one, whose keys could then pay again.
   */
  async declareStoreKept(): Promise<void> {
    if (!this.#store) throw invalidArgument("the client has no store; pass one to connect");
    await markKept(this.#store, this.network);
  }

  /** Builds an unsigned transaction for `signDraft` and `send`. Each call reserves a nonce, and so starts a separate payment. */
  build(operation: Operation, options: BuildOptions): Promise<Draft>;
  async build(operation: Operation, options: BuildOptions, ...extra: unknown[]): Promise<Draft> {
    const { nonce } = options;
    const misplaced = findMisplaced("build", [options, ...extra], { nonce: Number(nonce) });
    if (misplaced) throw misplaced;
    const sender = parseAddress(options.sender, "the sender");
    const unnumbered = {
      ...checkOperation(operation),
      sender,
      nonce: nonce ?? 0,
      validUntil: expiryOf(options),
      memo: options.memo,
    };
    bodyHash(this.network, unnumbered); // validates the fields
    const tx = copyOf(unnumbered);
    await this.#preparer.checkFields(tx);
    if (nonce === undefined) {
      const next = await this.#nodes.ask((endpoint) => nextNonce(endpoint, sender));
      tx.nonce = this.#preparer.nonces.reserveForDraft(sender, next, tx.validUntil);
    }
    return { ...this.network, tx, signatures: [] };
  }

  /**
   * Sends a signed draft, or the `transaction` of a PaymentError, and returns the receipt. It never signs, so it is safe to
   * repeat. Copies of a draft with different signatures are one payment.
   *
   * @throws {PaymentError} whose outcome is `failed` or `unknown`.
   */
  send(signed: Draft | SignedTransaction, options?: SendOptions): Promise<Receipt>;
  async send(signed: Draft | SignedTransaction, options: SendOptions = {}, ...extra: unknown[]): Promise<Receipt> {
    let transaction: SignedTransaction | undefined;
    try {
      const encoded = copyOf("raw" in signed ? signed : encodeTransaction(signed, signed.tx, signed.signatures));
      transaction = encoded;
      // The transaction of a PaymentError was signed under its key, so the options of that payment can be passed again.
      const { memo, nonce } = encoded.tx;
      const misplaced = findMisplaced("send", [signed, options, ...extra], { nonce, hasKey: (key) => hasTag(memo, key) });
      if (misplaced) throw misplaced;
      if (encoded.bodyHash !== bodyHash(this.network, encoded.tx)) {
        throw new TallystickError("network", `the transaction was not signed for ${this.network.networkId}`);
      }
      return await withTimeout(timeoutOf(options), options.signal, (signal) => submit(this.#nodes, encoded, signal));
    } catch (error) {
      throw error instanceof PaymentError ? error : withOutcome("unknown", error, transaction); // an earlier call may have sent it
    }
  }

  // awaitProof keeps asking the node that has the receipt, because another node may not have the transaction yet.
  #awaitProof(hash: string, signal: AbortSignal): Promise<NonNullable<Result<"ledger_getFullReceiptProof">>> {
    return this.#nodes.ask(async (endpoint) => {
      for (const backoff = new Backoff(); ;) {
        const result = await endpoint.call("ledger_getFullReceiptProof", [hash], signal).catch(asNodeError);
        if (result === null) {
          // An error leads to the next node, which may have more history.
          const message = `the transaction ${hash} was not found in the blocks that node ${endpoint.url} retains`;
          throw new NodeError("notFound", message, { node: endpoint.url, rpcCode: rpcCodes.notFound });
        }
        if (!(result instanceof NodeError)) return result;
        if (result.code === "notYetProvable") await backoff.pause(signal);
        if (result.code !== "notYetProvable" || signal.aborted) throw result;
      }
    }, signal);
  }

  #execute(
    method: string,
    given: ExecuteOptions,
    extra: unknown[],
    operationOf: (sender: string) => Operation,
  ): Promise<Receipt> {
    const { idempotencyKey, skipLookup, signer, sender, memo, validForMs, timeoutMs, signal } = given;
    const since = given.since instanceof Date ? new Date(given.since) : given.since;
    const options = { idempotencyKey, skipLookup, since, signer: [signer].flat(), sender, memo, validForMs, timeoutMs, signal };
    const misplaced = findMisplaced(method, [given, ...extra], { hasKey: (key) => key === idempotencyKey });
    const payment = new Payment(this.#nodes, this.#preparer, this.#journal(idempotencyKey), options);
    const run = () => (misplaced ? payment.refuse(misplaced) : payment.run(operationOf));
    return this.#payments.run(signal, () => this.#nodes.keepProbes(run));
  }

  #journal(key: string | undefined): Journal {
    // A random key keeps equal payments apart, although wallets sign deterministically.
    if (key === undefined && !this.#store) return new Journal(new MemoryStore(), toHex(randomBytes(16)), this.network);
    if (key === undefined)
      throw new PaymentError("failed", "idempotencyKey", "a client with a store needs an idempotencyKey for each payment");
    checkKey(key);
    if (!this.#store) throw new PaymentError("failed", "idempotencyKey", "an idempotency key needs a store; pass one to connect");
    return new Journal(this.#store, key, this.network);
  }
}

function found<T>(result: T | null, subject: string): T {
  if (result === null) throw new TallystickError("notFound", `${subject} was not found on the ledger`);
  return result;
}
