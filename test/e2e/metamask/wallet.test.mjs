// MetaMask's controllers, with an API key that is bound to one of the wallet's two accounts in the URL.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Interface, toQuantity } from "ethers";
import { erc20 } from "../clients/erc20.mjs";
import { until } from "../devnet.mjs";
import { balances, coin, customers, info, payroll, stranger, token, unit } from "../wallets.mjs";

// The controllers must reach nothing but the test's node.
const [own, other] = customers;
const send = globalThis.fetch;
globalThis.fetch = (url, options) =>
  new URL(url).origin === new URL(own.url).origin ? send(url, options) : Promise.reject(new Error(`the test is offline: ${url}`));

const { networkClientId, openWallet } = await import("./wallet.mjs");
const chainId = toQuantity(info.chainId);
const { network, transactions, coins, tokens } = await openWallet({ url: own.url, chainId, accounts: [own, other], token });
after(async () => {
  transactions.destroy();
  tokens.destroy();
  await network.destroy();
});

// shown refreshes the wallet's balances, and returns an account's balances of the coin and the token.
async function shown({ address }) {
  await coins.refresh([networkClientId], true);
  await tokens.updateBalances({ chainIds: [chainId], queryAllAccounts: true });
  const held = tokens.state.tokenBalances[address.toLowerCase()]?.[chainId]?.[token.asset];
  return [BigInt(coins.state.accountsByChainId[chainId][address].balance) / unit, BigInt(held ?? 0)];
}

const showsOwnBalances = () => until("the wallet shows the balances", async () => `${await shown(own)}` === `${await balances(own.address)}`);

// pay sends a transaction, and waits until the wallet reports it as confirmed.
async function pay(params) {
  const { result, transactionMeta } = await transactions.addTransaction(params, { networkClientId, isInternal: true });
  await result;
  const meta = await until("the transaction ends", () => transactions.state.transactions.find((m) => m.id === transactionMeta.id && m.status !== "submitted"));
  assert.equal(meta.status, "confirmed");
  assert.equal(meta.simulationFails, undefined, "the wallet warns about the payment");
  return meta;
}

test("the network is available", () => {
  assert.deepEqual(network.state.networksMetadata[networkClientId], { EIPS: { 1559: true }, status: "available" });
});

test("the wallet pays with the coin and with a token", async () => {
  await showsOwnBalances();
  const [coinsBefore, tokensBefore] = await shown(own);
  assert.equal((await pay({ from: own.address, to: stranger.address, value: toQuantity(5n * unit) })).type, "simpleSend");
  const data = new Interface(erc20).encodeFunctionData("transfer", [stranger.address, 6n]);
  assert.equal((await pay({ from: own.address, to: token.asset, data })).txReceipt.logs.length, 1);
  await showsOwnBalances();
  assert.deepEqual(await shown(own), [coinsBefore - 5n, tokensBefore - 6n]);
});

test("the balances follow incoming legs of batches", async () => {
  const [coinsBefore, tokensBefore] = await shown(own);
  await payroll(own.address, coin, 17);
  await payroll(own.address, token, 18);
  await showsOwnBalances();
  assert.deepEqual(await shown(own), [coinsBefore + 17n, tokensBefore + 18n]);
});

test("an account that the key is not bound to appears empty, and cannot pay", async () => {
  assert.ok((await balances(other.address)).every((balance) => balance > 0n));
  assert.deepEqual(await shown(other), [0n, 0n]);
  await assert.rejects(pay({ from: other.address, to: stranger.address, value: toQuantity(unit) }));
  const failed = transactions.state.transactions.at(-1);
  assert.equal(failed.status, "failed");
  assert.match(JSON.stringify(failed.simulationFails), /bound to accounts/);
  assert.equal(network.state.networksMetadata[networkClientId].status, "available");
  await pay({ from: own.address, to: other.address, value: toQuantity(unit) });
});
