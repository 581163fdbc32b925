// Detects that a recovery has replaced a block that the program has acted on. Only another hash at its height proves that.
import { TallystickError } from "./errors.js";
import { isObject } from "./json.js";
import { asNodeError, type Nodes } from "./nodes.js";
import type { Receipt } from "./openrpc.js";
import type { Endpoint } from "./transport.js";
import { withTimeout } from "./waiting.js";

const nodeTimeoutMs = 3_000;

/** Throws `historyChanged` if the first node that has the receipt's height has another block there. It never retries. */
export async function checkReceipt(nodes: Nodes, { height, blockHash }: Receipt, signal: AbortSignal): Promise<void> {
  for (const endpoint of nodes.endpoints) {
    const hash = await withTimeout(nodeTimeoutMs, signal, async (signal) => {
      const hash = hashOfBlock(endpoint, height, await nodes.callOn(endpoint, "ledger_getBlock", [height], signal));
      if (hash !== blockHash) await nodes.status(endpoint, signal); // a successor may have replaced the network
      return hash;
    }).catch(asNodeError);
    if (hash === blockHash) return;
    if (typeof hash === "string") throw historyChanged(endpoint, height, "the stored receipt");
  }
}

/** Reads the result of ledger_getBlock. */
export function hashOfBlock(endpoint: Endpoint, height: number, block: unknown): string {
  if (!isObject(block) || block.height !== height || !/^0x[0-9a-f]{64}$/.test(String(block.hash))) {
    throw endpoint.invalidAnswer(`it did not return block ${height}`);
  }
  return String(block.hash);
}

export function historyChanged({ url }: Endpoint, height: number, subject: string): TallystickError {
  return new TallystickError(
    "historyChanged",
    `the network's history has changed: ${subject} is from block ${height}, but node ${url} has another block at that height; ` +
      'follow "Programs that pay or follow deposits" in docs/RECOVERY.md',
  );
}
