// Two customers use an explorer that requires keys, side by side.
// Alice's browser runs JavaScript, and Bob's does not.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { chromium } from "playwright-core";
import { binary, patience, startDevnet, until } from "./devnet.mjs";
import { announceWallet, pressWalletButton } from "./mockwallet.mjs";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const dir = mkdtempSync(path.join(tmpdir(), "tally-signin-"));
const keysFile = path.join(dir, "apikeys.toml");
const alice = { name: "alice", address: "0x0000000000000000000000000000000000001111", amount: "111.25", reference: "RENT-A" };
const bob = { name: "bob", address: "0x0000000000000000000000000000000000002222", amount: "222.75", reference: "WAGE-B" };
const base = Number(process.env.TALLY_E2E_PORT ?? 18545) + 6000;
const requested = []; // every URL that either browser has requested
let devnet, site, browser, staffKey;

function tally(args, input) {
  const env = { ...process.env, HOME: dir, TALLY_PASSPHRASE: "x", TALLY_RPC: devnet?.info.rpc[0], TALLY_API_KEY: staffKey };
  return execFileSync(binary, args, { encoding: "utf8", env, input, stdio: "pipe" });
}

const newKey = (name, ...flags) => JSON.parse(tally(["apikey", "new", "--json", "--file", keysFile, "--name", name, ...flags])).secret;

// pay pays a customer, and returns the transaction's hash when the explorer has indexed the payment.
async function pay({ address, amount, reference }) {
  const flags = ["--to", address, "--asset", "USD", "--amount", amount, "--reference", reference];
  const { hash } = JSON.parse(tally(["transfer", "--yes", "--json", "--timeout", `${patience}ms`, ...flags]));
  const request = { headers: { authorization: `Bearer ${staffKey}` } };
  await until("the payment is indexed", async () => (await fetch(`${devnet.info.explorer}/api/v1/transactions/${hash}`, request)).ok);
  return hash;
}

async function newPage(options) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(patience);
  context.on("request", (request) => requested.push(request.url()));
  return context.newPage();
}

async function signIn(page, key) {
  await page.getByLabel("API key").fill(key);
  await page.getByRole("button", { name: "Sign in" }).click();
}

const shows = (page, text) => page.locator("main").getByText(text).first().waitFor();

before(async () => {
  staffKey = newKey("staff", "--scope", "read,submit", "--account", "all");
  for (const customer of [alice, bob]) customer.key = newKey(customer.name, "--scope", "read", "--account", customer.address);
  // Wait for both even if one fails, so that `after` can stop the other.
  for (const { reason } of await Promise.allSettled([openBrowsers(), startLedger()])) if (reason) throw reason;
});

async function startLedger() {
  devnet = await startDevnet(base, "--validators", "1", "--api-keys", keysFile);
  tally(["key", "import", "--light", "-"], `${"test ".repeat(11)}junk`);
  for (const customer of [alice, bob]) customer.hash = await pay(customer);
  // Browsers treat loopback addresses like HTTPS. With a host name, they send only the headers of plain HTTP.
  site = devnet.info.explorer.replace("127.0.0.1", "explorer.test");
}

async function openBrowsers() {
  const args = ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP explorer.test 127.0.0.1"];
  browser = await chromium.launch({ executablePath: process.env.TALLY_CHROMIUM ?? "/usr/bin/chromium", args, timeout: patience });
  alice.page = await newPage();
  bob.page = await newPage({ javaScriptEnabled: false });
}

after(async () => {
  await browser?.close();
  assert.equal(await devnet?.stop(), 0);
  rmSync(dir, { recursive: true, force: true });
});

test("the sign-in form is accessible, and explains a wrong key", async () => {
  assert.equal((await alice.page.goto(site)).status(), 401);
  assert.equal(await alice.page.locator("header").textContent(), `Network ${devnet.info.networkId}`);
  await signIn(alice.page, "tally_wrong");
  await shows(alice.page, "This key is not valid");
  await alice.page.waitForLoadState();
  await alice.page.evaluate(axe);
  assert.deepEqual(await alice.page.evaluate(async () => (await axe.run()).violations.map((v) => v.id)), []);
});

test("each customer lands on its own balance and sees nothing of the other", async () => {
  await bob.page.goto(site);
  for (const me of [alice, bob]) await signIn(me.page, me.key);
  for (const [me, other] of [[alice, bob], [bob, alice]]) {
    await me.page.locator(".balance", { hasText: `${me.amount} USD` }).waitFor();
    await shows(me.page, me.reference);
    for (const target of ["/", "/payments", "/transactions"]) {
      await me.page.goto(site + target);
      const html = await me.page.content();
      assert.ok(html.includes(me.amount), `${target} lacks the payment to ${me.name}`);
      for (const text of [other.address, other.amount, other.reference, other.hash, me.key]) {
        assert.ok(!html.includes(text), `${target} shows ${text} to ${me.name}`);
      }
    }
    assert.equal((await me.page.goto(`${site}/accounts/${other.address}`)).status(), 403);
    assert.equal((await me.page.goto(`${site}/transactions/${other.hash}`)).status(), 404);
    await me.page.goto(site);
  }
});

test("a customer downloads a statement", async () => {
  const link = bob.page.getByRole("link", { name: "USD statement as CSV" });
  const [download] = await Promise.all([bob.page.waitForEvent("download"), link.click()]);
  const csv = readFileSync(await download.path(), "utf8");
  assert.ok(csv.includes(bob.reference) && !csv.includes(alice.reference), csv);
});

