// Run by scripts/check-generated-client.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { Wallet } from "ethers";
import { info, node } from "../clients/network.mjs";
import { call } from "../devnet.mjs";

process.chdir(import.meta.dirname);
const run = (tool, ...args) => execFileSync(`node_modules/.bin/${tool}`, args, { stdio: "inherit" });

test("a generated TypeScript client compiles and pays", async () => {
  rmSync("build", { recursive: true, force: true });
  mkdirSync("build");
  writeFileSync("build/openrpc.json", JSON.stringify(await call(node, "rpc.discover")));
  run("open-rpc-generator", "generate", "-t", "client", "-l", "typescript", "-n", "tallystick", "-d", "build/openrpc.json", "-o", "build");

  // The generator always adds one unused union, named AnyOf followed by every parameter and result type.
  const source = readFileSync("build/client/typescript/src/index.ts", "utf8");
  const longNames = [...source.matchAll(/^export (?:type|interface) (\w{65,})/gm)].map(([, name]) => name.slice(0, 5));
  assert.deepEqual(longNames, ["AnyOf"]);

  run("tsc");
  const { pay } = await import("./build/js/pay.js");
  const to = Wallet.createRandom().address;
  assert.equal((await pay(new URL(node), info.accounts[0].privateKey, to, "1234")).status, "applied");
  const { settlementAsset } = await call(node, "ledger_status");
  assert.equal((await call(node, "ledger_getBalance", to, settlementAsset)).available, "1234");
});
