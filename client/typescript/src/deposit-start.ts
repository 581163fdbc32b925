// Chooses where deposits start if the caller has neither a cursor nor a height.
import { rpcCodes, TallystickError } from "./errors.js";
import { asNodeError } from "./nodes.js";
import type { Endpoint } from "./transport.js";

/** Starts after the latest block, but only if that cannot skip a deposit. A lost cursor must not look like a first run. */
export class DefaultStart {
  #height: number | undefined;
  readonly #unchecked: Set<string>; // a rate limit can interrupt the checks, so the next connection continues them

  constructor(accounts: Iterable<string>) {
    this.#unchecked = new Set(accounts);
  }

  /** Returns the height of the last block to skip. */
  async choose(endpoint: Endpoint, signal: AbortSignal | undefined): Promise<number> {
    this.#height ??= (await endpoint.call("ledger_status", [], signal)).height;
    for (const account of this.#unchecked) {
      if (await mayHaveTransactions(endpoint, account, this.#height, signal)) {
        const advice = `pass the stored cursor, or fromHeight: 1 to read all deposits, or ${this.#height + 1} to skip the earlier ones`;
        throw new TallystickError("startRequired", `there is no cursor, but ${account} may already have deposits: ${advice}`);
      }
      this.#unchecked.delete(account);
    }
    return this.#height;
  }
}

async function mayHaveTransactions(endpoint: Endpoint, account: string, height: number, signal: AbortSignal | undefined) {
  try {
    if (!(await endpoint.call("ledger_getAccountInfo", [account], signal))) return false;
    let cursor: string | undefined;
    do {
      const page = await endpoint.call("ledger_getHistory", [account, { cursor }], signal);
      if (page.items.some((item) => item.height <= height)) return true;
      cursor = page.next ?? undefined;
    } while (cursor !== undefined);
    return false;
  } catch (error) {
    const { rpcCode } = asNodeError(error);
    if (rpcCode === rpcCodes.notFound || rpcCode === rpcCodes.methodNotFound) return true; // pruned, or hidden by a gateway
    throw error;
  }
}
