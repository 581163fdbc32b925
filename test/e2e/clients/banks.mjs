// Customers of two banks pay each other with unmodified ethers, viem and web3.js.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Contract, JsonRpcProvider, Wallet, ZeroAddress } from "ethers";
import { createPublicClient, createWalletClient, defineChain, http } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { Web3 } from "web3";
import { connect } from "../../../client/typescript/dist/index.js";
import { eventOf, foundBanks, inAnHour } from "../banks.mjs";
import { call, patience } from "../devnet.mjs";
import { erc20 } from "./erc20.mjs";
import { info, node } from "./network.mjs";

const provider = new JsonRpcProvider(node, undefined, { pollingInterval: 100, cacheTimeout: -1 });
after(() => provider.destroy());
const chain = defineChain({ id: info.chainId, name: "devnet", nativeCurrency: { name: "Tally", symbol: "TALLY", decimals: 18 }, rpcUrls: { default: { http: [node] } } });
const transport = http(node, { timeout: patience });
const viem = createPublicClient({ chain, transport, pollingInterval: 100 });
const web3 = new Web3(node);
web3.eth.transactionPollingInterval = 100;

// write calls a token's function and returns the hash of the applied transaction. transfers returns all of a token's
// Transfer logs as [hash, from, to, value]. reason returns the text that an application shows for an error.
const libraries = {
  ethers: {
    sign: (wallet, { domain, types: { EIP712Domain, ...types }, message }) => wallet.signTypedData(domain, types, message),
    write: async (wallet, token, name, ...args) => (await (await new Contract(token, erc20, wallet.connect(provider))[name](...args)).wait()).hash,
    read: (token, name, ...args) => new Contract(token, erc20, provider)[name](...args),
    transfers: async (token) => (await new Contract(token, erc20, provider).queryFilter("Transfer", 0)).map((log) => [log.transactionHash, ...log.args]),
    reason: (error) => error.reason,
  },
  viem: {
    sign: (wallet, typedData) => privateKeyToAccount(wallet.privateKey).signTypedData(typedData),
    async write(wallet, address, functionName, ...args) {
      const client = createWalletClient({ account: privateKeyToAccount(wallet.privateKey), chain, transport });
      const receipt = await viem.waitForTransactionReceipt({ hash: await client.writeContract({ address, abi: erc20, functionName, args }) });
      assert.equal(receipt.status, "success");
      return receipt.transactionHash;
    },
    read: (address, functionName, ...args) => viem.readContract({ address, abi: erc20, functionName, args }),
    async transfers(address) {
      const logs = await viem.getContractEvents({ address, abi: erc20, eventName: "Transfer", fromBlock: 0n });
      return logs.map(({ transactionHash, args }) => [transactionHash, args.from, args.to, args.value]);
    },
    reason: (error) => error.shortMessage,
  },
  "web3.js": {
    async write({ privateKey, address: from }, token, name, ...args) {
      if (!web3.eth.accounts.wallet.get(from)) web3.eth.accounts.wallet.add(privateKey);
      return (await new web3.eth.Contract(erc20, token).methods[name](...args).send({ from })).transactionHash;
    },
    read: (token, name, ...args) => new web3.eth.Contract(erc20, token).methods[name](...args).call(),
    async transfers(token) {
      const logs = await new web3.eth.Contract(erc20, token).getPastEvents("Transfer", { fromBlock: 0 });
      return logs.map(({ transactionHash, returnValues: { from, to, value } }) => [transactionHash, from, to, value]);
    },
    reason: (error) => error.cause?.message ?? error.reason,
  },
};

