// Makes the same ERC-20 calls on a devnet asset and on OpenZeppelin's contract, and compares success, logs, balances
// and allowances. It also asserts each difference that docs/reference/ethereum.md lists.
//
// CAMPAIGN_SEED selects the random calls, and CAMPAIGN_PERCENT=100 makes 5,000 of them.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { MaxUint256, Wallet, ZeroAddress, dataSlice, id, toQuantity } from "ethers";
import { call, startDevnet } from "./devnet.mjs";
import { abi, deploy } from "./evm.mjs";

const seed = process.env.CAMPAIGN_SEED ?? "1";
const steps = 50 * Number(process.env.CAMPAIGN_PERCENT ?? 2);

const devnet = await startDevnet(Number(process.env.TALLY_E2E_PORT ?? 18545) + 9000, "--validators", "1");
after(devnet.stop);
const { chainId, rpc: [node], accounts, assets: [coin, { asset }] } = devnet.info;

const wallets = new Map(accounts.map((a) => [a.address, new Wallet(a.privateKey)]));
const everyone = [...wallets.keys()];
const holders = everyone.slice(0, 3);
const [alice, bob] = holders;
const addressOf = (name) => dataSlice(id(name), 12);
const missing = addressOf("never paid, so never an account");
const unlimited = 2n ** 128n - 1n;

const readLedger = async (name, ...args) => BigInt(await call(node, "eth_call", { to: asset, data: abi.encodeFunctionData(name, args) }, "latest"));
const onEVM = await deploy(everyone, await Promise.all(everyone.map((a) => readLedger("balanceOf", a))));
const readEVM = async (name, ...args) => BigInt((await onEVM(alice, abi.encodeFunctionData(name, args), false)).output);
const nextNonce = async (sender) => Number(await call(node, "eth_getTransactionCount", sender, "latest"));
const contents = (logs) => logs.map(({ topics, data }) => ({ topics, data }));

// sendRaw resends the same bytes until they have a receipt (EIP-7966).
const sendRaw = (raw) => call(node, "eth_sendRawTransactionSync", raw).catch((e) => (e.code === 4 ? sendRaw(raw) : Promise.reject(e)));

// onLedger simulates a call and then sends it. It resolves to { ok, output, logs }, with the receipt or the name of
// the rejection.
async function onLedger(sender, data, nonce) {
  const output = await call(node, "eth_call", { from: sender, to: asset, data }, "latest").catch((e) => (e.code === 3 ? e.data : Promise.reject(e)));
  nonce ??= await nextNonce(sender);
  try {
    const receipt = await sendRaw(await wallets.get(sender).signTransaction({ to: asset, data, nonce, chainId, gasLimit: 65_000 }));
    return { ok: receipt.status === "0x1", output, logs: contents(receipt.logs), receipt };
  } catch (error) {
    if (error.code !== -32000) throw error;
    return { ok: false, output, logs: [], rejection: error.data.name };
  }
}

async function sendNative(sender, operation) {
  const tx = { sender, nonce: await nextNonce(sender), ...operation };
  const signature = wallets.get(sender).signingKey.sign((await call(node, "ledger_typedData", tx)).digest).serialized;
  const hash = await call(node, "ledger_sendTransaction", { tx, signatures: [{ scheme: 0, signature }] });
  assert.equal((await call(node, "ledger_waitReceipt", hash, 60000)).status, "applied");
}

// expectedRejection returns the name with which only the ledger rejects a call that OpenZeppelin accepts, if any.
function expectedRejection(sender, name, args) {
  const [target, amount] = args.slice(-2);
  if (name === "approve" && amount >= unlimited) return "unlimitedAllowance";
  if (name === "approve" && (target === sender || target === missing)) return "invalidSpender";
  if (name === "transferFrom" && amount === 0n) return "zeroAmount";
  if (name !== "approve" && target === asset) return "recipientIsAsset";
}

// compare makes a call on both tokens. It resolves to the ledger's result, and the outcome: "applied", "rejected",
// or the name of a rejection that only the ledger makes.
async function compare(sender, name, ...args) {
  const what = `seed ${seed}: ${sender} calls ${name}(${args})`;
  const data = abi.encodeFunctionData(name, args);
  const difference = expectedRejection(sender, name, args);
  const [got, want] = [await onLedger(sender, data), await onEVM(sender, data, !difference)];
  if (want.ok && !difference) {
    assert.deepEqual({ ok: got.ok, output: got.output, logs: got.logs }, want, what);
    return { ...got, outcome: "applied" };
  }
  assert.deepEqual([got.ok, abi.parseError(got.output)?.name], [false, "Error"], what);
  if (!want.ok) {
    assert.match(abi.parseError(want.output).name, /^ERC20/, "OpenZeppelin reverts with ERC-6093 errors instead of strings");
    return { ...got, outcome: "rejected" };
  }
  assert.equal(got.rejection, difference, what);
  return { ...got, outcome: difference };
}

async function compareState(what) {
  const reads = [["totalSupply"], ...holders.flatMap((a) => [["balanceOf", a], ...holders.map((b) => ["allowance", a, b])])];
  const got = await Promise.all(reads.map((read) => readLedger(...read)));
  for (const [i, read] of reads.entries()) assert.equal(got[i], await readEVM(...read), `${what}: ${read}`);
}

let draws = 0;
const below = (n) => BigInt(id(`${seed} ${draws++}`)) % n;
const pick = (list) => list[below(BigInt(list.length))];
const mostly = (usual, rare) => pick(below(10n) > 0n ? usual : rare);

