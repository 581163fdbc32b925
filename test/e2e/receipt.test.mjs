// The TypeScript verifier accepts and rejects the same proofs as client/proof.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

const { verifyReceiptProof } = await import("../../client/typescript/dist/index.js");
const read = (name) => readFileSync(new URL(`../../client/proof/testdata/full/${name}`, import.meta.url));
const vectors = JSON.parse(read("vectors.json"));

for (const v of vectors) {
  test(`${v.proves ? "takes" : "refuses"} ${v.file}: ${v.what}`, () => {
    const check = () => verifyReceiptProof(read(v.file), v.genesisHash);
    if (v.proves) assert.equal(check().hash, v.proves);
    else assert.throws(check);
  });
}

test("no changed byte verifies", () => {
  const stride = process.env.CAMPAIGN_PERCENT ? 1 : 5; // a campaign changes every byte
  for (const [name, from, to] of [["one-link.json", '{"format"'], ["value.json", '"network"', '"code"']]) {
    const { genesisHash } = vectors.find((v) => v.file === name);
    const bytes = read(name);
    for (let i = bytes.indexOf(from); i < (to ? bytes.indexOf(to) : bytes.length); i += stride) {
      const was = bytes[i];
      bytes[i] ^= i % 2 ? 1 : 32; // changes a digit or a letter's case
      assert.throws(() => verifyReceiptProof(bytes, genesisHash), `byte ${i}`);
      bytes[i] = was;
    }
  }
});

test("invalid UTF-8 is not read as the replacement character", () => {
  const { genesisHash } = vectors.find((v) => v.file === "events.json");
  const bytes = read("events.json");
  const at = bytes.indexOf("\ufffd");
  assert.ok(at > 0);
  bytes[at] = 0xf0; // a truncated UTF-8 sequence
  assert.throws(() => verifyReceiptProof(bytes, genesisHash));
});

test("no value of another type verifies", () => {
  const { genesisHash } = vectors.find((v) => v.file === "events.json");
  const proof = JSON.parse(read("events.json"));
  const escaped = () => JSON.stringify(proof).replace(/[<>&\u2028\u2029]/g, (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));
  assert.ok(verifyReceiptProof(escaped(), genesisHash));
  let tried = 0;
  const walk = (object, path) => {
    for (const [key, value] of Object.entries(object)) {
      const others = [[value], null, typeof value === "number" ? String(value) : Number(value), ...(Array.isArray(value) ? ["", {}, { ...value }] : [])];
      for (const other of others) {
        if (JSON.stringify(other) === JSON.stringify(value)) continue;
        object[key] = other;
        tried++;
        assert.throws(() => verifyReceiptProof(escaped(), genesisHash), `${path}.${key}: ${JSON.stringify(other).slice(0, 80)}`);
      }
      object[key] = value;
      if (value && typeof value === "object") walk(value, `${path}.${key}`);
    }
  };
  walk(proof, "proof");
  assert.ok(tried > 500);
});
