// Every kind of signer can pay and co-sign, and reads return exact amounts.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { createWalletClient, http } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { formatDraft, parseDraft, signDraft } from "../../../client/typescript/dist/index.js";
import { binary, patience } from "../devnet.mjs";
import { startGateway } from "../gateway.mjs";
import { asset, balance, client, keys, newAddress, newDirectory, node, nodes, open, payment, wallets } from "./network.mjs";

const accounts = wallets.map(({ privateKey }) => privateKeyToAccount(privateKey));

// eip1193 is a wallet with two accounts.
const eip1193 = {
  async request({ method, params }) {
    if (method === "eth_requestAccounts") return [5, 6].map((i) => accounts[i].address.toLowerCase());
    assert.equal(method, "eth_signTypedData_v4");
    return accounts.find(({ address }) => address.toLowerCase() === params[0]).signTypedData(JSON.parse(params[1]));
  },
};

test("viem, ethers and EIP-1193 signers pay, and the history lists the payments", async () => {
  const to = newAddress();
  const walletClient = createWalletClient({ account: accounts[4], transport: http(node) });
  const payers = [{ signer: accounts[2] }, { signer: wallets[3] }, { signer: walletClient }, { signer: eip1193 }, { signer: eip1193, from: accounts[6].address }];
  const receipts = await Promise.all(payers.map((payer) => client.pay(payment({ to, ...payer }))));
  assert.deepEqual(receipts.map(({ sender }) => sender), accounts.slice(2, 7).map(({ address }) => address));
  assert.deepEqual((await client.account(to)).balances, [{ asset, symbol: "USD", available: 5n, held: 0n }]);
});

test("history continues across pages", async (t) => {
  const to = newAddress();
  const receipts = await Promise.all([1, 2, 3].map(() => client.pay(payment({ to }))));
  const onePerPage = async (_, [subject, page]) => {
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "ledger_getHistory", params: [subject, { ...page, limit: 1 }] });
    return (await fetch(node, { method: "POST", headers: { "content-type": "application/json" }, body })).text();
  };
  const reader = await open({ nodes: [await startGateway(t, node, { ledger_getHistory: onePerPage })] });
  const history = [];
  for await (const { receipt } of reader.history(to)) history.push(receipt);
  assert.deepEqual(history, receipts.sort((a, b) => b.height - a.height || b.index - a.index));
});

test("two parties co-sign a draft, which is paid once whether the package or the command line sends it", async () => {
  const to = newAddress();
  const legs = [1, 2].map((i) => ({ from: accounts[i].address, to, asset, amount: 1n }));
  const draft = await client.build({ transfer: { legs } }, { sender: accounts[1].address, validForMs: 3_600_000 });
  const half = await signDraft(draft, accounts[1]);
  await assert.rejects(client.send(half), { code: "unauthorized", outcome: "unknown" });
  const whole = await signDraft(parseDraft(formatDraft(half)), wallets[2]);
  const receipt = await client.send(whole, { timeoutMs: patience });
  assert.deepEqual(await client.send(whole), receipt);
  assert.deepEqual(await client.send(half), receipt, "a copy with other signatures is the same payment");

  const home = newDirectory();
  writeFileSync(path.join(home, "tx.json"), formatDraft(whole));
  const sent = execFileSync(binary, ["tx", "send", "tx.json", "--json", "--rpc", node], { cwd: home, env: { ...process.env, HOME: home } });
  assert.equal(JSON.parse(sent).hash, receipt.hash);
  assert.equal(await balance(to), 2n);

  const rival = await client.build({ transfer: { legs: legs.slice(0, 1) } }, { sender: accounts[1].address, nonce: draft.tx.nonce });
  await assert.rejects(client.send(await signDraft(rival, accounts[1])), { code: "nonceSpent", outcome: "failed" });
});

test("build rejects a transaction that could never be included", async () => {
  const legs = [{ from: accounts[1].address, to: newAddress(), asset, amount: 1n, reference: "r".repeat(36) }];
  await assert.rejects(client.build({ transfer: { legs } }, { sender: accounts[1].address }), { message: /35|limit/ });
});

test("errors name their cause and never contain an API key", async () => {
  await assert.rejects(open({ nodes, apiKey: undefined }), { name: "NodeError", code: "keyMissing" });
  const error = await open({ nodes: [`${node}x`] }).catch((e) => e);
  assert.equal(error.code, "keyUnknown");
  assert.ok(!inspect([error, client], { depth: null }).includes(keys.staff));
  await assert.rejects(client.asset("NONE"), { code: "notFound" });
  for (const bad of [[], nodes[0], [""], ["ws://127.0.0.1"]]) await assert.rejects(open({ nodes: bad }), { code: "invalidArgument" });
});
