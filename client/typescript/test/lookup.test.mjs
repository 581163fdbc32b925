// The scenarios that all clients share are in test/network.
import assert from "node:assert/strict";
import { test } from "node:test";
import { bodyHash, connect, MemoryStore } from "@tallystick/client";
import { aborted } from "../dist/waiting.js";
import { address, healthyNode, network, serve, status } from "./fake-node.mjs";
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
  const client = await connect({ nodes, store: new MemoryStore() });
  await client.declareStoreKept();
  return { calls, client };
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

// payBesideSilentNode makes one payment. Its status call to the other node stays unanswered until `fail` is called.
async function payBesideSilentNode(t) {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const pass = async (ms) => {
    await new Promise(setImmediate);
    now += ms;
    t.mock.timers.tick(ms);
  };
  const served = { joined: nodeFrom(5), other: {} };
  const asked = new Promise((resolve) => {
    served.other.admit = (request) =>
      new Promise((_, fail) => {
        request.addEventListener("abort", fail);
        resolve({ request, fail });
      });
  });
  const { client, calls } = await open(t, served);
  const paid = client.pay({ ...payment, idempotencyKey: "first" });
  const { request, fail } = await asked;
  await pass(3_000);
  await paid;
  return { client, calls, served, pass, request, fail };
}

test("consecutive payments wait once for a silent node, and its call ends soon after the last", async (t) => {
  const { client, pass, request } = await payBesideSilentNode(t);
  await pass(200);
  let receipt;
  client.pay(payment).then((result) => {
    receipt = result;
  });
  while (!receipt) await pass(0);
  await pass(200);
  assert.ok(!request.aborted);
  await pass(50);
  assert.ok(request.aborted);
});

test("a distant node that was silent is searched again once it has recovered", async (t) => {
  const { client, calls, served, pass, fail } = await payBesideSilentNode(t);
  fail(new Error("reset"));
  await pass(0);
  served.other = { ...nodeFrom(1), admit: () => pass(400) };
  await client.pay(payment);
  assert.ok(calls.some(({ host, method }) => host === "other" && method === "ledger_findPayment"));
});

test("an unusable since is rejected, and never fails a paid key", async (t) => {
  const { client } = await open(t, { node: nodeFrom(1) });
  for (const outcome of ["failed", "unknown"]) {
    for (const since of [null, 1_600_000_000, "2020-01-01", new Date("never"), new Date(Date.now() + 7_200_000)])
      await assert.rejects(client.pay({ ...payment, since }), { code: "invalidArgument", outcome });
    await assert.rejects(client.pay({ ...payment, since: new Date(), skipLookup: true }), { code: "idempotencyKey", outcome });
    if (outcome === "failed") await client.pay({ ...payment, since: new Date(Date.now() + 3_600_000) });
  }
  const keyless = await connect({ nodes: ["http://node.invalid"] });
  await assert.rejects(keyless.pay({ ...payment, idempotencyKey: undefined, since: new Date() }), { code: "idempotencyKey" });
});

for (const stored of ["failed", "unknown"]) {
  for (const liveOn of ["joined", "full", "last"]) {
    test(`a failed attempt does not hide the ${liveOn} node's pending one, if the stored outcome is ${stored}`, async (t) => {
      const node = {
        ...nodeFrom(1),
        ledger_sendRawTransactionSync: () => Promise.reject({ code: -32003, data: { name: "nonceSpent" } }),
        // Only nonce 0 has failed. The reason `predecessor` ends a call at once.
        ledger_getOutcome: (tx) => ({
          ...(tx.nonce === 0 ? { outcome: "failed", reason: "expired" } : { outcome: "unknown", reason: "predecessor" }),
          bodyHash: bodyHash(network, tx),
          receipt: null,
        }),
      };
      const served = { joined: { ...node, ledger_status: nodeFrom(5).ledger_status }, full: node, last: { ...node } };
      const { nodes } = serve(t, served);
      const attempt = async (nextNonce, store = new MemoryStore(), since = undefined) => {
        for (const each of Object.values(served)) each.ledger_getAccountInfo = () => ({ nextNonce });
        const client = await connect({ nodes, store });
        const { transaction } = await client.pay({ ...payment, since }).catch((error) => error);
        return { store, raw: transaction.raw };
      };
      const attempts = { failed: await attempt(0), live: await attempt(1), unknown: await attempt(2) };
      for (const [name, each] of Object.entries(served))
        each.ledger_findPayment = () => ({ status: "pending", raw: attempts[name === liveOn ? "live" : "failed"].raw });
      if (liveOn !== "last") served.last.ledger_findPayment = () => ({ status: "none" });
      const since = liveOn === "full" ? undefined : new Date(); // the failed attempt would take precedence in each case
      assert.equal((await attempt(3, attempts[stored].store, since)).raw, attempts.live.raw);
    });
  }
}

const lacking = { ...nodeFrom(1), ledger_findPayment: () => Promise.reject({ code: -32601, data: { name: "methodNotFound" } }) };
for (const [name, first] of Object.entries({ "has joined": nodeFrom(5), "lacks the method": lacking })) {
  test(`a cancelled lookup is not a failure, if the first node ${name}`, async (t) => {
    const controller = new AbortController();
    const { client } = await open(t, { first, other: silent(() => setImmediate(() => controller.abort())) });
    await assert.rejects(client.pay({ ...payment, signal: controller.signal }), { code: "timeout", outcome: "unknown" });
  });
}
