// The back office of TestProductionRehearsal, whose only argument is its settings in JSON. With a key, it pays orders until
// SIGINT. Otherwise, it reports the shop's deposits and webhook deliveries. It prints one line of JSON for each event.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, depositsIn, PaymentError, parseAddress, verifyWebhook } from "../../../client/typescript/dist/index.js";
import { DirectoryStore } from "../../../client/typescript/dist/directory-store.js";
import { keySigner } from "../../../client/typescript/test/signers.mjs";

const maxUnfinished = 200;
const settings = JSON.parse(process.argv[2]);
const { nodes, apiKey, shop } = settings;
const client = await connect({ nodes, apiKey, store: new DirectoryStore(settings.store) });
const { asset } = await client.asset("TALLY");

const print = (event, fields) => console.log(JSON.stringify({ event, at: Date.now(), ...fields }));
const sha256 = (text) => createHash("sha256").update(text).digest();
const random = (subject) => sha256(`${settings.seed} ${subject}`).readUInt32BE() / 2 ** 32;

// An order pays the shop, and one of the accounts that longchain has created.
async function payUntilDone(signer, order) {
  const number = Math.floor(random(`customer ${order}`) * settings.customers);
  const customer = parseAddress(`0x${sha256(String(number)).toString("hex", 0, 20)}`);
  const legs = [shop, customer].map((to) => ({ from: signer.address, to, asset, amount: 1n, reference: order }));
  for (; ; await sleep(1000)) {
    try {
      return (await client.execute({ transfer: { legs } }, { signer, idempotencyKey: order })).hash;
    } catch (error) {
      if (!(error instanceof PaymentError)) throw error;
      print("retry", { order, outcome: error.outcome, message: error.message });
    }
  }
}

// One order in twenty reaches two workers at once.
async function payOrder(signer, order, began) {
  const workers = random(`repeat ${order}`) < 0.05 ? 2 : 1;
  const hashes = await Promise.all(Array.from({ length: workers }, () => payUntilDone(signer, order)));
  assert.equal(hashes.at(-1), hashes[0]);
  print("paid", { order, hash: hashes[0], began });
}

// Orders arrive at random, without waiting for earlier ones, unless too many are unfinished.
async function pay() {
  const signer = keySigner(settings.key);
  const unfinished = new Set();
  let stopping = false;
  process.on("SIGINT", () => (stopping = true));
  for (let i = 0, due = Date.now(); !stopping; i++) {
    const order = `${settings.name}-${i}`;
    const paying = payOrder(signer, order, Math.round(due)).then(() => unfinished.delete(paying));
    if (unfinished.add(paying).size >= maxUnfinished) await Promise.race(unfinished);
    due -= (1000 * Math.log(1 - random(`pause ${order}`))) / settings.rate;
    await sleep(Math.max(due - Date.now(), 0));
  }
  await Promise.all(unfinished);
}

async function receive() {
  const credit = (event, deposits) => deposits.forEach(({ reference, hash }) => print(event, { order: reference, hash }));
  let last = { height: 0, index: 0 };
  const delivered = new Map(); // transaction hashes by position
  createServer(async (request, response) => {
    const body = await buffer(request).catch(() => undefined);
    if (!body) return; // the node has stopped during the request
    const { notices } = verifyWebhook({ body, signature: request.headers["tallystick-signature"], secret: settings.secret });
    for (const { cursor, receipt } of notices) {
      const position = `${cursor.height}/${cursor.index}`;
      if ((cursor.height - last.height || cursor.index - last.index) <= 0) {
        if (receipt) assert.equal(receipt.hash, delivered.get(position), "a repeated notice differs from the first");
        continue;
      }
      delivered.set(position, receipt?.hash);
      if (receipt) credit("webhook", depositsIn(receipt, [shop]));
      last = cursor;
    }
    response.end();
  }).listen(settings.port, "127.0.0.1");
  const onRetry = ({ message }) => print("retry", { message });
  for await (const { deposits } of client.deposits({ accounts: [shop], fromHeight: 1, onRetry })) credit("deposit", deposits);
}

await (settings.key ? pay() : receive());
