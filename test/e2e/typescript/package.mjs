// The packed package, installed in an empty project, runs the manual's examples and works with common build tools.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { version as ethersVersion } from "ethers";
import { patience, startDevnet, until } from "../devnet.mjs";
import { asset, balance, basePort, client, inRepository, newAddress, newDirectory, node, open, payment, wallets } from "./network.mjs";

const project = newDirectory();
const inProject = (name) => path.join(project, name);
const runIn = (cwd, program, ...args) => promisify(execFile)(program, args, { cwd });
const run = (program, ...args) => runIn(project, program, ...args);
const tool = (name) => inRepository(`client/typescript/node_modules/.bin/${name}`);
const firstExample = (file) => /```js\n(.*?)```/s.exec(readFileSync(file, "utf8"))[1];
const [hotWallet, port] = [wallets[8], basePort + 50];
const books = () => (existsSync(inProject("books.json")) ? JSON.parse(readFileSync(inProject("books.json"), "utf8")) : undefined);
const deposit = (amount) => client.pay(payment({ to: hotWallet.address, amount, reference: "alice" }));

function startServer(t, ...flags) {
  const env = { ...process.env, NODES: node, PRIVATE_KEY: hotWallet.privateKey, PORT: port };
  const child = spawn("node", [...flags, "server.mjs"], { cwd: project, env, stdio: "inherit" });
  const exited = once(child, "exit");
  const kill = () => (child.kill("SIGKILL"), exited);
  t.after(kill);
  return { kill, until: (what, condition) => until(what, () => (assert.equal(child.exitCode, null), condition())) };
}

// withdraw repeats a request until it has a final answer.
const withdraw = (request) => until("an answer", async () => {
  const response = await fetch(`http://127.0.0.1:${port}`, { method: "POST", body: JSON.stringify(request) }).catch(() => undefined);
  return response && response.status !== 503 && response.json();
});

test("the tarball is reproducible, installs in an empty project, and has complete type declarations", async () => {
  const [name, other] = ["tallystick-client-1.2.3.tgz", newDirectory()];
  for (const directory of [project, other]) await run(inRepository("scripts/pack-typescript"), "v1.2.3", directory);
  assert.ok(readFileSync(inProject(name)).equals(readFileSync(path.join(other, name))));
  writeFileSync(inProject("package.json"), "{}");
  await run("npm", "install", "--prefer-offline", "--ignore-scripts", "--no-audit", "--fetch-retries=5", `./${name}`, `ethers@${ethersVersion}`);

  writeFileSync(inProject("types.mts"), `import { connect } from "@tallystick/client";
    import { DirectoryStore } from "@tallystick/client/node";
    const client = await connect({ nodes: [], store: new DirectoryStore("x") });
    export const amount: bigint = (await client.call("ledger_getBalance", "", "")).available;
    // @ts-expect-error: an amount is not a number
    await client.build({ approve: { asset: "", spender: "", amount: 1 } }, { sender: "" });`);
  writeFileSync(inProject("tsconfig.json"), JSON.stringify({ compilerOptions: { module: "nodenext", strict: true, noEmit: true, skipDefaultLibCheck: true, types: [] } }));
  await run(tool("tsc"));
});

test("the README's back end credits deposits and pays withdrawals once, across a crash", async (t) => {
  writeFileSync(inProject("server.mjs"), firstExample(inProject("node_modules/@tallystick/client/README.md")));
  let server = startServer(t);
  await server.until("the first cursor", books);
  await deposit(2000n);
  await server.until("the credit", () => books().credits.length === 1);

  const request = { id: "1", customer: "alice", to: newAddress(), amount: "12.34" };
  const [first, repeated] = await Promise.all([withdraw(request), withdraw(request)]);
  assert.equal(first.outcome, "paid");
  assert.deepEqual(repeated, first);
  assert.match((await withdraw({ ...request, to: newAddress() })).message, /its own id/);
  assert.match((await withdraw({ ...request, id: "2" })).message, /insufficient funds/);

  await server.kill();
  const createHold = { from: wallets[1].address, to: hotWallet.address, asset, amount: 500n, expiry: Math.floor(Date.now() / 1000) + 3600, reference: "alice" };
  const { hold } = (await client.execute({ createHold }, { signer: wallets[1], timeoutMs: patience })).events.find((event) => event.hold);
  await client.execute({ captureHold: { hold, amount: 500n } }, { signer: hotWallet, timeoutMs: patience });
  server = startServer(t);
  await server.until("the captured hold that arrived during the crash", () => books().credits.length >= 2);
  assert.deepEqual(await withdraw(request), first);
  assert.equal((await withdraw({ ...request, id: "2" })).outcome, "paid");
  assert.deepEqual(books().credits.map(({ amount }) => amount), ["2000", "500"]);
  assert.equal(await balance(request.to), 2468n);
});

