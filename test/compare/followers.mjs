// Compares the standalone explorer, `tally audit` and TypeScript's `deposits` of two builds, 150 ms from their node.
//
//   node test/compare/followers.mjs OLD_BINARY NEW_BINARY OLD_CHECKOUT [BASE_PORT]
//
// Run scripts/build-typescript in both checkouts first. The node is one validator of the old build. It needs Linux.
// With EXTENDED=1, it also measures a limited API key, and large blocks after the small ones.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import * as current from "../../client/typescript/dist/index.js";
import { keySigner } from "../../client/typescript/test/signers.mjs";

const roundTripMs = 150;
const loadSeconds = 30;
const smallBlocks = 2500; // at least
const captures = 100;
const keyLimits = ["--rate", "400", "--max-connections", "8"];

const [oldBinary, newBinary, oldCheckout, basePort = 18545] = process.argv.slice(2);
if (!oldCheckout) {
  console.error("usage: node test/compare/followers.mjs OLD_BINARY NEW_BINARY OLD_CHECKOUT [BASE_PORT]");
  process.exit(2);
}
const port = Number(basePort);
const old = { binary: path.resolve(oldBinary), port: port + 11, library: await import(path.resolve(oldCheckout, "client/typescript/dist/index.js")) };
const builds = [old, { binary: path.resolve(newBinary), port: port + 12, library: current }];
const local = (port) => `http://127.0.0.1:${port}`;
const [near, far] = [local(port), local(port + 10)];
const dir = mkdtempSync(path.join(tmpdir(), "tally-followers-"));
const newDirectory = () => mkdtempSync(path.join(dir, "run-"));

const running = new Set();
process.on("SIGINT", () => process.exit(1)).on("SIGTERM", () => process.exit(1));
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
  rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
});

// start runs a command. If the command fails, so does the benchmark.
function start({ binary }, args, env = {}) {
  const child = spawn(binary, args.map(String), { cwd: dir, env: { HOME: dir, ...env } });
  running.add(child);
  const run = { peakMiB: 0, cpuMs: 0, stop: () => (child.kill("SIGINT"), run.output) };
  const sampling = setInterval(() => {
    const [, kiB = 0] = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8")) ?? [];
    run.peakMiB = Math.max(run.peakMiB, kiB / 1024);
    const [user, system] = readFileSync(`/proc/${child.pid}/stat`, "utf8").split(") ").at(-1).split(" ").slice(11);
    run.cpuMs = 10 * (Number(user) + Number(system));
  }, 100);
  child.on("exit", () => (clearInterval(sampling), running.delete(child)));
  run.output = Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]).then(([output, log, [code]]) => {
    assert.ok(code === 0 || child.killed, `tally ${args[0]}: ${log}`);
    return output;
  });
  return run;
}

function startProxy() {
  const later = (action) => setTimeout(action, roundTripMs / 2);
  const carry = (from, to) => {
    from.setNoDelay().on("data", (data) => later(() => to.write(data)));
    from.on("error", () => {}).on("close", () => later(() => to.destroySoon()));
  };
  const server = net.createServer((client) => {
    const node = net.connect(port, "127.0.0.1");
    carry(client, node);
    carry(node, client);
  });
  server.listen(new URL(far).port, "127.0.0.1");
}

const heightAt = (url) => fetch(url).then(async (response) => (await response.json()).height ?? 0).catch(() => 0);
const chainHeight = () => heightAt(`${local(port + 200)}/healthz`);
const indexed = (build) => heightAt(`${local(build.port)}/api/v1/status`);
const load = (url, ...flags) => start(old, ["bench", "--rpc", url, "--grace", "5m", ...flags]).output;
const startExplorer = (build, url) =>
  start(build, ["explorer", "--rpc", url, "--db", path.join(newDirectory(), "explorer.db"), "--listen", `127.0.0.1:${build.port}`]);
const secondsSince = (began) => (performance.now() - began) / 1000;

// arrivals polls a height until it reaches last(), and returns the time at which it reached each block.
async function arrivals(height, last) {
  const times = [performance.now()];
  while (times.length <= last()) {
    await sleep(50);
    for (const now = await height(); times.length <= now; ) times.push(performance.now());
    assert.ok(secondsSince(times.at(-1)) < 300, `no progress after block ${times.length - 1}`);
  }
  return times;
}

function print(workload, [before, after]) {
  for (const name in before) {
    console.log(`| ${workload} | ${name} | ${before[name].toFixed(1)} | ${after[name].toFixed(1)} | ${(after[name] / before[name]).toFixed(2)} |`);
  }
}

async function compare(workload, measure) {
  print(workload, [await measure(builds[0]), await measure(builds[1])]);
}

