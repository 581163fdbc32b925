// Compares the package's typed data and encodings with the ledger's golden files.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import {
  bodyHash,
  encodeTransaction,
  formatDraft,
  parseDraft,
  parseJson,
  signDraft,
  stringifyJson,
  typedData,
  typedDataDigest,
} from "@tallystick/client";
import { fromHex, toHex } from "../dist/bytes.js";
import { splitRlpList } from "../dist/rlp.js";
import { keySigner } from "./signers.mjs";

const read = (file) => readFileSync(new URL(`../../../${file}`, import.meta.url), "utf8");

// golden parses lines of the form "key = value".
const golden = (name) =>
  Object.fromEntries([...read(`ledger/testdata/${name}.txt`).matchAll(/^(.+?) = (.*)$/gm)].map((match) => match.slice(1)));

const { networkId, chainId } = golden("network");
const network = { networkId, chainId: Number(chainId) };
const bodies = golden("bodies");
const cases = Object.keys(bodies)
  .filter((key) => key.endsWith(": body"))
  .map((key) => ({ name: key.slice(0, -": body".length), tx: parseJson(bodies[key]) }));
const example = (name) => structuredClone(cases.find((c) => c.name === name).tx);

test("the golden files cover every operation of the API", () => {
  const { oneOf } = JSON.parse(read("rpc/openrpc.json")).components.schemas.UnsignedTransaction;
  const operations = oneOf.map(({ required }) => required[0]);
  assert.ok(operations.length >= 38);
  for (const operation of operations)
    assert.ok(
      cases.some(({ tx }) => operation in tx),
      operation,
    );
});

for (const { name, tx } of cases) {
  test(`${name} has the golden typed data, digests and bytes`, () => {
    const data = typedData(network, tx);
    assert.deepEqual(data, JSON.parse(bodies[`${name}: typedData`]));
    assert.equal(typedDataDigest(data), bodies[`${name}: typedDataDigest`]);
    assert.equal(bodyHash(network, tx), bodies[`${name}: bodyHash`]);
    for (const [scheme, by] of ["typed data", "body hash"].entries()) {
      const [raw, hash] = ["raw", "hash"].map((key) => bodies[`${name}: ${key}, signed by ${by}`]);
      const signatures = splitRlpList(splitRlpList(fromHex(raw).subarray(1)).at(-1)).map((item) => ({
        scheme,
        signature: toHex(item.subarray(-65)),
      }));
      // parseDraft recovers the signers, by which encodeTransaction must sort.
      const draft = parseDraft(stringifyJson({ ...network, tx, signatures: signatures.reverse() }));
      assert.deepEqual(encodeTransaction(network, tx, draft.signatures), {
        tx,
        bodyHash: bodies[`${name}: bodyHash`],
        raw,
        hash,
      });
    }
  });
}

test("an invalid field is rejected with its name", () => {
  const leg = (change) => (tx) => Object.assign(tx.transfer.legs[0], change);
  for (const [corrupt, message] of [
    [leg({ amount: 12.5 }), /legs\[0\]\.amount must be a bigint/],
    [leg({ amount: "1250" }), /amount must be a bigint/],
    [leg({ amount: -1n }), /amount must be a bigint from 0/],
    [leg({ amount: 1n << 128n }), /amount must be a bigint from 0/],
    [leg({ to: undefined }), /legs\[0\]\.to is missing/],
    [leg({ to: "0x06cF8efD49fFc3c2d023Fc768C8fa503AaDA7c42" }), /incorrect checksum/],
    [leg({ asset: "USD" }), /asset must be an address/],
    [leg({ refrence: "x" }), /has no field refrence/],
    [leg({ reference: "\ud800" }), /valid Unicode/],
    [leg({ reference: null }), /reference must be a string/],
    [(tx) => Object.assign(tx, { nonce: 2 ** 53 }), /nonce must be a whole number/],
    [(tx) => Object.assign(tx, { cancelRecovery: {} }), /exactly one operation/],
    [(tx) => Object.assign(tx.transfer, { sender: tx.sender }), /transfer has no field sender/],
  ]) {
    const tx = example("transfer");
    corrupt(tx);
    assert.throws(() => typedData(network, tx), { code: "invalidArgument", message });
  }
});

test("a transaction file of the command line is read, and written back unchanged", () => {
  for (const name of ["unsigned", "signed"]) {
    const text = read(`wallet/txfile/testdata/${name}.json`);
    assert.equal(formatDraft(parseDraft(text)), text);
  }
});

test("a damaged transaction file and a payment record are rejected", () => {
  const text = read("wallet/txfile/testdata/signed.json");
  const file = JSON.parse(text);
  for (const [damaged, message] of [
    [text.replace('"1250"', '"1251"'), /did not sign this transaction/],
    [text.replace('"1250"', "1250"), /not an amount/],
    [JSON.stringify({ ...file, signatures: [...file.signatures, ...file.signatures] }), /signed twice/],
    [JSON.stringify({ ...file, extra: 1 }), /unknown field extra/],
    [read("wallet/txfile/testdata/record.json"), /payment record/],
    [" ".repeat(5 << 20), /exceeds 4 MiB/],
    ["", /invalid transaction file/],
  ]) {
    assert.throws(() => parseDraft(damaged), { code: "invalidArgument", message });
  }
});

test("signing twice adds one signature, and a signer that signs other data is detected", async () => {
  const signer = keySigner("11".repeat(32));
  const draft = { ...network, tx: example("transfer"), signatures: [] };
  assert.equal((await signDraft(await signDraft(draft, signer), signer)).signatures.length, 1);
  const altering = {
    ...signer,
    signTypedData: (data) => signer.signTypedData({ ...data, message: { ...data.message, memo: "x" } }),
  };
  await assert.rejects(signDraft(draft, altering), { code: "signer", message: /signed other data/ });
});
