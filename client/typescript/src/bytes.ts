// Conversions between bytes, hexadecimal text and integers.
import { keccak_256 } from "@noble/hashes/sha3.js";
import { bytesToHex, hexToBytes, utf8ToBytes } from "@noble/hashes/utils.js";

export type Hex = `0x${string}`;

export const utf8 = (text: string): Uint8Array => utf8ToBytes(text);

export const toHex = (bytes: Uint8Array): Hex => `0x${bytesToHex(bytes)}`;

export const fromHex = (text: string): Uint8Array => hexToBytes(text.replace(/^0x/, ""));

/** Returns the shortest big-endian form, which is empty for zero, or pads it to a length. */
export function uintBytes(value: bigint | number | string, length = 0): Uint8Array {
  const digits = BigInt(value) === 0n ? "" : BigInt(value).toString(16);
  return hexToBytes(digits.padStart(Math.max(2 * length, digits.length + (digits.length % 2)), "0"));
}

export function concat(parts: Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

export const keccak = (...parts: Uint8Array[]): Uint8Array => keccak_256(concat(parts));
