// Checks typed data before signing, and encodes signed transactions as docs/FORMATS.md specifies.
// The hash is computed locally, so it is known even if no node ever answers.
import { isDeepStrictEqual } from "node:util";
import {
  Signature, Transaction, ZeroAddress, ZeroHash, concat, dataSlice, encodeRlp, getAddress, hexlify, id, keccak256, toBeArray, toUtf8Bytes, verifyTypedData,
} from "ethers";
import type { Asset, Network, TypedData, Unsigned } from "./ledger.js";

// Signed is a transaction's bytes and their hash, and the body that ledger_getOutcome takes and its hash.
export interface Signed { raw: string; hash: string; tx: Unsigned; bodyHash: string }

type Rlp = string | Rlp[];

export const nativePrefix = "0x54";

// Operations in the order of their kind numbers, starting at 1.
const kinds = [
  "Transfer", "CreateAsset", "Issue", "Redeem", "PauseAsset", "ResumeAsset", "SetKeys", "AdmitAccount", "FreezeAccount", "UnfreezeAccount",
  "CloseAccount", "RetireAsset", "ChangeIssuer", "SetMetadata", "ApproveHolder", "RevokeHolder", "FreezeHolder", "UnfreezeHolder",
  "FreezeBalance", "Clawback", "CreateHold", "CaptureHold", "ReleaseHold", "Settle", "Propose", "CastVote", "WithdrawProposal",
  "RotateValidatorKey", "SetNodes",
];
const roleBits: Record<string, number> = { validator: 1, issuer: 2, registrar: 4, auditor: 8 };

// check throws unless data, from ledger_typedData, describes exactly tx on this network.
// It can rely on data.types: a signature over altered types is invalid on the ledger.
export function check(tx: Unsigned, data: TypedData, network: Network): void {
  const { sender, nonce, validUntil, memo, ...operations } = tx;
  const [name, ...others] = Object.keys(operations);
  if (!name || others.length > 0) throw new Error("a transaction must have exactly one operation");
  const verifyingContract = getAddress(dataSlice(id(network.networkId), 12));
  expectEqual("domain", data.domain, { name: "Tallystick", version: "1", chainId: network.chainId, verifyingContract });
  expectEqual("operation", data.primaryType, name[0]!.toUpperCase() + name.slice(1));
  const fields = name === "propose" ? groupActions(data, operations[name]) : (operations[name] as object);
  const intended = { ...fields, sender, nonce, validUntil, memo };
  expectEqual("message", toRlp(data, data.primaryType, data.message), toRlp(data, data.primaryType, intended));
}

function expectEqual(part: string, got: unknown, want: unknown): void {
  if (!isDeepStrictEqual(got, want)) throw new Error(`the ${part} of the node's typed data does not match the transaction; do not sign it`);
}

// structTypes omits EIP712Domain, which ethers and viem derive from the domain.
export function structTypes(data: TypedData): TypedData["types"] {
  const { EIP712Domain, ...rest } = data.types;
  return rest;
}

// encodeNative combines a transaction with signatures of its checked typed data, in any order.
export function encodeNative(tx: Unsigned, data: TypedData, signatures: string[], network: Network): Signed {
  const [sender, nonce, validUntil, memo, ...fields] = toRlp(data, data.primaryType, data.message) as [Rlp, Rlp, Rlp, Rlp, ...Rlp[]];
  const kind = kinds.indexOf(data.primaryType) + 1;
  if (kind === 0) throw new Error(`unknown operation ${data.primaryType}`);
  const body = [uint(data.domain.chainId), sender, nonce, validUntil, uint(kind), payload(data.primaryType, fields), memo];
  const signer = (signature: string) => BigInt(verifyTypedData(data.domain, structTypes(data), data.message, signature));
  const sorted = [...signatures].sort((a, b) => (signer(a) < signer(b) ? -1 : 1)).map((signature) => {
    const { r, s, yParity } = Signature.from(signature);
    return [uint(0), concat([r, s, Uint8Array.of(yParity)])];
  });
  const raw = concat([nativePrefix, encodeRlp([...body, sorted])]);
  return { raw, hash: keccak256(raw), tx, bodyHash: hashBody(body, network) };
}

// decodeEthereum derives the native equivalent of a signed coin or ERC-20 transfer.
// coin is the settlement asset.
export function decodeEthereum(raw: string, coin: Asset, network: Network): Signed {
  const { from, to, nonce, value, data } = Transaction.from(raw);
  if (!from || !to) throw new Error("not a signed transfer");
  const leg = data === "0x"
    ? { from, to, asset: coin.asset, amount: String(value / 10n ** BigInt(18 - coin.decimals)) }
    : { from, to: getAddress(dataSlice(data, 16, 36)), asset: to, amount: String(BigInt(dataSlice(data, 36))) };
  const legs = [[leg.from, leg.to, leg.asset, uint(leg.amount), "0x"]];
  const body = [uint(network.chainId), from, uint(nonce), uint(0), uint(kinds.indexOf("Transfer") + 1), legs, "0x"];
  return { raw, hash: keccak256(raw), tx: { sender: from, nonce, transfer: { legs: [leg] } }, bodyHash: hashBody(body, network) };
}

const hashBody = (body: Rlp, { networkId }: Network) => keccak256(concat([nativePrefix, id(networkId), encodeRlp(body)]));

const uint = (value: number | bigint | string) => hexlify(toBeArray(value));

// toRlp converts a value of an EIP-712 type to its canonical form. It accepts the JSON of both
// transactions and typed data. An omitted value is zero or empty.
function toRlp(data: TypedData, type: string, value: any): Rlp {
  if (type.endsWith("[]")) return (value ?? []).map((item: unknown) => toRlp(data, type.slice(0, -2), item));
  if (type.startsWith("uint")) return uint(value ?? 0);
  switch (type) {
    case "string": return hexlify(toUtf8Bytes(value ?? ""));
    case "address": return hexlify(value ?? ZeroAddress);
    case "bytes32": return hexlify(value || ZeroHash);
    case "bytes20": return hexlify(value.replace(/^(0x)?/, "0x")); // a node ID
  }
  const fields = data.types[type] ?? [];
  const unsigned = Object.keys(value).find((key) => !fields.some((field) => field.name === key));
  if (unsigned) throw new Error(`the node's typed data has no field ${type}.${unsigned}; do not sign it`);
  return fields.map(({ name, type }) => {
    const field = toRlp(data, type, value[name]);
    return name === "consensusKey" && field === ZeroHash ? "0x" : field;
  });
}

// groupActions converts a proposal to its typed-data form: one list for each kind of action,
// and the sequence of kind numbers in order.
function groupActions(data: TypedData, { actions, ...rest }: any): object {
  const names = data.types.Propose!.filter((field) => field.type.endsWith("Action[]")).map((field) => field.name);
  const grouped = { ...rest, order: [] };
  for (const [name, fields] of actions.flatMap(Object.entries)) {
    const action = { ...fields };
    if (action.roles) action.roles = action.roles.reduce((bits: number, role: string) => bits + roleBits[role]!, 0);
    (grouped[name] ??= []).push(action);
    grouped.order.push(names.indexOf(name) + 1);
  }
  return grouped;
}

// payload arranges an operation's typed-data fields for the native envelope.
function payload(operation: string, fields: Rlp[]): Rlp {
  if (operation === "Transfer") return fields[0]!;
  if (operation !== "Propose") return fields;
  const lists = fields.slice(0, -3) as Rlp[][];
  const order = fields.at(-3) as string[];
  return [order.map((kind) => [kind, lists[Number(kind) - 1]!.shift()!]), ...fields.slice(-2)];
}
