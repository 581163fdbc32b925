// The native envelope of docs/reference/formats.md. Hashes are computed locally, so they are known even if no node answers.
import { concat, fromHex, type Hex, keccak, toHex, uintBytes, utf8 } from "./bytes.js";
import { type Message, toMessage, type Value, zeroHash } from "./message.js";
import type { UnsignedTransaction } from "./openrpc.js";
import { decodeRlpNumber, encodeRlp, type Rlp, splitRlpList } from "./rlp.js";
import type { SignedTransaction } from "./signed-transaction.js";
import { actionNames, fieldsOf, itemType, operationNames, structName } from "./structs.js";
import type { Network } from "./typed-data.js";

/** One key's signature of a transaction. */
export interface Signature {
  /** 0 if the key signed the typed data, and 1 if it signed the body hash. */
  scheme: 0 | 1;
  /** The 65 bytes r, s and v, where v is 0 or 1. */
  signature: string;
  signer: string;
}

const nativePrefix = Uint8Array.of(0x54);

/** Returns the hash that identifies a transaction's contents on a network. */
export function bodyHash(network: Network, tx: UnsignedTransaction): Hex {
  return hashBody(network, encodeRlp(body(network, tx)));
}

/** Combines a transaction with its signatures, which can be in any order. */
export function encodeTransaction(network: Network, tx: UnsignedTransaction, signatures: Signature[]): SignedTransaction {
  const items = body(network, tx);
  const sorted = signatures.toSorted((a, b) => (BigInt(a.signer) < BigInt(b.signer) ? -1 : 1));
  const encoded = sorted.map(({ scheme, signature }) => [uintBytes(scheme), fromHex(signature)]);
  const raw = concat([nativePrefix, encodeRlp([...items, encoded])]);
  return { tx, bodyHash: hashBody(network, encodeRlp(items)), raw: toHex(raw), hash: toHex(keccak(raw)) };
}

/** Reports whether raw is tx with some signatures. */
export function encodes(network: Network, tx: UnsignedTransaction, raw: Uint8Array): boolean {
  const unsigned = splitRlpList(raw.subarray(1)).slice(0, -1);
  return raw[0] === nativePrefix[0] && toHex(concat(unsigned)) === toHex(concat(body(network, tx).map(encodeRlp)));
}

/** The fields that depend on when a payment is attempted. Only createHold and grantAllowance have an expiry. */
export interface Timing {
  nonce: number;
  validUntil: number | undefined;
  expiry: number;
}

/** Reads the timing of a signed transaction. It does not validate the other fields. */
export function timingOf(raw: Uint8Array): Timing {
  const [, , nonce, validUntil, kind, fields] = splitRlpList(raw.subarray(1));
  if (!nonce || !validUntil || !kind || !fields) throw new SyntaxError("not a native transaction");
  const operation = operationNames[decodeRlpNumber(kind) - 1] ?? "";
  const names = (fieldsOf(structName(operation)) ?? []).map(({ name }) => name);
  const expiry = names.includes("expiry") && splitRlpList(fields)[names.indexOf("expiry") - names.indexOf("memo") - 1];
  return { nonce: decodeRlpNumber(nonce), validUntil: decodeRlpNumber(validUntil), expiry: expiry ? decodeRlpNumber(expiry) : 0 };
}

const hashBody = ({ networkId }: Network, encoded: Uint8Array) => toHex(keccak(nativePrefix, keccak(utf8(networkId)), encoded));

function body({ chainId }: Network, tx: UnsignedTransaction): Rlp[] {
  const { operation, message } = toMessage(tx);
  const [sender, nonce, validUntil, memo, ...fields] = toRlp(structName(operation), message) as [Rlp, Rlp, Rlp, Rlp, ...Rlp[]];
  const kind = operationNames.indexOf(operation) + 1;
  return [uintBytes(chainId), sender, nonce, validUntil, uintBytes(kind), payload(operation, fields, message), memo];
}

// payload arranges the fields of an operation's typed data for the envelope.
function payload(operation: string, fields: Rlp[], message: Message): Rlp {
  if (operation === "transfer" || operation === "transferFrom") return fields[0] as Rlp;
  if (operation !== "propose") return fields;
  const lists = fields.slice(0, actionNames.length) as Rlp[][];
  const actions = (message.order as number[]).map((kind) => [uintBytes(kind), lists[kind - 1]?.shift() as Rlp]);
  return [actions, ...fields.slice(-2)];
}

function toRlp(type: string, value: Value): Rlp {
  const [item, fields] = [itemType(type), fieldsOf(type)];
  if (item) return (value as Value[]).map((element) => toRlp(item, element));
  if (fields) {
    return fields.map((field) => {
      const content = (value as Message)[field.name] as Value;
      return field.name === "consensusKey" && content === zeroHash ? new Uint8Array() : toRlp(field.type, content);
    });
  }
  if (type === "string") return utf8(value as string);
  if (type === "bool" || type.startsWith("uint")) return uintBytes(BigInt(value as string | number | boolean));
  return fromHex(value as string);
}
