// Failover between the nodes of one network.
import { invalidArgument, NodeError, rpcCodes } from "./errors.js";
import type { Status } from "./openrpc.js";
import { isOverload } from "./pacer.js";
import { Endpoint, type Method, type Params, type Result } from "./transport.js";
import { type Network, sameNetwork } from "./typed-data.js";
import { aborted, Backoff, withTimeout } from "./waiting.js";

export const readRounds = 3;
const maxRetryAfterMs = 5_000;
const statusLifetimeMs = 1_000;
/** How long a call waits for another node if it can continue without that node's answer. */
export const alternativeTimeoutMs = 3_000;
const probeLingerMs = 250; // lets consecutive payments share one wait for a silent node

export class Nodes {
  #endpoints: Endpoint[]; // the node that answered last comes first
  readonly #statuses = new Map<Endpoint, { status: Status; at: number }>(); // of the nodes that belong to the network
  // The running calls of earliestHeight.
  readonly #probes = new Map<Endpoint, { height: Promise<number>; at: number; controller: AbortController }>();
  #probeUsers = 0;
  #probeTimer: ReturnType<typeof setTimeout> | undefined;

  private constructor(
    endpoints: Endpoint[],
    readonly network: Network,
  ) {
    this.#endpoints = endpoints;
  }

  /** Without a network, it adopts the network of the first node that answers. */
  static async connect(urls: readonly string[], apiKey?: string, network?: Network): Promise<Nodes> {
    if (!Array.isArray(urls) || urls.length === 0) throw invalidArgument("nodes must be an array of at least one URL");
    const endpoints: Endpoint[] = [];
    for (const url of urls) endpoints.push(new Endpoint(url, apiKey, endpoints));
    if (network) return new Nodes(endpoints, Object.freeze({ networkId: network.networkId, chainId: network.chainId }));
    return firstResult(
      () => endpoints,
      undefined,
      async (endpoint) => {
        const status = await endpoint.call("ledger_status", []);
        const nodes = new Nodes(endpoints, Object.freeze({ networkId: status.networkId, chainId: status.chainId }));
        nodes.#statuses.set(endpoint, { status, at: performance.now() });
        nodes.prefer(endpoint);
        return nodes;
      },
    );
  }

  get endpoints(): readonly Endpoint[] {
    return this.#endpoints;
  }

  prefer(endpoint: Endpoint): void {
    const at = this.#endpoints.indexOf(endpoint);
    this.#endpoints = [...this.#endpoints.slice(at), ...this.#endpoints.slice(0, at)];
  }

  /** Returns the first node's result, and tries the other nodes if that node cannot answer. */
  call<M extends Method>(method: M, params: Params<M>, signal?: AbortSignal): Promise<Result<M>> {
    return this.ask((endpoint) => endpoint.call(method, params, signal), signal);
  }

  /** Like call, for a question that can take several calls to one node. */
  ask<T>(question: (endpoint: Endpoint) => Promise<T>, signal?: AbortSignal): Promise<T> {
    return firstResult(
      (errors) => this.readers(errors, signal),
      signal,
      async (endpoint) => {
        await this.identify(endpoint, signal);
        const result = await question(endpoint);
        this.prefer(endpoint);
        return result;
      },
    );
  }

