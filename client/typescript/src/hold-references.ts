// Finds the reference of a hold, which the event of its capture lacks.
import { zeroAddress } from "./address.js";
import { NodeError, rpcCodes, TallystickError } from "./errors.js";
import { alternativeTimeoutMs, asNodeError, type Nodes, readRounds, retryAfterMs } from "./nodes.js";
import type { Event, HoldCapturedEvent, PaidInEvent, Receipt } from "./openrpc.js";
import { isOverload } from "./pacer.js";
import { type Endpoint, isNotOffered, type Method, type Params, type Result } from "./transport.js";
import { Backoff, settleAll } from "./waiting.js";

const maxCached = 65_536; // many times the number of holds in one transaction
const maxLookups = 16; // at once
const defaultWaitMs = 60_000; // how long deposits wait for a node, if another has pruned the hold's creation
const outageMemoryMs = 600_000; // failures that are further apart belong to separate outages

type Place = Pick<Receipt, "height" | "index">;

interface Capture extends Place {
  hold: string;
  to: string;
  signal?: AbortSignal; // ends the lookup
  isEarly?: boolean; // the lookup runs beside others, and is repeated alone if it fails
}

/** A hold's reference, or the reason why a node can never return it. */
type Answer = { reference: string } | "pruned" | "notOffered";

/** Reports whether an event credits a hold's payee. If the capture converts, that is paidIn, and not holdPaidOut. */
export const isCapture = (event: Event): event is HoldCapturedEvent | PaidInEvent =>
  event.type === "holdCaptured" || (event.type === "paidIn" && event.hold !== zeroAddress);

export class HoldReferences {
  // Each hold's reference or, failing that, its earliest known capture. A search starts before that capture, so that a
  // receipt with many holds is downloaded once.
  readonly #known = new Map<string, string | Place>();
  // These last until a receipt is complete, so that a retry continues the work and the next receipt asks again.
  readonly #missing = new Map<string, Place>(); // the receipt for which each hold was not found
  readonly #notOffered = new Set<string>();
  readonly #abandoned = new Set<string>(); // the URLs of failed nodes that no longer withhold a deposit
  readonly #failedOnce = new Set<string>(); // the URLs of nodes that have failed since their last answer
  readonly #outages = new Map<string, { first: number; last: number }>(); // the times of each node's failures, by its URL
  readonly #awaited = new Map<string, NodeError>(); // the errors of the nodes that the current receipt waits for, by their URLs
  #width = 1; // how many lookups may run at once
  #redundant = 0; // how many of those downloaded a receipt that another had already found

  constructor(
    private readonly nodes: Nodes,
    private readonly accounts: Set<string>,
    private readonly signal: AbortSignal | undefined,
    private readonly waitMs = defaultWaitMs,
  ) {}

  /** Throws if deposits are waiting for a node. The next iterator starts the wait again, so a short job might never get them. */
  throwIfWaiting(): void {
    const [cause] = this.#awaited.values();
    if (!cause) return;
    throw new TallystickError(
      "depositsWithheld",
      `the iteration ended while deposits were waiting for a hold's reference (${cause.message}); restore or remove that node, ` +
        `run for longer, or lower holdWaitMs from ${this.waitMs} to receive them without the reference`,
      { cause },
    );
  }

