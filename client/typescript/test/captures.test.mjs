// Catching up on captures whose holds were created before the cursor.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { connect } from "@tallystick/client";
import { WebSocketServer } from "ws";
import { network, serve, status, address as to } from "./fake-node.mjs";

const holds = Array.from({ length: 100 }, (_, i) => `order ${i}`);
const blockHash = `0x${"2".repeat(64)}`;
const created = (...holds) => ({
  items: [{ events: holds.map((hold) => ({ type: "holdCreated", hold, to, reference: hold })) }],
  next: null,
});
const refuse = (code, name) => Promise.reject({ code, data: { name } });

// serveCaptures sends the notices before it confirms the subscription, so that all have arrived when the client starts to read.
async function serveCaptures(t, perReceipt, type = "holdCaptured") {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 }).on("connection", (socket) => {
    socket.on("message", (text) => {
      const { id, method } = JSON.parse(text);
      for (let index = 0; method === "ledger_subscribe" && index < holds.length; index += perReceipt) {
        const events = holds.slice(index, index + perReceipt).map((hold) => ({ type, hold, to, amount: "1" }));
        const result = { cursor: { height: 9, index }, receipt: { height: 9, index, blockHash, events } };
        socket.send(JSON.stringify({ method: "ledger_subscription", params: { result } }));
      }
      socket.send(
        JSON.stringify({
          id,
          result: { ledger_status: network, ledger_getBlock: { height: 9, hash: blockHash } }[method] ?? "0x1",
        }),
      );
    });
  });
  await once(server, "listening");
  t.after(() => server.close());
  return `http://127.0.0.1:${server.address().port}`;
}

// catchUp reads every capture. The searches that are running in one turn of the event loop count as one round trip.
async function catchUp(t, history, { perReceipt = 1, type, limit = holds.length, refusal = () => refuse(-32002, "busy") } = {}) {
  const seen = { references: [], trips: 0, searches: 0, widest: 0, refused: 0 };
  let running = 0;
  const node = {
    ledger_status: () => ({ ...status, height: 9 }),
    ledger_getBlock: () => null,
    ledger_getHold: () => null,
    async ledger_getHistory(hold) {
      seen.searches++;
      if (running === limit) {
        seen.refused++;
        return refusal();
      }
      if (running++ === 0) seen.trips++;
      seen.widest = Math.max(seen.widest, running);
      await new Promise(setImmediate);
      running--;
      return history(hold);
    },
  };
  serve(t, { 127: node });
  const client = await connect({ nodes: [await serveCaptures(t, perReceipt, type)], network });
  try {
    for await (const { deposits } of client.deposits({ accounts: [to], fromHeight: 9 })) {
      if (seen.references.push(...deposits.map(({ holdReference }) => holdReference)) === holds.length) break;
    }
  } catch (error) {
    seen.error = error.code;
  }
  return seen;
}

for (const [perReceipt, type] of [
  [1, "holdCaptured"],
  [50, "holdCaptured"],
  [1, "paidIn"],
]) {
  test(`captures share round trips and stay in order, with ${perReceipt} ${type} in each receipt`, async (t) => {
    const { references, trips, searches, widest } = await catchUp(t, created, { perReceipt, type });
    assert.deepEqual([references, searches, widest], [holds, holds.length, 16]);
    assert.ok(trips <= 15, `${trips} round trips`);
  });
}

test("captures of pruned holds share round trips", async (t) => {
  const { references, trips } = await catchUp(t, () => refuse(-32001, "notKept"));
  assert.deepEqual(references, Array(holds.length).fill(undefined));
  assert.ok(trips <= 15, `${trips} round trips`);
});

test("holds that were created together are not searched for one by one", async (t) => {
  const groupOf = (hold) => Math.floor(holds.indexOf(hold) / 10);
  const { references, searches } = await catchUp(t, (hold) => created(...holds.filter((h) => groupOf(h) === groupOf(hold))));
  assert.deepEqual(references, holds);
  assert.ok(searches <= 15, `${searches} searches`);
});

test("a key's concurrency limit loses no reference", async (t) => {
  const { references, refused } = await catchUp(t, created, { limit: 10 });
  assert.deepEqual(references, holds);
  assert.ok(refused > 0 && refused < holds.length, `${refused} refusals`);
});

test("a gateway's concurrency limit is not mistaken for a missing method", async (t) => {
  const { references } = await catchUp(t, created, { limit: 2, refusal: () => new Response(null, { status: 403 }) });
  assert.deepEqual(references, holds);
});

test("a gateway without the method gets only one search and its repeat for each receipt", async (t) => {
  const { references, searches } = await catchUp(t, () => new Response(null, { status: 403 }));
  assert.deepEqual([references, searches], [Array(holds.length).fill(undefined), 2 * holds.length]);
});

test("a failed lookup withholds its own deposit, and no earlier one", async (t) => {
  const { references, error } = await catchUp(t, (hold) => (hold === holds[40] ? refuse(-32000, "keyUnknown") : created(hold)));
  assert.deepEqual([references, error], [holds.slice(0, 40), "keyUnknown"]);
});

// shortJob follows one node that has pruned every hold's creation. `admit` handles the calls to the other node.
async function shortJob(t, admit, options) {
  const pruned = {
    ledger_status: () => ({ ...status, height: 9 }),
    ledger_getBlock: () => null,
    ledger_getHold: () => null,
    ledger_getHistory: () => refuse(-32001, "notKept"),
  };
  const { nodes } = serve(t, { 127: pruned, other: { admit } });
  const client = await connect({ nodes: [await serveCaptures(t, 1), nodes[1]], network });
  for await (const { deposits } of client.deposits({ accounts: [to], fromHeight: 9, ...options })) return deposits[0].hold;
}
const down = () => Promise.reject(new Error("refused"));

test("a job that ends while deposits wait for a node throws, and receives them with a shorter wait", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const run = (holdWaitMs) => {
    const [job, end] = [new AbortController(), now + 25_000];
    const onRetry = () => {
      now += 10_000;
      if (now >= end) job.abort();
    };
    return shortJob(t, down, { holdWaitMs, onRetry, signal: job.signal });
  };
  await assert.rejects(run(), { code: "depositsWithheld", message: /other.invalid.*holdWaitMs/ });
  assert.deepEqual([await run(5_000), await run(0)], [holds[0], holds[0]]);
  for (const invalid of [-1, Number.NaN, "5"]) await assert.rejects(run(invalid), { code: "invalidArgument" });
});

test("a job that ends during a call for a hold throws only if the node is silent", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const endAfter = (ms) => {
    const job = new AbortController();
    const admit = () => {
      now += ms;
      job.abort();
      return down();
    };
    return shortJob(t, admit, { signal: job.signal });
  };
  assert.equal(await endAfter(10), undefined);
  await assert.rejects(endAfter(5_000), { code: "depositsWithheld" });
});