  /**
   * Yields the nodes to read from. Those that report being behind come last, and are omitted if `errors` shows that another
   * node is only overloaded. If a node's status is unavailable, the error is added to `errors`. `maxWaitMs` limits the wait
   * for the next node's status.
   */
  async *readers(
    errors: NodeError[],
    signal?: AbortSignal,
    skippedUrls?: Set<string>,
    maxWaitMs = () => Number.POSITIVE_INFINITY,
  ): AsyncGenerator<Endpoint, void> {
    if (this.#endpoints.length === 1) return yield* this.#endpoints;
    const behind: { endpoint: Endpoint; height: number }[] = [];
    for (const endpoint of this.#endpoints) {
      if (skippedUrls?.has(endpoint.url)) continue;
      const timeoutMs = behind.length > 0 ? alternativeTimeoutMs : maxWaitMs();
      const status = await withTimeout(timeoutMs, signal, (signal) => this.recentStatus(endpoint, signal)).catch(asNodeError);
      if (status instanceof NodeError) errors.push(status);
      else if (status.catchingUp || status.halted) behind.push({ endpoint, height: status.height });
      else yield endpoint;
    }
    if (errors.some(isOverload)) return;
    for (const { endpoint } of behind.sort((a, b) => b.height - a.height)) yield endpoint;
  }

  /** Calls one node. Before the first call, it checks the node's network. */
  async callOn<M extends Method>(endpoint: Endpoint, method: M, params: Params<M>, signal?: AbortSignal): Promise<Result<M>> {
    await this.identify(endpoint, signal);
    return endpoint.call(method, params, signal);
  }

  async identify(endpoint: Endpoint, signal?: AbortSignal): Promise<void> {
    if (!this.#statuses.has(endpoint)) await this.status(endpoint, signal);
  }

  /** Like status, but reuses an answer from the last second. */
  async recentStatus(endpoint: Endpoint, signal?: AbortSignal): Promise<Status> {
    const known = this.#statuses.get(endpoint);
    return known && performance.now() - known.at < statusLifetimeMs ? known.status : this.status(endpoint, signal);
  }

  /**
   * Returns the first block that a node retains according to its recent status, or 0 if that is unknown. The call is shared and
   * outlives its callers, whose wait counts from its start, so a silent node does not delay each of them.
   */
  earliestHeight(endpoint: Endpoint, signal: AbortSignal): Promise<number | "silent"> {
    const controller = new AbortController();
    const probe = this.#probes.get(endpoint) ?? {
      controller,
      at: performance.now(),
      height: this.recentStatus(endpoint, controller.signal)
        .then(({ earliestHeight }) => earliestHeight ?? 0)
        .catch(() => 0)
        .finally(() => this.#probes.delete(endpoint)),
    };
    this.#probes.set(endpoint, probe);
    return this.keepProbes(() =>
      withTimeout(Math.max(probe.at + alternativeTimeoutMs - performance.now(), 0), signal, (ended) =>
        Promise.race([probe.height, aborted(ended).then(() => "silent" as const)]),
      ),
    );
  }

  /** Runs a task. Soon after the last such task, the calls of earliestHeight end, because they keep the process alive. */
  async keepProbes<T>(task: () => Promise<T>): Promise<T> {
    clearTimeout(this.#probeTimer);
    this.#probeUsers++;
    try {
      return await task();
    } finally {
      if (--this.#probeUsers === 0 && this.#probes.size > 0) {
        this.#probeTimer = setTimeout(() => {
          for (const { controller } of this.#probes.values()) controller.abort();
        }, probeLingerMs);
      }
    }
  }

  /** Returns a node's status, after checking its network. */
  async status(endpoint: Endpoint, signal?: AbortSignal): Promise<Status> {
    const status = await endpoint.share("status", signal, (signal) => endpoint.call("ledger_status", [], signal));
    this.checkNetwork(endpoint, status);
    this.#statuses.set(endpoint, { status, at: performance.now() });
    return status;
  }

  checkNetwork(endpoint: Endpoint, found: Network): void {
    if (sameNetwork(found, this.network)) return;
    this.#statuses.delete(endpoint);
    const name = ({ networkId, chainId }: Network) => `${networkId} (chain ${chainId})`;
    throw new NodeError("network", `node ${endpoint.url} belongs to ${name(found)}, not to ${name(this.network)}`, {
      node: endpoint.url,
    });
  }
}

/** Reports whether a node understood a call and rejected it, so that another node would do the same. */
export const isRejection = (error: NodeError) => error.rpcCode === rpcCodes.rejected || error.rpcCode === rpcCodes.invalidParams;

/** Returns a NodeError, and throws anything else. */
export function asNodeError(error: unknown): NodeError {
  if (error instanceof NodeError) return error;
  throw error;
}

/** Returns the error that explains most: a node's own answer, if there is one. */
export const clearest = (errors: NodeError[]) => (errors.findLast((error) => error.rpcCode) ?? errors.at(-1)) as NodeError;

/** Returns the delay that rate-limiting nodes have requested. */
export const retryAfterMs = (errors: NodeError[]) =>
  Math.min(Math.max(0, ...errors.map((error) => Number(error.data.retryAfterMs) || 0)), maxRetryAfterMs);

async function firstResult<T>(
  endpoints: (errors: NodeError[]) => Iterable<Endpoint> | AsyncIterable<Endpoint>,
  signal: AbortSignal | undefined,
  ask: (endpoint: Endpoint) => Promise<T>,
): Promise<T> {
  const backoff = new Backoff();
  for (let round = 1; ; round++) {
    const errors: NodeError[] = [];
    for await (const endpoint of endpoints(errors)) {
      try {
        return await ask(endpoint);
      } catch (error) {
        if (isRejection(asNodeError(error))) throw error;
        errors.push(asNodeError(error));
      }
    }
    if (round === readRounds || signal?.aborted || !errors.some((error) => error.temporary)) throw clearest(errors);
    await backoff.pause(signal, retryAfterMs(errors));
  }
}
