// The text of a deposit cursor: NETWORK:HEIGHT:INDEX, and :HASH if the block is known. Heights restart on a successor network.
import { invalidArgument, TallystickError } from "./errors.js";
import type { Network } from "./typed-data.js";

export interface Position {
  height: number;
  index: number;
  /** The block's shortHash. The cursors of release 0.4.0 have none. */
  hash?: string;
}

/** The index before everything in a block. Such a position does not depend on the block's contents, so it has no hash. */
export const blockStart = -2;

/** The index after everything in a block. */
export const blockEnd = 2 ** 32 - 1;

/** Returns a block hash's first 16 digits, which tell histories apart and keep cursors short. */
export const shortHash = (blockHash: string) => blockHash.slice(2, 18);

export function formatCursor({ networkId }: Network, { height, index, hash }: Position): string {
  return `${networkId}:${height}:${index}${hash ? `:${hash}` : ""}`;
}

export function parseCursor(network: Network, cursor: string): Position {
  const [, networkId, height, index, hash] =
    /^([\w.-]{1,50}):(\d{1,15}):(-[12]|\d{1,10})(?::([0-9a-f]{16}))?$/.exec(cursor) ?? [];
  if (!networkId) throw invalidArgument("the cursor is invalid; pass the cursor of a batch unchanged");
  if (networkId !== network.networkId) {
    throw new TallystickError(
      "network",
      `the cursor belongs to the network ${networkId}, but the nodes belong to ${network.networkId}`,
    );
  }
  return { height: Number(height), index: Number(index), hash };
}
