// pay() pays at most once for each key, and reports the true outcome.
import assert from "node:assert/strict";
import { test } from "node:test";
import { keccak256 } from "ethers";
import { IdempotencyConflictError, MemoryStore, PaymentError } from "../../../client/typescript/dist/index.js";
import { DirectoryStore } from "../../../client/typescript/dist/directory-store.js";
import { patience, until } from "../devnet.mjs";
import { disconnect, editResult, rpcError, startGateway } from "../gateway.mjs";
import { asset, balance, client, keyed, keys, neverSigns, newAddress, newDirectory, node, nodes, open, payment, through, wallets } from "./network.mjs";

const send = "ledger_sendRawTransactionSync";
const forwardThen = (reply) => (forward) => forward().then(reply);
const rejection = () => rpcError(-32003, "insufficientBalance");

test("concurrent calls with one key make one payment, whatever the gateway answers", async (t) => {
  const [request, directory] = [keyed(), newDirectory()];
  const replies = [disconnect, () => "<html>", () => "{}", () => '{"result":{}}', () => rpcError(-32603), () => rpcError(-32003, "nonceSpent")];
  const receipts = await Promise.all(replies.map(async (reply) =>
    (await through(t, { [send]: forwardThen(reply) }, { store: new DirectoryStore(directory) })).pay(request)));
  for (const receipt of receipts) assert.deepEqual(receipt, receipts[0]);
  assert.equal(await balance(request.to), 1n);

  const offline = await through(t, { ledger_status: disconnect }, { store: new DirectoryStore(directory), network: client.network });
  assert.deepEqual(await offline.pay({ ...request, signer: neverSigns }), receipts[0], "the first receipt needs no node");
});

test("a key is not reused for another payment", async () => {
  const [payer, request] = [await open(), keyed()];
  await payer.pay(request);
  const { settlementAsset } = await client.status();
  const changes = [{ to: newAddress() }, { amount: 2n }, { amount: 1 }, { asset: settlementAsset }, { signer: wallets[2] }, { memo: "x" }, { reference: "x" }];
  for (const change of changes) {
    await assert.rejects(payer.pay({ ...request, ...change }), (error) => error instanceof IdempotencyConflictError && !error.outcome);
  }
  assert.equal(await balance(request.to), 1n);
});

test("an invalid key, a missing key and a missing store are errors", async () => {
  const payer = await open();
  for (const idempotencyKey of ["", undefined, null, 17, "a\nb", "\ud800", "é".repeat(128)]) {
    await assert.rejects(payer.pay(payment({ idempotencyKey })), { code: "idempotencyKey", outcome: "failed" });
  }
  await assert.rejects(payer.pay(keyed({ memo: "m".repeat(219) })), { code: "idempotencyKey", outcome: "failed" });
  await assert.rejects(client.pay(keyed()), { code: "idempotencyKey", outcome: "failed" });
});

for (const [name, keysOf] of [["different keys and stores", ["a", "b"]], ["no keys", [undefined, undefined]]]) {
  test(`equal payments with ${name} are separate, although they pick the same nonce and expiry`, async (t) => {
    const now = Date.now();
    t.mock.method(Date, "now", () => now);
    const { promise: both, resolve } = Promise.withResolvers();
    let arrived = 0;
    const hold = (forward) => (++arrived === 2 && resolve(), both.then(forward));
    const request = payment({ memo: "m".repeat(218) });
    const receipts = await Promise.all(keysOf.map(async (idempotencyKey) =>
      (await through(t, { [send]: hold }, idempotencyKey ? {} : { store: undefined })).pay({ ...request, idempotencyKey })));
    assert.notEqual(receipts[0].hash, receipts[1].hash);
    assert.equal(await balance(request.to), 2n);
  });
}

test("one client makes many payments at once, and skips a node that is down", async (t) => {
  const down = await startGateway(t, node, { ledger_status: disconnect });
  const [payer, to] = [await open({ nodes: [down, node] }), newAddress()];
  await Promise.all(Array.from({ length: 20 }, (_, i) => payer.pay(payment({ to, idempotencyKey: `payment ${i}` }))));
  assert.equal(await balance(to), 20n);
});

test("an unknown outcome is resumed without signing, and an unavailable signer does not turn it into a failure", async (t) => {
  const [store, request] = [new MemoryStore(), keyed()];
  const error = await (await through(t, { [send]: rejection }, { store })).pay(request).catch((e) => e);
  assert.ok(error instanceof PaymentError);
  assert.equal(error.outcome, "unknown");
  const payer = await open({ store });
  await assert.rejects(payer.pay({ ...request, signer: { request: disconnect } }), { code: "signer", outcome: "unknown" });
  assert.equal((await payer.pay({ ...request, signer: neverSigns })).hash, error.transaction.hash);
  assert.equal((await client.send(error.transaction)).hash, error.transaction.hash);
  assert.equal(await balance(request.to), 1n);
});

test("an abort after sending leaves the outcome unknown, and an earlier abort is a failure", async (t) => {
  const controller = new AbortController();
  const payer = await through(t, { [send]: () => (controller.abort(), disconnect()) });
  await assert.rejects(payer.pay(keyed({ signal: controller.signal })), { code: "timeout", outcome: "unknown" });
  await assert.rejects(client.pay(payment({ signal: controller.signal })), { code: "timeout", outcome: "failed" });
});

