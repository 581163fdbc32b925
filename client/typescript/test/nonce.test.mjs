import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, NodeError } from "@tallystick/client";
import { NonceAllocator } from "../dist/nonces.js";
import { resultShapes } from "../dist/openrpc.js";
import { keySigner } from "./signers.mjs";

const network = { networkId: "test", chainId: 7077 };
const signer = keySigner("1".padStart(64, "0"));
const address = `0x${"1".repeat(40)}`;
const leg = { from: address, to: address, asset: address, amount: 1n };
const results = {
  ledger_status: network,
  ledger_getAccount: { nextNonce: 7 },
  ledger_getAccountInfo: { nextNonce: 7 },
  ledger_simulate: { status: "refused", code: 109, authorisers: [], inactivePayees: [] },
};

for (const [node, error] of Object.entries({
  "a node": undefined,
  "a node that lacks the method": { code: -32601, data: { name: "methodNotFound" } },
  "a gateway with a list of methods": { code: -32601 },
  "a gateway with its own error code": { code: -32001 },
})) {
  test(`balances are never requested for a nonce: ${node}`, async (t) => {
    const calls = [];
    t.mock.method(globalThis, "fetch", async (_, { body }) => {
      const { method } = JSON.parse(body);
      calls.push(method);
      if (error && method === "ledger_getAccountInfo") return Response.json({ error });
      const blank = Object.fromEntries(resultShapes[method].fields.map((name) => [name, null]));
      return Response.json({ result: { ...blank, ...results[method] } });
    });
    const client = await connect({ nodes: ["http://node.invalid"], network });
    const draft = client.build({ transfer: { legs: [leg] } }, { sender: address });
    if (error) await assert.rejects(draft, NodeError);
    else assert.equal((await draft).tx.nonce, 7);
    await assert.rejects(client.pay({ ...leg, signer }), error ? { outcome: "failed" } : { code: "insufficientBalance" });
    assert.ok(!calls.includes("ledger_getAccount"));
  });
}

test("however many drafts are unsent, a payment gets a nonce in the window that no draft has", (t) => {
  const seed = Number(process.env.SEED ?? 1) || 1;
  t.diagnostic(`SEED=${seed}`);
  let state = seed;
  const random = (limit) => {
    state = (state * 48271) % (2 ** 31 - 1);
    return state % limit;
  };
  const [nonces, drafts] = [new NonceAllocator(), new Set()];
  for (let round = 0, next = random(5000); round < 40; round++) {
    for (let count = round % 10 === 0 ? 1100 : random(30); count > 0; count--)
      drafts.add(nonces.reserveForDraft(address, next, 0));
    const nonce = nonces.reserve(address, next, random(2) * random(257), 0);
    assert.ok(nonce >= next && nonce < next + 1024 && !drafts.has(nonce), `nonce ${nonce}, next ${next}`);
    next = nonce + 1 + random(2) * random(600); // some drafts are sent
  }
});
