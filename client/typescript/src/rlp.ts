// Recursive Length Prefix, the encoding of transactions and outcomes.
import { concat, uintBytes } from "./bytes.js";

export type Rlp = Uint8Array | Rlp[];

const stringOffset = 0x80;
const listOffset = 0xc0;
const maxShortLength = 55;

export function encodeRlp(item: Rlp): Uint8Array {
  if (Array.isArray(item)) return withHeader(listOffset, concat(item.map(encodeRlp)));
  return item.length === 1 && (item[0] ?? 0) < stringOffset ? item : withHeader(stringOffset, item);
}

function withHeader(offset: number, content: Uint8Array): Uint8Array {
  if (content.length <= maxShortLength) return concat([Uint8Array.of(offset + content.length), content]);
  const length = uintBytes(content.length);
  return concat([Uint8Array.of(offset + maxShortLength + length.length), length, content]);
}

/** Splits an encoded list into its items, which stay encoded. */
export function splitRlpList(list: Uint8Array): Uint8Array[] {
  const { start, end } = bounds(list, 0);
  if ((list[0] ?? 0) < listOffset || end !== list.length) throw new SyntaxError("not an RLP list");
  const items = [];
  for (let at = start; at < end;) {
    const next = bounds(list, at).end;
    items.push(list.subarray(at, next));
    at = next;
  }
  return items;
}

/** Reads an encoded integer. The result is inexact from 2^53. */
export function decodeRlpNumber(item: Uint8Array): number {
  const { start, end } = bounds(item, 0);
  return item.subarray(start, end).reduce((sum, byte) => sum * 256 + byte, 0);
}

// bounds locates the content of the item at an offset.
function bounds(bytes: Uint8Array, at: number): { start: number; end: number } {
  const first = bytes[at] ?? 0;
  if (first < stringOffset) return { start: at, end: at + 1 };
  const size = first - (first < listOffset ? stringOffset : listOffset);
  const start = at + 1 + Math.max(size - maxShortLength, 0);
  const length = size <= maxShortLength ? size : bytes.subarray(at + 1, start).reduce((sum, byte) => sum * 256 + byte, 0);
  if (start + length > bytes.length) throw new SyntaxError("truncated RLP");
  return { start, end: start + length };
}
