// Foundry's cast signs through the adapter in docs/payments/signing.md. The adapter and the first payment are taken from that page.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { TypedDataEncoder, Wallet, encryptKeystoreJsonSync } from "ethers";
import { binary, call, startDevnet } from "./devnet.mjs";

const devnet = await startDevnet(Number(process.env.TALLY_E2E_PORT ?? 18545) + 7000, "--validators", "1");
after(() => devnet.stop());
const [url] = devnet.info.rpc;

const here = (name) => fileURLToPath(new URL(name, import.meta.url));
const write = (name, text, mode) => writeFileSync(path.join(devnet.dir, name), text, { mode });
const examples = [...readFileSync(here("../../docs/payments/signing.md"), "utf8").matchAll(/^```sh\n(.*?)^```$/gms)].map((match) => match[1]);
const example = (start) => examples.find((text) => text.startsWith(start)).trim();

const { address, privateKey } = Wallet.fromPhrase(`${"test ".repeat(11)}junk`);
const payee = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8";
const signer = "--signer-command './cast-signer --keystore key.json --password-file password'";
write("cast-signer", `${example("#!/bin/sh")}\n`, 0o755);
write("key.json", encryptKeystoreJsonSync({ address, privateKey }, "secret", { scrypt: { N: 1024 } }).replace('"Crypto"', '"crypto"'));
write("password", "secret");
write("wrong", "guess");

function shell(command) {
  const PATH = [path.dirname(binary), here("node_modules/.bin"), process.env.PATH].join(path.delimiter);
  return spawnSync("sh", ["-c", command], { cwd: devnet.dir, encoding: "utf8", env: { ...process.env, PATH, HOME: devnet.dir, TALLY_RPC: url } });
}

function succeeds(command) {
  const { status, stdout, stderr } = shell(command);
  assert.equal(status, 0, stderr);
  return stdout;
}

test("the documented command pays with cast's signature of the typed data", async () => {
  const { hash } = JSON.parse(succeeds(`${example("tally transfer --to")} --yes --json`));
  const receipt = await call(url, "ledger_getReceipt", hash);
  assert.deepEqual([receipt.code, receipt.sender], [0, address]);
  assert.deepEqual(receipt.events.map((event) => [event.to, event.amount]), [[payee, "1234"]]);
});

test("cast signs an atomic file that is larger than a command line", () => {
  const rows = Array.from({ length: 1000 }, (_, i) => `${payee},0.01,"März ""${i}"" \\ <&>"\n`);
  write("rows.csv", `to,amount,reference\n${rows.join("")}`);
  const result = JSON.parse(succeeds(`tally pay rows.csv --asset USD --atomic --yes --json ${signer}`));
  assert.equal(result.rows.filter((row) => row.status === "paid").length, 1000);
});

test("cast signs a member card, which has no typed data", () => {
  succeeds("tally init --home node");
  const card = JSON.parse(succeeds(`tally member card --home node --name Bank --address 127.0.0.1:1 ${signer}`));
  assert.equal(card.admin, address);
});

test("a failure of cast is reported", () => {
  const { status, stderr } = shell(`tally transfer --to ${payee} --asset USD --amount 1 --yes ${signer.replace(/password'/, "wrong'")}`);
  assert.equal(status, 3);
  assert.match(stderr, /refused: "cast failed"/);
  assert.match(stderr, /password|decrypt/i); // cast's own reason
});

test("an offline device sees the hashes that tally shows, and its signature pays", async () => {
  succeeds(`tally transfer --from ${address} --to ${payee} --asset USD --amount 2 --build draft.json`);
  const { typedData, domainSeparator, structHash } = JSON.parse(succeeds("tally tx show draft.json --json"));
  const { EIP712Domain, ...types } = typedData.types;
  assert.equal(domainSeparator, TypedDataEncoder.hashDomain(typedData.domain));
  assert.equal(structHash, TypedDataEncoder.hashStruct(typedData.primaryType, types, typedData.message));
  const signature = await new Wallet(privateKey).signTypedData(typedData.domain, types, typedData.message);
  succeeds(example("tally tx show draft.json").replace("ADDRESS", address).replace("SIGNATURE", signature));
  succeeds("tally tx send draft.json");
});
