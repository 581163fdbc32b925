// Signs every native operation as typed data with ethers and viem, which must produce the same signature.
// web3.js cannot sign typed data, but must compute the same digest.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Wallet, id, keccak256, sha256, toUtf8Bytes } from "ethers";
import { privateKeyToAccount } from "viem/accounts";
import { getEncodedEip712Data } from "web3-eth-abi";
import { stringifyJson, verifyReceiptProof } from "../../../client/typescript/dist/index.js";
import { adminOf } from "../banks.mjs";
import { call } from "../devnet.mjs";
import { info, node } from "./network.mjs";

const flags = { freezable: 1, clawback: 2, restricted: 4 };

const accounts = info.accounts.map((a) => new Wallet(a.privateKey));
const admins = [0, 1, 2, 3].map(adminOf);
const seen = new Set();
const receiptWith = {}; // the first receipt that has each type of event

// sign signs the node's typed data with both libraries.
async function sign(wallet, typedData) {
  const { EIP712Domain, ...types } = typedData.types;
  const byEthers = await wallet.signTypedData(typedData.domain, types, typedData.message);
  const byViem = await privateKeyToAccount(wallet.privateKey).signTypedData({ ...typedData, types });
  assert.equal(byEthers, byViem, "both libraries sign the same");
  return { scheme: 0, signature: byEthers };
}

// operate sends an operation from signers[0], signed by all signers, and returns its receipt.
async function operate(operation, ...signers) {
  const [kind] = Object.keys(operation);
  const [sender] = signers;
  const { nextNonce } = await call(node, "ledger_getAccount", sender.address);
  const tx = { sender: sender.address, nonce: nextNonce, memo: `e2e: ${kind}`, ...operation };
  if (signers.length > 1 || kind === "chooseDeposit") tx.validUntil = (await call(node, "ledger_status")).blockTime + 3600;
  const { typedData, digest } = await call(node, "ledger_typedData", tx);
  assert.equal(typedData.domain.chainId, info.chainId);
  assert.equal(getEncodedEip712Data(typedData, true), digest, "web3.js");
  const signatures = await Promise.all(signers.map((s) => sign(s, typedData)));
  const hash = await call(node, "ledger_sendTransaction", { tx, signatures });
  const receipt = await call(node, "ledger_waitReceipt", hash, 60000);
  assert.equal(receipt.status, "applied", `${kind}: ${JSON.stringify(receipt)}`);
  assert.equal(receipt.kind, kind);
  seen.add(kind);
  for (const { type } of receipt.events) receiptWith[type] ??= receipt;
  return receipt;
}

const event = (receipt, type) => {
  const found = receipt.events.find((e) => e.type === type);
  assert.ok(found, `${type} in ${JSON.stringify(receipt.events)}`);
  return found;
};

const balance = (of, asset) => call(node, "ledger_getBalance", of.address, asset);

test("every operation on a regulated asset", async () => {
  const [issuer, alice, bob, heir] = accounts;
  const created = await operate(
    { createAsset: { symbol: "REG", name: "Regulated", decimals: 2, cap: "1000000", flags: flags.freezable | flags.clawback | flags.restricted } },
    issuer,
  );
  const { asset } = event(created, "assetCreated");
  for (const holder of [alice, bob]) await operate({ approveHolder: { asset, account: holder.address } }, issuer);
  await operate({ setMetadata: { asset, uri: "https://example.org/reg.pdf", hash: id("the prospectus") } }, issuer);
  await operate({ issue: { asset, to: alice.address, amount: "5000", reference: "tranche 1" } }, issuer);
  await operate({ transfer: { legs: [{ from: alice.address, to: bob.address, asset, amount: "1000", reference: "INV-7" }] } }, alice);
  await operate({ freezeHolder: { asset, account: bob.address, reference: "case 1" } }, issuer);
  await operate({ clawback: { asset, from: bob.address, to: alice.address, amount: "100", reason: 3, reference: "order 17" } }, issuer);
  await operate({ unfreezeHolder: { asset, account: bob.address, reference: "case 1" } }, issuer);
  await operate({ freezeBalance: { asset, account: alice.address, amount: "50", reference: "case 2" } }, issuer);
  await operate({ freezeBalance: { asset, account: alice.address, amount: "0", reference: "case 2" } }, issuer);
  await operate({ pauseAsset: { asset } }, issuer);
  await operate({ resumeAsset: { asset } }, issuer);
  assert.deepEqual(await balance(alice, asset), { available: "4100", held: "0" });
  assert.deepEqual(await balance(bob, asset), { available: "900", held: "0" });

  const expiry = (await call(node, "ledger_status")).blockTime + 3600;
  const none = "0x0000000000000000000000000000000000000000";
  const held = await operate({ createHold: { from: alice.address, to: bob.address, arbiter: none, asset, amount: "600", expiry, reference: "order 7" } }, alice);
  const { hold } = event(held, "holdCreated");
  await operate({ captureHold: { hold, amount: "100", reference: "part 1" } }, bob);
  const settled = await operate(
    {
      settle: {
        captures: [{ hold, by: bob.address, amount: "200" }],
        legs: [{ from: bob.address, to: alice.address, asset: info.assets[1].asset, amount: "5", reference: "the price" }],
        holds: [{ from: bob.address, to: alice.address, arbiter: none, asset, amount: "10", expiry, reference: "warranty" }],
      },
    },
    bob,
  );
  await operate({ releaseHold: { hold } }, bob);
  await operate({ releaseHold: { hold: event(settled, "holdCreated").hold } }, alice);
  assert.deepEqual(await balance(alice, asset), { available: "3800", held: "0" });
  assert.deepEqual(await balance(bob, asset), { available: "1200", held: "0" });

  await operate({ revokeHolder: { asset, account: bob.address } }, issuer);
  await operate({ redeem: { asset, from: bob.address, amount: "1200", reference: "paid out" } }, issuer, bob);
  await operate({ changeIssuer: { asset, to: heir.address } }, issuer, heir);
  await operate({ retireAsset: { asset } }, heir);
  assert.equal((await call(node, "ledger_getAsset", "REG")).status, "retired");
});

