// Finds a key's payment on the ledger, for a store that has lost it.
import { fromHex, keccak, toHex } from "./bytes.js";
import { type NodeError, rpcCodes, TallystickError } from "./errors.js";
import { withTiming } from "./idempotency.js";
import { asNodeError, clearest, type Nodes, retryAfterMs } from "./nodes.js";
import type { FoundPayment, Receipt, UnsignedTransaction } from "./openrpc.js";
import type { SignedTransaction } from "./signed-transaction.js";
import { spendsNonceOf } from "./submit.js";
import { bodyHash, encodes, timingOf } from "./transaction.js";
import type { Endpoint } from "./transport.js";
import type { Network } from "./typed-data.js";
import { alongside, Backoff } from "./waiting.js";

/** A transaction that is pending if it has no receipt, and otherwise applied. */
export interface Found {
  transaction: SignedTransaction;
  receipt?: Receipt;
}

/**
 * Returns the sender's transaction with the request's contents. It returns undefined if a node has none, or if the nodes lack
 * the method. After an error, the payment may exist.
 */
export async function findPayment(nodes: Nodes, request: UnsignedTransaction, signal: AbortSignal): Promise<Found | undefined> {
  const contentHash = bodyHash(nodes.network, withTiming(request, { nonce: 0, validUntil: 0, expiry: 0 }));
  const backoff = new Backoff();
  for (;;) {
    const errors: NodeError[] = [];
    for (const endpoint of nodes.endpoints) {
      try {
        const answer = await alongside(
          nodes.identify(endpoint, signal),
          endpoint.call("ledger_findPayment", [request.sender, contentHash], signal),
        );
        const found = verify(nodes.network, endpoint, request, answer);
        nodes.prefer(endpoint);
        return found;
      } catch (error) {
        errors.push(asNodeError(error));
      }
    }
    const failures = errors.filter(({ rpcCode }) => rpcCode !== rpcCodes.methodNotFound);
    if (failures.length < errors.length && failures.every(({ code }) => code === "unreachable")) return undefined;
    const cause = clearest(failures);
    if (!failures.some(({ temporary }) => temporary)) throw cause;
    await backoff.pause(signal, retryAfterMs(failures));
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
