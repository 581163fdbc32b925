import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { connect, verifyReceiptProof } from "@tallystick/client";
import { resultShapes } from "../dist/openrpc.js";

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