// randomCall favours amounts at the limits of the owner's balance and of the allowance.
async function randomCall() {
  const name = pick(["approve", "approve", "transferFrom", "transferFrom", "transferFrom", "transfer"]);
  const sender = pick(holders);
  const other = mostly(holders.filter((a) => a !== sender), [sender, missing, ZeroAddress]);
  const payee = mostly(holders, [asset, ZeroAddress]);
  const balance = await readEVM("balanceOf", name === "transferFrom" ? other : sender);
  const limit = name === "transferFrom" ? await readEVM("allowance", other, sender) : balance;
  const part = () => below((limit < balance ? limit : balance) + 1n);
  const amount = mostly([part(), part(), part(), 1n, limit, limit + 1n, balance, balance + 1n], [0n, 0n, unlimited - 1n, unlimited, unlimited + 1n, MaxUint256]);
  return [sender, name, ...{ approve: [other], transferFrom: [other, payee], transfer: [payee] }[name], amount];
}

test("random calls give the same success, logs, balances and allowances", async (t) => {
  const fromBlock = toQuantity(Number(await call(node, "eth_blockNumber")) + 1);
  const counts = {};
  const logs = [];
  for (let step = 0; step < steps; step++) {
    const [sender, name, ...args] = await randomCall();
    const result = await compare(sender, name, ...args);
    if (result.ok) await compareState(`seed ${seed}, step ${step}`);
    logs.push(...result.logs);
    counts[`${name} ${result.outcome}`] = (counts[`${name} ${result.outcome}`] ?? 0) + 1;
  }
  assert.deepEqual(contents(await call(node, "eth_getLogs", { address: asset, fromBlock })), logs);
  t.diagnostic(`${steps} calls compared, seed ${seed}: ${Object.keys(counts).sort().map((key) => `${counts[key]} ${key}`).join(", ")}`);
  assert.ok(counts["transferFrom applied"] > 0 && counts["transferFrom rejected"] > 0);
});

test("only the ledger rejects these calls", async () => {
  for (const [outcome, ...erc20Call] of [
    ["applied", alice, "approve", bob, unlimited - 1n],
    ["unlimitedAllowance", alice, "approve", bob, unlimited],
    ["unlimitedAllowance", alice, "approve", bob, MaxUint256],
    ["invalidSpender", alice, "approve", alice, 1n],
    ["invalidSpender", alice, "approve", missing, 1n],
    ["invalidSpender", alice, "approve", missing, 0n],
    ["zeroAmount", bob, "transferFrom", alice, bob, 0n],
    ["recipientIsAsset", everyone[3], "transfer", asset, 1n],
  ]) {
    assert.equal((await compare(...erc20Call)).outcome, outcome);
  }
  await compareState("after the rejections");
});

test("only the ledger's approvals expire, after 366 days", async () => {
  const { receipt } = await compare(alice, "approve", bob, 5n);
  const { expiry } = await call(node, "ledger_getAllowance", { owner: alice, spender: bob, purpose: "pay", asset });
  assert.equal(expiry - Number(receipt.logs[0].blockTimestamp), 366 * 24 * 3600);
});

// rejectsOnlyOnLedger checks an approval that the ledger rejects because of its state.
async function rejectsOnlyOnLedger(owner, spender, rejection) {
  const data = abi.encodeFunctionData("approve", [spender, 1n]);
  assert.deepEqual([(await onEVM(owner, data, false)).ok, (await onLedger(owner, data)).rejection], [true, rejection]);
}

test("approve can only revoke an allowance that has terms", async () => {
  const expiry = (await call(node, "ledger_status")).blockTime + 30 * 24 * 3600;
  for (const terms of [{ monthly: true, anyPayee: true }, { payees: [bob] }]) {
    await sendNative(alice, { grantAllowance: { spender: bob, purpose: "pay", asset, amount: "5", expiry, ...terms } });
    await rejectsOnlyOnLedger(alice, bob, "allowanceHasTerms");
    assert.equal((await compare(alice, "approve", bob, 0n)).outcome, "applied");
    await compareState("after the revocation");
  }
});

test("only the ledger limits an owner to 64 allowances", async () => {
  const owner = everyone[4];
  const spenders = Array.from({ length: 64 }, (_, i) => addressOf(`spender ${i}`));
  await sendNative(owner, { transfer: { legs: spenders.map((to) => ({ from: owner, to, asset: coin.asset, amount: "1" })) } });
  const nonce = await nextNonce(owner);
  await Promise.all(spenders.map(async (spender, i) => {
    const data = abi.encodeFunctionData("approve", [spender, 1n]);
    assert.ok((await onLedger(owner, data, nonce + i)).ok);
  }));
  for (const spender of spenders) await onEVM(owner, abi.encodeFunctionData("approve", [spender, 1n]), true);
  await rejectsOnlyOnLedger(owner, bob, "tooManyAllowances");
});

test("only the ledger's issuer can stop transferFrom", async () => {
  const [issuer, owner, spender] = [(await call(node, "ledger_getAsset", asset)).issuer, ...everyone.slice(5)];
  await compare(owner, "approve", spender, 1n);
  await sendNative(issuer, { pauseAsset: { asset } });
  const data = abi.encodeFunctionData("transferFrom", [owner, spender, 1n]);
  assert.deepEqual([(await onEVM(spender, data, false)).ok, (await onLedger(spender, data)).rejection], [true, "assetPaused"]);
});