  /**
   * Sets `holdReference` in a receipt's deposits. It stays undefined only if the nodes that answer have pruned the hold's
   * creation, or do not offer the methods. Any other failure is a NodeError. `upcoming` returns later receipts, whose holds
   * may be looked up at the same time.
   */
  async complete(
    receipt: Receipt,
    deposits: { hold?: string; to: string; holdReference?: string }[],
    upcoming: () => Iterable<Receipt> = () => [],
  ): Promise<void> {
    this.#abandoned.clear(); // a retry may need those nodes
    const place = { height: receipt.height, index: receipt.index };
    this.#learn(receipt.events, place);
    for (const deposit of deposits) {
      const { hold, to } = deposit;
      if (!hold) continue;
      if (this.#needsLookup(hold)) await this.#findSeveral(this.#captures(receipt, upcoming));
      deposit.holdReference = this.#missing.has(hold) ? undefined : await this.#find({ ...place, hold, to, signal: this.signal });
      if (deposit.holdReference === undefined) this.#missing.set(hold, place);
      else this.#known.set(hold, deposit.holdReference);
    }
    for (const [hold, at] of this.#missing) if (!isBefore(place, at)) this.#missing.delete(hold);
    this.#notOffered.clear();
    this.#awaited.clear();
  }

  #needsLookup(hold: string): boolean {
    return typeof this.#known.get(hold) !== "string" && !this.#missing.has(hold);
  }

  // captures yields the captures that need a lookup, in order.
  *#captures(current: Receipt, upcoming: () => Iterable<Receipt>): Generator<Capture, void> {
    for (const receipts of [[current], upcoming()]) {
      for (const { height, index, events } of receipts) {
        this.#learn(events, { height, index });
        for (const event of events) {
          if (!isCapture(event) || !this.accounts.has(event.to) || !this.#needsLookup(event.hold)) continue;
          yield { height, index, hold: event.hold, to: event.to };
        }
      }
    }
  }

  // findSeveral looks up the next holds concurrently, and records only certain answers. A lookup that fails is repeated alone
  // in its turn, so it cannot withhold an earlier deposit. The width shrinks to the number of lookups that were useful.
  async #findSeveral(captures: Iterable<Capture>): Promise<void> {
    const width = this.#width;
    this.#width = Math.min(Math.ceil(1.5 * width), maxLookups);
    if (width === 1 || this.#abandoned.size > 0) return;
    const group = new Map<string, Capture>();
    for (const capture of captures) {
      if (!group.has(capture.hold)) group.set(capture.hold, capture);
      if (group.size === width) break;
    }
    if (group.size < 2) return;
    this.#redundant = 0;
    const results = await settleAll([...group.values()], this.signal, async (capture, signal) => {
      const reference = await this.#find({ ...capture, signal, isEarly: true });
      if (reference === undefined) this.#missing.set(capture.hold, capture);
      else this.#known.set(capture.hold, reference);
    });
    this.signal?.throwIfAborted();
    const useful = results.filter(({ status }) => status === "fulfilled").length - this.#redundant;
    if (useful < group.size) this.#width = Math.max(useful, 1);
  }

  #learn(events: Receipt["events"], place?: Place): void {
    if (this.#known.size > maxCached) {
      for (const oldest of [...this.#known.keys()].slice(0, maxCached / 2)) this.#known.delete(oldest);
    }
    for (const event of events) {
      if ((event.type !== "holdCreated" && !isCapture(event)) || !this.accounts.has(event.to)) continue;
      const known = this.#known.get(event.hold);
      if (event.type === "holdCreated") this.#known.set(event.hold, event.reference);
      else if (place && typeof known !== "string" && (!known || isBefore(place, known))) this.#known.set(event.hold, place);
    }
  }

  async #find(capture: Capture): Promise<string | undefined> {
    const known = this.#known.get(capture.hold);
    if (typeof known === "string") return known;
    for (let round = 1, backoff = new Backoff(); ; round++) {
      const errors: NodeError[] = [];
      const answers: Answer[] = [];
      const started = performance.now();
      const maxWaitMs = () => (answers.length > 0 ? Math.max(this.waitMs, alternativeTimeoutMs) : Number.POSITIVE_INFINITY);
      for await (const endpoint of this.nodes.readers(errors, capture.signal, this.#abandoned, maxWaitMs)) {
        const answer = await this.#findOn(endpoint, capture).catch(asNodeError);
        if (answer instanceof NodeError) {
          errors.push(answer);
          continue;
        }
        this.#outages.delete(endpoint.url);
        this.#awaited.delete(endpoint.url);
        this.#failedOnce.delete(endpoint.url);
        if (typeof answer !== "string") return answer.reference;
        answers.push(answer);
      }
      // A job can end before the first call to a silent node has timed out.
      if (capture.signal?.aborted && answers.includes("pruned") && performance.now() - started >= alternativeTimeoutMs) {
        for (const error of errors) this.#awaited.set(error.node, error);
      }
      capture.signal?.throwIfAborted();
      if (errors.length > 0) {
        if (capture.isEarly) throw errors[0];
        this.#width = 1;
      }
      const obstacles = errors.filter((error) => this.#isObstacle(error, answers, started));
      const obstacle = obstacles.find(({ temporary }) => temporary) ?? obstacles[0];
      if (!obstacle) {
        // A silent node would cost a timeout for each hold, but one failure may be transient.
        for (const { node } of errors) (this.#failedOnce.has(node) ? this.#abandoned : this.#failedOnce).add(node);
        return undefined;
      }
      if (!obstacle.temporary || round === readRounds) throw obstacle;
      await backoff.pause(capture.signal, retryAfterMs(errors));
    }
  }

  // isObstacle reports whether a node's error withholds the deposit. One dead node must not stop all deposits, so they wait
  // for it only for a limited time, and not at all behind a gateway's list of methods, which affects every capture.
  #isObstacle(error: NodeError, answers: Answer[], askedAt: number): boolean {
    const { temporary, code, node } = error;
    if (answers.length === 0 || isOverload(error)) return true;
    if (!temporary) return code !== "network";
    if (answers.includes("notOffered")) return false;
    const now = performance.now();
    const outage = this.#outages.get(node);
    const first = outage && now - outage.last < outageMemoryMs ? outage.first : askedAt;
    this.#outages.set(node, { first, last: now });
    if (now - first >= this.waitMs) return false;
    this.#awaited.set(node, error);
    return true;
  }

  async #findOn(endpoint: Endpoint, capture: Capture): Promise<Answer> {
    let { height } = await this.nodes.recentStatus(endpoint, capture.signal);
    if (height < capture.height) ({ height } = await this.nodes.status(endpoint, capture.signal));
    const open = await this.#callIfOffered(endpoint, "ledger_getHold", [capture.hold], capture);
    if (open) return open;
    const answer = await this.#search(endpoint, capture).catch(async (error): Promise<Answer> => {
      const { code, rpcCode } = asNodeError(error);
      if (code === "unknownHeight") throw lagging(endpoint, capture);
      // A bound API key gets notPermitted for a hold that the node does not know, but also if the key has lost the account.
      if (code === "notPermitted") await endpoint.call("ledger_getAuthority", [capture.to], capture.signal);
      else if (rpcCode !== rpcCodes.notFound) throw error;
      return "pruned";
    });
    if (answer === "pruned" && height < capture.height) throw lagging(endpoint, capture);
    return answer;
  }

