// Verifies a full receipt proof from the network's genesis hash alone, without a node. docs/reference/formats.md specifies the rules.
import { sha256 } from "@noble/hashes/sha2.js";
import { addressOfHash } from "../address.js";
import { keccak, toHex, uintBytes, utf8 } from "../bytes.js";
import { messageOf, TallystickError } from "../errors.js";
import { parseJson } from "../json.js";
import type { Event } from "../openrpc.js";
import { encodeRlp, splitRlpList } from "../rlp.js";
import { hasQuorum, headerHash, type SignedBlock, setHash, signedBlock } from "./comet.js";
import { encodeEvent } from "./events.js";
import { fields, hex, type Json, want, whole } from "./expect.js";
import { readProof } from "./file.js";
import { follow } from "./merkle.js";
import { bytesField, message, varintField } from "./protobuf.js";

/** What a receipt proof establishes. */
export interface ProvenReceipt {
  hash: string;
  networkId: string;
  height: number;
  /** The block's time, in RFC 3339 format. */
  time: string;
  /** 0 if the transaction was applied. A transaction that was not applied has a valid proof too, without events. */
  code: number;
  events: Event[];
}

/**
 * Returns the receipt that a full receipt proof establishes, or throws an error with the code `invalidProof`.
 * Take genesisHash from a source that you trust, such as `tally genesis verify`, never from the proof.
 */
export function verifyReceiptProof(file: Uint8Array | string, genesisHash: string): ProvenReceipt {
  try {
    return verify(file, genesisHash);
  } catch (cause) {
    throw new TallystickError("invalidProof", `invalid receipt proof: ${messageOf(cause)}`, { cause });
  }
}

function verify(file: Uint8Array | string, genesisHash: string): ProvenReceipt {
  const { genesis, links, receipt: r } = readProof(file, genesisHash);
  fields(
    r,
    "format hash raw network code bodyHash events outcome transactionPath resultPath header nextHeader commit validators",
  );
  checkReceipt(r);
  checkNetwork(r, genesis);

  let at = founders(genesis);
  want(Array.isArray(links), "a list of links");
  for (const link of [...links, { header: r.nextHeader, commit: r.commit, validators: r.validators }]) {
    fields(link, "header commit validators");
    const to = signedBlock(link.header, link.commit, link.validators);
    want(to.chainId === genesis.chain_id, "a block of this network");
    want(to.height > at.height, "blocks in ascending order");
    want(
      to.validators === at.next || hasQuorum(at.power, to.signers),
      `block ${to.height} to be signed by the successors of the previous validators`,
    );
    at = to;
  }
  const events = parseJson(JSON.stringify(r.events)) as Event[];
  return { hash: r.hash, networkId: genesis.chain_id, height: r.header.height, time: r.header.time, code: r.code, events };
}

// checkReceipt applies rules 1 to 5 of a receipt proof. signedBlock applies rules 6 and 7.
function checkReceipt(r: Json): void {
  want(r.format === "tallystick-receipt-proof-1", "a known receipt format");
  want(r.hash === toHex(keccak(hex(r.raw))), "the hash of the raw transaction");
  const outcome = encodeRlp([uintBytes(whole(r.code)), hex(r.bodyHash, 32), r.events.map(encodeEvent)]);
  want(r.outcome === toHex(outcome), "an outcome that matches code, bodyHash and events");
  want(follow(r.transactionPath, sha256(hex(r.raw))) === r.header.dataHash, "the transaction to be in the block");
  const result = message(varintField(1, r.code), bytesField(2, sha256(outcome)));
  want(follow(r.resultPath, result) === r.nextHeader.lastResultsHash, "the next block to contain the outcome");
  const sides = (path: Json[]) => path.map((step) => step.side).join();
  want(sides(r.transactionPath) === sides(r.resultPath), "the outcome and the transaction to have the same index");
  want(
    r.nextHeader.height === r.header.height + 1 && r.nextHeader.chainId === r.header.chainId,
    "consecutive blocks of one network",
  );
  want(r.nextHeader.lastBlockId.hash === headerHash(r.header), "nextHeader to follow header");
  want(r.header.nextValidatorsHash === r.nextHeader.validatorsHash, "the validators that header names as the next ones");
}

// checkNetwork applies rule 8, except that it takes the body hash from the signed outcome instead of computing it.
function checkNetwork({ network, bodyHash, raw }: Json, { chain_id: networkId, app_state: state }: Json): void {
  want((network === null) === /^0x0*$/.test(bodyHash), "a network field if and only if the transaction is decodable");
  if (network === null) return;
  fields(network, network.settlement ? "chainId settlement" : "chainId");
  want(network.chainId === state.chainId, "the network's chain ID");
  want(
    !!network.settlement === movesValue(hex(raw)),
    "a settlement asset if and only if the transaction transfers Ethereum value",
  );
  if (!network.settlement) return;
  fields(network.settlement, "asset decimals");
  const { asset, decimals } = settlementOf(networkId, state);
  want(network.settlement.asset === asset && network.settlement.decimals === decimals, "the network's settlement asset");
}

function settlementOf(networkId: string, { predecessor, assets, settlement }: Json): { asset: string; decimals: number } {
  if (predecessor)
    return { asset: addressOfHash(hex(predecessor.settlement.toLowerCase())), decimals: predecessor.settlementDecimals };
  const place = assets.findIndex((asset: Json) => asset.symbol === settlement);
  const hash = keccak(utf8("tallystick/asset"), keccak(utf8(networkId)), new Uint8Array(20), uintBytes(place, 8));
  return { asset: addressOfHash(hash), decimals: assets[place].decimals };
}

// movesValue reports whether a transaction is a plain Ethereum transfer, without call data.
function movesValue(raw: Uint8Array): boolean {
  if (raw[0] === 0x54) return false; // a native transaction
  const data = raw[0] === 0x02 ? splitRlpList(raw.subarray(1))[7] : splitRlpList(raw)[5];
  return data?.[0] === 0x80; // the empty string
}

// founders returns the validators of the first block.
function founders(genesis: Json): SignedBlock {
  const members: Json[] = genesis.app_state.members ?? [];
  const fromBase64 = (text: string) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));
  const list: { publicKey: string; power: number }[] = members.length
    ? members.filter((m) => m.power > 0).map((m) => ({ publicKey: m.consensusKey.toLowerCase(), power: m.power }))
    : genesis.validators.map((v: Json) => ({ publicKey: toHex(fromBase64(v.pub_key.value)), power: Number(v.power) }));
  const address = (key: string) => toHex(sha256(hex(key, 32)).subarray(0, 20));
  list.sort((a, b) => b.power - a.power || (address(a.publicKey) < address(b.publicKey) ? -1 : 1));
  const power = new Map(list.map((v) => [v.publicKey, v.power]));
  return { height: 0, chainId: genesis.chain_id, validators: "", next: setHash(list), power, signers: new Set() };
}
