// Idempotency keys and their records. The Go client and the command line use the same formats, so they can share a store.
import { fromHex, keccak, toHex, utf8 } from "./bytes.js";
import { messageOf, PaymentError, TallystickError } from "./errors.js";
import { isObject, parseJson, stringifyJson } from "./json.js";
import { toMessage } from "./message.js";
import type { Receipt, UnsignedTransaction } from "./openrpc.js";
import type { SignedTransaction } from "./signed-transaction.js";
import { spendsNonceOf } from "./submit.js";
import { bodyHash, encodes, type Timing } from "./transaction.js";
import type { Network } from "./typed-data.js";

/**
 * Stores the records of idempotency keys. Concurrent calls with one key must share a store.
 *
 * A record is opaque text. Each key has versions 1, 2, 3 and so on, which are never changed. Both methods must be safe for
 * concurrent use by every process that shares the store, and must report only data that would survive a power cut. The
 * client also stores one record under a reserved key, which marks the store as kept: see `Client.declareStoreKept`.
 */
export interface IdempotencyStore {
  /** Returns the key's highest version, or undefined if the key has no record. */
  load(key: string): Promise<{ version: number; record: string } | undefined>;
  /** Stores a version atomically. It returns false, and changes nothing, if that version already exists. */
  create(key: string, version: number, record: string): Promise<boolean>;
}

/** The latest transaction that was signed under a key, and what is known about it. */
export type Attempt = { transaction: SignedTransaction } & (
  | { outcome: "unknown"; adopted?: true } // adopted: a lookup found the transaction pending
  | { outcome: "failed" }
  | { outcome: "paid"; receipt: Receipt }
);

const recordFormat = "tallystick-idempotency-record-1";
/** Followed by a network's ID, this is the key of the record that marks a store as kept on that network. */
export const markPrefix = "tallystick-kept-store:";
export const markRecord = '{"format":"tallystick-kept-store-1"}';
const maxKeyBytes = 255;
const maxMemoBytes = 256;

export function checkKey(key: string): void {
  if (typeof key !== "string" || key === "" || utf8(key).length > maxKeyBytes || !key.isWellFormed() || /\p{Cc}/u.test(key)) {
    throw new PaymentError(
      "failed",
      "idempotencyKey",
      `an idempotency key must be a string of 1 to ${maxKeyBytes} bytes, without control characters`,
    );
  }
  if (key.startsWith(markPrefix))
    throw new PaymentError("failed", "idempotencyKey", `idempotency keys that start with "${markPrefix}" are reserved`);
}

/** Returns 64 hexadecimal digits that identify a key. */
export const keyDigest = (key: string) => toHex(keccak(utf8("tallystick/idempotency"), utf8(key))).slice(2);

const tagOf = (key: string) => `idem:${keyDigest(key).slice(0, 32)}`;

export const hasTag = (memo: unknown, key: unknown) =>
  typeof memo === "string" && typeof key === "string" && memo.endsWith(tagOf(key));

/** Appends the key's tag to a memo. The tag makes the transactions of different keys differ, whatever the signer and nonce. */
export function taggedMemo(key: string, memo = ""): string {
  if (hasTag(memo, key)) return memo;
  const tag = tagOf(key);
  const limit = maxMemoBytes - tag.length - 1;
  if (typeof memo !== "string" || utf8(memo).length > limit) {
    throw new TallystickError(
      "idempotencyKey",
      `the memo must be a string of at most ${limit} bytes, to leave space for the payment's tag`,
    );
  }
  return memo ? `${memo} ${tag}` : tag;
}

/** Reports whether a request repeats a stored transaction. It ignores the fields that depend on when the request is made. */
export function isSamePayment(network: Network, request: UnsignedTransaction, stored: SignedTransaction): boolean {
  const { tx } = stored;
  const expiry = "createHold" in tx ? tx.createHold.expiry : "grantAllowance" in tx ? tx.grantAllowance.expiry : 0;
  return bodyHash(network, withTiming(request, { nonce: tx.nonce, validUntil: tx.validUntil, expiry })) === stored.bodyHash;
}

