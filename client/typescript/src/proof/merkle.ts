// Merkle trees, as in RFC 6962.
import { sha256 } from "@noble/hashes/sha2.js";
import { concat, toHex } from "../bytes.js";
import { fields, hex, type Json, list, want } from "./expect.js";

const maxPathSteps = 40;

const leafHash = (leaf: Uint8Array): Uint8Array => sha256(concat([Uint8Array.of(0), leaf]));
const innerHash = (left: Uint8Array, right: Uint8Array): Uint8Array => sha256(concat([Uint8Array.of(1), left, right]));

export function root(leaves: Uint8Array[]): string {
  want(leaves.length > 0, "a tree with at least one leaf");
  return toHex(subtree(leaves));
}

function subtree(leaves: Uint8Array[]): Uint8Array {
  if (leaves.length === 1) return leafHash(leaves[0] as Uint8Array);
  let left = 1;
  while (2 * left < leaves.length) left *= 2;
  return innerHash(subtree(leaves.slice(0, left)), subtree(leaves.slice(left)));
}

/** Returns the root that a path leads to from a leaf. */
export function follow(path: Json, leaf: Uint8Array): string {
  let node = leafHash(leaf);
  for (const step of list(path, maxPathSteps)) {
    fields(step, "side hash");
    want(step.side === "left" || step.side === "right", "a side of left or right");
    node = step.side === "left" ? innerHash(hex(step.hash, 32), node) : innerHash(node, hex(step.hash, 32));
  }
  return toHex(node);
}
