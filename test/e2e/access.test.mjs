// Unmodified Ethereum libraries use a node that has API keys, rate limits and one allowed origin.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { FetchRequest, JsonRpcProvider, Network, WebSocketProvider } from "ethers";
import { createClient, http, webSocket } from "viem";
import { again, binary, patience, until } from "./devnet.mjs";

const base = Number(process.env.TALLY_E2E_PORT ?? 18545) + 2000;
const url = `http://127.0.0.1:${base}`;
const socket = `ws://127.0.0.1:${base}`;
const keysFile = () => path.join(dir, "keys.toml");
let dir, node, log = "";

// tally runs a command to completion, and returns its output.
function tally(...args) {
  const done = spawnSync(binary, args, { encoding: "utf8" });
  assert.equal(done.status, 0, done.stderr);
  return done.stdout;
}

const newKey = (name, scope, ...more) =>
  JSON.parse(tally("apikey", "new", "--json", "--name", name, "--scope", scope, "--account", "all", "--file", keysFile(), ...more)).secret;

const keys = {};

before(async () => {
  dir = mkdtempSync(path.join(tmpdir(), "tally-access-"));
  const net = path.join(dir, "net");
  // Start and stop a one-validator devnet, which leaves the home directory of an ordinary node.
  const devnet = spawn(binary, ["devnet", "--json", "--validators", "1", "--dir", net, "--base-port", String(base)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = new Promise((resolve) => devnet.once("exit", resolve));
  const ready = new Promise((resolve) => devnet.stdout.once("data", () => resolve("ready")));
  assert.equal(await Promise.race([ready, ended]), "ready");
  devnet.kill("SIGINT");
  assert.equal(await ended, 0);
  keys.wallet = newKey("wallet", "read,submit");
  keys.reader = newKey("reader", "read");
  keys.slow = newKey("slow", "read", "--rate", "1");
  keys.steady = newKey("steady", "read", "--rate", "10", "--burst", "1");
  keys.office = newKey("office", "read", "--max-connections", "1000");
  keys.revoked = newKey("revoked", "read");
  node = spawn(binary, ["start", "--home", path.join(net, "node0")], {
    env: { ...process.env, TALLY_RPC_KEYS_FILE: keysFile(), TALLY_RPC_ALLOWED_ORIGINS: "https://app.example" },
    stdio: ["ignore", "ignore", "pipe"],
  });
  node.stderr.on("data", (text) => (log += text));
  await until("the node answers", async () => {
    assert.equal(node.exitCode, null, log);
    const response = await fetch(url).catch(() => null);
    return response?.ok;
  });
});

after(async () => {
  if (node) {
    const ended = new Promise((resolve) => node.once("exit", resolve));
    node.kill("SIGINT");
    assert.equal(await ended, 0, log);
  }
  for (const [name, secret] of Object.entries(keys)) assert.ok(!log.includes(secret), `the log has the key of ${name}`);
  rmSync(dir, { recursive: true, force: true });
});

// counted returns viem's HTTP transport with a request counter.
function counted(address, key) {
  const count = { requests: 0 };
  const transport = http(address, {
    retryDelay: 1,
    timeout: patience,
    fetchOptions: key ? { headers: { authorization: `Bearer ${key}` } } : {},
    fetchFn: (...args) => (count.requests++, fetch(...args)),
  });
  return { client: createClient({ transport }), count };
}

test("viem sends a key as a header or in the path, over HTTP and WebSocket", async () => {
  for (const client of [
    counted(url, keys.reader).client,
    counted(`${url}/key/${keys.reader}`).client,
    createClient({ transport: webSocket(`${socket}/key/${keys.reader}`, { reconnect: false, keepAlive: false, timeout: patience }) }),
  ]) {
    const status = await client.request({ method: "ledger_status", params: [] });
    assert.equal(typeof status.chainId, "number");
  }
});

test("viem does not retry permanent errors", async () => {
  const wrong = [
    [counted(url), "keyMissing"],
    [counted(url, "tally_wrong"), "keyUnknown"],
    [counted(`${url}/key/tally_wrong`), "keyUnknown"],
  ];
  for (const [{ client, count }, name] of wrong) {
    await assert.rejects(client.request({ method: "ledger_status", params: [] }), (e) => e.walk((x) => x.data?.name).data.name === name);
    assert.equal(count.requests, 1);
  }
  const { client, count } = counted(url, keys.reader);
  await assert.rejects(client.request({ method: "ledger_sendRawTransaction", params: ["0x00"] }), (e) => {
    assert.equal(e.code, -32000);
    assert.match(e.details, /needs an API key with the scope submit/);
    return true;
  });
  assert.equal(count.requests, 1);
});

test("viem gets one rate limit error, with the retry delay", async () => {
  const { client, count } = counted(url, keys.slow);
  // Sequential calls might be too slow to exceed the limit.
  const together = Array.from({ length: 20 }, () => client.request({ method: "ledger_status", params: [] }));
  const late = (await Promise.allSettled(together)).findLast((a) => a.status === "rejected").reason;
  assert.equal(count.requests, together.length);
  const refused = late.walk((e) => e.data?.name);
  assert.equal(late.code, -32002);
  assert.equal(refused.data.name, "rateLimited");
  assert.ok(refused.data.retryAfterMs > 0 && refused.data.retryAfterMs <= 1000);
  await new Promise((resolve) => setTimeout(resolve, refused.data.retryAfterMs));
  await client.request({ method: "ledger_status", params: [] });
});

test("ethers and viem automatically retry rate-limited Ethereum methods", async () => {
  const request = new FetchRequest(`${url}/key/${keys.steady}`);
  const provider = new JsonRpcProvider(request, Network.from(7), { staticNetwork: true, batchMaxCount: 1 });
  const viem = createClient({ transport: http(request.url, { timeout: patience }) });
  for (const ask of [() => provider.send("eth_chainId", []), () => viem.request({ method: "eth_chainId" })])
    assert.equal(new Set(await Promise.all([ask(), ask(), ask()])).size, 1);
  provider.destroy();
});

test("viem retries a batch that finds its key's share of the request buffer full", async () => {
  const address = `${url}/key/${keys.office}`;
  await until("a batch is refused", async () => {
    // Unfinished uploads take all but 256 KiB of the key's 16 MiB, until a larger batch has its first response.
    const options = { method: "POST", headers: { "content-type": "application/json" } };
    const uploads = Array.from({ length: 16 }, () => httpRequest(address, options).on("error", () => {}));
    await Promise.all(uploads.map((upload) => new Promise((resolve) => upload.write(" ".repeat(1008 << 10), resolve))));
    let refused = false;
    const fetchFn = async (target, init) => {
      const response = await fetch(target, { ...init, body: init.body.padEnd(512 << 10) });
      refused ||= response.status === 429;
      for (const upload of uploads) upload.destroy();
      return response;
    };
    const viem = createClient({ transport: http(address, { batch: true, timeout: patience, retryCount: 10, fetchFn }) });
    const answers = await Promise.all(Array.from({ length: 100 }, () => viem.request({ method: "eth_chainId" })));
    assert.equal(new Set(answers).size, 1);
    return refused;
  });
});

test("ethers sends a key as a header or in the path, and gives up without one", async () => {
  const network = Network.from(7);
  const provider = (address, key) => {
    const request = new FetchRequest(address);
    if (key) request.setHeader("authorization", `Bearer ${key}`);
    let requests = 0;
    const send = FetchRequest.createGetUrlFunc();
    request.getUrlFunc = (...args) => (requests++, send(...args));
    return { provider: new JsonRpcProvider(request, network, { staticNetwork: network }), requests: () => requests };
  };
  for (const { provider: p } of [provider(url, keys.reader), provider(`${url}/key/${keys.reader}`)]) {
    assert.equal(typeof (await p.send("ledger_status", [])).chainId, "number");
    p.destroy();
  }
  const without = provider(url);
  await assert.rejects(without.provider.send("ledger_status", []), /401/);
  assert.equal(without.requests(), 1);
  without.provider.destroy();
});

test("only an allowed origin may send a key", async () => {
  const ask = (origin) =>
    again(() => fetch(url, {
      method: "OPTIONS",
      headers: { origin, "access-control-request-method": "POST", "access-control-request-headers": "authorization,content-type" },
    }));
  const welcome = await ask("https://app.example");
  assert.equal(welcome.headers.get("access-control-allow-origin"), "https://app.example");
  assert.match(welcome.headers.get("access-control-allow-headers"), /authorization/);
  assert.equal((await ask("https://evil.example")).status, 400);
});

test("SIGHUP revokes a key, and closes only that key's WebSocket", async () => {
  const network = Network.from(7);
  const open = (key) => new WebSocketProvider(`${socket}/key/${key}`, network, { staticNetwork: network });
  const [gone, stays] = [open(keys.revoked), open(keys.reader)];
  for (const p of [gone, stays]) assert.ok(await p.send("ledger_status", []));
  const closed = new Promise((resolve) => (gone.websocket.onclose = resolve));
  const entries = readFileSync(keysFile(), "utf8").split("[[key]]");
  writeFileSync(keysFile(), entries.filter((e) => !e.includes('"revoked"')).join("[[key]]"));
  node.kill("SIGHUP");
  assert.equal((await closed).code, 1008);
  const again = open(keys.revoked);
  const refused = await new Promise((resolve) => (again.websocket.onerror = resolve));
  assert.match(refused.message, /401/);
  assert.ok(await stays.send("ledger_status", []));
  await stays.destroy();
  await until("the log says what went", () => /removed=\[revoked\]/.test(log));
});
