import { invalidArgument } from "./errors.js";

const maxDecimals = 18;
const amountLimit = 1n << 128n;

/** Converts a decimal such as "12.34" to an asset's smallest unit. It throws instead of rounding. */
export function parseAmount(text: string, decimals: number): bigint {
  checkDecimals(decimals);
  if (typeof text !== "string") throw invalidArgument(`an amount must be a string such as "12.34", because numbers are inexact`);
  const [, whole, fraction = ""] = /^(0|[1-9]\d{0,63})(?:\.(\d{1,64}))?$/.exec(text) ?? [];
  if (!whole) throw invalidArgument(`${JSON.stringify(text.slice(0, 64))} is not an amount such as "1234.56"`);
  if (fraction.length > decimals)
    throw invalidArgument(`${text} has ${fraction.length} decimals, but the asset allows ${decimals}`);
  const amount = BigInt(whole + fraction.padEnd(decimals, "0"));
  if (amount >= amountLimit) throw invalidArgument(`${text} is too large: an amount must be below 2^128 smallest units`);
  return amount;
}

/** Formats an amount with all of the asset's decimals: 1230n with 2 decimals is "12.30". */
export function formatAmount(amount: bigint, decimals: number): string {
  checkDecimals(decimals);
  if (typeof amount !== "bigint") throw invalidArgument("an amount must be a bigint");
  if (amount < 0n) return `-${formatAmount(-amount, decimals)}`;
  const digits = amount.toString().padStart(decimals + 1, "0");
  return decimals === 0 ? digits : `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}`;
}

function checkDecimals(decimals: number): void {
  if (!Number.isInteger(decimals) || decimals < 0 || decimals > maxDecimals) {
    throw invalidArgument(`decimals must be a whole number from 0 to ${maxDecimals}, not ${decimals}`);
  }
}