describe("two banks", () => {
  const [alice, bob, carol] = [Wallet.createRandom(), Wallet.createRandom(), Wallet.createRandom()];
  let client, a, b, reserveAsset, execute;

  before(async () => {
    client = await connect({ nodes: [node] });
    ({ a, b, reserveAsset, execute } = await foundBanks(client, "RES"));
  });

  // onboard asks the customer for one signature, before its account exists. The bank does the rest.
  async function onboard(library, customer, bank) {
    assert.equal(await call(node, "ledger_getAccountInfo", customer.address), null);
    const tx = { sender: customer.address, nonce: 0, validUntil: inAnHour(), chooseDeposit: { asset: bank.asset } };
    const signature = await library.sign(customer, (await call(node, "ledger_typedData", tx)).typedData);
    await bank.admit(customer.address);
    await bank.approve(customer.address);
    const hash = await call(node, "ledger_sendTransaction", { tx, signatures: [{ scheme: 0, signature }] });
    assert.equal((await call(node, "ledger_waitReceipt", hash, 60000)).status, "applied");
    assert.deepEqual((await client.call("ledger_listDepositChoices", customer.address)).items, [{ reserveAsset, asset: bank.asset }]);
  }

  // checkLogs rebuilds the balances and supplies of all three assets from each library's logs alone.
  async function checkLogs() {
    for (const asset of [a.asset, b.asset, reserveAsset]) {
      const { supply } = await client.asset(asset);
      const want = new Map([[ZeroAddress, -supply]]);
      for (const { address } of [alice, bob, carol, a.issuer, b.issuer]) {
        const { available, held } = await client.balance(address, asset);
        want.set(address, available + held);
      }
      for (const [name, library] of Object.entries(libraries)) {
        const rebuilt = new Map(want.keys().map((address) => [address, 0n]));
        for (const [, from, to, value] of await library.transfers(asset)) {
          rebuilt.set(from, (rebuilt.get(from) ?? 0n) - value).set(to, (rebuilt.get(to) ?? 0n) + value);
        }
        assert.deepEqual(rebuilt, want, name);
        assert.equal(await library.read(asset, "totalSupply"), supply, name);
      }
    }
  }

  // checkConversion checks that a payment from alice to bob is logged as a burn, a transfer of reserves and a mint.
  async function checkConversion(library, hash, amount) {
    const logs = await Promise.all([a.asset, reserveAsset, b.asset].map(library.transfers));
    assert.deepEqual(logs.flat().filter(([of]) => of === hash), [
      [hash, alice.address, ZeroAddress, amount],
      [hash, a.issuer.address, b.issuer.address, amount],
      [hash, ZeroAddress, bob.address, amount],
    ]);
  }

  test("a customer is onboarded with one signature, from ethers or viem", async () => {
    await Promise.all([onboard(libraries.ethers, alice, a), onboard(libraries.viem, bob, b), onboard(libraries.ethers, carol, b)]);
    await a.issue(alice.address, 5000n);
  });

  for (const [name, library] of Object.entries(libraries)) {
    test(`${name} pays a customer of another bank with transfer, and with approve and transferFrom`, async () => {
      const before = await library.read(b.asset, "balanceOf", bob.address);
      await checkConversion(library, await library.write(alice, a.asset, "transfer", bob.address, 100n), 100n);
      await library.write(alice, a.asset, "approve", carol.address, 50n);
      await checkConversion(library, await library.write(carol, a.asset, "transferFrom", alice.address, bob.address, 30n), 30n);
      await library.write(bob, b.asset, "transfer", alice.address, 10n); // a refund
      assert.equal(await library.read(b.asset, "balanceOf", bob.address), before + 120n);
      assert.equal(await library.read(a.asset, "balanceOf", bob.address), 0n);
      assert.equal(await library.read(a.asset, "allowance", alice.address, carol.address), 20n);
    });

    test(`${name} shows why a bank with too few reserves cannot pay`, async () => {
      await assert.rejects(library.write(alice, a.asset, "transfer", bob.address, 2000n), (error) => {
        assert.match(library.reason(error), /the payer's bank cannot settle this amount/);
        return true;
      });
    });
  }

  test("the logs add up to the ledger's balances, also with open, captured and released holds", async () => {
    await checkLogs();
    const createHold = { from: alice.address, to: bob.address, asset: a.asset, amount: 200n, expiry: inAnHour() };
    const holds = await Promise.all([1, 2].map(async () => eventOf(await execute({ createHold }, alice), "holdCommitted").hold));
    await checkLogs();
    const captures = await Promise.all([200n, 70n].map((amount, i) => execute({ captureHold: { hold: holds[i], amount } }, bob)));
    await checkConversion(libraries.ethers, captures[0].hash, 200n);
    await checkLogs();
    await execute({ releaseHold: { hold: holds[1] } }, bob);
    await checkLogs();
    const positions = await Promise.all([a, b].map(async ({ asset }) => (await client.call("ledger_getDeposit", asset)).position));
    assert.deepEqual(positions, [
      { supply: 4370n, reserve: 370n, committed: 0n, uncommitted: 370n },
      { supply: 630n, reserve: 1630n, committed: 0n, uncommitted: 1630n },
    ]);
  });
});
