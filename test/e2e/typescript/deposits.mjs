// deposits() misses and repeats nothing.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { connect as connectTcp, createServer } from "node:net";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { CursorPrunedError, connect, depositsIn, verifyWebhook } from "../../../client/typescript/dist/index.js";
import { binary, patience, startDevnet, until } from "../devnet.mjs";
import { asset, basePort, client, customer, keys, newAddress, newDirectory, nodes, open, payment, wallets } from "./network.mjs";

const transfer = (...legs) => client.execute(
  { transfer: { legs: legs.map(([to, amount]) => ({ from: wallets[1].address, to, asset, amount })) } }, { signer: wallets[1], timeoutMs: patience });

// take reads batches until it has a number of deposits, and returns them with the last cursor.
async function take(batches, count) {
  const deposits = [];
  for (;;) {
    const { value } = await batches.next();
    deposits.push(...value.deposits);
    if (deposits.length >= count) return { deposits, cursor: value.cursor };
  }
}

function follow(t, follower, options) {
  const controller = new AbortController();
  const batches = follower.deposits({ ...options, signal: controller.signal });
  t.after(() => (controller.abort(), batches.return()));
  return batches;
}

// startRelay forwards connections to a node until stop is called.
async function startRelay(t, url) {
  const sockets = [];
  const server = createServer((socket) => {
    const upstream = connectTcp(new URL(url).port, "127.0.0.1");
    sockets.push(socket.on("error", () => {}), upstream.on("error", () => {}));
    socket.pipe(upstream).pipe(socket);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = () => (server.close(), sockets.forEach((socket) => socket.destroy()));
  t.after(stop);
  return { url: `http://127.0.0.1:${server.address().port}`, stop };
}

test("deposits continue across the loss of a node and a restart", async (t) => {
  const [a, b, relay] = [newAddress(), newAddress(), await startRelay(t, nodes[0])];
  const retries = [];
  const batches = follow(t, await open({ nodes: [relay.url, nodes[1]] }), { accounts: [a, b.toLowerCase()], onRetry: (e) => retries.push(e.code) });
  const start = await take(batches, 0);
  const first = await transfer([a, 1n], [newAddress(), 9n], [a, 1n], [b, 2n]);
  const before = await take(batches, 3);
  relay.stop();
  await transfer([b, 3n]);
  const during = await take(batches, 1);
  await batches.return();
  await transfer([a, 4n]);
  const after = await take(follow(t, await open(), { accounts: [a, b], cursor: during.cursor }), 1);

  const seen = [before, during, after].flatMap(({ deposits }) => deposits);
  assert.deepEqual(seen.map(({ to, amount }) => [to, amount]), [[a, 1n], [a, 1n], [b, 2n], [b, 3n], [a, 4n]]);
  assert.equal(new Set(seen.map(({ id }) => id)).size, 5);
  assert.ok(retries.includes("unreachable"));
  for (const from of [{ cursor: start.cursor }, { fromHeight: first.height }]) {
    assert.deepEqual((await take(follow(t, await open({ nodes: [nodes[1]] }), { accounts: [a, b], ...from }), 5)).deposits, seen);
  }
});

test("a bound key gets the same IDs, and an error for another customer's account", async (t) => {
  const receipt = await transfer([newAddress(), 1n], [customer, 2n], [customer, 3n]);
  const bound = await open({ nodes, apiKey: keys.customer });
  const { deposits } = await take(follow(t, bound, { accounts: [customer], fromHeight: receipt.height }), 2);
  assert.deepEqual(deposits, depositsIn(receipt, [customer]).map((deposit) => ({ ...deposit, explorerId: undefined })));
  await assert.rejects(follow(t, bound, { accounts: [customer, newAddress()] }).next(), { code: "notPermitted" });
});

test("captures are deposits, with the explorer's ID; holds and payments to oneself are not", async () => {
  const [from, to] = [wallets[1].address, wallets[2].address];
  const expiry = Math.floor(Date.now() / 1000) + 3600;
  const options = { signer: wallets[1], timeoutMs: patience };
  const held = await client.execute({ settle: { legs: [{ from, to: from, asset, amount: 1n }], holds: [{ from, to, asset, amount: 5n, expiry }] } }, options);
  assert.deepEqual(depositsIn(held, [from, to]), []);
  const { hold } = held.events.find(({ type }) => type === "holdCreated");
  const [deposit, ...others] = depositsIn(await client.execute({ captureHold: { hold, amount: 3n } }, { ...options, signer: wallets[2] }), [from, to]);
  assert.deepEqual([deposit.type, deposit.to, deposit.amount, others], ["holdCaptured", to, 3n, []]);
  const indexed = await until("the explorer has the payment", async () => {
    const response = await fetch(`http://127.0.0.1:${basePort + 300}/api/v1/payments/${deposit.explorerId}`, { headers: { authorization: `Bearer ${keys.staff}` } });
    return response.ok && response.text();
  });
  assert.ok(indexed.includes(deposit.hash));
});

test("a captured hold has the hold's ID and reference, while it is open and after it has ended, also with a bound key", async (t) => {
  const [payee, expiry] = [wallets[9], Math.floor(Date.now() / 1000) + 3600];
  const createHold = { from: wallets[1].address, to: payee.address, asset, amount: 5n, expiry, reference: "alice" };
  const { hold } = (await client.execute({ createHold }, { signer: wallets[1], timeoutMs: patience })).events.find((event) => event.hold);
  for (const [amount, reference] of [[2n, "first part"], [3n, ""]]) {
    const receipt = await client.execute({ captureHold: { hold, amount, reference } }, { signer: payee, timeoutMs: patience });
    assert.equal(depositsIn(receipt, [payee.address])[0].hold, hold);
    for (const follower of [client, await open({ nodes, apiKey: keys.payer })]) {
      const batches = follow(t, follower, { accounts: [payee.address], fromHeight: receipt.height });
      const [deposit] = (await take(batches, 1)).deposits;
      assert.deepEqual([deposit.hold, deposit.holdReference, deposit.reference], [hold, "alice", reference]);
    }
  }
});

test("a cursor names its block, also with a bound key, and a cursor of release 0.4.0 stays valid", async (t) => {
  const bound = await open({ apiKey: keys.customer, nodes });
  const latest = `${client.network.networkId}:${(await client.status()).height}:${2 ** 32 - 1}`;
  const idle = (await take(follow(t, bound, { accounts: [customer], cursor: latest }), 0)).cursor;
  const receipt = await transfer([customer, 1n]);
  const credited = (await take(follow(t, bound, { accounts: [customer], fromHeight: receipt.height }), 1)).cursor;
  for (const cursor of [idle, credited]) {
    const [network, height, index, hash] = cursor.split(":");
    assert.equal(hash, (await client.call("ledger_getBlock", Number(height))).hash.slice(2, 18));
    const old = `${network}:${height}:${index}`;
    assert.equal((await take(follow(t, bound, { accounts: [customer], cursor: old }), 0)).cursor, cursor);
    await assert.rejects(follow(t, bound, { accounts: [customer], cursor: `${old}:${"0".repeat(16)}` }).next(), { code: "historyChanged" });
  }
});

test("an unusable cursor or list of accounts is an error, and an abort ends the iteration", async () => {
  const next = (options) => client.deposits({ accounts: [customer], ...options }).next();
  for (const options of [{ cursor: "" }, { cursor: "12" }, { accounts: [] }, { accounts: customer }, { fromHeight: 0 }]) {
    await assert.rejects(next(options), { code: "invalidArgument" });
  }
  await assert.rejects(next({ cursor: "other-network:1:0" }), { code: "network" });
  const paid = newAddress();
  await transfer([paid, 1n]);
  await assert.rejects(next({ accounts: [paid] }), { code: "startRequired" });
  const controller = new AbortController();
  for await (const _ of client.deposits({ accounts: [newAddress()], signal: controller.signal })) setImmediate(() => controller.abort());
});

const port = basePort + 10;

// newPruningHome sets up a new chain whose only node retains very few blocks, and posts each block to a webhook.
async function newPruningHome(webhook, secret) {
  const directory = newDirectory();
  await (await startDevnet(port, "--validators", "1", "--dir", directory)).stop();
  const inHome = (name) => path.join(directory, "node0", name);
  for (const name of ["data", "chain-started"]) rmSync(inHome(name), { recursive: true });
  // A last-sign state shows that the key has not signed on the new chain.
  mkdirSync(inHome("data"));
  writeFileSync(inHome("data/priv_validator_state.json"), '{"height": "0", "round": 0, "step": 0}');
  writeFileSync(inHome("genesis.json"), readFileSync(inHome("genesis.json"), "utf8").replace(/("max_age_\w+": *)"\d+"/g, '$1"2"'));
  writeFileSync(inHome("hook.secret"), `${secret}\n`, { mode: 0o600 });
  writeFileSync(inHome("webhooks.toml"), `[[webhook]]\nname = "test"\nurl = "${webhook}"\nsecret_file = "hook.secret"\nkind = "newBlocks"\nfrom = 1\n`);
  return inHome(".");
}

async function startNode(t, home) {
  const settings = { TALLY_STORAGE_KEEP: "1 blocks", TALLY_SNAPSHOT_INTERVAL: "1s", TALLY_WEBHOOKS_FILE: path.join(home, "webhooks.toml") };
  const child = spawn(binary, ["start", "--home", home], { env: { ...process.env, ...settings }, stdio: ["ignore", "ignore", "pipe"] });
  const [log, exited] = [buffer(child.stderr), once(child, "exit")];
  const stop = () => (child.kill("SIGINT"), exited);
  t.after(stop);
  const client = await until("the node answers", async () => {
    if (child.exitCode !== null) assert.fail(String(await log));
    return connect({ nodes: [`http://127.0.0.1:${port}`] }).catch(() => undefined);
  });
  return { client, stop };
}

test("a node's webhook is verified, and a pruned cursor is a clear error", async (t) => {
  const secret = "5".repeat(64);
  let request;
  const receiver = createHttpServer(async (incoming, response) => {
    request = { body: await buffer(incoming), signature: incoming.headers["tallystick-signature"], now: Date.now() };
    response.end();
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  t.after(() => receiver.close().closeAllConnections());
  const home = await newPruningHome(`http://127.0.0.1:${receiver.address().port}`, secret);
  const { client: pruning, stop } = await startNode(t, home);

  await until("the node has pruned blocks", async () => {
    await pruning.pay(payment({ asset: (await pruning.asset("USD")).asset })); // makes a block
    return (await pruning.status()).earliestHeight > 1;
  });
  await until("a delivery", () => request);
  assert.equal(verifyWebhook({ ...request, secret }).networkId, pruning.network.networkId);

  await stop(); // a running node can still serve pruned blocks from its cache
  await startNode(t, home);
  await assert.rejects(follow(t, pruning, { accounts: [customer], fromHeight: 1 }).next(), CursorPrunedError);
});