test("an account changes its keys, and the new ones sign", async () => {
  const account = accounts[4];
  const keys = [accounts[5], accounts[6]]
    .map((w) => ({ address: w.address, weight: 1 }))
    .sort((a, b) => (a.address.toLowerCase() < b.address.toLowerCase() ? -1 : 1));
  await operate({ setKeys: { threshold: 2, keys } }, account);
  const { nextNonce } = await call(node, "ledger_getAccount", account.address);
  const tx = {
    sender: account.address,
    nonce: nextNonce,
    transfer: { legs: [{ from: account.address, to: accounts[5].address, asset: info.assets[0].asset, amount: "1" }] },
  };
  const { typedData } = await call(node, "ledger_typedData", tx);
  await assert.rejects(
    call(node, "ledger_sendTransaction", { tx, signatures: [await sign(account, typedData)] }),
    (e) => e.code === -32003 && e.data.name === "unauthorized",
    "the rotated-out key",
  );
  const signatures = [await sign(accounts[5], typedData), await sign(accounts[6], typedData)];
  const hash = await call(node, "ledger_sendTransaction", { tx, signatures });
  assert.equal((await call(node, "ledger_waitReceipt", hash, 60000)).status, "applied");
});

test("a registrar manages an account", async () => {
  const account = Wallet.createRandom().address;
  await operate({ admitAccount: { account } }, admins[0]);
  await operate({ freezeAccount: { account, reference: "case 3" } }, admins[0]);
  await operate({ unfreezeAccount: { account, reference: "case 3" } }, admins[0]);
  await operate({ closeAccount: { account } }, admins[0]);
  assert.equal((await call(node, "ledger_getAccount", account)).status, "closed");
});

test("an owner grants and revokes allowances, and a spender uses them", async () => {
  const [owner, spender, payee] = accounts.slice(7);
  const created = await operate({ createAsset: { symbol: "DEBIT", name: "Debit", decimals: 2, cap: "1000000", flags: 0 } }, owner);
  const { asset } = event(created, "assetCreated");
  const terms = { spender: spender.address, expiry: (await call(node, "ledger_status")).blockTime + 24 * 3600 };
  await operate({ grantAllowance: { ...terms, purpose: "issue", asset, amount: "900", monthly: true, payees: [owner.address] } }, owner);
  await operate({ issueFor: { owner: owner.address, asset, to: owner.address, amount: "500", reference: "deposit 1" } }, spender);
  await operate({ approve: { asset, spender: spender.address, amount: "300" } }, owner);
  await operate({ transferFrom: { legs: [{ from: owner.address, to: payee.address, asset, amount: "200", reference: "INV-8" }] } }, spender);
  assert.deepEqual(await balance(payee, asset), { available: "200", held: "0" });
  await operate({ revokeAllowance: { spender: spender.address, purpose: "pay", asset } }, owner);
  assert.equal(event(await operate({ revokeAllAllowances: {} }, owner), "allowanceEnded").purpose, "issue");

  await operate({ grantAllowance: { ...terms, purpose: "admit", amount: "1", anyPayee: true } }, admins[0]);
  await operate({ admitFor: { owner: admins[0].address, account: Wallet.createRandom().address } }, spender);
});

