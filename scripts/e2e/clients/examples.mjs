// The programs in docs/examples/typescript pay exactly once and report the true outcome.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Wallet } from "ethers";
import { pay, uniqueGasLimit } from "../../../docs/examples/typescript/build/pay.js";
import { decodeEthereum, encodeNative, structTypes } from "../../../docs/examples/typescript/build/transaction.js";
import { again, call, patience, until } from "../devnet.mjs";
import { rpcError, startGateway } from "../gateway.mjs";
import { info, node } from "./network.mjs";

const build = fileURLToPath(new URL("../../../docs/examples/typescript/build", import.meta.url));
const journalDirectory = mkdtempSync(path.join(tmpdir(), "tally-journal-"));
after(() => rmSync(journalDirectory, { recursive: true }));

const send = "ledger_sendRawTransactionSync";
const wallet = new Wallet(info.accounts[1].privateKey);
const coin = await call(node, "ledger_getAsset", "TALLY");
const usd = await call(node, "ledger_getAsset", "USD");
const newAddress = () => `0x${randomBytes(20).toString("hex")}`;
const balance = async (address, { asset }) => Number((await call(node, "ledger_getBalance", address, asset)).available);
const forwardThen = (reply) => (forward) => forward().then(reply);
const internalError = () => rpcError(-32603);
const disconnect = () => Promise.reject(new Error("disconnect"));

// run returns the output of an example that exits with wantCode. A read can time out on a
// stalled machine, so a failed run is repeated once with the same payment ID.
function run(name, settings, wantCode = 0) {
  const env = {
    ...process.env, KEY_A: wallet.privateKey, KEY_B: info.accounts[2].privateKey,
    JOURNAL_DIR: journalDirectory, TIMEOUT_MS: patience, PAYMENT_ID: randomUUID(), ...settings,
  };
  return again(() => new Promise((resolve, reject) => {
    execFile("node", [path.join(build, `${name}.js`)], { env }, (error, stdout, stderr) => {
      const code = error ? error.code : 0;
      code === wantCode ? resolve(stdout) : reject(new Error(`${name} exited with ${code}\n${stdout}${stderr}`));
    });
  }));
}

// payHere calls the examples' pay() in this process.
const payHere = (nodes, id, sign) => again(() => pay({ nodes, journalDirectory, timeoutMs: patience }, id, wallet.address, sign));

// signNative signs a transfer of one cent with the sender's key only.
const signNative = (to, { from = wallet.address, lifetime = 3600 } = {}) => async (nonce, status) => {
  const tx = { sender: wallet.address, nonce, memo: randomUUID(), transfer: { legs: [{ from, to, asset: usd.asset, amount: "1" }] } };
  const { typedData } = await call(node, "ledger_typedData", tx);
  tx.validUntil = status.blockTime + lifetime; // set late, because ledger_typedData rejects expired transactions
  typedData.message.validUntil = String(tx.validUntil);
  return encodeNative(tx, typedData, [await wallet.signTypedData(typedData.domain, structTypes(typedData), typedData.message)], status);
};

// signEthereum signs a transfer of one coin.
const signEthereum = (to) => async (nonce, status) =>
  decodeEthereum(await wallet.signTransaction({ to, nonce, value: 10n ** 18n, chainId: status.chainId, gasLimit: uniqueGasLimit() }), coin, status);

// collidingGateway holds the first transaction until a second arrives, so both have the same nonce.
function collidingGateway(t) {
  let arrived = 0;
  return startGateway(t, node, {
    async [send](forward) {
      arrived++;
      await until("a second transaction", () => arrived >= 2);
      return forward();
    },
  });
}

for (const [name, coins, cents] of [["viem-exchange", 2, 0], ["direct-debit", 0, 1234], ["ethers-wallet", 0.25, 1234], ["viem-wallet", 0.25, 1234]]) {
  test(`${name} reports paid when a gateway forwards the payment and answers with an error`, async (t) => {
    const TO = newAddress();
    const output = await run(name, { TO, RPC_URLS: await startGateway(t, node, { [send]: forwardThen(internalError) }) });
    assert.match(output, /^paid: 0x[0-9a-f]{64} in block \d+$/m);
    if (name.endsWith("wallet")) assert.match(output, /^estimate rejected: .*balance/m);
    assert.deepEqual([await balance(TO, coin), await balance(TO, usd)], [coins * 10 ** coin.decimals, cents]);
  });
}

