// The back office of TestProductionRehearsal, whose only argument is its settings in JSON. With a rate, it pays orders until
// SIGINT. Otherwise, it reports deposits and webhook deliveries. It prints one line of JSON for each event, and resumes from
// those lines after a restart.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const settings = JSON.parse(process.argv[2]);
const load = (file) => import(resolve(settings.source, "client/typescript", file));
const { connect, depositsIn, PaymentError, parseAddress, verifyWebhook } = await load("dist/index.js");
const { DirectoryStore } = await load("dist/directory-store.js");
const { keySigner } = await load("test/signers.mjs");

const maxUnfinished = 200;
const { nodes, apiKey, shop } = settings;
const client = await connect({ nodes, apiKey, store: new DirectoryStore(settings.store) });
const payers = settings.payers?.map(({ key, asset }) => ({ signer: keySigner(key), asset }));

const lines = readFileSync(settings.log, "utf8").split("\n");
const printedEarlier = (event) => lines.filter((line) => line.startsWith(`{"event":"${event}"`)).map((line) => JSON.parse(line));
const print = (event, fields) => console.log(JSON.stringify({ event, at: Date.now(), ...fields }));
const sha256 = (text) => createHash("sha256").update(text).digest();
const random = (subject) => sha256(`${settings.seed} ${subject}`).readUInt32BE() / 2 ** 32;

async function execute(operation, signer, idempotencyKey) {
  for (; ; await sleep(1000)) {
    try {
      return await client.execute(operation, { signer, idempotencyKey });
    } catch (error) {
      if (!(error instanceof PaymentError)) throw error;
      print("retry", { order: idempotencyKey, outcome: error.outcome, message: error.message });
    }
  }
}

// The order pays the shop, and one of the accounts that longchain has created.
async function payShop(order) {
  const [{ signer, asset }] = payers;
  const number = Math.floor(random(`customer ${order}`) * settings.customers);
  const customer = parseAddress(`0x${sha256(String(number)).toString("hex", 0, 20)}`);
  const legs = [shop, customer].map((to) => ({ from: signer.address, to, asset, amount: 1n, reference: order }));
  const { hash } = await execute({ transfer: { legs } }, signer, order);
  return { hash, to: shop, asset, amount: "1" };
}

// One bank's customer pays the other's. One order in five is the capture of a hold, whose remainder stays committed. Only the
// hash in the result comes from the ledger.
async function payOtherBank(order) {
  const [payer, payee] = random(`direction ${order}`) < 0.5 ? payers : payers.toReversed();
  const cents = (subject) => BigInt(1 + Math.floor(random(`${subject} ${order}`) * 1000));
  const [amount, held] = [cents("amount"), random(`hold ${order}`) < 0.2 ? cents("remainder") : 0n];
  const leg = { from: payer.signer.address, to: payee.signer.address, asset: payer.asset, amount, reference: order };
  let receipt;
  if (held) {
    const createHold = { ...leg, amount: amount + held, expiry: Math.floor(Date.now() / 1000) + 7 * 86400 };
    const [{ hold }] = (await execute({ createHold }, payer.signer, `hold-${order}`)).events;
    receipt = await execute({ captureHold: { hold, amount, reference: order } }, payee.signer, order);
  } else {
    receipt = await execute({ transfer: { legs: [leg] } }, payer.signer, order);
  }
  return { hash: receipt.hash, to: leg.to, asset: payee.asset, amount: `${amount}`, held: `${held}` };
}

// One order in twenty reaches two workers at once.
async function payOrder(order, began) {
  const workers = random(`repeat ${order}`) < 0.05 ? 2 : 1;
  const results = await Promise.all(Array.from({ length: workers }, () => (shop ? payShop(order) : payOtherBank(order))));
  assert.deepEqual(results.at(-1), results[0]);
  print("paid", { order, ...results[0], began });
}

// Orders arrive at random, without waiting for earlier ones, unless too many are unfinished.
async function pay() {
  const unfinished = new Set();
  let stopping = false;
  process.on("SIGINT", () => (stopping = true));
  for (let i = printedEarlier("paid").length, due = Date.now(); !stopping; i++) {
    const order = `${settings.name}-${i}`;
    const paying = payOrder(order, Math.round(due)).then(() => unfinished.delete(paying));
    if (unfinished.add(paying).size >= maxUnfinished) await Promise.race(unfinished);
    due -= (1000 * Math.log(1 - random(`pause ${order}`))) / settings.rate;
    await sleep(Math.max(due - Date.now(), 0));
  }
  await Promise.all(unfinished);
}

function credit(event, deposits, cursor) {
  for (const { reference, hash, to, asset, amount } of deposits) print(event, { order: reference, hash, to, asset, amount: `${amount}`, cursor });
}

function receiveWebhook() {
  const position = ({ height, index }) => `${height}/${index}`;
  const earlier = printedEarlier("webhook");
  const delivered = new Map(earlier.map(({ cursor, hash }) => [position(cursor), hash]));
  let last = earlier.at(-1)?.cursor ?? { height: 0, index: 0 };
  createServer(async (request, response) => {
    const body = await buffer(request).catch(() => undefined);
    if (!body) return; // the node has stopped during the request
    const { notices } = verifyWebhook({ body, signature: request.headers["tallystick-signature"], secret: settings.secret });
    for (const { cursor, receipt } of notices) {
      if ((cursor.height - last.height || cursor.index - last.index) <= 0) {
        if (receipt) assert.equal(receipt.hash, delivered.get(position(cursor)), "a repeated notice differs from the first");
        continue;
      }
      delivered.set(position(cursor), receipt?.hash);
      if (receipt) credit("webhook", depositsIn(receipt, settings.accounts), cursor);
      last = cursor;
    }
    response.end();
  }).listen(settings.port, "127.0.0.1");
}

async function receive() {
  process.on("SIGINT", () => process.exit());
  if (settings.port) receiveWebhook();
  const { accounts, fromHeight } = settings;
  const options = { accounts, fromHeight, cursor: printedEarlier("deposit").at(-1)?.cursor, onRetry: ({ message }) => print("retry", { message }) };
  for await (const { deposits, cursor } of client.deposits(options)) credit("deposit", deposits, cursor);
}

await (settings.rate ? pay() : receive());
