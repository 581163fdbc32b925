// Checks of the untrusted JSON in a proof. Each value must have exactly one valid form.
import { fromHex } from "../bytes.js";

// biome-ignore lint/suspicious/noExplicitAny: every field is checked against signed data
export type Json = any;

export function want(holds: boolean, what: string): void {
  if (!holds) throw new Error(`expected ${what}`);
}

/** Requires an object to have exactly the named fields, in order. */
export function fields(object: Json, names: string): void {
  want(Object.keys(object).join(" ") === names, `the fields ${names}`);
}

export function list(value: Json, limit: number): Json[] {
  want(Array.isArray(value) && value.length <= limit, `a list of at most ${limit} items`);
  return value;
}

export function hex(text: string, length?: number): Uint8Array {
  const valid = typeof text === "string" && /^0x[0-9a-f]*$/.test(text) && text.length % 2 === 0;
  want(valid && (length === undefined || text.length === 2 + 2 * length), "bytes in lower-case hexadecimal");
  return fromHex(text);
}

export function whole(value: number | bigint): bigint {
  want((typeof value === "bigint" || Number.isSafeInteger(value)) && value >= 0, "a non-negative integer");
  return BigInt(value);
}
