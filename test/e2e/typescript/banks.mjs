// Payments between two banks are made once, credited once and proven.
import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { Wallet, sha256, toUtf8Bytes } from "ethers";
import { depositsIn, verifyReceiptProof } from "../../../client/typescript/dist/index.js";
import { eventOf, foundBanks, inAnHour } from "../banks.mjs";
import { patience, until } from "../devnet.mjs";
import { disconnect, editResult } from "../gateway.mjs";
import { basePort, client, keys, neverSigns, nodes, open, through, wallets } from "./network.mjs";

describe("two banks", () => {
  const [alice, shop] = [Wallet.createRandom(), wallets[9]]; // keys.payer is bound to the shop
  let a, b, execute;

  before(async () => {
    ({ a, b, execute } = await foundBanks(client, "RES"));
    await a.admit(alice.address);
    await Promise.all([[alice, a], [shop, b]].map(async ([customer, bank]) => {
      await bank.approve(customer.address);
      await execute({ chooseDeposit: { asset: bank.asset } }, customer);
    }));
    await a.issue(alice.address, 10_000n);
  });

  const order = (idempotencyKey, amount) => ({ idempotencyKey, signer: alice, to: shop.address, asset: a.asset, amount, reference: "INV-17", timeoutMs: patience });
  const received = async () => (await client.balance(shop.address, b.asset)).available;
  const connectBound = () => open({ nodes, apiKey: keys.payer });

  // depositsSince returns the shop's deposits from a height until now. A last deposit marks the end.
  async function depositsSince(fromHeight, ...followers) {
    const last = await b.issue(shop.address, 1n);
    return Promise.all(followers.map(async (follower) => {
      const all = [];
      for await (const { deposits } of follower.deposits({ accounts: [shop.address], fromHeight })) {
        if (deposits[0]?.hash === last.hash) return all;
        all.push(...deposits);
      }
    }));
  }

  test("a keyed payment is made once through repeats and a lost store, and is credited once", async (t) => {
    const request = order("invoice-17", 300n);
    const payer = await through(t, { ledger_sendRawTransactionSync: (forward) => forward().then(disconnect) });
    const [receipt, concurrent] = await Promise.all([payer.pay(request), payer.pay(request)]);
    assert.deepEqual(receipt.events.map(({ type }) => type), ["paidOut", "reservesMoved", "paidIn"]);
    const repeat = { ...request, signer: { ...neverSigns, address: alice.address } };
    assert.deepEqual([concurrent, await payer.pay(repeat)], [receipt, receipt]);
    assert.deepEqual(await (await open()).pay(repeat), { ...receipt, adopted: true });
    assert.equal(await received(), 300n);

    const { hash, height, blockTime } = receipt;
    const [[{ explorerId, ...deposit }, ...others], bound] = await depositsSince(height, client, await connectBound());
    const id = `${hash}-${shop.address.toLowerCase()}-in0`;
    assert.deepEqual(deposit, { id, type: "paidIn", from: alice.address, to: shop.address, asset: b.asset, amount: 300n, reference: "INV-17", hash, height, blockTime });
    assert.deepEqual([others, bound.map(({ id }) => id)], [[], [id]]);
    assert.deepEqual(depositsIn(receipt, [alice.address, a.issuer.address, b.issuer.address]), []);
    const indexed = await until("the explorer has the payment", async () => {
      const response = await fetch(`http://127.0.0.1:${basePort + 300}/api/v1/payments/${explorerId}`, { headers: { authorization: `Bearer ${keys.staff}` } });
      return response.ok && response.json();
    });
    assert.deepEqual([indexed.id, indexed.from, indexed.to], [explorerId, alice.address, shop.address]);

    const proof = await client.receiptProof(hash, { timeoutMs: patience });
    const genesisHash = sha256(toUtf8Bytes(JSON.parse(proof).genesis));
    assert.deepEqual(verifyReceiptProof(proof, genesisHash).events, receipt.events);
    const forged = proof.replace(`"payer":"${alice.address}"`, `"payer":"${shop.address}"`);
    assert.throws(() => verifyReceiptProof(forged, genesisHash), { code: "invalidProof", message: /outcome/ });
  });

  test("a customer with a bound key pays a customer of another bank once", async () => {
    const refund = { ...order("refund-17", 5n), signer: shop, to: alice.address, asset: b.asset };
    await b.issue(shop.address, 5n);
    const before = await received();
    const { hash } = await (await connectBound()).pay(refund);
    assert.equal((await (await connectBound()).pay(refund)).hash, hash);
    assert.equal(await received(), before - 5n);
  });

  test("a bound key reads a deposit asset, but its hidden supply throws", async () => {
    const bound = await connectBound();
    const listed = (await bound.call("ledger_listAssets")).items.find(({ asset }) => asset === b.asset);
    for (const asset of [await bound.asset(b.asset), listed]) {
      assert.deepEqual([asset.partial, asset.decimals, "supply" in { ...asset }], [true, 2, false]);
      for (const field of ["supply", "holds"]) assert.throws(() => asset[field], { code: "notPermitted" });
    }
    assert.equal((await bound.call("ledger_getDeposit", b.asset)).position, null);
    assert.equal((await client.asset(b.asset)).supply, await received());
  });

  test("a converted capture has its hold's ID and reference, while the hold is open and after it has ended", async () => {
    const createHold = { from: alice.address, to: shop.address, asset: a.asset, amount: 5n, expiry: inAnHour(), reference: "alice" };
    const { hold } = eventOf(await execute({ createHold }, alice), "holdCreated");
    assert.equal((await client.call("ledger_getHold", hold)).committed, true);
    for (const [amount, reference] of [[2n, "first part"], [3n, ""]]) {
      const { height } = await execute({ captureHold: { hold, amount, reference } }, shop);
      for (const deposits of await depositsSince(height, client, await connectBound())) {
        assert.deepEqual(deposits.map((d) => [d.type, d.asset, d.amount, d.hold, d.holdReference, d.reference]), [["paidIn", b.asset, amount, hold, "alice", reference]]);
      }
    }
  });

  test("payments that their bank cannot settle are paid once when it has reserves", async (t) => {
    const before = await received();
    const { uncommitted } = (await client.call("ledger_getDeposit", a.asset)).position;
    const requests = [1, 2, 3, 4].map((i) => order(`rent-${i}`, uncommitted));
    let isStale = false; // another payment can take the reserves after a simulation
    const payer = await through(t, { ledger_simulate: editResult((result) => isStale && Object.assign(result, { status: "applied", code: 0 })) });

    // These compete for the reserve, so the loser's simulation, submission or block can refuse it.
    const results = await Promise.allSettled(requests.slice(0, 2).map((request) => payer.pay(request)));
    assert.deepEqual(results.map(({ value, reason }) => value?.status ?? reason.code).sort(), ["applied", "bankCannotSettle"]);
    await assert.rejects(payer.pay(requests[2]), { code: "bankCannotSettle", outcome: "failed" });
    isStale = true;
    await assert.rejects(payer.pay(requests[3]), { code: "bankCannotSettle", outcome: "unknown" });

    await a.addReserves(10_000n); // enough to pay twice
    const payAll = async (payer) => (await Promise.all(requests.map((request) => payer.pay(request)))).map(({ hash }) => hash);
    const hashes = await payAll(payer);
    assert.deepEqual([await payAll(payer), await payAll(await open())], [hashes, hashes]);
    assert.equal(await received(), before + 4n * uncommitted);
  });
});
