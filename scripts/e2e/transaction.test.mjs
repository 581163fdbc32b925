// Compares the examples' check() and encoders with the ledger's golden files.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { dataSlice, decodeRlp } from "ethers";
import { check, decodeEthereum, encodeNative } from "../../docs/examples/typescript/build/transaction.js";

// golden parses lines of the form "key = value".
function golden(name) {
  const text = readFileSync(new URL(`../../ledger/testdata/${name}.txt`, import.meta.url), "utf8");
  return Object.fromEntries([...text.matchAll(/^(.+?) = (.*)$/gm)].map((match) => match.slice(1)));
}
const casesWith = (lines, suffix) => Object.keys(lines).filter((key) => key.endsWith(suffix)).map((key) => key.slice(0, -suffix.length));

const { networkId, chainId, settlement } = golden("network");
const network = { networkId, chainId: Number(chainId) };
const bodies = golden("bodies");
const cases = casesWith(bodies, ": typedData").map((name) => ({
  name, tx: JSON.parse(bodies[`${name}: body`]), data: JSON.parse(bodies[`${name}: typedData`]),
}));
assert.ok(cases.length > 0);

// alterations yields copies of value that differ in one place. It alters only the first item of a list.
function* alterations(value) {
  if (typeof value === "number") yield value + 1;
  else if (typeof value === "boolean") yield !value;
  else if (typeof value === "string") yield value.slice(0, -1) + (value.endsWith("1") ? "2" : "1");
  else if (!Array.isArray(value)) {
    for (const key in value) for (const altered of alterations(value[key])) yield { ...value, [key]: altered };
  } else if (value.length > 0) {
    yield value.slice(1);
    yield [...value, value[0]];
    for (const altered of alterations(value[0])) yield value.with(0, altered);
  }
}

test("check accepts every operation and rejects any altered field", () => {
  for (const { name, tx, data } of cases) {
    check(tx, data, network);
    const { types, ...signed } = data;
    for (const altered of alterations(signed)) assert.throws(() => check(tx, { types, ...altered }, network), /do not sign/, name);
  }
});

test("encodeNative produces the ledger's bytes and hash for every operation", () => {
  for (const { name, tx, data } of cases) {
    const [raw, hash] = ["raw", "hash"].map((key) => bodies[`${name}: ${key}, signed by typed data`]);
    const signatures = decodeRlp(dataSlice(raw, 1)).at(-1).map(([, signature]) => signature);
    assert.deepEqual(encodeNative(tx, data, signatures.reverse(), network), { raw, hash, tx, bodyHash: bodies[`${name}: bodyHash`] }, name);
  }
});

test("decodeEthereum produces the ledger's native equivalent", () => {
  const ethereum = golden("ethereum");
  for (const name of casesWith(ethereum, ": body")) {
    const { tx, bodyHash } = decodeEthereum(ethereum[`${name}: raw`], { asset: settlement, decimals: 18 }, network);
    assert.equal(bodyHash, ethereum[`${name}: bodyHash`], name);
    assert.deepEqual(tx, JSON.parse(ethereum[`${name}: body`]), name);
  }
});
