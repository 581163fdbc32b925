// Finds the reference of a hold, which the event of its capture lacks.
import { NodeError, rpcCodes } from "./errors.js";
import { asNodeError, type Nodes } from "./nodes.js";
import { isOverload } from "./pacer.js";
import type { Endpoint } from "./transport.js";

const maxCached = 1024;

export class HoldReferences {
  readonly #cache = new Map<string, string | undefined>(); // a hold can be captured in many parts

  constructor(
    private readonly nodes: Nodes,
    private readonly signal: AbortSignal | undefined,
  ) {}

  /** Returns undefined if no node retains the hold's creation. It throws a NodeError if a later call may find it. */
  async find(hold: string, captureHeight: number): Promise<string | undefined> {
    if (this.#cache.has(hold)) return this.#cache.get(hold);
    const reference = await this.#ask(hold, captureHeight);
    if (this.#cache.size === maxCached) this.#cache.clear();
    this.#cache.set(hold, reference);
    return reference;
  }

  // If a node has pruned the hold's creation, the deposits do not wait for other nodes that are down or lagging.
  async #ask(hold: string, captureHeight: number): Promise<string | undefined> {
    const latestErrors = new Map<Endpoint, NodeError>();
    const question = (endpoint: Endpoint) =>
      this.#findOn(endpoint, hold, captureHeight).catch((error) => {
        latestErrors.set(endpoint, asNodeError(error));
        throw error;
      });
    const result = await this.nodes.ask(question, this.signal).catch(asNodeError);
    if (typeof result === "string") return result;
    this.signal?.throwIfAborted();
    const errors = [...latestErrors.values()];
    if (errors.some(isOverload) || errors.every(({ temporary }) => temporary)) throw errors.find(isOverload) ?? result;
    return undefined;
  }

  async #findOn(endpoint: Endpoint, hold: string, captureHeight: number): Promise<string> {
    const { height } = await this.nodes.recentStatus(endpoint, this.signal);
    const open = await endpoint.call("ledger_getHold", [hold], this.signal);
    if (open) return open.reference;
    let cursor: string | undefined;
    do {
      const { items, next } = await endpoint.call("ledger_getHistory", [hold, { cursor }], this.signal).catch((error) => {
        if (asNodeError(error).temporary) throw error;
        return { items: [], next: null }; // for a bound API key, a hold that the node does not know is notPermitted
      });
      for (const event of items.flatMap(({ events, receipt }) => [...events, ...(receipt?.events ?? [])])) {
        if (event.type === "holdCreated" && event.hold === hold) return event.reference;
      }
      cursor = next ?? undefined;
    } while (cursor !== undefined);
    const message = `node ${endpoint.url} does not have the creation of the hold ${hold}`;
    if (height < captureHeight) throw new NodeError("catchingUp", message, { node: endpoint.url, rpcCode: rpcCodes.unavailable });
    throw new NodeError("notKept", message, { node: endpoint.url, rpcCode: rpcCodes.notFound });
  }
}
