// Decides whether a lookup that found nothing shows that a key has not paid. A store is kept if it has a record of every key
// that can still be repeated. Only a kept store can stand in for the blocks that the nodes lack.
import { messageOf, NodeError, rpcCodes, TallystickError } from "./errors.js";
import { type IdempotencyStore, markPrefix, markRecord } from "./idempotency.js";
import type { Nodes } from "./nodes.js";
import type { Status } from "./openrpc.js";
import { sinceMarginMs } from "./options.js";
import type { Endpoint } from "./transport.js";
import type { Network } from "./typed-data.js";

export async function markKept(store: IdempotencyStore, { networkId }: Network): Promise<void> {
  try {
    await store.create(markPrefix + networkId, 1, markRecord);
  } catch (cause) {
    throw new TallystickError("idempotencyStore", `cannot mark the store as kept: ${messageOf(cause)}`, { cause });
  }
}

async function hasMark(store: IdempotencyStore, networks: Network[]): Promise<boolean> {
  try {
    for (const { networkId } of networks) if (await store.load(markPrefix + networkId)) return true;
    return false;
  } catch (cause) {
    throw new TallystickError("idempotencyStore", `cannot read whether the store is kept: ${messageOf(cause)}`, { cause });
  }
}

/** What a caller knows about the period in which a key may have paid. */
export interface Coverage {
  store: IdempotencyStore;
  /** The store has a record of the key, so it has not lost this key. */
  keyIsStored: boolean;
  since: Date | undefined;
}

/**
 * Throws unless a node's history and the store together would show any earlier payment of the key. It follows the node's
 * answer, and shares no status, because an earlier one could include blocks that the node has pruned in between.
 */
export async function requireCoverage(nodes: Nodes, endpoint: Endpoint, coverage: Coverage, signal: AbortSignal): Promise<void> {
  const { store, keyIsStored, since } = coverage;
  const marked = await hasMark(store, [nodes.network]).catch(() => false); // a failure is reported below, if the mark is needed
  if (!since && (marked || keyIsStored)) return;
  const status = await endpoint.call("ledger_status", [], signal);
  nodes.checkNetwork(endpoint, status);
  const { earliestHeight, earliestBlockTime, height, predecessor } = status;
  if (earliestHeight === 1 && !predecessor) {
    if (!marked) await markKept(store, nodes.network).catch(() => {}); // without the mark, later calls are only stricter
    return;
  }
  if (height === 0) {
    const from = { node: endpoint.url, rpcCode: rpcCodes.unavailable };
    throw new NodeError("catchingUp", `node ${endpoint.url} has no block yet`, from);
  }
  const lineage = predecessor ? [predecessor, ...(predecessor.earlier ?? [])] : [];
  const isCovered = since
    ? earliestBlockTime && earliestBlockTime * 1000 <= searchStart(since).getTime()
    : await hasMark(store, [nodes.network, ...lineage]);
  if (!isCovered) throw missingHistory(endpoint, status, since);
}

const searchStart = (since: Date) => new Date(Math.max(since.getTime() - sinceMarginMs, 0));

function missingHistory({ url }: Endpoint, { earliestBlockTime }: Status, since: Date | undefined): NodeError {
  const problem = earliestBlockTime
    ? `has no history before ${new Date(earliestBlockTime * 1000).toJSON()}`
    : "does not report where its history starts";
  const advice = since
    ? `: add a node that can search from ${searchStart(since).toJSON()}`
    : ", and the store may lack older payments: pass the order's creation time as since, add a node with complete history";
  const message = `node ${url} ${problem}${advice}, or follow "Old orders" in docs/PAYMENTS.md`;
  return new NodeError("idempotencyHistory", message, { node: url });
}