test("two banks create deposit assets, delegate their work and convert payments", async () => {
  const [online, alice, bob] = accounts;
  const reserveAsset = info.assets[1].asset;
  const expiry = (await call(node, "ledger_status")).blockTime + 3600;
  const [[issuer, asset]] = await Promise.all([alice, bob].map(async (customer, i) => {
    const issuer = Wallet.createRandom();
    await operate({ admitAccount: { account: issuer.address } }, admins[i]);
    const createDeposit = { symbol: `DEP${i}`, name: "Deposits", reserveAsset, member: admins[i].address };
    const { asset } = event(await operate({ createDeposit }, issuer, admins[i]), "depositCreated");
    await operate({ approveHolder: { asset, account: customer.address } }, issuer);
    await operate({ chooseDeposit: { asset } }, customer);
    return [issuer, asset];
  }));
  await operate({ transfer: { legs: [{ from: alice.address, to: issuer.address, asset: reserveAsset, amount: "30" }] } }, alice);
  await operate({ issue: { asset, to: alice.address, amount: "50" } }, issuer);
  const leg = { from: alice.address, to: bob.address, asset, amount: "10", reference: "INV-9" };
  const { hold } = event(await operate({ settle: { legs: [leg], holds: [{ ...leg, expiry }] } }, alice), "holdCommitted");
  await operate({ captureHold: { hold, amount: "10", reference: "delivered" } }, bob);

  const holder = { asset, account: alice.address };
  for (const [purpose, operation, ...others] of [
    ["freeze", { freezeHolder: holder }],
    ["unfreeze", { unfreezeHolder: holder }],
    ["redeem", { redeem: { asset, from: alice.address, amount: "30" } }, alice],
    ["approve", { revokeHolder: holder }],
  ]) {
    await operate({ grantAllowance: { spender: online.address, purpose, asset, amount: "30", anyPayee: true, expiry } }, issuer);
    assert.equal(event(await operate(operation, online, ...others), "allowanceUsed").purpose, purpose);
  }
});

test("members start a recovery, and the current key cancels it", async () => {
  const keys = [{ address: accounts[0].address, weight: 1 }];
  const proposed = await operate({ proposeRecovery: { member: admins[3].address, threshold: 1, keys, votingPeriod: 3600, delay: 0 } }, admins[0]);
  const vote = { castVote: { proposal: event(proposed, "proposalCreated").proposal, choice: 1 } };
  await operate(vote, admins[1]);
  event(await operate(vote, admins[2]), "recoveryStarted");
  assert.equal(event(await operate({ cancelRecovery: {} }, admins[3]), "recoveryEnded").cause, "cancelled");
});

test("members vote on proposals and manage their own membership", async () => {
  const propose = { propose: { actions: [{ resolution: { text: "We meet in spring.", hash: keccak256(toUtf8Bytes("minutes")) } }], votingPeriod: 3600, delay: 0 } };
  const { proposal } = event(await operate(propose, admins[0]), "proposalCreated");
  await operate({ castVote: { proposal, choice: 1 } }, admins[1]);
  const again = event(await operate(propose, admins[0]), "proposalCreated");
  await operate({ withdrawProposal: { proposal: again.proposal } }, admins[0]);
  const member = await call(node, "ledger_getMember", admins[3].address);
  await operate({ setNodes: { nodeIds: [...member.nodeIds, "ff".repeat(20)].sort() } }, admins[3]);
  await operate({ rotateValidatorKey: { consensusKey: id("a key that no node of this test has") } }, admins[3]);
});

test("the TypeScript verifier accepts proofs of allowance, recovery and deposit events", async () => {
  for (const type of [
    "allowanceGranted", "allowanceUsed", "allowanceEnded", "recoveryStarted", "recoveryEnded",
    "depositCreated", "depositChosen", "paidOut", "holdPaidOut", "reservesMoved", "paidIn", "holdCommitted",
  ]) {
    const { hash, events } = receiptWith[type];
    const proof = await call(node, "ledger_getFullReceiptProof", hash);
    const proven = verifyReceiptProof(JSON.stringify(proof), sha256(toUtf8Bytes(proof.genesis)));
    assert.deepEqual(JSON.parse(stringifyJson(proven.events)), events);
  }
});

test("every operation of the ledger has been signed", async () => {
  const { methods, components } = await call(node, "rpc.discover");
  const { schema } = methods.find((m) => m.name === "ledger_typedData").params[0];
  const body = components.schemas[schema.$ref.split("/").at(-1)];
  const kinds = Object.keys(body.properties).filter((p) => !["sender", "nonce", "validUntil", "memo"].includes(p));
  assert.deepEqual([...seen].sort(), kinds.sort());
});
