// The packed package, installed in an empty project, runs the back end of its README.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { version as ethersVersion } from "ethers";
import { until } from "../devnet.mjs";
import { balance, basePort, client, inRepository, newAddress, newDirectory, node, payment, wallets } from "./network.mjs";

const project = newDirectory();
const inProject = (name) => path.join(project, name);
const run = (program, ...args) => promisify(execFile)(program, args, { cwd: project });
const [hotWallet, port] = [wallets[8], basePort + 50];
const books = () => (existsSync(inProject("books.json")) ? JSON.parse(readFileSync(inProject("books.json"), "utf8")) : undefined);
const deposit = (amount) => client.pay(payment({ to: hotWallet.address, amount, reference: "alice" }));

function startServer(t) {
  const env = { ...process.env, NODES: node, PRIVATE_KEY: hotWallet.privateKey, PORT: port };
  const child = spawn("node", ["server.mjs"], { cwd: project, env, stdio: "inherit" });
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
  await run(inRepository("client/typescript/node_modules/.bin/tsc"));
});

test("the README's back end credits deposits and pays withdrawals once, across a crash", async (t) => {
  const [, program] = /```js\n(.*?)```/s.exec(readFileSync(inProject("node_modules/@tallystick/client/README.md"), "utf8"));
  writeFileSync(inProject("server.mjs"), program);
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
  await deposit(500n);
  server = startServer(t);
  await server.until("the credit that arrived during the crash", () => books().credits.length >= 2);
  assert.deepEqual(await withdraw(request), first);
  assert.equal((await withdraw({ ...request, id: "2" })).outcome, "paid");
  assert.deepEqual(books().credits.map(({ amount }) => amount), ["2000", "500"]);
  assert.equal(await balance(request.to), 2468n);
});
