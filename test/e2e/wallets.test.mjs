// Unmodified ethers and viem, with an API key that is bound to one account in the URL.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Contract, FetchRequest, JsonRpcProvider, Wallet, WebSocketProvider, isError } from "ethers";
import { createWalletClient, defineChain, http, isAddressEqual, publicActions, webSocket } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { erc20 } from "./clients/erc20.mjs";
import { again, patience, until } from "./devnet.mjs";
import { balances, coin, customers, info, payroll, stranger, token, unit } from "./wallets.mjs";

const socketOf = (url) => url.replace("http", "ws");

// follow pays the account in batches until every watcher has reported a payment, because libraries do not say when
// a watcher has started. Each watcher adds amounts to its list, and must see no other leg.
async function follow(account, asset, watchers) {
  await until(`payments reach ${Object.keys(watchers)}`, async () => {
    await payroll(account, asset, 17);
    return Object.values(watchers).every((amounts) => amounts.length > 0);
  });
  for (const [name, amounts] of Object.entries(watchers)) assert.deepEqual(new Set(amounts), new Set([17n]), name);
}

// httpProvider returns a provider that goes silent when the test ends. Destroying it would reject the polls that are
// in progress, and ethers does not handle those rejections.
function httpProvider(t, options) {
  const request = new FetchRequest(customers[0].url);
  const get = FetchRequest.createGetUrlFunc();
  let ended = false;
  t.after(() => (ended = true));
  request.timeout = patience;
  request.getUrlFunc = (...args) => again(() => get(...args)).finally(() => ended && new Promise(() => {}));
  return new JsonRpcProvider(request, undefined, { pollingInterval: 50, cacheTimeout: -1, ...options });
}

function connectEthers(t) {
  const provider = httpProvider(t);
  const wallet = new Wallet(customers[0].privateKey, provider);
  return { provider, wallet, contract: new Contract(token.asset, erc20, wallet) };
}

test("ethers shows balances, pays and waits for receipts", async (t) => {
  const { provider, wallet, contract } = connectEthers(t);
  const [coins, tokens] = await balances(wallet.address);
  assert.deepEqual([await contract.symbol(), await contract.decimals()], [token.symbol, BigInt(token.decimals)]);
  assert.equal((await (await wallet.sendTransaction({ to: stranger.address, value: 5n * unit })).wait()).status, 1);
  const receipt = await (await contract.transfer(stranger.address, 6n)).wait();
  assert.equal(receipt.logs[0].args.value, 6n);
  assert.equal((await (await receipt.getBlock()).getTransaction(receipt.index)).hash, receipt.hash);
  assert.equal(await provider.getBalance(wallet.address), (coins - 5n) * unit);
  assert.equal(await contract.balanceOf(wallet.address), tokens - 6n);
  await assert.rejects(provider.getBalance(stranger.address), /bound to accounts/);
  await assert.rejects(contract.balanceOf(stranger.address), (e) => /bound to accounts/.test(e.info.error.message));
});

test("ethers finds the transaction that took a nonce", async (t) => {
  const { provider, wallet } = connectEthers(t);
  const start = await provider.getBlockNumber();
  const sent = await wallet.sendTransaction({ to: stranger.address, value: unit });
  await sent.wait();
  const lost = new sent.constructor({ ...sent, hash: `0x${"11".repeat(32)}`, value: 2n * unit }, provider);
  await assert.rejects(lost.replaceableTransaction(start).wait(), (e) => isError(e, "TRANSACTION_REPLACED") && e.hash === sent.hash);
});

