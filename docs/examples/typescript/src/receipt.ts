// Verifies a full receipt proof from the network's genesis hash alone, without a node or any Tallystick
// or CometBFT library. docs/FORMATS.md specifies the rules.
import { createHash, createPublicKey, verify } from "node:crypto";
import { ed25519 } from "@noble/curves/ed25519";
import { decodeRlp, encodeRlp, getAddress, keccak256, toBeArray, toUtf8Bytes } from "ethers";

type Json = any; // every field is checked against signed data
type Signed = { height: number; validators: string; next: string; hash: string; chainId: string; power: Map<string, number>; signers: Set<string> };

export type Receipt = { hash: string; network: string; height: number; time: string; code: number; events: Json[]; links: number };

// verifyReceipt returns the receipt that a proof file proves, or throws.
export function verifyReceipt(file: Uint8Array | string, genesisHash: string): Receipt {
  const text = typeof file === "string" ? file : new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(file);
  const proof = JSON.parse(text);
  if (text.replace(/\n$/, "") !== canonical(proof)) throw new Error("the file is not canonical JSON");
  fields(proof, "format genesis links receipt");
  want(proof.format === "tallystick-full-receipt-proof-1", "a known format");
  want(sha256(toUtf8Bytes(proof.genesis)).toString("hex") === genesisHash.replace(/^0x/, ""), "a genesis document with the given hash");
  const genesis = JSON.parse(proof.genesis);

  let at = founders(genesis);
  const step = (to: Signed) => {
    want(to.chainId === genesis.chain_id, "a block of this network");
    want(to.height > at.height, "blocks in ascending order");
    const known = sum([...at.power].filter(([key]) => to.signers.has(key)));
    want(to.validators === at.next || 3n * known > 2n * sum([...at.power]), `block ${to.height} to be signed by the successors of the previous validators`);
    at = to;
  };
  proof.links.forEach((link: Json) => {
    fields(link, "header commit validators");
    step(signedBlock(link.header, link.commit, link.validators));
  });
  const r = proof.receipt;
  fields(r, "format hash raw network code bodyHash events outcome transactionPath resultPath header nextHeader commit validators");
  step(signedBlock(r.nextHeader, r.commit, r.validators));
  checkReceipt(r, genesis);
  return { hash: r.hash, network: genesis.chain_id, height: r.header.height, time: r.header.time, code: r.code, events: r.events, links: proof.links.length };
}

// canonical returns the only valid encoding of a proof: JSON without spaces, with some characters escaped.
function canonical(proof: Json): string {
  return JSON.stringify(proof).replace(/[<>&\u2028\u2029]/g, (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));
}

// checkReceipt applies rules 1 to 5 and 8 of a receipt proof, except that it takes the body hash from
// the outcome instead of computing it from the transaction. signedBlock applies rules 6 and 7.
function checkReceipt(r: Json, genesis: Json) {
  want(r.format === "tallystick-receipt-proof-1" && r.hash === keccak256(r.raw), "a known receipt format, and the hash of the raw transaction");
  const outcome = encodeRlp([uint(r.code), hex(r.bodyHash, 32), r.events.map(encodeEvent)]);
  want(r.outcome === outcome, "an outcome that matches code, bodyHash and events");
  want(follow(r.transactionPath, sha256(hex(r.raw))) === r.header.dataHash, "the transaction to be in the block");
  const result = message(varintField(1, r.code), bytesField(2, sha256(hex(outcome))));
  want(follow(r.resultPath, result) === r.nextHeader.lastResultsHash, "the next block to contain the outcome");
  want(r.transactionPath.length === r.resultPath.length && r.transactionPath.every((s: Json, i: number) => s.side === r.resultPath[i].side), "the outcome and the transaction to have the same index");
  want(r.nextHeader.height === r.header.height + 1 && r.nextHeader.chainId === r.header.chainId && r.nextHeader.lastBlockId.hash === headerHash(r.header), "nextHeader to follow header");
  want(r.header.nextValidatorsHash === r.nextHeader.validatorsHash, "the validators that header names as the next ones");
  want((r.network === null) === /^0x0*$/.test(r.bodyHash), "a network field if and only if the transaction is decodable");
  if (r.network === null) return;
  fields(r.network, r.network.settlement ? "chainId settlement" : "chainId");
  want(r.network.chainId === genesis.app_state.chainId, "the network's chain ID");
  want(!!r.network.settlement === movesValue(r.raw), "a settlement asset if and only if the transaction transfers Ethereum value");
  if (!r.network.settlement) return;
  fields(r.network.settlement, "asset decimals");
  const place = genesis.app_state.assets.findIndex((a: Json) => a.symbol === genesis.app_state.settlement);
  const address = keccak256(Buffer.concat([Buffer.from("tallystick/asset"), hex(keccak256(toUtf8Bytes(genesis.chain_id))), Buffer.alloc(20), fixed64(place).reverse()]));
  want(r.network.settlement.asset === getAddress("0x" + address.slice(-40)) && r.network.settlement.decimals === genesis.app_state.assets[place].decimals, "the network's settlement asset");
}

