// The package runs in Chromium, without a bundler.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import path from "node:path";
import { test } from "node:test";
import { chromium } from "playwright-core";
import { privateKeyToAccount } from "viem/accounts";
import { patience } from "../devnet.mjs";
import { devnet, inRepository, keys, newAddress, nodes, wallets } from "./network.mjs";

const { imports } = JSON.parse(readFileSync(inRepository("client/typescript/package.json"), "utf8"));
const importMap = { imports: { "@tallystick/client": "./dist/index.js", "@noble/": "./node_modules/@noble/", "#websocket": imports["#websocket"].default } };

async function openPage(t) {
  const server = createServer(async (request, response) => {
    const { pathname } = new URL(request.url, "http://127.0.0.1");
    if (pathname === "/") return response.setHeader("content-type", "text/html").end(`<script type="importmap">${JSON.stringify(importMap)}</script>`);
    const script = await readFile(inRepository(`client/typescript${pathname}`)).catch(() => undefined);
    response.writeHead(script ? 200 : 404, { "content-type": "text/javascript" }).end(script);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const browser = await chromium.launch({ executablePath: process.env.TALLY_CHROMIUM ?? "/usr/bin/chromium", args: ["--no-sandbox"], timeout: patience });
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${server.address().port}/`, { timeout: patience });
  return page;
}

// payAndProve runs in the page.
async function payAndProve({ nodes, apiKey, to, timeoutMs }) {
  const { connect, formatAmount, parseAmount } = await import("@tallystick/client");
  const client = await connect({ nodes, apiKey });
  const { asset, decimals } = await client.asset("USD");
  const { hash, height } = await client.pay({ signer: { request: window.wallet }, to, asset, amount: parseAmount("12.34", decimals), timeoutMs });
  for await (const { deposits } of client.deposits({ accounts: [to], fromHeight: height })) {
    if (deposits.length === 0) continue;
    return { hash, proof: await client.receiptProof(hash, { timeoutMs }), deposited: formatAmount(deposits[0].amount, decimals) };
  }
}

// verify runs in the page.
async function verify([proof, genesisHash]) {
  const { stringifyJson, verifyReceiptProof } = await import("@tallystick/client");
  try {
    return JSON.parse(stringifyJson(verifyReceiptProof(proof, genesisHash)));
  } catch ({ code }) {
    return code;
  }
}

test("a web page pays with a wallet, sees the deposit, verifies its full proof and rejects tampered proofs", async (t) => {
  const [page, account] = [await openPage(t), privateKeyToAccount(wallets[7].privateKey)];
  await page.exposeFunction("wallet", ({ method, params }) => (method === "eth_requestAccounts" ? [account.address] : account.signTypedData(JSON.parse(params[1]))));
  const { hash, proof, deposited } = await page.evaluate(payAndProve, { nodes, apiKey: keys.staff, to: newAddress(), timeoutMs: patience });
  assert.equal(deposited, "12.34");

  const genesisHash = createHash("sha256").update(readFileSync(path.join(devnet.dir, "node0", "genesis.json"))).digest("hex");
  const proven = await page.evaluate(verify, [proof, genesisHash]);
  assert.deepEqual([proven.hash, proven.code, proven.events.at(-1).amount], [hash, 0, "1234"]);
  const otherVote = proof.replace(/("signature":"0x)(.)/, (_, start, digit) => start + (digit === "0" ? "1" : "0"));
  for (const tampered of [[proof.replace('"amount":"1234"', '"amount":"9234"'), genesisHash], [otherVote, genesisHash], [proof, "0".repeat(64)]]) {
    assert.equal(await page.evaluate(verify, tampered), "invalidProof");
  }
});