  async #search(endpoint: Endpoint, capture: Capture): Promise<Answer> {
    const known = this.#known.get(capture.hold);
    const { height, index } = typeof known === "object" ? known : capture;
    // This is the cursor of a page that ends with that transaction.
    for (let cursor: string | null = `${height}.${index + 1}`; cursor !== null;) {
      const params: Params<"ledger_getHistory"> = [capture.hold, { cursor }];
      const page = await this.#callIfOffered(endpoint, "ledger_getHistory", params, capture);
      if (!page) return "notOffered";
      if (!this.#needsLookup(capture.hold)) this.#redundant++;
      for (const { events, receipt } of page.items) {
        if (receipt) this.#learn(receipt.events, { height: receipt.height, index: receipt.index });
        else this.#learn(events);
        const reference = this.#known.get(capture.hold);
        if (typeof reference === "string") return { reference };
      }
      if (page.next === cursor) throw endpoint.invalidAnswer("it returned the same cursor twice");
      cursor = page.next;
    }
    return "pruned";
  }

  // A gateway can answer alike during an outage, so a refusal counts only if it is repeated after another call has passed.
  // It can also answer alike to too many calls at once, so the lookup must be running alone.
  async #callIfOffered<M extends Method>(
    endpoint: Endpoint,
    method: M,
    params: Params<M>,
    { signal, isEarly }: Capture,
  ): Promise<Result<M> | undefined> {
    const name = `${method} ${endpoint.url}`;
    for (let isRepeat = false; !this.#notOffered.has(name); isRepeat = true) {
      try {
        return await endpoint.call(method, params, signal);
      } catch (error) {
        if (isEarly || !isNotOffered(asNodeError(error))) throw error;
      }
      this.#width = 1;
      if (isRepeat) this.#notOffered.add(name);
      else await this.nodes.status(endpoint, signal);
    }
    return undefined;
  }
}

const isBefore = (a: Place, b: Place) => (a.height - b.height || a.index - b.index) < 0;

function lagging({ url }: Endpoint, { hold }: Capture): NodeError {
  const message = `node ${url} has not reached the capture of the hold ${hold}`;
  return new NodeError("catchingUp", message, { node: url, rpcCode: rpcCodes.unavailable });
}
