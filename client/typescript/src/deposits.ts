// Follows the deposits to a set of accounts, across reconnections and changes of node.
import { parseAddress } from "./address.js";
import { blockEnd, blockStart, formatCursor, type Position, parseCursor, shortHash } from "./cursor.js";
import { DefaultStart } from "./deposit-start.js";
import { CursorPrunedError, invalidArgument, type NodeError, rpcCodes, type TallystickError } from "./errors.js";
import { hashOfBlock, historyChanged } from "./history-check.js";
import { HoldReferences, isCapture } from "./hold-references.js";
import { asNodeError, clearest, type Nodes, retryAfterMs } from "./nodes.js";
import type { Event, Receipt, Status } from "./openrpc.js";
import { Socket } from "./subscription.js";
import type { Endpoint } from "./transport.js";
import { Backoff } from "./waiting.js";

/** An amount that an applied transaction credited to an account. It is final. */
export interface Deposit {
  /** Identifies the deposit permanently. It does not depend on the node, the API key or the set of accounts. */
  id: string;
  /** The explorer's payment ID, such as `P812-4-0`. It is undefined if the API key cannot see the whole transaction. */
  explorerId: string | undefined;
  /** `paidIn` is a payment or a capture that was converted from another bank's deposit asset. */
  type: "transfer" | "issue" | "holdCaptured" | "clawback" | "paidIn";
  /** The payer, which is undefined for an issue. It can be another of the followed accounts. */
  from: string | undefined;
  to: string;
  /** The address of the asset that was received. Anyone who can create an asset can send it, so check this field. */
  asset: string;
  amount: bigint;
  /** For a captured hold, this is the capture's reference, which is often empty. */
  reference: string;
  /** The ID of the hold, if the deposit is a capture. Its type is then `holdCaptured` or `paidIn`. */
  hold?: string;
  /**
   * The reference that the hold was created with. Only `client.deposits` sets it. It is undefined, and not empty, if the nodes
   * that answer have pruned that block or a gateway does not offer the hold's history.
   */
  holdReference?: string;
  /** The transaction's hash. */
  hash: string;
  height: number;
  blockTime: number;
}

export interface DepositBatch {
  /** The deposits of one transaction. The list is empty in the first batch, and in batches that only report progress. */
  deposits: Deposit[];
  /** The position after these deposits. It is valid on every node of the network. */
  cursor: string;
}

export interface DepositOptions {
  accounts: Iterable<string>;
  /** The cursor of the last batch that was processed. */
  cursor?: string | null;
  /**
   * The first block to read if there is no cursor. It defaults to the next block only if the accounts have no deposits
   * yet. Otherwise it is required, and the error is `startRequired`.
   */
  fromHeight?: number;
  /**
   * How long deposits wait for a node that is down or lagging, if the others have pruned a captured hold's creation. They then
   * continue without its `holdReference`. Defaults to one minute, and restarts with each iterator.
   */
  holdWaitMs?: number;
  /** Ends the iteration. That is an error, `depositsWithheld`, only during the wait that `holdWaitMs` limits. */
  signal?: AbortSignal;
  /** Receives each error after which the client tries again or uses another node, for logging. */
  onRetry?: (error: NodeError) => void;
}

const progressIntervalMs = 5_000;
const holdEvents = /"(holdCreated|holdCaptured|paidIn)"/; // matches every notice that may create or capture a hold

/** Returns a receipt's deposits to the given accounts. A payment to oneself and an amount of zero are not deposits. */
export function depositsIn(receipt: Receipt, accounts: Iterable<string>): Deposit[] {
  return select(receipt, addressSet(accounts));
}

// reservesMoved is not a deposit. The payee already has the amount, so a bank that credited it too would pay twice.
const isCredit = (event: Event) =>
  event.type === "transfer" ||
  event.type === "issue" ||
  event.type === "holdCaptured" ||
  event.type === "clawback" ||
  event.type === "paidIn";

