// The options of the calls that build and send transactions.
import { invalidArgument, TallystickError } from "./errors.js";
import type { Signer } from "./signer.js";

export interface SendOptions {
  /** How long to wait for the nodes, for each step: the lookup of a key, the simulation and the receipt. Defaults to one minute. */
  timeoutMs?: number;
  /** Stops waiting. It does not cancel a transaction that has been sent, so the outcome can be `unknown`. */
  signal?: AbortSignal;
}

export interface TransactionOptions {
  /** A note that every reader of the transaction can see. */
  memo?: string;
  /** How long a block can include the transaction, by this machine's clock. Defaults to ten minutes. */
  validForMs?: number;
}

export interface BuildOptions extends TransactionOptions {
  sender: string;
  /** Defaults to the sender's next nonce that this client has not reserved. To replace a draft, pass its nonce. */
  nonce?: number;
}

export interface ExecuteOptions extends TransactionOptions, SendOptions {
  /** Names the payment, in 1 to 255 bytes. It is required if the client has a store. */
  idempotencyKey?: string;
  /** Does not search the ledger for the key's payment, so a key that the store lacks always pays. */
  skipLookup?: boolean;
  /**
   * When you created the order that the key names. Nothing is then sent unless a node whose history starts an hour earlier, or
   * is complete, has been searched; otherwise the outcome is `unknown`. It is not part of the payment's identity, and cannot
   * be more than an hour in the future. Without it, a new key needs a node with complete history, or a store that has seen one.
   */
  since?: Date;
  /** The key that authorises the transaction, or all such keys. */
  signer: Signer | readonly Signer[];
  /** The account whose nonce is spent. Defaults to the address of the first signer. */
  sender?: string;
}

export interface PayOptions extends Omit<ExecuteOptions, "sender"> {
  /** The payer. Defaults to the address of the first signer. */
  from?: string;
  to: string;
  /** The asset's address. */
  asset: string;
  /** In the asset's smallest unit; see `parseAmount`. */
  amount: bigint;
  /** Up to 35 bytes, such as an invoice number. */
  reference?: string;
}

/** Returns a transaction's validUntil, in Unix seconds. */
export function expiryOf({ validForMs = 600_000 }: TransactionOptions): number {
  if (!Number.isFinite(validForMs) || validForMs <= 0) throw invalidArgument("validForMs must be a positive number");
  return Math.floor((Date.now() + validForMs) / 1000);
}

export function timeoutOf({ timeoutMs = 60_000 }: SendOptions): number {
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) throw invalidArgument("timeoutMs must be a positive number");
  return timeoutMs;
}

/** Allows for the difference between the caller's clock and block time. */
export const sinceMarginMs = 3_600_000;

export function checkSince({ since, idempotencyKey, skipLookup }: ExecuteOptions): void {
  if (since === undefined) return;
  if (!(since instanceof Date) || Number.isNaN(since.getTime())) throw invalidArgument("since must be a valid Date");
  if (since.getTime() > Date.now() + sinceMarginMs)
    throw invalidArgument("since is more than an hour in the future: pass the time at which the order was created");
  if (idempotencyKey === undefined || skipLookup)
    throw new TallystickError("idempotencyKey", "since needs an idempotencyKey, and cannot be combined with skipLookup");
}
