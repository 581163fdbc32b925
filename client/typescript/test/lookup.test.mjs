// The scenarios that all clients share are in test/network.
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, MemoryStore } from "@tallystick/client";
import { aborted } from "../dist/waiting.js";
import { address, healthyNode, serve, status } from "./fake-node.mjs";
import { keySigner } from "./signers.mjs";

const payment = { idempotencyKey: "key", signer: keySigner("1".padStart(64, "0")), to: address, asset: address, amount: 1n };
const nodeFrom = (earliestHeight) => ({ ...healthyNode(), ledger_status: () => ({ ...status, earliestHeight }) });
const silent = (arrived) => ({
  async admit(signal) {
    arrived();
    await aborted(signal);
    signal.throwIfAborted();
  },
});

async function open(t, served) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { nodes, calls } = serve(t, served);
  return { calls, client: await connect({ nodes, store: new MemoryStore() }) };
}

test("only the nodes that may have more history are also asked", async (t) => {
  const { client, calls } = await open(t, { first: nodeFrom(5), same: nodeFrom(5), older: nodeFrom(4), unstated: nodeFrom() });
  await client.pay(payment);
  const asked = calls.filter(({ method }) => method === "ledger_findPayment").map(({ host }) => host);
  assert.deepEqual(asked.sort(), ["first", "older", "unstated"]);
});

test("a silent node does not stop a payment", async (t) => {
  const { client } = await open(t, { joined: nodeFrom(5), other: silent(() => setImmediate(() => t.mock.timers.tick(3_001))) });
  assert.equal((await client.pay(payment)).status, "applied");
});

const lacking = { ...nodeFrom(1), ledger_findPayment: () => Promise.reject({ code: -32601, data: { name: "methodNotFound" } }) };
for (const [name, first] of Object.entries({ "has joined": nodeFrom(5), "lacks the method": lacking })) {
  test(`a cancelled lookup is not a failure, if the first node ${name}`, async (t) => {
    const controller = new AbortController();
    const { client } = await open(t, { first, other: silent(() => setImmediate(() => controller.abort())) });
    await assert.rejects(client.pay({ ...payment, signal: controller.signal }), { code: "timeout", outcome: "unknown" });
  });
}
