// Payments on a network with a 52-bit chain ID, such as earlier releases derived. A default ID has 31 bits.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { JsonRpcProvider, Wallet } from "ethers";
import { MemoryStore, connect, parseAddress } from "../../client/typescript/dist/index.js";
import { patience, startDevnet } from "./devnet.mjs";

const chainId = 4503599627370476; // the largest valid ID
const port = Number(process.env.TALLY_E2E_PORT ?? 18545) + 500;

// Create a devnet, and restart it from block 0 with another ID in its genesis document.
const dir = mkdtempSync(path.join(tmpdir(), "tally-chain-id-"));
await (await startDevnet(port, "--validators", "1", "--dir", dir)).stop();
const inHome = (name) => path.join(dir, "node0", name);
for (const name of ["data", "chain-started"]) rmSync(inHome(name), { recursive: true });
// A last-sign state shows that the key has not signed on the new chain.
mkdirSync(inHome("data"));
writeFileSync(inHome("data/priv_validator_state.json"), '{"height": "0", "round": 0, "step": 0}');
writeFileSync(inHome("genesis.json"), readFileSync(inHome("genesis.json"), "utf8").replace(/("chainId": *)\d+/, `$1${chainId}`));
const { info, stop } = await startDevnet(port, "--dir", dir, "--log-level", "error"); // hides the warning about the deleted data
after(async () => {
  await stop();
  rmSync(dir, { recursive: true });
});

test("ethers pays on a network with a 52-bit chain ID", async (t) => {
  const provider = new JsonRpcProvider(info.rpc[0], undefined, { pollingInterval: 100, cacheTimeout: -1 });
  t.after(() => provider.destroy());
  const to = Wallet.createRandom().address;
  const sent = await new Wallet(info.accounts[0].privateKey, provider).sendTransaction({ to, value: 125n });
  assert.equal((await sent.wait()).status, 1);
  assert.equal((await provider.getTransaction(sent.hash)).chainId, BigInt(chainId));
  assert.equal(await provider.getBalance(to), 125n);
});

test("the TypeScript package pays on a network with a 52-bit chain ID", async () => {
  const client = await connect({ nodes: info.rpc, store: new MemoryStore() });
  assert.equal(client.network.chainId, chainId);
  const [to, { asset }] = [parseAddress(Wallet.createRandom().address), await client.asset("USD")];
  await client.pay({ signer: new Wallet(info.accounts[1].privateKey), to, asset, amount: 125n, idempotencyKey: "invoice-17", timeoutMs: patience });
  assert.equal((await client.balance(to, asset)).available, 125n);
});
