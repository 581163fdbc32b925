import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { connect, MemoryStore } from "@tallystick/client";
import { SharedTasks } from "../dist/waiting.js";
import { address, healthyNode, serve } from "./fake-node.mjs";
import { keySigner } from "./signers.mjs";

const signer = keySigner("1".padStart(64, "0"));
const pay = (client, idempotencyKey) => client.pay({ idempotencyKey, signer, to: address, asset: address, amount: 1n });

// inVirtualTime runs a task with a clock that advances only when the task waits.
async function inVirtualTime(t, task) {
  let [now, done] = [0, false];
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => now);
  const result = task().finally(() => {
    done = true;
  });
  result.catch(() => {});
  for (; !done; now += 10) {
    await setImmediate();
    t.mock.timers.tick(10);
  }
  return result;
}

function limitedNode(rate, burst) {
  let [tokens, filledAt] = [burst, 0];
  const admit = () => {
    tokens = Math.min(tokens + ((performance.now() - filledAt) * rate) / 1000, burst);
    filledAt = performance.now();
    if (tokens < 1) throw { code: -32002, data: { name: "rateLimited", retryAfterMs: Math.ceil(((1 - tokens) * 1000) / rate) } };
    tokens--;
  };
  return Object.assign(healthyNode(), { admit });
}

test("200 simultaneous payments share a limit of 20 calls per second, and reads do not wait for them", async (t) => {
  const { nodes, calls } = serve(t, { node: limitedNode(20, 100) });
  await inVirtualTime(t, async () => {
    const client = await connect({ nodes, store: new MemoryStore() });
    await client.declareStoreKept();
    const payments = Promise.all(Array.from({ length: 200 }, (_, i) => pay(client, `wage-${i}`)));
    await new Promise((resolve) => setTimeout(resolve, 2000));
    const before = calls.length;
    await client.status();
    assert.ok(calls.length - before < 20, `a read waited for ${calls.length - before} calls`);
    await payments;
  });
  const answered = calls.filter(({ error }) => !error).length;
  const summary = `${answered} of ${calls.length} calls were answered in ${performance.now()} virtual ms`;
  t.diagnostic(summary);
  assert.ok(answered < 200 * 3.5, summary); // a payment needs a lookup, a simulation and a submission
  assert.ok(calls.length < 2 * answered, summary);
  assert.ok(performance.now() < (answered / 20) * 1000, summary);
});

test("without a limit, payments are not delayed, and a key adds only its lookup", async (t) => {
  const { nodes, calls } = serve(t, { node: healthyNode() });
  t.mock.timers.enable({ apis: ["setTimeout"] }); // no timer fires
  t.mock.method(performance, "now", () => 0);
  const perPayment = ["ledger_getAccountInfo", "ledger_simulate", "ledger_sendRawTransactionSync"];
  await pay(await connect({ nodes }));
  const client = await connect({ nodes, store: new MemoryStore() });
  await client.declareStoreKept();
  await pay(client, "key");
  assert.deepEqual(
    calls.map(({ method }) => method),
    ["ledger_status", ...perPayment, "ledger_status", "ledger_findPayment", ...perPayment],
  );
});

test("a shared task outlives the caller that started it, but not its last caller", async () => {
  const [shared, callers, started] = [new SharedTasks(), [new AbortController(), new AbortController()], []];
  const results = callers.map(({ signal }) => shared.run("key", signal, (signal) => new Promise(() => started.push(signal))));
  for (const [i, caller] of callers.entries()) {
    caller.abort(i);
    await assert.rejects(results[i], (reason) => reason === i);
    assert.deepEqual(
      started.map(({ aborted }) => aborted),
      [i === 1],
    );
  }
  assert.equal(await shared.run("key", undefined, async () => "new"), "new");
});
