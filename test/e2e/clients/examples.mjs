// The programs in docs/examples/typescript pay exactly once and report the true outcome.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { again, call } from "../devnet.mjs";
import { rpcError, startGateway } from "../gateway.mjs";
import { info, node } from "./network.mjs";

const inRepository = (name) => fileURLToPath(new URL(`../../../${name}`, import.meta.url));
const store = mkdtempSync(path.join(tmpdir(), "tally-store-"));
after(() => rmSync(store, { recursive: true }));

const coin = await call(node, "ledger_getAsset", "TALLY");
const usd = await call(node, "ledger_getAsset", "USD");
const balance = async (address, { asset }) => Number((await call(node, "ledger_getBalance", address, asset)).available);
const newPayment = () => ({ TO: `0x${randomBytes(20).toString("hex")}`, IDEMPOTENCY_KEY: randomUUID() });

async function run(name, settings, ...args) {
  const env = { ...process.env, KEY_A: info.accounts[1].privateKey, KEY_B: info.accounts[2].privateKey, STORE_DIR: store, ...settings };
  return (await promisify(execFile)("node", [inRepository(`docs/examples/typescript/src/${name}.ts`), ...args], { env })).stdout;
}

for (const [name, coins, cents] of [["viem-exchange", 2, 0], ["direct-debit", 0, 1234]]) {
  test(`${name} reports paid when a gateway forwards the payment and answers with an error`, async (t) => {
    const RPC_URLS = await startGateway(t, node, { ledger_sendRawTransactionSync: (forward) => forward().then(() => rpcError(-32603)) });
    const payment = newPayment();
    assert.match(await again(() => run(name, { ...payment, RPC_URLS })), /^paid: 0x[0-9a-f]{64} in block \d+$/m);
    assert.deepEqual([await balance(payment.TO, coin), await balance(payment.TO, usd)], [coins * 10 ** coin.decimals, cents]);
  });
}

test("ethers-pay reports an unknown outcome with its key, and a rerun does not pay again", async (t) => {
  const RPC_URLS = await startGateway(t, node, {
    ledger_sendRawTransactionSync: (forward) => forward().then(() => rpcError(-32003, "insufficientBalance")),
    ledger_getOutcome: () => rpcError(-32603),
  });
  const payment = newPayment();
  await assert.rejects(run("ethers-pay", { ...payment, RPC_URLS }), { code: 8, stdout: new RegExp(`^outcome unknown.*=${payment.IDEMPOTENCY_KEY}`, "s") });
  assert.match(await again(() => run("ethers-pay", { ...payment, RPC_URLS: node })), /^paid: /);
  assert.equal(await balance(payment.TO, usd), 1234);
});

test("verify-receipt verifies a proof file", async () => {
  const file = inRepository("client/proof/testdata/full/one-link.json");
  const genesisHash = createHash("sha256").update(JSON.parse(readFileSync(file, "utf8")).genesis).digest("hex");
  assert.match(await run("verify-receipt", {}, file, genesisHash), /is in block \d+, and was applied/);
});