function select({ hash, height, index, blockTime, events, partial }: Receipt, accounts: Set<string>): Deposit[] {
  const counts = new Map<string, number>();
  return events.flatMap((event, position) => {
    if (!isCredit(event)) return [];
    const { type, to, asset, amount, reference } = event;
    const from = type === "paidIn" ? event.payer : type === "issue" ? undefined : event.from;
    if (!accounts.has(to) || from === to || amount === 0n) return [];
    // A bound API key sees only some events, but always all deposits to its accounts. The ID therefore counts only those.
    // Conversions have a separate count, so that the other IDs equal those from a client that skips paidIn.
    const series = `${hash}-${to.toLowerCase()}-${type === "paidIn" ? "in" : ""}`;
    const count = counts.get(series) ?? 0;
    counts.set(series, count + 1);
    const hold = isCapture(event) && event.hold;
    const firstEvent = type === "paidIn" ? position - 2 : position; // a conversion has three events
    const explorerId = partial ? undefined : `P${height}-${index + 1}-${firstEvent}`;
    return [
      {
        id: `${series}${count}`,
        explorerId,
        type,
        from,
        to,
        asset,
        amount,
        reference,
        ...(hold && { hold }),
        hash,
        height,
        blockTime,
      },
    ];
  });
}

function addressSet(accounts: Iterable<string>): Set<string> {
  const set = new Set(
    Array.from(typeof accounts === "string" ? [] : (accounts ?? []), (account) => parseAddress(account, "an account")),
  );
  if (set.size === 0) throw invalidArgument("accounts must list at least one address");
  return set;
}

export function followDeposits(nodes: Nodes, options: DepositOptions): AsyncGenerator<DepositBatch, void> {
  const { signal, onRetry, holdWaitMs } = options;
  if (holdWaitMs !== undefined && !(typeof holdWaitMs === "number" && holdWaitMs >= 0))
    throw invalidArgument("holdWaitMs must be a number from 0");
  const accounts = addressSet(options.accounts);
  const holds = new HoldReferences(nodes, accounts, signal, holdWaitMs);
  const follower = new Follower(nodes, accounts, holds, startOf(nodes, options), signal);
  return reportWithheld(holds, reconnect(nodes, follower, { signal, onRetry }));
}

// reportWithheld throws if the consumer ends the iteration, by its signal or by leaving its loop, while deposits are waiting.
async function* reportWithheld(holds: HoldReferences, batches: AsyncGenerator<DepositBatch, void>) {
  let failed = false;
  try {
    yield* batches;
  } catch (error) {
    failed = true;
    throw error;
  } finally {
    if (!failed) holds.throwIfWaiting();
  }
}

async function* reconnect(
  nodes: Nodes,
  follower: Follower,
  { signal, onRetry }: Pick<DepositOptions, "signal" | "onRetry">,
): AsyncGenerator<DepositBatch, void> {
  for (let backoff = new Backoff(); !signal?.aborted;) {
    const errors: NodeError[] = [];
    const before = follower.cursor;
    let reported = 0;
    const report = () => {
      for (; reported < errors.length && !signal?.aborted; reported++) onRetry?.(errors[reported] as NodeError);
    };
    for await (const endpoint of nodes.readers(errors, signal)) {
      report();
      try {
        yield* follower.follow(endpoint);
      } catch (error) {
        if (signal?.aborted) return;
        errors.push(asNodeError(error));
        report();
      }
    }
    if (signal?.aborted) return;
    report();
    if (follower.cursor !== before) backoff = new Backoff();
    else if (!errors.some((error) => error.temporary || error.code === "halted")) throw permanentError(errors, follower.cursor);
    await backoff.pause(signal, retryAfterMs(errors));
  }
}

function permanentError(errors: NodeError[], cursor = ""): TallystickError {
  const pruned = errors.find(({ code }) => code === "notKept" || code === "blockPruned");
  return pruned ? new CursorPrunedError(cursor, pruned) : clearest(errors);
}

function startOf({ network }: Nodes, { cursor, fromHeight }: DepositOptions): Position | undefined {
  if (cursor !== undefined && cursor !== null) return parseCursor(network, cursor);
  if (fromHeight === undefined) return undefined;
  if (!Number.isSafeInteger(fromHeight) || fromHeight < 1) throw invalidArgument("fromHeight must be a whole number from 1");
  return { height: fromHeight, index: blockStart };
}

