// The tests that need a network are in test/e2e/typescript.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { connect, MemoryStore, parseJson } from "@tallystick/client";
import { keySigner } from "./signers.mjs";

const record = readFileSync(new URL("../../testdata/idempotency-record.json", import.meta.url), "utf8");

test("an unusable option is not a conflict, and leaves a sent payment unknown", async (t) => {
  t.mock.method(globalThis, "fetch", () => assert.fail("a node was called"));
  const { key, tx } = parseJson(record);
  const store = new MemoryStore();
  await store.create(key, 1, record);
  const client = await connect({ nodes: ["http://node.invalid"], network: { networkId: "net-a", chainId: 7077 }, store });
  const request = { ...tx.transfer.legs[0], idempotencyKey: key, memo: "March", signer: keySigner("1".padStart(64, "0")) };

  // For example, a caller passes the time that remains until its own deadline.
  for (const change of [{ timeoutMs: -5 }, { validForMs: 0 }, { signer: undefined }, { signer: [] }]) {
    await assert.rejects(client.pay({ ...request, ...change }), { code: "invalidArgument", outcome: "unknown" });
    await assert.rejects(client.pay({ ...request, ...change, idempotencyKey: "unused" }), { outcome: "failed" });
  }
  await assert.rejects(client.pay({ ...request, amount: -1n }), { code: "idempotencyConflict" });
});
