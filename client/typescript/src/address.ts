import { type Hex, keccak, toHex, utf8 } from "./bytes.js";
import { invalidArgument } from "./errors.js";

export const zeroAddress = `0x${"0".repeat(40)}`;

/** Returns an address with its EIP-55 checksum. The input must have a correct checksum, or be all in one case. */
export function parseAddress(text: unknown, what = "the address"): Hex {
  if (typeof text !== "string" || !/^0x[0-9a-fA-F]{40}$/.test(text)) {
    throw invalidArgument(`${what} must be an address: 0x and 40 hexadecimal digits`);
  }
  const digits = text.slice(2);
  const address = withChecksum(digits.toLowerCase());
  if (text !== address && digits !== digits.toLowerCase() && digits !== digits.toUpperCase()) {
    throw invalidArgument(`${what} ${text} has an incorrect checksum; check it for typing errors`);
  }
  return address;
}

/** Returns the address that consists of a hash's last 20 bytes. */
export const addressOfHash = (hash: Uint8Array): Hex => withChecksum(toHex(hash).slice(-40));

export const sameAddress = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();

function withChecksum(digits: string): Hex {
  const hash = toHex(keccak(utf8(digits))).slice(2);
  return `0x${digits.replace(/[a-f]/g, (letter, i) => (hash.charAt(i) >= "8" ? letter.toUpperCase() : letter))}`;
}
