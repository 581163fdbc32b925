// EIP-712 typed data. It is computed from the transaction alone, so a node cannot change what is signed.
import { addressOfHash } from "./address.js";
import { concat, fromHex, type Hex, keccak, toHex, uintBytes, utf8 } from "./bytes.js";
import { type Message, toMessage, type Value } from "./message.js";
import type { UnsignedTransaction } from "./openrpc.js";
import { fieldsOf, itemType, structName, withDependencies } from "./structs.js";

/** The identity of a network. Every signature is bound to it. */
export interface Network {
  networkId: string;
  chainId: number;
}

export const sameNetwork = (a: Network, b: Network) => a.networkId === b.networkId && a.chainId === b.chainId;

/** The parameter of `eth_signTypedData_v4`. */
export interface TypedData {
  types: Record<string, { name: string; type: string }[]>;
  primaryType: string;
  domain: { name: string; version: string; chainId: number; verifyingContract: Hex };
  message: Record<string, unknown>;
}

/** Returns the data that a wallet signs to authorise a transaction. */
export function typedData({ networkId, chainId }: Network, tx: UnsignedTransaction): TypedData {
  const { operation, message } = toMessage(tx);
  const primaryType = structName(operation);
  const structs = ["EIP712Domain", ...withDependencies(primaryType)];
  return {
    types: Object.fromEntries(
      structs.map((struct) => [struct, (fieldsOf(struct) ?? []).map(({ name, type }) => ({ name, type }))]),
    ),
    primaryType,
    domain: { name: "Tallystick", version: "1", chainId, verifyingContract: addressOfHash(keccak(utf8(networkId))) },
    message,
  };
}

/** Returns the digest of the result of `typedData`, for signers such as HSMs that sign only hashes. */
export function typedDataDigest({ domain, primaryType, message }: TypedData): Hex {
  return toHex(keccak(Uint8Array.of(0x19, 0x01), encode("EIP712Domain", domain), encode(primaryType, message as Message)));
}

// encode returns the 32 bytes that represent a value in its parent.
function encode(type: string, value: Value): Uint8Array {
  const [item, fields] = [itemType(type), fieldsOf(type)];
  if (item) return keccak(concat((value as Value[]).map((element) => encode(item, element))));
  if (fields)
    return keccak(typeHash(type), ...fields.map((field) => encode(field.type, (value as Message)[field.name] as Value)));
  if (type === "string") return keccak(utf8(value as string));
  if (type.startsWith("bytes")) return fromHex((value as string).padEnd(66, "0"));
  return uintBytes(BigInt(value as string | number | boolean), 32);
}

function typeHash(struct: string): Uint8Array {
  const signature = (type: string) => `${type}(${fieldsOf(type)?.map((field) => `${field.type} ${field.name}`)})`;
  return keccak(utf8(withDependencies(struct).map(signature).join("")));
}