// compareLag measures both running explorers during the same load.
async function compareLag(rate) {
  const first = await chainHeight();
  for (const build of builds) await arrivals(() => indexed(build), () => first);
  let last = Number.POSITIVE_INFINITY;
  const watching = [chainHeight, ...builds.map((build) => () => indexed(build))].map((height) => arrivals(height, () => last));
  await load(near, "--rate", rate, "--duration", `${loadSeconds}s`);
  last = await chainHeight();
  const [committed, ...shown] = await Promise.all(watching);
  const figures = shown.map((times) => {
    const lags = times.map((at, height) => (at - committed[height]) / 1000).slice(first + 1, last + 1).sort((a, b) => a - b);
    return { "Median lag, s": lags[lags.length >> 1], "p99 lag, s": lags[Math.floor(lags.length * 0.99)] };
  });
  print(`Explorer, ${rate} payments/s, ${Math.round((last - first) / loadSeconds)} blocks/s`, figures);
}

// compareCatchingUp reads the chain from genesis. The times include starting the program.
async function compareCatchingUp(title, url) {
  const last = await chainHeight();
  await compare(`Explorer, ${title}`, async (build) => {
    const [began, run] = [performance.now(), startExplorer(build, url)];
    await arrivals(() => indexed(build), () => last);
    const rate = last / secondsSince(began);
    await run.stop();
    return { "Blocks/s": rate, "CPU per block, ms": run.cpuMs / last, "Peak memory, MiB": run.peakMiB };
  });
  await compare(`Audit, ${title}`, async (build) => {
    const began = performance.now();
    const run = start(build, ["audit", "--genesis", "net/node0/genesis.json", "--rpc", url, "--to", last, "--work", newDirectory()]);
    await run.output;
    return { "Blocks/s": last / secondsSince(began), "CPU per block, ms": run.cpuMs / last, "Peak memory, MiB": run.peakMiB };
  });
}

// captureHolds returns the options for following captures whose holds were created earlier.
async function captureHolds() {
  const signer = keySigner("ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80"); // the devnet's first accounts
  const shop = keySigner("59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d");
  const client = await current.connect({ nodes: [near] });
  const { asset } = await client.asset("USD");
  const terms = { from: signer.address, to: shop.address, asset, amount: 5n, expiry: Math.floor(Date.now() / 1000) + 3600 };
  const holds = [];
  for (let i = 0; i < captures; i++) holds.push(await client.execute({ createHold: { ...terms, reference: `order ${i}` } }, { signer }));
  for (const { events } of holds) await client.execute({ captureHold: { hold: events.find((e) => e.hold).hold, amount: 5n } }, { signer: shop });
  return { accounts: [shop.address], fromHeight: holds.at(-1).height + 1 };
}

function compareCaptures(title, url, options) {
  return compare(title, async ({ library }) => {
    const began = performance.now();
    let count = 0;
    for await (const { deposits } of (await library.connect({ nodes: [url] })).deposits(options)) {
      for (const { holdReference } of deposits) assert.equal(holdReference, `order ${count++}`);
      if (count === captures) return { "Captures/s": captures / secondsSince(began) };
    }
  });
}

async function startNode(args, env) {
  const node = start(old, args, env);
  await arrivals(() => fetch(`${local(port + 200)}/readyz`).then(({ ok }) => Number(ok), () => 0), () => 1);
  return node;
}

startProxy();
let node = await startNode(["devnet", "--dir", "net", "--validators", 1, "--protocol", "latest", "--base-port", port]);
console.log("| Workload | Figure | Old | New | New/old |\n| --- | --- | --- | --- | --- |");
const explorers = builds.map((build) => startExplorer(build, far));
for (const rate of [20, 200]) await compareLag(rate);
for (const explorer of explorers) await explorer.stop();

const captured = await captureHolds();
while ((await chainHeight()) < smallBlocks) await load(near, "--inflight", 1, "--duration", "5s");
await compareCatchingUp("small blocks", far);
await compareCaptures("Deposits", far, captured);

if (process.env.EXTENDED) {
  const keys = path.join(dir, "apikeys.toml");
  const newKey = async (...flags) => JSON.parse(await start(builds[1], ["apikey", "new", "--json", "--account", "all", "--file", keys, ...flags]).output).secret;
  const key = await newKey("--name", "limited", "--scope", "read", ...keyLimits);
  const unlimited = await newKey("--name", "unlimited", "--scope", "read,submit");
  await node.stop();
  node = await startNode(["start", "--home", "net/node0"], { TALLY_RPC_KEYS_FILE: keys });
  await compareCatchingUp("limited key", `${far}/key/${key}`);
  await compareCaptures("Deposits, limited key", `${far}/key/${key}`, captured);
  await load(`${near}/key/${unlimited}`, "--legs", 1000, "--inflight", 200, "--duration", "3s");
  await compareCatchingUp("large blocks after small ones", `${far}/key/${unlimited}`);
}
await node.stop();
process.exit();