test("after a refused simulation or an expiry, the same key pays", async (t) => {
  const [store, request] = [new MemoryStore(), keyed({ signer: wallets[3] })];
  const payer = await open({ store });
  const amount = (await balance(wallets[3].address)) + 1n;
  await assert.rejects(payer.pay({ ...request, amount }), { code: "insufficientBalance", outcome: "failed", transaction: undefined });

  // The gateway approves the simulation, so that the test does not depend on how soon the transaction expires.
  const approve = editResult((result) => Object.assign(result, { code: 0 }));
  const lossy = await through(t, { ledger_simulate: approve, [send]: rejection }, { store });
  const lost = await lossy.pay({ ...request, validForMs: 1 }).catch((e) => e);
  await until("the transaction expires", async () => {
    await client.pay(payment({ signer: wallets[4] })); // makes a block
    return (await client.status()).blockTime > lost.transaction.tx.validUntil;
  });
  if (lost.outcome === "unknown") await assert.rejects(payer.pay(request), { code: "expired", outcome: "failed" });
  await payer.pay(request);
  assert.equal(await balance(request.to), 1n);
});

test("a refusal in a block is a failure with its receipt, after which the same key pays", async (t) => {
  const [store, request] = [new MemoryStore(), keyed()];
  const template = await client.pay(payment());
  const refuse = async () => {
    const { tx, bodyHash, raw } = JSON.parse((await store.load(request.idempotencyKey)).record);
    const result = { ...template, hash: keccak256(raw), bodyHash, nonce: tx.nonce, status: "refused", code: 102, events: [] };
    return JSON.stringify({ result });
  };
  const error = await (await through(t, { [send]: refuse }, { store })).pay(request).catch((e) => e);
  assert.deepEqual([error.outcome, error.code, error.receipt.status], ["failed", "assetPaused", "refused"]);
  const payer = await open({ store });
  await assert.rejects(payer.pay({ ...request, amount: 2n }), IdempotencyConflictError);
  await payer.pay(request);
  assert.equal(await balance(request.to), 1n);
});

test("missing and surplus signers and a read-only API key fail before anything is signed", async () => {
  const legs = [{ from: wallets[2].address, to: newAddress(), asset, amount: 1n }];
  await assert.rejects(client.execute({ transfer: { legs } }, { signer: neverSigns }), { code: "unauthorized", outcome: "failed" });
  await assert.rejects(client.pay(payment({ signer: [neverSigns, wallets[2]] })), { code: "superfluousSignature", outcome: "failed" });
  const reader = await open({ nodes, apiKey: keys.reader });
  await assert.rejects(reader.pay(keyed({ signer: neverSigns })), { code: "scopeMissing", outcome: "failed" });
});

test("another payment's outcome is not taken for this one's", async (t) => {
  const { tx } = await client.call("ledger_getTransaction", (await client.pay(payment())).hash);
  const ledger_getOutcome = editResult((result) => Object.assign(result, earlier));
  const earlier = { ...(await client.call("ledger_getOutcome", tx)), receipt: null, outcome: "failed", reason: "expired" };
  await assert.rejects((await through(t, { [send]: rejection, ledger_getOutcome })).pay(keyed()), { outcome: "unknown" });
});

for (const field of ["hash", "bodyHash"]) {
  test(`a damaged ${field} in an outcome causes neither a second payment nor a wrong receipt`, async (t) => {
    let damaged = false;
    const ledger_getOutcome = editResult(({ receipt }) => {
      if (receipt && !damaged) [receipt[field], damaged] = [`0x${"1".repeat(64)}`, true];
    });
    const request = keyed();
    const receipt = await (await through(t, { [send]: forwardThen(disconnect), ledger_getOutcome })).pay(request);
    assert.deepEqual(receipt, await client.call("ledger_getReceipt", receipt.hash));
    assert.equal(await balance(request.to), 1n);
  });
}

test("nothing is sent if the store fails, and a write that persisted despite its error is resumed", async () => {
  const [store, request] = [new MemoryStore(), keyed()];
  const load = (key) => store.load(key);
  for (const broken of [
    { load: disconnect },
    { load, create: disconnect },
    { load, create: async () => false },
    { load, create: (...args) => store.create(...args).then(disconnect) },
  ]) {
    await assert.rejects((await open({ store: broken })).pay(request), { code: "idempotencyStore", outcome: "unknown" });
  }
  assert.equal(await balance(request.to), 0n);
  await (await open({ store })).pay({ ...request, signer: neverSigns });
  assert.equal(await balance(request.to), 1n);
});

test("a damaged record is never treated as absent, and another network's record is a conflict", async () => {
  const [store, request] = [new MemoryStore(), keyed()];
  await (await open({ store })).pay(request);
  const { record } = await store.load(request.idempotencyKey);
  const edited = (change) => JSON.stringify({ ...JSON.parse(record), ...change });
  const changes = [{ format: "other" }, { key: "other" }, { outcome: "done" }, { receipt: null }, { tx: null }, { raw: "0x54c0" }];
  for (const damaged of ["", "null", record.slice(0, -1), ...changes.map(edited)]) {
    const payer = await open({ store: { load: async () => ({ version: 1, record: damaged }) } });
    await assert.rejects(payer.pay({ ...request, signer: neverSigns }), { code: "idempotencyStore", outcome: "unknown" });
  }
  const elsewhere = await open({ store, network: { networkId: "other", chainId: 7077 } });
  await assert.rejects(elsewhere.pay(request), IdempotencyConflictError);
  await assert.rejects(elsewhere.status(), { code: "network" });
});

test("a hold is repeated with a later expiry, and is created once", async () => {
  const [payer, hold] = [await open(), { from: wallets[1].address, to: wallets[2].address, asset, amount: 1n }];
  const create = (seconds) => payer.execute(
    { createHold: { ...hold, expiry: Math.floor(Date.now() / 1000) + seconds } }, { idempotencyKey: "hold", signer: wallets[1], timeoutMs: patience });
  assert.deepEqual(await create(3600), await create(7200));
});