test("ethers-native reports an unknown outcome with the hash, and a rerun does not pay again", async (t) => {
  const gateway = await startGateway(t, node, { [send]: forwardThen(internalError), ledger_getOutcome: internalError });
  const payment = { TO: newAddress(), PAYMENT_ID: randomUUID() };
  const output = await run("ethers-native", { ...payment, RPC_URLS: gateway, TIMEOUT_MS: 0 }, 8);
  const [, hash] = /^outcome unknown: (0x[0-9a-f]{64})/.exec(output);
  assert.ok(output.includes(`PAYMENT_ID=${payment.PAYMENT_ID}`));
  assert.match(await run("ethers-native", { ...payment, RPC_URLS: `${gateway},${node}` }), new RegExp(`^paid: ${hash}`));
  assert.equal(await balance(payment.TO, usd), 1234);
});

test("two concurrent runs of ethers-native make two payments", async (t) => {
  const settings = { TO: newAddress(), RPC_URLS: await collidingGateway(t) };
  await Promise.all([run("ethers-native", settings), run("ethers-native", settings)]);
  assert.equal(await balance(settings.TO, usd), 2 * 1234);
});

test("two identical concurrent Ethereum transfers make two payments", async (t) => {
  const [to, gateway] = [newAddress(), await collidingGateway(t)];
  const sign = signEthereum(to);
  const results = await Promise.all([payHere([gateway], randomUUID(), sign), payHere([gateway], randomUUID(), sign)]);
  assert.deepEqual(results.map((r) => r.outcome), ["paid", "paid"]);
  assert.equal(await balance(to, coin), 2 * 10 ** coin.decimals);
});

test("concurrent calls with one payment ID make one payment, whatever the gateway answers", async (t) => {
  const [to, id] = [newAddress(), randomUUID()];
  const replies = [disconnect, () => "<html>", () => "{}", () => rpcError(-32003, "nonceSpent")];
  const results = await Promise.all(replies.map(async (reply) => payHere([await startGateway(t, node, { [send]: forwardThen(reply) })], id, signNative(to))));
  for (const { outcome, hash } of results) assert.deepEqual([outcome, hash], ["paid", results[0].hash]);
  assert.equal(await balance(to, usd), 1);
});

test("the outcome of an earlier payment is not taken for a new one's", async (t) => {
  const to = newAddress();
  const earlier = await payHere([node], randomUUID(), signNative(to));
  const { tx } = await call(node, "ledger_getTransaction", earlier.hash);
  const result = await call(node, "ledger_getOutcome", tx);
  const gateway = await startGateway(t, node, { [send]: disconnect, ledger_getOutcome: () => JSON.stringify({ jsonrpc: "2.0", id: 1, result }) });
  const { outcome } = await again(() => pay({ nodes: [gateway], journalDirectory, timeoutMs: 0 }, randomUUID(), wallet.address, signNative(to)));
  assert.equal(outcome, "unknown");
});

test("a damaged hash in an outcome does not cause a second payment", async (t) => {
  const to = newAddress();
  let damaged = false;
  const gateway = await startGateway(t, node, {
    [send]: forwardThen(internalError),
    ledger_getOutcome: forwardThen((text) => {
      const reply = JSON.parse(text);
      if (reply.result?.receipt && !damaged) [reply.result.receipt.hash, damaged] = [`0x${"1".repeat(64)}`, true];
      return JSON.stringify(reply);
    }),
  });
  assert.equal((await payHere([gateway], randomUUID(), signEthereum(to))).outcome, "paid");
  assert.equal(await balance(to, coin), 10 ** coin.decimals);
});

test("a rejection at admission is unknown, and an expired transaction has failed", async () => {
  const halfSigned = await payHere([node], randomUUID(), signNative(newAddress(), { from: info.accounts[2].address }));
  assert.equal(halfSigned.outcome, "unknown");
  const expired = await payHere([node], randomUUID(), signNative(newAddress(), { lifetime: -1 }));
  assert.equal(expired.outcome, "failed");
});