// movesValue reports whether a transaction is a plain Ethereum transfer, without call data.
function movesValue(raw: string): boolean {
  if (raw.startsWith("0x54")) return false; // a native transaction
  const dynamicFee = raw.startsWith("0x02");
  return decodeRlp(dynamicFee ? "0x" + raw.slice(4) : raw)[dynamicFee ? 7 : 5] === "0x";
}

// founders returns the validators of the first block.
function founders(genesis: Json): Signed {
  const members: Json[] = genesis.app_state.members ?? [];
  const list: { publicKey: string; power: number }[] = members.length
    ? members.filter((m) => m.power > 0).map((m) => ({ publicKey: m.consensusKey.toLowerCase(), power: m.power }))
    : genesis.validators.map((v: Json) => ({ publicKey: "0x" + Buffer.from(v.pub_key.value, "base64").toString("hex"), power: Number(v.power) }));
  const address = (key: string) => sha256(hex(key, 32)).subarray(0, 20);
  list.sort((a, b) => b.power - a.power || Buffer.compare(address(a.publicKey), address(b.publicKey)));
  return { height: 0, validators: "", next: setHash(list), hash: "", chainId: genesis.chain_id, power: new Map(list.map((v) => [v.publicKey, v.power])), signers: new Set() };
}

// signedBlock checks that more than two thirds of the power of a header's validators signed it.
function signedBlock(header: Json, commit: Json, validators: Json[]): Signed {
  fields(commit, "round parts");
  want(setHash(validators) === header.validatorsHash, "the validators that the header names");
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
    const vote = message(varintField(1, 2), fixedField(2, header.height), fixedField(3, commit.round),
      v.vote === "signed" ? bytesField(4, block) : Buffer.alloc(0), bytesField(5, timestamp(v.time)), bytesField(6, toUtf8Bytes(header.chainId)));
    want(signs(hex(v.publicKey, 32), message(varint(vote.length), vote), hex(v.signature, 64)), "valid validator signatures");
    if (v.vote === "signed") signers.add(v.publicKey);
  }
  want(power.size === validators.length, "no duplicate validators");
  want(3n * sum([...power].filter(([key]) => signers.has(key))) > 2n * sum([...power]), "signatures of more than two thirds of the voting power");
  return { height: header.height, validators: header.validatorsHash, next: header.nextValidatorsHash, hash, chainId: header.chainId, power, signers };
}

// signs checks a signature by ZIP 215, as CometBFT does. Node.js's verifier is faster but stricter,
// so a validator could create a signature that Node.js rejects and the other validators accept.
function signs(publicKey: Buffer, signed: Buffer, signature: Buffer): boolean {
  const key = createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x: publicKey.toString("base64url") }, format: "jwk" });
  return verify(null, signed, key, signature) || ed25519.verify(signature, signed, publicKey, { zip215: true });
}

// CometBFT's hashes.

