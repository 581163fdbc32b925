// Transactions that collect signatures before they are sent. These functions need no node.
import { sameAddress } from "./address.js";
import { copyOf } from "./arguments.js";
import { invalidArgument, messageOf } from "./errors.js";
import { isObject, parseJson, stringifyJson } from "./json.js";
import type { UnsignedTransaction } from "./openrpc.js";
import { recover, resolveSigner, type Signer, signWith } from "./signer.js";
import { bodyHash, type Signature } from "./transaction.js";
import { type Network, typedData, typedDataDigest } from "./typed-data.js";

/** A transaction with its network and the signatures collected so far. */
export interface Draft extends Network {
  tx: UnsignedTransaction;
  signatures: Signature[];
}

const maxFileLength = 4 << 20;
const maxSignatures = 64;

/** Returns a copy of the draft with one more signature. Check `draft.tx` first if another party built the draft. */
export async function signDraft(draft: Draft, signer: Signer): Promise<Draft> {
  const data = typedData(draft, draft.tx);
  const copy = { ...draft, tx: copyOf(draft.tx), signatures: copyOf(draft.signatures) };
  const signature = await signWith(await resolveSigner(signer, copy.tx.sender), data);
  return { ...copy, signatures: [...copy.signatures.filter((other) => other.signer !== signature.signer), signature] };
}

/** Returns the text of a transaction file, which `tally tx` can also sign and send. */
export function formatDraft({ networkId, chainId, tx, signatures }: Draft): string {
  return `${stringifyJson({ networkId, chainId, tx, signatures }, 2)}\n`;
}

/** Reads a transaction file, and verifies its signatures. */
export function parseDraft(text: string): Draft {
  try {
    if (text.length > maxFileLength) throw new Error("it exceeds 4 MiB");
    return checkDraft(parseJson(text.replace(/^\ufeff/, "")));
  } catch (cause) {
    throw invalidArgument(`invalid transaction file: ${messageOf(cause)}`);
  }
}

function checkDraft(file: unknown): Draft {
  if (!isObject(file)) throw new Error("it is not a JSON object");
  const { networkId, chainId, tx, signatures, format, ...unknown } = file as unknown as Draft & { format?: string };
  if (format) throw new Error("it is not a draft, because it has the field format; finish a payment record with `tally tx send`");
  if (Object.keys(unknown).length > 0) throw new Error(`unknown field ${Object.keys(unknown)[0]}`);
  if (typeof networkId !== "string" || !Number.isSafeInteger(chainId) || chainId < 1)
    throw new Error("it names no valid network");
  if (!Array.isArray(signatures) || signatures.length > maxSignatures)
    throw new Error(`signatures must list at most ${maxSignatures}`);
  const network = { networkId, chainId };
  const digests = [typedDataDigest(typedData(network, tx)), bodyHash(network, tx)] as const;
  const verified = signatures.map(({ scheme = 0, signature, signer }) => {
    if (scheme !== 0 && scheme !== 1) throw new Error("a signature's scheme must be 0 or 1");
    const recovered = recover(digests[scheme], scheme, signature);
    if (signer !== undefined && !sameAddress(signer, recovered.signer))
      throw new Error(`${signer} did not sign this transaction`);
    return recovered;
  });
  if (new Set(verified.map(({ signer }) => signer)).size < verified.length) throw new Error("a key has signed twice");
  return { ...network, tx, signatures: verified };
}