test("ethers follows incoming transfers", async (t) => {
  const { wallet, contract } = connectEthers(t);
  const socket = new WebSocketProvider(socketOf(customers[0].url));
  t.after(() => socket.destroy());
  await socket.getNetwork();
  const polling = httpProvider(t, { polling: true });
  const watchers = { filter: [], subscription: [], getLogs: [] };
  const contracts = { filter: contract, subscription: contract.connect(socket), getLogs: contract.connect(polling) };
  for (const [name, c] of Object.entries(contracts)) {
    await c.on("Transfer", (from, to, value) => from !== wallet.address && watchers[name].push(value));
  }
  await follow(wallet.address, token, watchers);

  const logs = await contract.queryFilter("Transfer", 0);
  const sum = logs.reduce((total, { args }) => total + (args.to === wallet.address ? args.value : -args.value), 0n);
  assert.equal(sum, await contract.balanceOf(wallet.address));
  assert.equal((await logs.at(-1).getTransaction()).data, "0x");
  assert.equal((await logs.at(-1).getTransactionReceipt()).logs.length, 1);
});

const account = privateKeyToAccount(customers[1].privateKey);
const chain = defineChain({ id: info.chainId, name: "Tallystick", nativeCurrency: { symbol: coin.symbol, decimals: 18 }, rpcUrls: {} });
const connectViem = (transport) => createWalletClient({ account, chain, transport, pollingInterval: 50 }).extend(publicActions);
const client = connectViem(http(customers[1].url, { timeout: patience }));
const asset = { address: token.asset, abi: erc20 };

test("viem shows balances, pays and waits for receipts", async () => {
  const [coins, tokens] = await balances(account.address);
  const confirm = async (hash) => assert.equal((await client.waitForTransactionReceipt({ hash, timeout: patience })).status, "success");
  assert.equal(await client.readContract({ ...asset, functionName: "symbol" }), token.symbol);
  await confirm(await client.sendTransaction({ to: stranger.address, value: 5n * unit }));
  const { request } = await client.simulateContract({ ...asset, functionName: "transfer", args: [stranger.address, 6n] });
  await confirm(await client.writeContract(request));
  assert.equal(await client.getBalance(account), (coins - 5n) * unit);
  assert.equal(await client.readContract({ ...asset, functionName: "balanceOf", args: [account.address] }), tokens - 6n);
  await assert.rejects(client.getBalance(stranger), /bound to accounts/);
});

test("viem follows incoming transfers", async (t) => {
  const socket = connectViem(webSocket(socketOf(customers[1].url), { reconnect: false, keepAlive: false, timeout: patience }));
  const watchers = { filter: [], subscription: [], blocks: [] };
  const incoming = (to) => isAddressEqual(to, account.address);
  const watchLogs = (c, amounts) =>
    c.watchContractEvent({ address: coin.asset, abi: erc20, onLogs: (logs) => amounts.push(...logs.map((l) => l.args.value)) });
  const onBlock = (block) => watchers.blocks.push(...block.transactions.filter((tx) => incoming(tx.to)).map((tx) => tx.value / unit));
  t.after(watchLogs(client, watchers.filter));
  t.after(client.watchBlocks({ includeTransactions: true, emitMissed: true, onBlock }));
  watchLogs(socket, watchers.subscription);
  t.after(async () => (await socket.transport.getRpcClient()).close());
  await follow(account.address, coin, watchers);
});

test("an ethers customer approves a viem customer, which collects", async (t) => {
  const { wallet, contract } = connectEthers(t);
  await (await contract.approve(account.address, 10n)).wait();
  const { request } = await client.simulateContract({ ...asset, functionName: "transferFrom", args: [wallet.address, account.address, 4n] });
  await client.waitForTransactionReceipt({ hash: await client.writeContract(request), timeout: patience });
  assert.equal(await contract.allowance(wallet.address, account.address), 6n);
  assert.equal(await client.readContract({ ...asset, functionName: "allowance", args: [wallet.address, account.address] }), 6n);
  const approvals = await client.getContractEvents({ ...asset, eventName: "Approval", fromBlock: 0n });
  assert.deepEqual(approvals.map((l) => l.args.value), [10n]);
  await assert.rejects(client.readContract({ ...asset, functionName: "allowance", args: [wallet.address, stranger.address] }), /bound to accounts/);
});
