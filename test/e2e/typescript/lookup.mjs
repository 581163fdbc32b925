// A key pays once although its store is lost or outdated, and a receipt from a lost block is an error.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SigningKey } from "ethers";
import { MemoryStore, bodyHash, encodeTransaction } from "../../../client/typescript/dist/index.js";
import { patience, until } from "../devnet.mjs";
import { disconnect, editResult, rpcError, startGateway } from "../gateway.mjs";
import { asset, balance, client, keyed, keys, neverSigns, node, nodes, open, payment, through, wallets } from "./network.mjs";

const [send, find] = ["ledger_sendRawTransactionSync", "ledger_findPayment"];
const rejection = () => rpcError(-32003, "insufficientBalance");
const lacksMethod = () => rpcError(-32601, "methodNotFound");
const answer = (result) => () => JSON.stringify({ result });
const recordOf = async (store, { idempotencyKey }) => JSON.parse((await store.load(idempotencyKey)).record);
const reportExpiry = editResult((result) => Object.assign(result, { outcome: "failed", reason: "expired", receipt: null }));

// lagging gives an outdated answer to two calls, and forwards the rest.
function lagging(outdated) {
  let calls = 0;
  return (forward) => (++calls <= 2 ? outdated() : forward());
}

// unsent stores an attempt as unknown, and returns its transaction, which no node has seen.
async function unsent(t, store, request) {
  const { outcome, transaction } = await (await through(t, { [send]: rejection }, { store })).pay(request).catch((error) => error);
  assert.equal(outcome, "unknown");
  return transaction;
}

test("a new store adopts the payment without simulating or signing, also with a bound key", async (t) => {
  const request = keyed({ amount: await balance(wallets[9].address), signer: wallets[9] });
  const first = await (await open()).pay(request);
  assert.equal(first.adopted, undefined);
  const signer = { ...neverSigns, address: wallets[9].address };
  for (const payer of [await through(t, { ledger_simulate: disconnect }), await open({ nodes, apiKey: keys.payer })]) {
    for (const _ of ["adopted", "stored"]) assert.deepEqual(await payer.pay({ ...request, signer }), { ...first, adopted: true });
  }
  await client.pay(payment({ to: wallets[9].address, amount: 100n }));
});

test("other contents, another sender and skipLookup make new payments", async () => {
  const request = keyed();
  for (const change of [{}, { amount: 2n }, { signer: wallets[2] }, { skipLookup: true }]) {
    assert.equal((await (await open()).pay({ ...request, ...change })).adopted, undefined);
  }
  assert.equal(await balance(request.to), 5n);
});

test("holds and allowances are adopted with their original expiries", async () => {
  const operations = {
    createHold: { from: wallets[1].address, to: wallets[2].address, asset, amount: 1n, reference: "adopted" },
    grantAllowance: { spender: wallets[2].address, purpose: "pay", asset, amount: 1n, payees: [wallets[2].address] },
  };
  for (const [name, fields] of Object.entries(operations)) {
    const execute = async (seconds, signer) => (await open()).execute(
      { [name]: { ...fields, expiry: Math.floor(Date.now() / 1000) + seconds } }, { idempotencyKey: name, signer, timeoutMs: patience });
    const first = await execute(3600, wallets[1]);
    assert.deepEqual(await execute(7200, neverSigns), { ...first, adopted: true });
  }
});

test("a pending transaction of another client is stored as unknown, resent and marked", async (t) => {
  const [store, request] = [new MemoryStore(), keyed()];
  const tx = { ...(await unsent(t, new MemoryStore(), request)).tx, validUntil: 0 };
  const { r, s, yParity } = new SigningKey(wallets[1].privateKey).sign(bodyHash(client.network, tx));
  const { raw, hash } = encodeTransaction(client.network, tx, [{ scheme: 1, signer: tx.sender, signature: `${r}${s.slice(2)}0${yParity}` }]);
  const payer = await through(t, { [find]: answer({ status: "pending", height: 1, raw }), [send]: rejection }, { store });
  await assert.rejects(payer.pay({ ...request, signer: neverSigns }), { outcome: "unknown" });
  const record = await recordOf(store, request);
  assert.deepEqual([record.outcome, record.adopted, record.raw], ["unknown", true, raw]);
  const receipt = await (await open({ store })).pay({ ...request, signer: neverSigns });
  assert.deepEqual([receipt.hash, receipt.adopted], [hash, true]);
});

test("a restored store finds the retry that paid, whether its last attempt is unknown or failed", async (t) => {
  const [stores, request] = [[new MemoryStore(), new MemoryStore()], keyed()];
  await unsent(t, stores[0], request);
  await stores[1].create(request.idempotencyKey, 1, JSON.stringify({ ...(await recordOf(stores[0], request)), outcome: "failed" }));
  const paid = await (await open()).pay({ ...request, validForMs: 1_200_000 });
  for (const store of stores) {
    const payer = await through(t, { [send]: rejection, ledger_getOutcome: reportExpiry }, { store });
    assert.deepEqual(await payer.pay({ ...request, signer: neverSigns }), { ...paid, adopted: true });
  }
});

test("a pending copy of a failed attempt is not adopted", async (t) => {
  const [store, request] = [new MemoryStore(), keyed()];
  const stale = answer({ status: "pending", height: 1, raw: (await unsent(t, store, request)).raw });
  const expiring = await through(t, { [find]: lagging(stale), [send]: rejection, ledger_getOutcome: reportExpiry }, { store });
  await assert.rejects(expiring.pay(request), { code: "expired", outcome: "failed" });
  assert.equal((await (await through(t, { [find]: lagging(stale) }, { store })).pay(request)).adopted, undefined);
});