function headerHash(h: Json): string {
  fields(h, "blockVersion appVersion chainId height time lastBlockId lastCommitHash dataHash validatorsHash nextValidatorsHash consensusHash appHash lastResultsHash evidenceHash proposerAddress");
  fields(h.lastBlockId, "hash parts");
  const hashes = [h.lastCommitHash, h.dataHash, h.validatorsHash, h.nextValidatorsHash, h.consensusHash, h.appHash, h.lastResultsHash, h.evidenceHash, h.proposerAddress];
  return root([
    message(varintField(1, h.blockVersion), varintField(2, h.appVersion)), optional(1, toUtf8Bytes(h.chainId)), varintField(1, h.height), timestamp(h.time),
    message(optional(1, hex(h.lastBlockId.hash)), bytesField(2, partSet(h.lastBlockId.parts))), ...hashes.map((hash) => optional(1, hex(hash))),
  ]);
}

function setHash(validators: { publicKey: string; power: number }[]): string {
  return root(validators.map((v) => message(bytesField(1, bytesField(1, hex(v.publicKey, 32))), varintField(2, v.power))));
}

// Merkle trees, as in RFC 6962.
function root(leaves: Buffer[]): string {
  const of = (part: Buffer[]): Buffer => {
    if (part.length === 1) return sha256(Buffer.from([0]), part[0]!);
    let left = 1;
    while (2 * left < part.length) left *= 2;
    return sha256(Buffer.from([1]), of(part.slice(0, left)), of(part.slice(left)));
  };
  want(leaves.length > 0, "a tree with at least one leaf");
  return "0x" + of(leaves).toString("hex");
}

function follow(path: Json[], leaf: Buffer): string {
  const top = path.reduce((node: Buffer, step) => {
    fields(step, "side hash");
    want(step.side === "left" || step.side === "right", "a side of left or right");
    return step.side === "left" ? sha256(Buffer.from([1]), hex(step.hash, 32), node) : sha256(Buffer.from([1]), node, hex(step.hash, 32));
  }, sha256(Buffer.from([0]), leaf));
  return "0x" + top.toString("hex");
}

// Protocol Buffers. Zero values are omitted.

const message = (...parts: Uint8Array[]) => Buffer.concat(parts);
const bytesField = (field: number, value: Uint8Array) => message(varint(8 * field + 2), varint(value.length), value);
const optional = (field: number, value: Uint8Array) => (value.length ? bytesField(field, value) : Buffer.alloc(0));
const varintField = (field: number, value: number | bigint) => (value === 0 || value === 0n ? Buffer.alloc(0) : message(varint(8 * field), varint(value)));
const fixedField = (field: number, value: number) => (value === 0 ? Buffer.alloc(0) : message(varint(8 * field + 1), fixed64(value)));

function varint(value: number | bigint): Buffer {
  let rest = whole(value);
  const out = [];
  for (; rest > 127n; rest >>= 7n) out.push(Number(rest & 127n) + 128);
  return Buffer.from([...out, Number(rest)]);
}

function whole(value: number | bigint): bigint {
  want(typeof value === "bigint" || Number.isSafeInteger(value), "an integer");
  want(value >= 0, "a non-negative number");
  return BigInt(value);
}

function fixed64(value: number): Buffer {
  const out = Buffer.alloc(8);
  out.writeBigUInt64LE(whole(value));
  return out;
}

function partSet(parts: Json): Buffer {
  fields(parts, "total hash");
  return message(varintField(1, parts.total), optional(2, hex(parts.hash)));
}

// timestamp encodes a time. It accepts the years 1 to 9999, because a validator can sign any time.
function timestamp(text: string): Buffer {
  want(typeof text === "string", "a time as a string");
  const [, seconds, fraction = ""] = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{0,8}[1-9]))?Z$/.exec(text) ?? [];
  const at = new Date(seconds + "Z");
  want(!isNaN(+at) && at.toISOString().startsWith(seconds!) && !seconds!.startsWith("0000"), "a time such as 2026-03-01T08:00:00.5Z");
  return message(varintField(1, BigInt.asUintN(64, BigInt(+at / 1000))), varintField(2, Number(fraction.padEnd(9, "0"))));
}

