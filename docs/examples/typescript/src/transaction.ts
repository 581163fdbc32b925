// Checks typed data before signing, and encodes signed transactions as docs/FORMATS.md specifies.
// The hash is computed locally, so it is known even if no node ever answers.
import { isDeepStrictEqual } from "node:util";
import {
  Interface, Signature, Transaction, ZeroAddress, ZeroHash, concat, dataSlice, encodeRlp, getAddress, hexlify, id, keccak256, toBeArray,
  toUtf8Bytes, verifyTypedData,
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
  "RotateValidatorKey", "SetNodes", "GrantAllowance", "RevokeAllowance", "RevokeAllAllowances", "Approve", "TransferFrom", "IssueFor",
  "AdmitFor", "ProposeRecovery", "CancelRecovery",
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
  expectEqual("operation", data.primaryType, capitalize(name));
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

export const erc20 = new Interface([
  "function transfer(address to, uint256 amount) returns (bool)",
  "function approve(address spender, uint256 amount) returns (bool)",
  "function transferFrom(address from, address to, uint256 amount) returns (bool)",
]);

// decodeEthereum derives the native equivalent of a signed coin transfer, or of a signed call of
// transfer, approve or transferFrom. coin is the settlement asset.
export function decodeEthereum(raw: string, coin: Asset, network: Network): Signed {
  const { from: sender, to, nonce, value, data } = Transaction.from(raw);
  const call = data === "0x" ? undefined : erc20.parseTransaction({ data });
  if (!sender || !to || call === null) throw new Error("not a signed transfer or ERC-20 call");
  const signed = (name: string, operation: object, fields: Rlp): Signed => {
    const body = [uint(network.chainId), sender, uint(nonce), uint(0), uint(kinds.indexOf(capitalize(name)) + 1), fields, "0x"];
    return { raw, hash: keccak256(raw), tx: { sender, nonce, [name]: operation }, bodyHash: hashBody(body, network) };
  };
  const payment = (name: string, from: string, to: string, asset: string, amount: bigint) =>
    signed(name, { legs: [{ from, to, asset, amount: String(amount) }] }, [[from, to, asset, uint(amount), "0x"]]);

  if (!call) return payment("transfer", sender, to, coin.asset, value / 10n ** BigInt(18 - coin.decimals));
  const { name, args } = call;
  if (name !== "approve") return payment(name, args.from ?? sender, args.to, to, args.amount);
  return signed(name, { asset: to, spender: args.spender, amount: String(args.amount) }, [to, args.spender, uint(args.amount)]);
}

const capitalize = (name: string) => name[0]!.toUpperCase() + name.slice(1);

const hashBody = (body: Rlp, { networkId }: Network) => keccak256(concat([nativePrefix, id(networkId), encodeRlp(body)]));

const uint = (value: number | bigint | string) => hexlify(toBeArray(value));

// toRlp converts a value of an EIP-712 type to its canonical form. It accepts the JSON of both
// transactions and typed data. An omitted value is zero or empty.
function toRlp(data: TypedData, type: string, value: any): Rlp {
  if (type.endsWith("[]")) return (value ?? []).map((item: unknown) => toRlp(data, type.slice(0, -2), item));
  if (type.startsWith("uint")) return uint(value ?? 0);
  switch (type) {
    case "bool": return uint(value ? 1 : 0);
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
  if (operation === "Transfer" || operation === "TransferFrom") return fields[0]!;
  if (operation !== "Propose") return fields;
  const lists = fields.slice(0, -3) as Rlp[][];
  const order = fields.at(-3) as string[];
  return [order.map((kind) => [kind, lists[Number(kind) - 1]!.shift()!]), ...fields.slice(-2)];
}