test("a node that lists a failed attempt does not hide a later payment", async (t) => {
  const [first, restored, request] = [new MemoryStore(), new MemoryStore(), keyed()];
  const stale = answer({ status: "pending", height: 1, raw: (await unsent(t, first, request)).raw });
  await restored.create(request.idempotencyKey, 1, JSON.stringify({ ...(await recordOf(first, request)), outcome: "failed" }));
  const paid = await (await open()).pay({ ...request, validForMs: 1_200_000 });
  const payer = await through(t, { [find]: lagging(stale) }, { store: restored });
  assert.deepEqual(await payer.pay({ ...request, signer: neverSigns }), { ...paid, adopted: true });
});

test("only a definite answer allows signing", async (t) => {
  const other = await (await open()).pay(keyed());
  const { raw } = await client.call("ledger_getTransaction", other.hash);
  const answers = {
    none: (forward) => forward(),
    lacking: lacksMethod,
    down: disconnect,
    indexing: () => rpcError(-32002, "catchingUp"),
    denied: () => rpcError(-32000, "notPermitted"),
    gateway: () => rpcError(-32601),
    otherPayment: answer({ status: "applied", height: 1, raw, receipt: { ...other, events: [] } }),
    empty: answer({ status: "pending", height: 1 }),
  };
  for (const [first, second] of Object.keys(answers).flatMap((a) => Object.keys(answers).map((b) => [a, b]))) {
    const controller = new AbortController();
    let rounds = 0;
    const urls = [
      await startGateway(t, node, { [find]: (forward) => (++rounds > 1 && controller.abort(), answers[first](forward)) }),
      await startGateway(t, node, { [find]: answers[second] }),
    ];
    const pair = [first, second];
    const signs = pair.includes("none");
    const error = await (await open({ nodes: urls })).pay(keyed({ signer: neverSigns, signal: controller.signal })).catch((e) => e);
    assert.deepEqual([error.outcome, error.code === "signer"], signs ? ["failed", true] : ["unknown", false], String(pair));
  }
});

test("an unavailable signer prevents the lookup, so the outcome is unknown", async () => {
  await assert.rejects((await open()).pay(keyed({ signer: { request: disconnect } })), { code: "signer", outcome: "unknown" });
});

test("a payment without a key makes no lookup", async (t) => {
  const payer = await through(t, { [find]: () => rpcError(-32000, "notPermitted") }, { store: undefined });
  assert.equal((await payer.pay(payment())).status, "applied");
});

test("a stored receipt is an error only if a node of its network has another block at its height", async (t) => {
  const [original, store, request] = [new MemoryStore(), new MemoryStore(), keyed({ signer: wallets[9] })];
  await (await open({ store: original })).pay(request);
  const record = await recordOf(original, request);
  const blockHash = `0x${"1".repeat(64)}`;
  await store.create(request.idempotencyKey, 1, JSON.stringify({ ...record, receipt: { ...record.receipt, blockHash } }));

  const pruned = await startGateway(t, node, { ledger_getBlock: () => rpcError(-32001, "unknownHeight") });
  for (const options of [{}, { nodes, apiKey: keys.payer }, { nodes: [pruned, node] }]) {
    await assert.rejects((await open({ ...options, store })).pay(request), (e) => e.code === "historyChanged" && !("outcome" in e));
  }
  assert.equal((await store.load(request.idempotencyKey)).version, 1);

  let replaced = false;
  const successor = {
    ledger_getBlock: (forward) => ((replaced = true), forward()),
    ledger_status: editResult((status) => replaced && (status.networkId = "successor")),
  };
  const unhelpful = [disconnect, () => rpcError(-32001, "unknownHeight"), () => rpcError(-32002, "busy"), answer(null), editResult((block) => block.height++)];
  for (const handlers of [successor, ...unhelpful.map((ledger_getBlock) => ({ ledger_getBlock }))]) {
    assert.equal((await (await through(t, handlers, { store })).pay(request)).blockHash, blockHash);
  }
  assert.equal(await balance(request.to), 1n);
});

test("a stored attempt waits while another is pending, unless that one has failed", async (t) => {
  const [store, request] = [new MemoryStore(), keyed()];
  const own = await unsent(t, store, request);
  const other = await unsent(t, new MemoryStore(), { ...request, validForMs: 1_200_000 });
  const pending = { [find]: answer({ status: "pending", height: 1, raw: other.raw }) };
  const error = await (await through(t, pending, { store })).pay(request).catch((e) => e);
  assert.deepEqual([error.outcome, error.code, error.transaction.hash], ["unknown", "idempotencyPending", other.hash]);
  const ledger_getOutcome = (forward, [, hash]) => (hash === other.bodyHash ? reportExpiry(forward) : forward());
  const payer = await through(t, { [find]: lagging(pending[find]), ledger_getOutcome }, { store });
  const receipt = await until("the attempt is sent", () => payer.pay(request).catch((e) => assert.equal(e.outcome, "unknown")));
  assert.equal(receipt.hash, own.hash);
});

test("a receipt proof comes from the node that has the transaction", async (t) => {
  const { hash } = await client.pay(payment());
  await client.pay(payment()); // makes the next block
  const joined = await startGateway(t, node, { ledger_getFullReceiptProof: answer(null) });
  await assert.rejects((await open({ nodes: [joined] })).receiptProof(hash), { code: "notFound" });
  const proof = await (await open({ nodes: [joined, node] })).receiptProof(hash, { timeoutMs: patience });
  assert.equal(JSON.parse(proof).receipt.hash, hash);
});
