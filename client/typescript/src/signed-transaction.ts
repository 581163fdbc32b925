import type { UnsignedTransaction } from "./openrpc.js";

/** A transaction that is ready to send. */
export interface SignedTransaction {
  tx: UnsignedTransaction;
  /** Identifies the contents and the network, regardless of the signatures. */
  bodyHash: string;
  /** The bytes to send. */
  raw: string;
  /** The hash of `raw`. */
  hash: string;
}