// Event types, in the order of their numbers.

const events = `
  transfer from to asset amount reference
  issue asset to amount reference
  redeem asset from amount reference
  assetCreated asset symbol name decimals issuer cap flags
  assetPaused asset
  assetResumed asset
  accountCreated account
  accountAdmitted account member
  accountFrozen account member reference
  accountUnfrozen account member reference
  accountClosed account member
  authorityChanged account threshold keys
  assetRetired asset
  issuerChanged asset issuer
  metadataChanged asset uri hash
  holderApproved asset account
  holderRevoked asset account
  holderFrozen asset account reference
  holderUnfrozen asset account reference
  balanceFrozen asset account amount reference
  clawback asset from to amount reason reference
  holdCreated hold from to arbiter asset amount expiry reference
  holdCaptured hold from to asset amount reference
  holdReleased hold from to asset amount cause
  memberAdmitted member name roles key power nodes
  memberSuspended member
  memberReinstated member
  memberRemoved member
  rolesChanged member roles
  powerChanged member power
  validatorKeyChanged member key
  nodesChanged member nodes
  validatorPunished member validator
  proposalCreated proposal member expiry delay actions
  voteCast proposal member choice
  proposalEnded proposal status code failedAction
  parameterChanged name value
  assetPausedByNetwork asset
  assetResumedByNetwork asset
  upgradeScheduled version height name
  upgradeCancelled version
  upgradeApplied version name
  resolution text hash
  proposalPassed proposal effect
  thresholdChanged action numerator denominator
  powerMoved member power
  allowanceGranted owner spender purpose asset amount period monthly payees expiry spent remaining renews
  allowanceUsed owner spender purpose asset amount spent remaining renews
  allowanceEnded owner spender purpose asset cause
  recoveryStarted member threshold keys effect
  recoveryPostponed member effect
  recoveryEnded member cause
`.trim().split("\n").map((line) => line.trim().split(" "));
const numbers = new Set("decimals flags threshold roles power expiry reason proposal delay choice code failedAction effect value version height numerator denominator period monthly renews".split(" "));
const addresses = new Set("account issuer from to asset member hold arbiter owner spender".split(" "));
const amounts = new Set("amount cap spent remaining".split(" "));

function encodeEvent(event: Json): Json {
  const type = events.findIndex(([name]) => name === event.type);
  want(type >= 0, `a known event type, not ${event.type}`);
  const names = events[type]!.slice(1);
  fields(event, ["type", ...names].join(" "));
  return [uint(type + 1), ...names.map((name) => {
    const value = event[name];
    want(typeof value === (numbers.has(name) ? "number" : "string"), `${name} to be a ${numbers.has(name) ? "number" : "string"}`);
    if (numbers.has(name) || amounts.has(name)) return uint(value);
    if (name === "hash") return hex(value, 32);
    if (!addresses.has(name)) return toUtf8Bytes(value);
    want(getAddress(value) === value, `${name} to be an address`);
    return value;
  })];
}

function uint(value: number | string): Uint8Array {
  want(String(BigInt(value)) === String(value), "a number in canonical form");
  return toBeArray(BigInt(value));
}

function hex(text: string, length?: number): Buffer {
  want(typeof text === "string" && /^0x([0-9a-f]{2})*$/.test(text) && (length === undefined || text.length === 2 + 2 * length), "bytes in lower-case hexadecimal");
  return Buffer.from(text.slice(2), "hex");
}

const sha256 = (...parts: Uint8Array[]) => createHash("sha256").update(Buffer.concat(parts)).digest();
const sum = (power: [string, number][]) => power.reduce((all, [, one]) => all + whole(one), 0n);

// fields requires an object to have exactly the named fields, in order.
function fields(object: Json, names: string) {
  want(Object.keys(object).join(" ") === names, `the fields ${names}`);
}

function want(holds: boolean, what: string) {
  if (!holds) throw new Error(`expected ${what}`);
}
