import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { connect, MemoryStore } from "@tallystick/client";
import { DirectoryStore } from "@tallystick/client/node";
import { keyDigest } from "../dist/idempotency.js";
import { address, healthyNode, network, serve, status } from "./fake-node.mjs";
import { keySigner } from "./signers.mjs";

const payment = { idempotencyKey: "key", signer: keySigner("1".padStart(64, "0")), to: address, asset: address, amount: 1n };
const missingHistory = { code: "idempotencyHistory", outcome: "unknown" };
const pruned = { earliestHeight: 4, earliestBlockTime: 1_600_000_000 };

// open returns a client whose node has the given history, which a test can change.
async function open(t, store, history) {
  const node = { ...healthyNode(), ledger_status: () => ({ ...status, ...history }) };
  return { node, client: await connect({ nodes: serve(t, { node }).nodes, store }) };
}

function temporary(t) {
  const directory = mkdtempSync(path.join(tmpdir(), "tally-store-"));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

test("a new store does not take a short history for unpaid, even after other payments", async (t) => {
  const store = new DirectoryStore(temporary(t));
  const { client, node } = await open(t, store, pruned);
  await (
    await connect({ nodes: ["http://node.invalid"], network: { ...network, networkId: "devnet" }, store })
  ).declareStoreKept();
  await client.pay({ ...payment, idempotencyKey: "dated", since: new Date() });
  await client.pay({ ...payment, idempotencyKey: "skipped", skipLookup: true });
  await assert.rejects(client.pay(payment), missingHistory);
  assert.equal(node.applied.length, 2);
});

test("a store that has seen a complete history pays after its node prunes, and on a successor", async (t) => {
  const [store, history] = [new MemoryStore(), {}];
  const { client } = await open(t, store, history);
  await client.pay({ ...payment, idempotencyKey: "first" });
  Object.assign(history, pruned);
  await client.pay(payment);
  await assert.rejects(client.pay({ ...payment, idempotencyKey: "old", since: new Date(0) }), missingHistory);

  const predecessor = { networkId: "second", chainId: 2, earlier: [network] };
  const successor = { ...healthyNode(), ledger_status: () => ({ ...status, networkId: "third", predecessor }) };
  successor.ledger_simulate = () => Promise.reject({ code: -32003, data: { name: "insufficientBalance" } });
  const { nodes } = serve(t, { successor });
  const pay = async (store) => (await connect({ nodes, store })).pay({ ...payment, idempotencyKey: "new" });
  await assert.rejects(pay(new MemoryStore()), missingHistory);
  await assert.rejects(pay(store), { code: "insufficientBalance" }); // the lookup has passed
});

test("a directory with a record of 0.8.0 stays kept", async (t) => {
  const root = temporary(t);
  mkdirSync(path.join(root, keyDigest("old")));
  writeFileSync(path.join(root, keyDigest("old"), "1.json"), "{}");
  const { client, node } = await open(t, new DirectoryStore(root), pruned);
  for (const idempotencyKey of ["first", "second"]) await client.pay({ ...payment, idempotencyKey });
  assert.equal(node.applied.length, 2);
});

test("a store that rejects the mark stops only the payments that need it", async (t) => {
  const [orders, history] = [new MemoryStore(), {}];
  const guard =
    (method) =>
    async (key, ...rest) =>
      key.includes(":") ? Promise.reject(new Error("no such order")) : orders[method](key, ...rest);
  const { client } = await open(t, { load: guard("load"), create: guard("create") }, history);
  await client.pay({ ...payment, idempotencyKey: "first" });
  Object.assign(history, pruned);
  await assert.rejects(client.pay(payment), { code: "idempotencyStore", outcome: "unknown" });
  await assert.rejects(client.declareStoreKept(), { code: "idempotencyStore" });
  await client.pay({ ...payment, since: new Date() });
});

test("the mark's key is reserved", async (t) => {
  const { client } = await open(t, new MemoryStore(), {});
  await assert.rejects(client.pay({ ...payment, idempotencyKey: "tallystick-kept-store:test" }), { code: "idempotencyKey" });
});
