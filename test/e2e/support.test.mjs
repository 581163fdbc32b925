// Support staff find out on a phone why a payment has not arrived, with an embedded and a standalone explorer.
// The network has two validators, so payments stay pending while one of them is stopped. The tests run in order.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { HDNodeWallet, Interface } from "ethers";
import { chromium } from "playwright-core";
import { again, binary, call, patience, startDevnet, until } from "./devnet.mjs";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const base = Number(process.env.TALLY_E2E_PORT ?? 18545) + 12500;
const [rpc, embedded, standalone] = [base, base + 300, base + 301].map((port) => `http://127.0.0.1:${port}`);
const dir = mkdtempSync(path.join(tmpdir(), "tally-support-"));
const env = { ...process.env, HOME: dir };
const phrase = `${"test ".repeat(11)}junk`;
const [issuer, payee, payer] = [0, 1, 20].map((i) => HDNodeWallet.fromPhrase(phrase, "", `m/44'/60'/0'/0/${i}`));
const children = [], faults = [];
let validators, browser, phone, page, refused;

function start(args, settings) {
  const child = spawn(binary, args, { env: { ...env, ...settings }, stdio: "ignore" });
  children.push(Object.assign(child, { exited: once(child, "exit") }));
  return child;
}

const tally = (args, input) => execFileSync(binary, args, { env: { ...env, TALLY_PASSPHRASE: "x" }, input, stdio: "pipe" });
const api = async (site, where) => (await again(() => fetch(`${site}/api/v1${where}`))).json();
const statusIs = (site, hash, status) =>
  until(`${hash} is ${status}`, async () => (await api(site, `/transactions/${hash}/status`).catch(() => ({}))).status === status);
const shows = (on, text) => on.locator("main").getByText(text).first().waitFor();

// act sends the issuer's transaction, and waits until both explorers have it.
async function act(command) {
  const { hash } = JSON.parse(tally([...command.split(" "), "--rpc", rpc, "--yes", "--json", "--timeout", `${patience}ms`]));
  for (const site of [embedded, standalone]) await statusIs(site, hash, "applied");
}

// inspect checks the page's width and accessibility, and saves a screenshot if TALLY_SCREENSHOTS is set.
async function inspect(name) {
  await page.waitForLoadState();
  const pictures = process.env.TALLY_SCREENSHOTS;
  if (pictures) await page.screenshot({ path: path.join(pictures, `support-${name}.png`), fullPage: true });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), page.viewportSize().width, name);
  await page.evaluate(axe);
  const { violations } = await page.evaluate(() => globalThis.axe.run({ resultTypes: ["violations"], preload: false }));
  assert.deepEqual([...faults, ...violations.map((v) => `${name}: ${v.id} ${v.nodes[0].html}`)], []);
}

async function openPendingOfPayer(site) {
  await page.goto(`${site}/accounts/${payer.address}`);
  await page.getByRole("link", { name: "Pending and refused payments" }).click();
}

before(async () => {
  await (await startDevnet(base, "--validators", "2", "--dir", path.join(dir, "net"))).stop();
  validators = [{ TALLY_EXPLORER_LISTEN: new URL(embedded).host }, {}]
    .map((settings, i) => start(["start", "--home", path.join(dir, "net", `node${i}`)], settings));
  const executablePath = process.env.TALLY_CHROMIUM ?? "/usr/bin/chromium";
  browser = await chromium.launch({ executablePath, args: ["--no-sandbox"], timeout: patience });
  phone = await browser.newContext({ viewport: { width: 360, height: 640 }, isMobile: true, hasTouch: true });
  phone.setDefaultTimeout(patience);
  phone.on("weberror", (e) => faults.push(e.error().message));
  page = await phone.newPage();
  await until("the node is ready", async () => {
    assert.deepEqual(validators.map((v) => v.exitCode), [null, null], "a validator has exited");
    return (await call(rpc, "ledger_status").catch(() => null))?.catchingUp === false;
  });
  start(["explorer", "--rpc", rpc, "--db", path.join(dir, "explorer.db"), "--listen", new URL(standalone).host]);
  tally(["key", "import", "--light", "-"], phrase);
  await act(`transfer --from ${issuer.address} --to ${payer.address} --asset USD --amount 100`);
});

after(async () => {
  await browser?.close();
  for (const child of children) child.kill("SIGKILL");
  await Promise.all(children.map((child) => child.exited));
  rmSync(dir, { recursive: true, force: true });
});

