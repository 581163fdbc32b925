// Reads the file of a full receipt proof. Its genesis document can be far larger than the rest, so each has its own limit.
import { sha256 } from "@noble/hashes/sha2.js";
import { toHex, utf8 } from "../bytes.js";
import { stringifyJson } from "../json.js";
import { fields, type Json, want } from "./expect.js";

const maxRestLength = 16 << 20;
// A genesis document has at most 256 MiB, and escaping adds less than half. The sum of both limits must stay below the
// maximum length of a string, which is almost 512 MiB in V8.
const maxGenesisLength = 384 << 20;
const partLength = 64 << 10;

// These delimit the genesis field's value. The second cannot occur inside a JSON string, where quotes are escaped.
const beforeGenesis = '{"format":"tallystick-full-receipt-proof-1","genesis":';
const afterGenesis = ',"links":';

/** Returns the only valid encoding of a proof: JSON without spaces, with some characters escaped. */
export function canonicalProof(proof: unknown): string {
  return stringifyJson(proof).replace(/[<>&\u2028\u2029]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Checks the file's size and encoding. It parses the genesis document only if the document has the trusted hash. */
export function readProof(file: Uint8Array | string, genesisHash: string): { genesis: Json; links: Json; receipt: Json } {
  want(file.length <= maxGenesisLength + maxRestLength, "at most 400 MiB");
  const text = typeof file === "string" ? file : new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(file);
  const end = text.indexOf(afterGenesis);
  want(text.startsWith(`${beforeGenesis}"`) && end >= 0, "a complete file in a known format, as canonical JSON");
  const quoted = text.slice(beforeGenesis.length, end);
  want(quoted.length <= maxGenesisLength, "a genesis field of at most 384 MiB");
  want(text.length - quoted.length <= maxRestLength, "at most 16 MiB besides the genesis document");

  const rest = `${beforeGenesis}""${text.slice(end)}`;
  const proof = JSON.parse(rest);
  want(rest.replace(/\n$/, "") === canonicalProof(proof), "canonical JSON");
  fields(proof, "format genesis links receipt");
  const document = JSON.parse(quoted);
  want(hashOf(document, quoted) === genesisHash.toLowerCase().replace(/^0x/, ""), "a genesis document with the given hash");
  return { genesis: JSON.parse(document), links: proof.links, receipt: proof.receipt };
}

// hashOf returns a document's SHA-256, and requires quoted to be its canonical encoding. It works in parts, because
// escaping can make a string six times as long.
function hashOf(document: string, quoted: string): string {
  const hash = sha256.create();
  let matched = 1; // the opening quote
  for (let start = 0, end = 0; start < document.length; start = end) {
    end = start + partLength;
    if ((document.codePointAt(end - 1) ?? 0) > 0xffff) end++; // keep a surrogate pair together
    const part = document.slice(start, end);
    const escaped = canonicalProof(part).slice(1, -1);
    want(part.isWellFormed() && quoted.slice(matched, matched + escaped.length) === escaped, "canonical JSON");
    matched += escaped.length;
    hash.update(utf8(part));
  }
  want(matched === quoted.length - 1, "canonical JSON");
  return toHex(hash.digest()).slice(2);
}
