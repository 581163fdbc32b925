// A node that requires API keys, for the tests of wallets whose key is bound to accounts. Importing this module
// starts it.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import readline from "node:readline";
import { after } from "node:test";
import { Wallet } from "ethers";
import { binary, call, until } from "./devnet.mjs";

const port = Number(process.env.TALLY_E2E_PORT ?? 18545) + 1000;
const dir = mkdtempSync(path.join(tmpdir(), "tally-wallets-"));
const keysFile = path.join(dir, "keys.toml");

// createHome runs a devnet with one validator and stops it, which leaves the home directory of an ordinary node.
async function createHome() {
  const flags = ["--json", "--validators", "1", "--dir", path.join(dir, "net"), "--base-port", String(port)];
  const devnet = spawn(binary, ["devnet", ...flags], { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(devnet, "exit");
  const [line] = await Promise.race([once(readline.createInterface({ input: devnet.stdout }), "line"), exited]);
  assert.equal(typeof line, "string", "the devnet ended before it was ready");
  devnet.kill("SIGINT");
  await exited;
  return JSON.parse(line);
}

// newKey creates an API key, and returns the node's URL with the key in its path.
function newKey(name, ...flags) {
  const args = ["apikey", "new", "--json", "--name", name, "--scope", "read,submit", "--file", keysFile, ...flags];
  return `http://127.0.0.1:${port}/key/${JSON.parse(execFileSync(binary, args, { stdio: "pipe" })).secret}`;
}

export const info = await createHome();
export const [coin, token] = info.assets;

// The employer and the stranger have no key that a test gives to a wallet. Each customer's URL is bound to its account.
export const [employer, stranger] = info.accounts;
export const customers = info.accounts.slice(2, 4).map((a, i) => ({ ...a, url: newKey(`customer-${i}`, "--account", a.address) }));
export const staff = newKey("staff", "--account", "all");

let log = "";
const node = spawn(binary, ["start", "--home", path.join(dir, "net", "node0")], {
  env: { ...process.env, TALLY_RPC_KEYS_FILE: keysFile },
  stdio: ["ignore", "ignore", "pipe"],
});
const exited = once(node, "exit");
node.stderr.on("data", (text) => (log += text));
after(async () => {
  node.kill("SIGINT");
  const [code] = await exited;
  rmSync(dir, { recursive: true, force: true });
  assert.equal(code, 0, log);
});
await until("the node accepts transactions", async () => {
  assert.equal(node.exitCode, null, log);
  const status = await call(staff, "ledger_status").catch(() => null);
  return status?.height > 0 && !status.catchingUp;
});

// payroll pays an account in one leg of a batch that also pays the stranger, and returns the batch's hash.
export async function payroll(to, asset, amount) {
  const leg = (to, amount) => ({ from: employer.address, to, asset: asset.asset, amount: String(amount) });
  const { nextNonce } = await call(staff, "ledger_getAccount", employer.address);
  const tx = { sender: employer.address, nonce: nextNonce, transfer: { legs: [leg(stranger.address, 901), leg(to, amount), leg(stranger.address, 902)] } };
  const { digest } = await call(staff, "ledger_typedData", tx);
  const signature = new Wallet(employer.privateKey).signingKey.sign(digest).serialized;
  const hash = await call(staff, "ledger_sendTransaction", { tx, signatures: [{ scheme: 0, signature }] });
  assert.equal((await call(staff, "ledger_waitReceipt", hash, 60000)).status, "applied");
  return hash;
}

// balances returns an account's balances of the coin and the token, as staff see them.
export const balances = (account) =>
  Promise.all([coin, token].map(async ({ asset }) => BigInt((await call(staff, "ledger_getBalance", account, asset)).available)));

// unit is the coin's smallest unit in wei.
export const unit = 10n ** BigInt(18 - coin.decimals);