test("a wallet's link follows a payment from no record, through pending, to its result", async (t) => {
  const chainId = await call(rpc, "eth_chainId");
  const { asset } = await api(embedded, "/assets/USD"), token = new Interface(["function transfer(address, uint256)"]);
  const sign = (nonce, cents) => payer.signTransaction({
    type: 2, chainId, nonce, gasLimit: 100_000, to: asset, data: token.encodeFunctionData("transfer", [payee.address, cents]),
  });
  const first = await sign(0, 6000), hash = await call(rpc, "web3_sha3", first);
  validators[1].kill("SIGSTOP");
  t.after(() => validators[1].kill("SIGCONT")); // a failure must not block the other tests
  await page.goto(`${standalone}/tx/${hash}`);
  await shows(page, "A payment that a node rejected leaves no record");
  assert.doesNotMatch(await page.locator("main").textContent(), /fail/i);
  await inspect("unknown");

  await call(rpc, "eth_sendRawTransaction", first);
  refused = await call(rpc, "eth_sendRawTransaction", await sign(1, 7000)); // the balance covers only one of them
  await shows(page, "Pending transaction");
  for (const site of [standalone, embedded]) {
    await until("the payment is listed", async () => { // on a stalled machine, the explorer's call to its node can time out
      await openPendingOfPayer(site);
      return (await page.locator("#pending").textContent()).includes("has been pending for");
    });
    if (site === embedded) await inspect("pending-list");
    await page.locator(`#pending a[href$="${hash}"]`).click();
    await shows(page, new RegExp(`A request for 60.00 USD from .*${payer.address}.* to .*${payee.address}`, "s"));
  }
  await inspect("pending");
  validators[1].kill("SIGCONT");
  await page.locator(".verdict-applied").waitFor();
});

test("the payer's account leads to a refused payment's amount, payee and reason", async () => {
  assert.ok(refused, "the previous test sent no payment");
  await statusIs(standalone, refused, "refused");
  await openPendingOfPayer(standalone);
  const row = page.locator("#refused tbody tr");
  assert.match(await row.textContent(), new RegExp(`Refused: 70.00 USD.*${payer.address}.*${payee.address}.*is too small`, "s"));
  await inspect("refused-list");
  await row.locator(`a[href$="${refused}"]`).click();
  assert.match(await page.locator(".verdict-refused").textContent(), /the available balance is too small/);
  await inspect("refused");
});

test("the payer's account explains a frozen balance on its first screen", async () => {
  await act("asset create --symbol GBP --name Pound --decimals 2 --flags freezable");
  await act(`asset issue --asset GBP --to ${payer.address} --amount 100`);
  await act(`asset freeze-balance GBP ${payer.address} --amount 90`);
  const { items } = await api(standalone, `/accounts/${payer.address}/balances`);
  const { asset, available, spendable } = items.find((balance) => balance.symbol === "GBP");
  assert.deepEqual([available, spendable], ["10000", "1000"]);
  const transfer = { legs: [{ from: payer.address, to: payee.address, asset, amount: "1001" }] };
  assert.match((await call(rpc, "ledger_simulate", { sender: payer.address, nonce: 2, transfer })).message, /frozen/);

  await page.goto(`${embedded}/accounts/${payer.address}`);
  await shows(page, "Only 10.00 GBP can be spent, because the issuer has frozen 90.00 GBP.");
  assert.ok(await page.evaluate(() => {
    for (const banner of document.querySelectorAll(".banner")) banner.remove(); // the index lags on a slow machine
    return document.querySelector(".restriction").getBoundingClientRect().bottom <= innerHeight;
  }));
  await inspect("frozen");
});

test("hidden tabs release their streams, so that a seventh tab loads, and catch up when they are shown", async () => {
  // Playwright reports every tab as visible.
  const setHidden = (tab, value) => tab.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, value);
  const tabs = [];
  for (const where of ["/blocks", "/transactions", "/", "/blocks", "/transactions", "/"]) {
    const tab = await phone.newPage();
    await Promise.all([tab.waitForResponse(/\/events\?/), tab.goto(standalone + where)]);
    await setHidden(tab, true);
    tabs.push(tab);
  }
  await page.goto(`${standalone}/assets`);
  await act(`transfer --to ${payee.address} --asset USD --amount 1`);
  await setHidden(tabs[0], false);
  await shows(tabs[0], /Show \d+ new block/);
  await Promise.all(tabs.map((tab) => tab.close()));
});

test("an explorer without its node says that it does not know", async () => {
  validators[0].kill("SIGKILL");
  await validators[0].exited;
  await page.goto(`${standalone}/tx/0x${"12".repeat(32)}`);
  await shows(page, "The explorer could not ask its node, so it does not know");
  await inspect("unavailable");
});
