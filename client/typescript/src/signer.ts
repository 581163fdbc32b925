// One interface for the signers of viem, ethers and EIP-1193 wallets. The package imports none of them.
import { secp256k1 } from "@noble/curves/secp256k1.js";
import { addressOfHash, parseAddress, sameAddress } from "./address.js";
import { concat, fromHex, keccak, toHex } from "./bytes.js";
import { invalidArgument, messageOf, TallystickError } from "./errors.js";
import type { Signature } from "./transaction.js";
import { type TypedData, typedDataDigest } from "./typed-data.js";

/** A viem account, or your own signer. */
export interface AccountSigner {
  address: string;
  signTypedData(data: TypedData): Promise<string>;
}

/** A viem wallet client with an account. */
export interface WalletClientSigner {
  account: { address: string };
  signTypedData(data: TypedData): Promise<string>;
}

/** An ethers signer. */
export interface EthersSigner {
  getAddress(): Promise<string>;
  signTypedData(domain: TypedData["domain"], types: TypedData["types"], message: TypedData["message"]): Promise<string>;
}

/** A wallet such as `window.ethereum`. It signs with the sender's key if it has that key, and otherwise with its first. */
export interface Eip1193Provider {
  request(request: { method: string; params?: unknown }): Promise<unknown>;
}

export type Signer = AccountSigner | WalletClientSigner | EthersSigner | Eip1193Provider;

/** Determines a signer's address. A wallet with several accounts uses the preferred one if it can. */
export async function resolveSigner(signer: Signer, preferred?: string): Promise<AccountSigner> {
  if (typeof signer !== "object" || signer === null || !("signTypedData" in signer || "request" in signer)) {
    throw invalidArgument("a signer must be a viem account, an ethers signer or an EIP-1193 wallet");
  }
  try {
    const { address, signTypedData } = await adapt(signer, preferred);
    return { address: parseAddress(address, "its account"), signTypedData };
  } catch (cause) {
    throw new TallystickError("signer", `the signer is not usable: ${messageOf(cause)}`, { cause });
  }
}

async function adapt(signer: Signer, preferred?: string): Promise<AccountSigner> {
  if (!("signTypedData" in signer)) {
    const accounts = (await signer.request({ method: "eth_requestAccounts" })) as string[];
    const address = accounts.find((account) => sameAddress(account, preferred ?? "")) ?? accounts[0] ?? "";
    const signTypedData = async (data: TypedData) =>
      (await signer.request({ method: "eth_signTypedData_v4", params: [address, JSON.stringify(data)] })) as string;
    return { address, signTypedData };
  }
  if ("getAddress" in signer) {
    // ethers derives EIP712Domain from the domain, and rejects it among the types.
    const signTypedData = ({ domain, types: { EIP712Domain: _, ...types }, message }: TypedData) =>
      signer.signTypedData(domain, types, message);
    return { address: await signer.getAddress(), signTypedData };
  }
  return {
    address: "address" in signer ? signer.address : signer.account?.address,
    signTypedData: (data) => signer.signTypedData(data),
  };
}

/** Asks a signer for its signature, and checks that its key signed exactly this data. */
export async function signWith(signer: AccountSigner, data: TypedData): Promise<Signature> {
  try {
    const digest = typedDataDigest(data);
    const signature = recover(digest, 0, await signer.signTypedData(data));
    if (signature.signer !== signer.address) throw new Error("it signed other data, or used another key");
    return signature;
  } catch (cause) {
    throw new TallystickError("signer", `${signer.address} did not sign: ${messageOf(cause)}`, { cause });
  }
}

/** Finds the key that signed a digest. v can be 27 or 28, as wallets write it. */
export function recover(digest: string, scheme: 0 | 1, signature: string): Signature {
  if (!/^0x[0-9a-f]{128}(00|01|1b|1c)$/i.test(signature))
    throw new Error("a signature must be the 65 bytes r, s and v in hexadecimal");
  const bytes = fromHex(signature);
  const [rs, v] = [bytes.subarray(0, 64), (bytes[64] ?? 0) % 27];
  const parsed = secp256k1.Signature.fromBytes(rs, "compact").addRecoveryBit(v);
  if (parsed.hasHighS()) throw new Error("the ledger accepts only signatures in the low-s form");
  const publicKey = parsed.recoverPublicKey(fromHex(digest)).toBytes(false);
  return { scheme, signature: toHex(concat([rs, Uint8Array.of(v)])), signer: addressOfHash(keccak(publicKey.subarray(1))) };
}
