// CometBFT's hashes and commits.
import { ed25519 } from "@noble/curves/ed25519.js";
import { utf8 } from "../bytes.js";
import { fields, hex, type Json, list, want, whole } from "./expect.js";
import { root } from "./merkle.js";
import { bytesField, fixedField, message, optional, timestamp, varint, varintField } from "./protobuf.js";

export interface SignedBlock {
  height: number;
  chainId: string;
  /** The hashes of this block's and the next block's validator sets. */
  validators: string;
  next: string;
  /** Voting power by public key. */
  power: Map<string, number>;
  signers: Set<string>;
}

const maxValidators = 10_000;

/** Reports whether the signers have more than two thirds of the power. */
export function hasQuorum(power: Map<string, number>, signers: Set<string>): boolean {
  const sum = (keys: Iterable<string>) => [...keys].reduce((total, key) => total + whole(power.get(key) ?? 0), 0n);
  return 3n * sum(signers) > 2n * sum(power.keys());
}

/** Checks that more than two thirds of the power of a header's validators signed it. */
export function signedBlock(header: Json, commit: Json, validators: Json[]): SignedBlock {
  fields(commit, "round parts");
  want(setHash(list(validators, maxValidators)) === header.validatorsHash, "the validators that the header names");
  const hash = headerHash(header);
  const block = message(bytesField(1, hex(hash)), bytesField(2, partSet(commit.parts)));
  const signers = new Set<string>();
  const power = new Map<string, number>();
  for (const v of validators) {
    fields(v, "publicKey power vote time signature");
    power.set(v.publicKey, v.power);
    if (v.vote === "missing") {
      want(v.time === "" && v.signature === "0x", "a missing vote to have no time or signature");
      continue;
    }
    want(v.vote === "signed" || v.vote === "nil", "a vote that is signed, nil or missing");
    const vote = message(
      varintField(1, 2),
      fixedField(2, header.height),
      fixedField(3, commit.round),
      v.vote === "signed" ? bytesField(4, block) : message(),
      bytesField(5, timestamp(v.time)),
      bytesField(6, utf8(header.chainId)),
    );
    // CometBFT follows ZIP 215. A stricter verifier, such as Web Crypto's, could reject a vote that the validators accepted.
    const signed = message(varint(vote.length), vote);
    want(ed25519.verify(hex(v.signature, 64), signed, hex(v.publicKey, 32), { zip215: true }), "valid validator signatures");
    if (v.vote === "signed") signers.add(v.publicKey);
  }
  want(power.size === validators.length, "no duplicate validators");
  want(hasQuorum(power, signers), "signatures of more than two thirds of the voting power");
  return {
    height: header.height,
    validators: header.validatorsHash,
    next: header.nextValidatorsHash,
    chainId: header.chainId,
    power,
    signers,
  };
}

export function headerHash(h: Json): string {
  fields(
    h,
    "blockVersion appVersion chainId height time lastBlockId lastCommitHash dataHash validatorsHash nextValidatorsHash consensusHash appHash lastResultsHash evidenceHash proposerAddress",
  );
  fields(h.lastBlockId, "hash parts");
  const hashes = [
    h.lastCommitHash,
    h.dataHash,
    h.validatorsHash,
    h.nextValidatorsHash,
    h.consensusHash,
    h.appHash,
    h.lastResultsHash,
    h.evidenceHash,
    h.proposerAddress,
  ];
  return root([
    message(varintField(1, h.blockVersion), varintField(2, h.appVersion)),
    optional(1, utf8(h.chainId)),
    varintField(1, h.height),
    timestamp(h.time),
    message(optional(1, hex(h.lastBlockId.hash)), bytesField(2, partSet(h.lastBlockId.parts))),
    ...hashes.map((hash) => optional(1, hex(hash))),
  ]);
}

export function setHash(validators: { publicKey: string; power: number }[]): string {
  return root(validators.map((v) => message(bytesField(1, bytesField(1, hex(v.publicKey, 32))), varintField(2, v.power))));
}

function partSet(parts: Json): Uint8Array {
  fields(parts, "total hash");
  return message(varintField(1, parts.total), optional(2, hex(parts.hash)));
}
