import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { connect, verifyReceiptProof } from "@tallystick/client";
import { resultShapes } from "../dist/openrpc.js";
import { canonicalProof } from "../dist/proof/file.js";

const read = (name) => readFileSync(new URL(`../../proof/testdata/full/${name}`, import.meta.url), "utf8");
const status = Object.fromEntries(resultShapes.ledger_status.fields.map((name) => [name, 0]));

test("a node cannot answer with the valid proof of another transaction", async (t) => {
  const { file, genesisHash, proves } = JSON.parse(read("vectors.json")).find((vector) => vector.proves);
  const server = createServer(async (request, response) => {
    response.end(`{"result":${(await json(request)).method === "ledger_status" ? JSON.stringify(status) : read(file)}}`);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const client = await connect({ nodes: [`http://127.0.0.1:${server.address().port}`] });

  assert.equal(verifyReceiptProof(await client.receiptProof(proves), genesisHash).hash, proves);
  await assert.rejects(client.receiptProof(`0x${"1".repeat(64)}`), { code: "invalidProof" });
});

test("only the genesis document may take a proof above 16 MiB", () => {
  const { file, genesisHash, proves } = JSON.parse(read("vectors.json")).find((vector) => vector.proves);
  const proof = JSON.parse(read(file));
  // The characters have different lengths, so that some straddle the parts in which the document is hashed.
  proof.genesis = `{"note":"${"€<😀\u2028".repeat(1 << 16)}",${proof.genesis.slice(1)}${" ".repeat(16 << 20)}`;
  const large = canonicalProof(proof);
  const hash = createHash("sha256").update(proof.genesis).digest("hex");
  assert.equal(verifyReceiptProof(Buffer.from(large), hash).hash, proves);
  assert.throws(() => verifyReceiptProof(large.slice(0, 16 << 20), hash), /a complete file/);
  const padded = read(file).replace('"links":[', `"links":[${"0,".repeat(8 << 20)}`);
  assert.throws(() => verifyReceiptProof(padded, genesisHash), /16 MiB besides the genesis/);
});

test("the genesis field has one valid encoding", () => {
  const { file, genesisHash } = JSON.parse(read("vectors.json")).find((vector) => vector.proves);
  for (const [canonical, other] of [
    ["\\n", "\\u000a"],
    ["Bank ", "Bank <"],
    ["ö", "\\u00f6"],
    ['","links":', '" ,"links":'],
  ]) {
    assert.throws(() => verifyReceiptProof(read(file).replace(canonical, other), genesisHash), /canonical JSON/, other);
  }
});
