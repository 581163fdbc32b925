// Chooses where deposits start if the caller has neither a cursor nor a height.
import { rpcCodes, TallystickError } from "./errors.js";
import { asNodeError } from "./nodes.js";
import type { Receipt } from "./openrpc.js";
import type { Endpoint } from "./transport.js";

/** Starts after the latest block, but only if that cannot skip a deposit. A lost cursor must not look like a first run. */
export class DefaultStart {
  #height: number | undefined;
  readonly #unchecked: Set<string>; // a rate limit can interrupt the checks, so the next connection continues them

  constructor(
    accounts: Iterable<string>,
    private readonly hasDeposits: (receipt: Receipt) => boolean,
  ) {
    this.#unchecked = new Set(accounts);
  }

  /** Returns the height of the last block to skip. */
  async choose(endpoint: Endpoint, signal: AbortSignal | undefined): Promise<number> {
    this.#height ??= (await endpoint.call("ledger_status", [], signal)).height;
    for (const account of this.#unchecked) {
      if (await this.#mayHaveDeposits(endpoint, account, this.#height, signal)) {
        const advice = `pass the stored cursor, or fromHeight: 1 to read all deposits, or ${this.#height + 1} to skip the earlier ones`;
        throw new TallystickError("startRequired", `there is no cursor, but ${account} may already have deposits: ${advice}`);
      }
      this.#unchecked.delete(account);
    }
    return this.#height;
  }

  // An account's admission and its genesis balance are in its history too, but are not deposits. One page is enough for a new
  // account. A further page, which a pruned node always announces, may have deposits.
  async #mayHaveDeposits(endpoint: Endpoint, account: string, height: number, signal: AbortSignal | undefined) {
    try {
      if (!(await endpoint.call("ledger_getAccountInfo", [account], signal))) return false;
      const { items, next } = await endpoint.call("ledger_getHistory", [account, {}], signal);
      return next !== null || items.some((item) => item.height <= height && item.receipt && this.hasDeposits(item.receipt));
    } catch (error) {
      const { rpcCode } = asNodeError(error);
      if (rpcCode === rpcCodes.notFound || rpcCode === rpcCodes.methodNotFound) return true; // pruned, or hidden by a gateway
      throw error;
    }
  }
}