test("a new payment appears without a reload", async () => {
  await alice.page.mouse.move(0, 0); // updates pause while the pointer is over a row
  await alice.page.locator(".livebar").waitFor(); // the stream is open
  await pay({ ...alice, amount: "10", reference: "RENT-LIVE" });
  await shows(alice.page, "RENT-LIVE");
  await shows(alice.page, "121.25 USD");
});

test("a customer's page that is out of date fits a phone", async () => {
  const page = await newPage({ viewport: { width: 390, height: 844 } });
  await page.route(/\/(api\/v1\/|overview)/, (route) => route.abort());
  await page.goto(site);
  await signIn(page, alice.key);
  await page.getByText("This page is out of date").waitFor();
  await page.getByText("Reconnecting").waitFor({ state: "attached" });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  await page.context().close();
});

test("a missing account's page reloads after a first payment that arrived while the tab was hidden", async () => {
  const page = await newPage(), address = "0x0000000000000000000000000000000000003333";
  await page.clock.setFixedTime(Date.now()); // disables the idle refresh, so only the stream can cause an update
  await page.addInitScript(() => Object.defineProperty(document, "hidden", { value: true, writable: true }));
  await page.goto(`${site}/accounts/${address}`);
  await signIn(page, staffKey);
  await shows(page, "Not found in the index");
  await pay({ address, amount: "3", reference: "FIRST" });
  await page.evaluate(() => {
    document.hidden = false;
    document.dispatchEvent(new Event("visibilitychange"));
  });
  await shows(page, "FIRST");
  await page.context().close();
});

test("sign-out ends the session on the server, and sign-in returns to the requested page", async () => {
  const cookies = await bob.page.context().cookies();
  await bob.page.getByRole("button", { name: "Sign out" }).click();
  await shows(bob.page, "You have signed out");
  await bob.page.context().addCookies(cookies);
  assert.equal((await bob.page.goto(`${site}/transactions/${bob.hash}`)).status(), 401);
  await signIn(bob.page, bob.key);
  await bob.page.getByText("Signed in as").waitFor();
  assert.equal(bob.page.url(), `${site}/transactions/${bob.hash}`);
});

test("a standalone explorer offers the network to staff, but never replaces a customer's URL", async (t) => {
  const nodeURL = "https://node.example/", address = `127.0.0.1:${base + 400}`;
  const flags = ["--db", path.join(dir, "explorer.db"), "--listen", address, "--keys-file", keysFile, "--wallet-rpc"];
  assert.throws(() => tally(["explorer", ...flags, `${nodeURL}key/${bob.key}`]), ({ stderr }) => stderr.includes("without an API key") && !stderr.includes(bob.key));
  const explorer = spawn(binary, ["explorer", "--rpc", devnet.info.rpc[0], ...flags, nodeURL], { env: { TALLY_API_KEY: staffKey }, stdio: "ignore" });
  const exited = once(explorer, "exit");
  t.after(() => (explorer.kill("SIGINT"), exited));
  const url = `http://${address}/assets/USD`;
  await until("the asset is indexed", async () => {
    assert.equal(explorer.exitCode, null);
    return (await fetch(url, { headers: { authorization: `Bearer ${staffKey}` } }).catch(() => null))?.ok;
  });
  const page = await newPage();
  await page.addInitScript(announceWallet);
  await page.goto(url);
  assert.equal(await page.locator("header").textContent(), `Network ${devnet.info.networkId}`);
  assert.ok(!(await page.content()).includes(nodeURL));

  await signIn(page, bob.key);
  const methods = async (...press) => (await pressWalletButton(page, ...press)).map((r) => r.method);
  assert.deepEqual(await methods("Add to wallet", "Your wallet does not have this network"), ["wallet_switchEthereumChain"]);
  assert.equal(await page.getByRole("button", { name: "Add network" }).count(), 0);
  assert.ok(!(await page.content()).includes(nodeURL));
  await page.evaluate((id) => localStorage.setItem(`0x${id.toString(16)}`, "{}"), devnet.info.chainId); // as if Bob added his URL
  assert.deepEqual(await methods("Add to wallet", "Look for USD"), ["wallet_switchEthereumChain", "wallet_watchAsset"]);

  await page.getByRole("button", { name: "Sign out" }).click();
  await page.evaluate(() => localStorage.clear());
  await signIn(page, staffKey);
  const [, added] = await pressWalletButton(page, "Add network", "Your wallet is on this network");
  assert.deepEqual(added.params[0].rpcUrls, [nodeURL]);
  assert.deepEqual(added.params[0].blockExplorerUrls, [`http://${address}`]);
  await page.context().close();
});

test("a key that is pasted into the search box is not submitted", async () => {
  const search = alice.page.getByRole("searchbox");
  await search.fill(alice.key);
  assert.equal(await search.evaluate((input) => input.form.checkValidity()), false);
});

test("revocation replaces an open page with the sign-in form, and affects nobody else", async () => {
  tally(["apikey", "revoke", alice.name, "--file", keysFile]);
  await alice.page.getByLabel("API key").waitFor();
  assert.equal((await bob.page.goto(site)).status(), 200);
  assert.deepEqual(requested.filter((url) => url.includes("tally_")), []);
});
