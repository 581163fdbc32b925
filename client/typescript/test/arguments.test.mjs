import assert from "node:assert/strict";
import { test } from "node:test";
import * as exported from "@tallystick/client";
import { address, healthyNode, network, serve } from "./fake-node.mjs";
import { keySigner } from "./signers.mjs";

const sdk = { ...exported };
const { connect, MemoryStore, signDraft } = sdk;
const signer = keySigner("1".padStart(64, "0"));
const sender = signer.address;
const leg = () => ({ to: address, asset: address, amount: 1n });
const transfer = () => ({ transfer: { legs: [{ from: sender, ...leg() }] } });
const signedDraft = async (client) => signDraft(await client.build(transfer(), { sender }), signer);

// spoil empties every plain object and array, except signers.
function spoil(value) {
  if (typeof value !== "object" || value === null || value === signer) return;
  for (const [name, item] of Object.entries(value)) {
    spoil(item);
    delete value[name];
  }
}

// The arguments of every asynchronous function and method. Strings cannot be modified.
const argumentsOf = {
  connect: () => [{ nodes: ["http://node.invalid"], network: { ...network } }],
  signDraft: async (client) => [await signDraft(await signedDraft(client), keySigner("2".padStart(64, "0"))), signer],
  call: () => ["ledger_getHistory", { account: address }, { limit: 1 }],
  status: () => [],
  declareStoreKept: () => [],
  asset: () => ["USD"],
  account: () => [address],
  balance: () => [address, address],
  receiptProof: () => ["0x01", { timeoutMs: 600_000 }],
  history: () => [{ account: address }],
  deposits: () => [{ accounts: [address], cursor: "test:1:0" }],
  pay: () => [{ ...leg(), signer: [signer], memo: "memo" }],
  execute: () => [transfer(), { signer: [signer], sender, memo: "memo" }],
  build: () => [transfer(), { sender, nonce: 9, memo: "memo" }],
  send: async (client) => {
    const draft = await client.build(transfer(), { sender, nonce: 0 });
    await client.call("ledger_simulate", structuredClone(draft.tx));
    const { tx, signatures } = await signDraft(draft, signer);
    return [sdk.encodeTransaction(network, tx, signatures), { timeoutMs: 600_000 }];
  },
};

test("every method is covered by the test of arguments", async () => {
  const client = await connect(argumentsOf.connect()[0]);
  const methods = Object.getOwnPropertyNames(Object.getPrototypeOf(client)).filter(
    (name) => !/^(constructor|network)$/.test(name),
  );
  const functions = Object.keys(sdk).filter((name) => sdk[name].constructor.name === "AsyncFunction");
  assert.deepEqual([...methods, ...functions].sort(), Object.keys(argumentsOf).sort());
});

for (const [name, makeArguments] of Object.entries(argumentsOf)) {
  test(`${name} does the same if its arguments are modified after the call`, async (t) => {
    t.mock.method(Date, "now", () => 1e12);
    t.mock.method(performance, "now", () => 0);
    t.mock.method(crypto, "getRandomValues", (bytes) => bytes);
    const refuse = () => Promise.reject({ code: -32000, data: { name: "notPermitted" } });
    const run = async (modify) => {
      const reads = ["getHistory", "getAsset", "getAccount", "getBalance", "getFullReceiptProof", "getBlock"];
      const node = Object.assign(healthyNode(), Object.fromEntries(reads.map((read) => [`ledger_${read}`, refuse])));
      const { nodes, calls } = serve(t, { node });
      const client = await connect({ nodes, network, store: name === "declareStoreKept" ? new sdk.MemoryStore() : undefined });
      const args = await makeArguments(client);
      const started = name in sdk ? sdk[name](...args) : client[name](...args);
      modify(args);
      const result = await (started.next?.() ?? started).catch(({ code }) => assert.equal(code, "notPermitted"));
      return { calls, result: name === "connect" ? [result.network, await result.status()] : result };
    };
    assert.deepEqual(await run(spoil), await run(() => {}));
  });
}

test("a key or nonce that would be ignored is rejected before anything is sent", async (t) => {
  const node = healthyNode();
  const { nodes } = serve(t, { node });
  const client = await connect({ nodes });
  const draft = await signedDraft(client);
  const keys = [{ idempotency_key: "a" }, { IdempotencyKey: "a" }, { "Idempotency-Key": "a" }];
  const [key, nonces] = [{ idempotencyKey: "a" }, [{ nonce: 50 }, { nonce: 50n }, { nonce: "50" }]];
  for (const [call, misplaced] of [
    [(option) => client.pay({ ...leg(), signer, ...option }), [...keys, ...nonces]],
    [(option) => client.pay({ ...leg(), signer }, option), [key, ...keys, ...nonces]],
    [(option) => client.execute(transfer(), { signer, ...option }), [...keys, ...nonces]],
    [(option) => client.execute(transfer(), { signer }, option), [key, ...keys, ...nonces]],
    [(option) => client.build(transfer(), { sender, ...option }), [key, ...keys]],
    [(option) => client.build(transfer(), { sender }, option), [key, ...keys, ...nonces]],
    [(option) => client.send(draft, option), [key, ...keys, ...nonces]],
    [(option) => client.send({ ...draft, ...option }), [key, ...keys, ...nonces]],
    [(option) => connect({ nodes, ...option }), [key, ...keys, ...nonces]],
  ]) {
    for (const option of misplaced) await assert.rejects(call(option), { message: /would ignore/ }, `${call}`);
  }
  assert.deepEqual(node.applied, []);
});

test("harmless properties and arguments are accepted, and a rejected repeat is not a failure", async (t) => {
  const node = healthyNode();
  const client = await connect({ ...serve(t, { node }), store: new MemoryStore() });
  const extras = [{ customer: "alice" }, { nonce: undefined }, { nonce: "card-token" }, { idempotency_key: "3" }];
  const items = extras.map((extra, i) => ({ ...leg(), signer, idempotencyKey: String(i), ...extra }));
  await Promise.all(items.map(client.pay, client));
  assert.equal(node.applied.length, items.length);

  const error = await client.pay({ ...items[0], nonce: 5 }).catch((error) => error);
  assert.deepEqual([error.code, error.outcome], ["invalidArgument", "unknown"]);
  assert.equal((await client.send(error.transaction, items[0])).hash, error.transaction.hash);
});

test("execute does not drop a field that a class provides", async (t) => {
  class Leg {
    #reference = "invoice-17";
    get reference() {
      return this.#reference;
    }
    toJSON() {
      return { ...this, reference: this.reference };
    }
  }
  const node = healthyNode();
  const client = await connect({ nodes: serve(t, { node }).nodes });
  await client.execute({ transfer: { legs: [Object.assign(new Leg(), leg(), { from: sender })] } }, { signer });
  assert.equal(node.applied[0].transfer.legs[0].reference, "invoice-17");
});
