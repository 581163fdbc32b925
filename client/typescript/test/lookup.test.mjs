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
    arrived(signal);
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

test("no call to a silent node outlives a payment, and the next payments wait less but notice its recovery", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const served = { joined: nodeFrom(5), other: {} };
  const { client, calls } = await open(t, served);
  for (const waitMs of [3_000, 250]) {
    const asked = new Promise((resolve) => Object.assign(served.other, silent(resolve)));
    const paid = client.pay({ ...payment, idempotencyKey: `after ${waitMs}` });
    const request = await asked;
    now += waitMs;
    t.mock.timers.tick(waitMs);
    await paid;
    assert.ok(request.aborted);
  }
  served.other = nodeFrom(1);
  await client.pay(payment);
  assert.ok(calls.some(({ host, method }) => host === "other" && method === "ledger_findPayment"));
});

test("an unusable since is rejected, and never fails a paid key", async (t) => {
  const { client } = await open(t, { node: nodeFrom(1) });
  for (const outcome of ["failed", "unknown"]) {
    for (const since of [null, 1_600_000_000, "2020-01-01", new Date("never")])
      await assert.rejects(client.pay({ ...payment, since }), { code: "invalidArgument", outcome });
    await assert.rejects(client.pay({ ...payment, since: new Date(), skipLookup: true }), { code: "idempotencyKey", outcome });
    if (outcome === "failed") await client.pay(payment);
  }
  const keyless = await connect({ nodes: ["http://node.invalid"] });
  await assert.rejects(keyless.pay({ ...payment, idempotencyKey: undefined, since: new Date() }), { code: "idempotencyKey" });
});

const lacking = { ...nodeFrom(1), ledger_findPayment: () => Promise.reject({ code: -32601, data: { name: "methodNotFound" } }) };
for (const [name, first] of Object.entries({ "has joined": nodeFrom(5), "lacks the method": lacking })) {
  test(`a cancelled lookup is not a failure, if the first node ${name}`, async (t) => {
    const controller = new AbortController();
    const { client } = await open(t, { first, other: silent(() => setImmediate(() => controller.abort())) });
    await assert.rejects(client.pay({ ...payment, signal: controller.signal }), { code: "timeout", outcome: "unknown" });
  });
}
