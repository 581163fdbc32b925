// Finds a key's payment on the ledger, for a store that has lost it.
import { fromHex, keccak, toHex } from "./bytes.js";
import { NodeError, rpcCodes, TallystickError } from "./errors.js";
import { withTiming } from "./idempotency.js";
import { type Coverage, requireCoverage } from "./kept-store.js";
import { alternativeTimeoutMs, asNodeError, clearest, type Nodes, retryAfterMs } from "./nodes.js";
import type { FoundPayment, Receipt, UnsignedTransaction } from "./openrpc.js";
import type { SignedTransaction } from "./signed-transaction.js";
import { spendsNonceOf } from "./submit.js";
import { bodyHash, encodes, timingOf } from "./transaction.js";
import type { Endpoint } from "./transport.js";
import type { Network } from "./typed-data.js";
import { alongside, Backoff, withTimeout } from "./waiting.js";

type Search = (endpoint: Endpoint, signal: AbortSignal) => Promise<Found | undefined>;

/** A transaction that is pending if it has no receipt, and otherwise applied. */
export interface Found {
  transaction: SignedTransaction;
  receipt?: Receipt;
}

/**
 * Returns the sender's transaction with the request's contents. It returns undefined if neither the first node that answers nor
 * one with more history has it. A node's answer does not count if both its history and the store may lack the payment. Nor does
 * it count if the node lists one of `failedBodies` as pending, because it is behind. After an error, the payment may exist.
 */
export function findPayment(
  nodes: Nodes,
  request: UnsignedTransaction,
  failedBodies: ReadonlySet<string>,
  coverage: Coverage,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Found | undefined> {
  const waitMs = Math.min(alternativeTimeoutMs, timeoutMs / 3);
  const search: Search = async (endpoint, signal) => {
    const found = await findOn(nodes, endpoint, request, signal);
    if (!found || found.receipt || !failedBodies.has(found.transaction.bodyHash)) return found;
    const message = `node ${endpoint.url} is behind: it lists a failed attempt as pending`;
    throw new NodeError("catchingUp", message, { node: endpoint.url, rpcCode: rpcCodes.unavailable });
  };
  return withTimeout(timeoutMs, signal, async (signal) => {
    const first = await firstAnswer(nodes, search, coverage, signal);
    if (first.found?.receipt || nodes.endpoints.length === 1) return first.found;
    const older = await findOlder(nodes, first.endpoint, search, waitMs, signal);
    const found = older.find((found) => found?.receipt) ?? first.found ?? older.find(Boolean);
    if (!found && signal.aborted)
      throw new TallystickError("timeout", "the lookup of the key ended before all nodes had answered");
    return found;
  });
}

// findOlder asks the nodes that may retain older blocks than the one that was asked. It ignores those that do not answer
// promptly, because one dead node must not stop all payments.
async function findOlder(nodes: Nodes, asked: Endpoint, search: Search, waitMs: number, signal: AbortSignal) {
  const searchedFrom = await withTimeout(waitMs, signal, (signal) => nodes.earliestHeight(asked, signal));
  if (searchedFrom === 1) return [];
  const limit = searchedFrom === "silent" || searchedFrom === 0 ? Number.POSITIVE_INFINITY : searchedFrom;
  const ask = (endpoint: Endpoint) =>
    withTimeout(waitMs, signal, async (signal) => {
      const earliest = await nodes.earliestHeight(endpoint, signal);
      if (earliest === "silent" || earliest >= limit) return undefined;
      const find = () => search(endpoint, signal);
      const found = await find().catch(find).catch(asNodeError); // one lost response must not cause a second payment
      return found instanceof Error ? undefined : found;
    });
  return Promise.all(nodes.endpoints.filter((endpoint) => endpoint !== asked).map(ask));
}

async function findOn(nodes: Nodes, endpoint: Endpoint, request: UnsignedTransaction, signal: AbortSignal) {
  const contentHash = bodyHash(nodes.network, withTiming(request, { nonce: 0, validUntil: 0, expiry: 0 }));
  const answer = await alongside(
    nodes.identify(endpoint, signal),
    endpoint.call("ledger_findPayment", [request.sender, contentHash], signal),
  );
  return verify(nodes.network, endpoint, request, answer);
}

function missingMethod({ url }: Endpoint): NodeError {
  const hint = "upgrade the node, allow the method in its gateway, or add a node that offers it";
  return new NodeError("idempotencyHistory", `node ${url} does not offer ledger_findPayment: ${hint}`, { node: url });
}

async function firstAnswer(nodes: Nodes, search: Search, coverage: Coverage, signal: AbortSignal) {
  const backoff = new Backoff();
  for (;;) {
    const errors: NodeError[] = [];
    let found: Found | undefined; // keeps the pending transaction of a node with too little history
    for (const endpoint of nodes.endpoints) {
      try {
        const pending = found;
        found = (await search(endpoint, signal)) ?? pending;
        if (!found?.receipt) await requireCoverage(nodes, endpoint, coverage, signal);
        // After a pending answer, the next lookup must ask the same nodes, in case this answer's attempt has failed.
        if (!pending) nodes.prefer(endpoint);
        return { endpoint, found };
      } catch (error) {
        const failure = asNodeError(error);
        errors.push(failure.rpcCode === rpcCodes.methodNotFound ? missingMethod(endpoint) : failure);
      }
    }
    const cause = clearest(errors);
    if (!errors.some(({ temporary }) => temporary)) throw cause;
    await backoff.pause(signal, retryAfterMs(errors));
    if (signal.aborted) {
      const message = `no node reported in time whether the key has paid (last error: ${cause.message})`;
      throw new TallystickError("timeout", message, { cause });
    }
  }
}

function verify(network: Network, endpoint: Endpoint, request: UnsignedTransaction, answer: FoundPayment): Found | undefined {
  const { status, raw, receipt } = answer;
  if (status === "none" && !raw && !receipt) return undefined;
  const transaction = decodeRepeat(network, request, raw ?? "");
  if (!transaction) throw endpoint.invalidAnswer("it found a transaction with another sender or other contents");
  if (status === "pending" && !receipt) return { transaction };
  const isPaid = status === "applied" && receipt?.status === "applied" && spendsNonceOf(transaction, receipt);
  if (!isPaid || receipt.hash !== transaction.hash || (!receipt.partial && receipt.bodyHash !== transaction.bodyHash)) {
    throw endpoint.invalidAnswer("the receipt does not belong to the payment that it found");
  }
  return { transaction, receipt };
}

// decodeRepeat returns undefined unless raw encodes the request, with any nonce, expiries and signatures.
function decodeRepeat(network: Network, request: UnsignedTransaction, raw: string): SignedTransaction | undefined {
  try {
    const bytes = fromHex(raw);
    const tx = withTiming(request, timingOf(bytes));
    if (!encodes(network, tx, bytes)) return undefined;
    return { tx, bodyHash: bodyHash(network, tx), raw: toHex(bytes), hash: toHex(keccak(bytes)) };
  } catch {
    return undefined;
  }
}