// hashAt returns a block's shortHash, or undefined if the node has pruned the block or has not reached it.
async function hashAt(socket: Socket, height: number): Promise<string | undefined> {
  try {
    return shortHash(hashOfBlock(socket.endpoint, height, await socket.call("ledger_getBlock", [height])));
  } catch (error) {
    if (asNodeError(error).rpcCode === rpcCodes.notFound) return undefined;
    throw error;
  }
}

class Follower {
  readonly #unchecked = new Map<Endpoint, Set<string>>();
  #defaultStart: DefaultStart | undefined;
  #reportedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly nodes: Nodes,
    private readonly accounts: Set<string>,
    private readonly holds: HoldReferences,
    private position: Position | undefined, // every deposit up to here has been yielded
    private readonly signal: AbortSignal | undefined,
  ) {}

  get cursor(): string | undefined {
    return this.position && formatCursor(this.nodes.network, this.position);
  }

  /** Follows one node until the connection ends, and then throws. */
  async *follow(endpoint: Endpoint): AsyncGenerator<DepositBatch, void> {
    await this.#checkAccess(endpoint);
    if (!this.position) {
      this.#defaultStart ??= new DefaultStart(this.accounts, (receipt) => select(receipt, this.accounts).length > 0);
      this.position = { height: await this.#defaultStart.choose(endpoint, this.signal), index: blockEnd };
    }
    const socket = new Socket(endpoint, this.signal);
    try {
      // A load balancer can route the WebSocket to another node than the HTTP requests.
      this.nodes.checkNetwork(endpoint, Object(await socket.call("ledger_status", [])) as Status);
      yield* this.#read(socket);
    } finally {
      socket.close();
    }
  }

  async *#read(socket: Socket): AsyncGenerator<DepositBatch, void> {
    let checked = await this.#checkHistory(socket);
    // A subscription can filter by only one account. For several accounts, the client filters all receipts.
    const [account] = this.accounts.size === 1 ? this.accounts : [];
    const start = this.position && { height: this.position.height, index: this.position.index };
    for await (const { cursor, receipt } of socket.subscribe({ account, cursor: start })) {
      this.signal?.throwIfAborted();
      const isNew = !this.position || (cursor.height - this.position.height || cursor.index - this.position.index) > 0;
      if (isNew && !checked) {
        await this.#checkHistory(socket); // a node that was lagging now has the cursor's height
        checked = true;
      }
      const deposits = isNew && receipt ? select(receipt, this.accounts) : [];
      if (isNew && receipt) await this.holds.complete(receipt, deposits, () => socket.buffered(holdEvents));
      const isDue = deposits.length > 0 || performance.now() - this.#reportedAt >= progressIntervalMs;
      if (isNew && receipt) this.position = { ...cursor, hash: shortHash(receipt.blockHash) };
      else if (isNew && isDue) this.position = { ...cursor, hash: await hashAt(socket, cursor.height) };
      if (!isDue) continue;
      this.#reportedAt = performance.now();
      yield { deposits, cursor: this.cursor as string };
    }
  }

  // checkHistory compares the cursor's block with the node's, and returns false if the node lacks that height. A cursor
  // without a hash receives the node's.
  async #checkHistory(socket: Socket): Promise<boolean> {
    const { position } = this;
    if (!position || position.index === blockStart) return true;
    const hash = await hashAt(socket, position.height);
    if (hash === undefined) return false;
    position.hash ??= hash;
    if (position.hash !== hash) throw historyChanged(socket.endpoint, position.height, `the cursor ${this.cursor}`);
    return true;
  }

  // A subscription with a bound API key silently omits other accounts, which would be a gap. The HTTP request also gives
  // the reason for a rejected key, which a failed WebSocket handshake does not.
  async #checkAccess(endpoint: Endpoint): Promise<void> {
    const block = await this.nodes.callOn(endpoint, "ledger_getBlock", ["latest"], this.signal);
    if (!block?.partial) return;
    // A rate limit can interrupt the checks, so the next connection continues them.
    const unchecked = this.#unchecked.get(endpoint) ?? new Set(this.accounts);
    this.#unchecked.set(endpoint, unchecked);
    for (const account of unchecked) {
      await endpoint.call("ledger_getAuthority", [account], this.signal);
      unchecked.delete(account);
    }
    this.#unchecked.delete(endpoint); // the key's accounts can change before the next connection
  }
}