/** Returns another attempt of the same payment. */
export function withTiming(request: UnsignedTransaction, { nonce, validUntil, expiry }: Timing): UnsignedTransaction {
  const tx = { ...request, nonce, validUntil };
  if ("createHold" in tx) tx.createHold = { ...tx.createHold, expiry };
  if ("grantAllowance" in tx) tx.grantAllowance = { ...tx.grantAllowance, expiry };
  return tx;
}

/** The records of one key. A failure of the store leaves the outcome unknown. */
export class Journal {
  #knownVersion = 0; // the store has confirmed that this version exists

  constructor(
    readonly store: IdempotencyStore,
    readonly key: string,
    private readonly network: Network,
  ) {}

  /** The version is 0 if the key has no record. */
  async load(): Promise<{ version: number; attempt?: Attempt }> {
    try {
      const stored = await this.store.load(this.key);
      // Signing again would never end if a cache or a replica kept hiding the latest version.
      if ((stored?.version ?? 0) < this.#knownVersion) throw new Error("the store returned an outdated version");
      if (!stored) return { version: 0 };
      if (!Number.isSafeInteger(stored.version) || stored.version < 1) throw new Error("the version is not a positive number");
      return { version: stored.version, attempt: this.#parse(stored.record) };
    } catch (cause) {
      throw this.#failure("read", cause);
    }
  }

  async create(version: number, { transaction, ...result }: Attempt): Promise<boolean> {
    const { tx, bodyHash, raw } = transaction;
    try {
      const record = stringifyJson({ format: recordFormat, key: this.key, tx, bodyHash, raw, ...result });
      const created = await this.store.create(this.key, version, record);
      if (typeof created !== "boolean") throw new Error("the store's create method must return true or false");
      this.#knownVersion = version;
      return created;
    } catch (cause) {
      throw this.#failure("write", cause);
    }
  }

  #parse(text: string): Attempt {
    const record = parseJson(text);
    if (!isObject(record) || record.format !== recordFormat || record.key !== this.key)
      throw new Error("it has another format or key");
    const { tx, raw, outcome, receipt, ...rest } = record as unknown as SignedTransaction & { outcome: string; receipt: Receipt };
    toMessage(tx);
    if (!/^0x[0-9a-f]{64}$/.test(rest.bodyHash)) throw new Error("it has no body hash");
    const bytes = fromHex(raw);
    // A record of another network has another body hash, and is reported as a conflict instead.
    if (bodyHash(this.network, tx) === rest.bodyHash && !encodes(this.network, tx, bytes))
      throw new Error("its bytes are damaged");
    const transaction = { tx, bodyHash: rest.bodyHash, raw, hash: toHex(keccak(bytes)) };
    if (outcome === "unknown" && record.adopted === true) return { transaction, outcome, adopted: true };
    if (outcome === "unknown" || outcome === "failed") return { transaction, outcome };
    const isOurs =
      spendsNonceOf(transaction, receipt) && (receipt.bodyHash === rest.bodyHash || receipt.hash === transaction.hash);
    if (outcome !== "paid" || !isOurs || receipt.status !== "applied") throw new Error("its outcome or receipt is invalid");
    return { transaction, outcome, receipt };
  }

  #failure(verb: string, cause: unknown): PaymentError {
    const message = `cannot ${verb} the record of the idempotency key ${JSON.stringify(this.key)}: ${messageOf(cause)}`;
    return new PaymentError("unknown", "idempotencyStore", message, { cause });
  }
}

/** A store that lasts as long as the process, for tests and for payments without a key. */
export class MemoryStore implements IdempotencyStore {
  readonly #latest = new Map<string, { version: number; record: string }>();

  async load(key: string) {
    return this.#latest.get(key);
  }

  async create(key: string, version: number, record: string) {
    if (version <= (this.#latest.get(key)?.version ?? 0)) return false;
    this.#latest.set(key, { version, record });
    return true;
  }
}
