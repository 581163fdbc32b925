// The parts of Protocol Buffers that CometBFT hashes and signs. Zero values are omitted.
import { concat, uintBytes } from "../bytes.js";
import { want, whole } from "./expect.js";

export const message = (...parts: Uint8Array[]) => concat(parts);

export const bytesField = (field: number, value: Uint8Array) => message(varint(8 * field + 2), varint(value.length), value);

export const optional = (field: number, value: Uint8Array) => (value.length ? bytesField(field, value) : message());

export const varintField = (field: number, value: number | bigint) =>
  whole(value) ? message(varint(8 * field), varint(value)) : message();

export const fixedField = (field: number, value: number) =>
  whole(value) ? message(varint(8 * field + 1), uintBytes(value, 8).reverse()) : message();

export function varint(value: number | bigint): Uint8Array {
  let rest = whole(value);
  const out = [];
  for (; rest > 127n; rest >>= 7n) out.push(Number(rest & 127n) + 128);
  return Uint8Array.from([...out, Number(rest)]);
}

/** Encodes a time. It accepts the years 1 to 9999, because a validator can sign any time. */
export function timestamp(text: string): Uint8Array {
  want(typeof text === "string", "a time as a string");
  const [, seconds = "", fraction = ""] = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{0,8}[1-9]))?Z$/.exec(text) ?? [];
  const at = new Date(`${seconds}Z`);
  want(
    !Number.isNaN(+at) && at.toISOString().startsWith(seconds) && !seconds.startsWith("0000"),
    "a time such as 2026-03-01T08:00:00.5Z",
  );
  return message(varintField(1, BigInt.asUintN(64, BigInt(+at / 1000))), varintField(2, Number(fraction.padEnd(9, "0"))));
}