test("behind a gateway's list of methods, the README's back end sets a captured hold aside, and continues", async (t) => {
  const expiry = Math.floor(Date.now() / 1000) + 3600;
  const createHold = { from: wallets[1].address, to: hotWallet.address, asset, amount: 7n, expiry, reference: "alice" };
  const { events, height, index } = await client.execute({ createHold }, { signer: wallets[1], timeoutMs: patience });
  const { hold } = events.find((event) => event.hold);
  await client.execute({ captureHold: { hold, amount: 7n, reference: "bob" } }, { signer: hotWallet, timeoutMs: patience });
  await deposit(1n);
  const cursor = `${client.network.networkId}:${height}:${index}`; // the server does not see the hold's creation
  writeFileSync(inProject("books.json"), JSON.stringify({ credits: [], debits: [], cursor }));
  writeFileSync(inProject("gateway.mjs"), `const forward = fetch;
    const isListed = ({ body }) => !/ledger_get(Hold|History)/.test(body);
    globalThis.fetch = async (url, request) => (isListed(request) ? forward(url, request) : new Response("", { status: 403 }));`);
  await startServer(t, "--import=./gateway.mjs").until("the later deposit", () => books().credits.length > 0);
  assert.deepEqual([books().credits.map(({ amount }) => amount), books().unassigned.map((d) => d.hold)], [["1"], [hold]]);
});

test("a CommonJS program finds the types, and runs", async () => {
  writeFileSync(inProject("common.ts"), `import { parseAmount } from "@tallystick/client";
    import { DirectoryStore } from "@tallystick/client/node";
    // @ts-expect-error: a directory is not a number
    const unused = () => new DirectoryStore(1);
    const amount: bigint = parseAmount("12.34", 2);
    console.log(String(amount), DirectoryStore.name);`);
  const compilerOptions = { module: "commonjs", target: "es2020", strict: true, skipDefaultLibCheck: true, types: [] };
  writeFileSync(inProject("common.json"), JSON.stringify({ compilerOptions, files: ["common.ts"] }));
  await run(tool("tsc"), "--project", "common.json");
  assert.equal((await run("node", "common.js")).stdout, "1234 DirectoryStore\n");
});

test("an ES module bundle runs without node_modules: it pays after 1,030 drafts, gets the proof at once and sees the deposit", async () => {
  writeFileSync(inProject("bundled.mjs"), `import { connect } from "@tallystick/client";
    import { DirectoryStore } from "@tallystick/client/node";
    import { Wallet } from "ethers";
    const [node, privateKey, to, asset] = process.argv.slice(2);
    const [signer, timeoutMs] = [new Wallet(privateKey), ${patience}];
    const client = await connect({ nodes: [node], store: new DirectoryStore("payments") });
    const transfer = { legs: [{ from: signer.address, to, asset, amount: 1n }] };
    const build = () => client.build({ transfer }, { sender: signer.address, validForMs: 3_600_000 });
    for (let i = 0; i < 103; i++) await Promise.all(Array.from({ length: 10 }, build));
    const { hash, height } = await client.pay({ idempotencyKey: "bundled", signer, to, asset, amount: 7n, timeoutMs });
    const proof = JSON.parse(await client.receiptProof(hash, { timeoutMs }));
    for await (const { deposits: [deposit] } of client.deposits({ accounts: [to], fromHeight: height })) {
      if (!deposit) continue;
      console.log(String(deposit.amount), proof.receipt.hash === hash);
      break;
    }`);
  const bundle = path.join(newDirectory(), "bundle.mjs");
  await run(tool("esbuild"), "bundled.mjs", "--bundle", "--platform=node", "--format=esm", `--outfile=${bundle}`);
  assert.equal((await runIn(path.dirname(bundle), "node", bundle, node, wallets[6].privateKey, newAddress(), asset)).stdout, "7 true\n");
});

test("the opening examples of docs/payments/wallets.md and docs/PAYMENTS.md run as written, and the key pays once from any directory", async (t) => {
  const port = basePort + 20;
  const runExample = async (page, name) => {
    const directory = inProject(name);
    mkdirSync(directory, { recursive: true });
    writeFileSync(path.join(directory, "pay.mjs"), firstExample(inRepository(`docs/${page}`)).replace(":8545", `:${port}`));
    return (await promisify(execFile)("node", ["pay.mjs"], { cwd: directory, signal: t.signal })).stdout;
  };
  const startedDuringOutage = runExample("PAYMENTS.md", "first");
  const { stop } = await startDevnet(port, "--validators", "1");
  t.after(stop);
  const reader = await open({ nodes: [`http://127.0.0.1:${port}`], apiKey: undefined });
  const usd = (await reader.asset("USD")).asset;
  const payeeBalance = async () => (await reader.balance(wallets[1].address, usd)).available;

  const first = await startedDuringOutage;
  assert.match(first, /outcome: 'paid'/);
  const paid = (await reader.balance(wallets[2].address, usd)).available + 1234n; // test accounts start with equal balances
  assert.equal(await payeeBalance(), paid);
  assert.equal(await runExample("PAYMENTS.md", "first"), first);
  assert.match(await runExample("PAYMENTS.md", "elsewhere"), /adopted: true/);
  assert.equal(await payeeBalance(), paid);
  assert.match(await runExample("payments/wallets.md", "wallets"), /^0x[0-9a-f]{64}\n$/);
  assert.equal(await payeeBalance(), paid + 1234n);
});
