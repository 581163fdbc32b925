// Tests the explorer of a devnet under load in a browser: every page in both themes, on narrow and wide screens,
// with and without JavaScript. Pages must pass axe, log no console errors and make no third-party requests. Set
// TALLY_SCREENSHOTS=DIR to save screenshots.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import jsQR from "jsqr";
import { chromium } from "playwright-core";
import { verifyReceiptProof } from "../../client/typescript/dist/index.js";
import { again, binary, patience, startDevnet, until } from "./devnet.mjs";
import { announceWallet, pressWalletButton } from "./mockwallet.mjs";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const base = Number(process.env.TALLY_E2E_PORT ?? 18545) + 4000;
const pictures = process.env.TALLY_SCREENSHOTS;
const maxPage = 100_000; // except for the printable receipt with its QR codes
let devnet, site, browser, paths;

const api = async (where, of = site) => {
  const response = await again(() => fetch(`${of}/api/v1${where}`));
  assert.ok(response.ok, `${where}: ${response.status}`);
  return response.json();
};

const first = (where, fits = () => true) =>
  until(`something at ${where}`, async () => (await api(where).catch(() => ({ items: [] }))).items.find(fits));

before(async () => {
  devnet = await startDevnet(base, "--demo");
  site = devnet.info.explorer;
  const tx = await first("/transactions?kind=transfer&status=applied&limit=100", (t) => t.memo && t.height > 1);
  const applied = async (kind, fits) => (await first(`/transactions?kind=${kind}&status=applied&limit=100`, fits)).hash;
  const board = (await first("/transactions?kind=setKeys&status=applied")).sender;
  const hold = await first("/holds"), member = await first("/members"), validator = await first("/validators");
  const firm = await first("/accounts?limit=100", (a) => a.memberName && a.member !== a.address);
  const proposal = await first("/proposals", (p) => p.status === "executed");
  const converted = await first("/payments?limit=100", (p) => p.conversion);
  paths = {
    home: "/", blocks: "/blocks", "blocks-filtered": "/blocks?nonempty=1", block: `/blocks/${tx.height}`, genesis: "/blocks/0", latest: "/blocks/latest",
    transactions: "/transactions", "transactions-refused": "/transactions?result=refused", transaction: `/transactions/${tx.hash}`, receipt: `/transactions/${tx.hash}/proof`,
    refused: `/transactions/${(await first("/transactions?status=refused")).hash}`,
    "many-signers": `/transactions/${await applied("transfer", (t) => t.sender === board)}`, board: `/transactions/${await applied("setKeys")}`,
    propose: `/transactions/${await applied("propose")}`, vote: `/transactions/${await applied("castVote")}`, "hold-made": `/transactions/${await applied("createHold")}`,
    accounts: "/accounts", account: `/accounts/${tx.sender}`, "account-of-board": `/accounts/${board}`, "account-of-member": `/accounts/${firm.address}`, "account-admin": `/accounts/${member.member}`,
    payments: "/payments", payment: `/payments/${tx.first.id}`, "payment-converted": `/payments/${converted.id}`,
    assets: "/assets", asset: "/assets/USD", holders: "/assets/USD/holders", "deposit-asset": "/assets/USDA",
    statement: `/accounts/${tx.sender}/statement?asset=USD&from=${tx.time}&to=${tx.time}`, // an open period would keep growing
    holds: "/holds", hold: `/holds/${hold.hold}`,
    members: "/members", member: `/members/${member.member}`, validators: "/validators", validator: `/validators/${validator.consensusAddress}`,
    proposals: "/proposals", proposal: `/proposals/${proposal.proposal}`,
    search: "/search?q=invoice", "search-none": "/search?q=zzzznothing", "search-empty": "/search", network: "/network", "network-hour": "/network?period=hour",
    reference: "/api", missing: "/nothing-here", "missing-block": "/blocks/999999999",
  };
  browser = await chromium.launch({ executablePath: process.env.TALLY_CHROMIUM ?? "/usr/bin/chromium", args: ["--no-sandbox"], timeout: patience });
});

after(async () => {
  await browser?.close();
  assert.equal(await devnet?.stop(), 0);
});

// newContext returns a fresh browser context with long timeouts.
async function newContext(options) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(patience);
  return context;
}

const gone = (name) => name.startsWith("missing");

// watched opens a page, and records its console errors and third-party requests. It ignores the expected 404 of a
// missing page.
async function watched(options) {
  const context = await newContext(options);
  const page = await context.newPage();
  const faults = [];
  page.on("console", (m) => m.type() === "error" && !(m.text().includes("404 (Not Found)") && [page.url(), `${page.url()}/overview`].includes(m.location().url)) && faults.push(`${page.url()}: ${m.text()}`));
  page.on("pageerror", (e) => faults.push(`${page.url()}: ${e.message}`));
  page.on("request", (r) => new URL(r.url()).origin !== site && faults.push(`${page.url()} asks for ${r.url()}`));
  return { context, page, faults };
}

// keep saves a screenshot for manual review.
async function keep(page, name, fullPage = true) {
  if (!pictures) return;
  mkdirSync(pictures, { recursive: true });
  await page.screenshot({ path: path.join(pictures, `${name}.png`), fullPage });
}

// No page may be wider than any of these screens. axe checks pages at two of the widths.
const everyWidth = { large: 1920, wide: 1280, phone: 390, small: 320 };
const everyRule = { resultTypes: ["violations"], preload: false }; // only media rules need preloading, and the pages have no media
const colours = { ...everyRule, runOnly: ["color-contrast", "link-in-text-block"] };

// axe is slow, so each width normally gets one theme. A campaign, or a run that saves screenshots, checks both.
const bothThemes = [["dark", colours], ["light", everyRule]];
const themes = process.env.CAMPAIGN_PERCENT || pictures
  ? { wide: bothThemes, phone: bothThemes }
  : { wide: [["dark", everyRule]], phone: [["light", everyRule]] };

async function looks(page, name) {
  const wrong = [];
  for (const [device, width] of Object.entries(everyWidth)) {
    await page.setViewportSize({ width, height: 900 });
    const over = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    if (over > 0) wrong.push(`${name}, ${device}: scrolls sideways by ${over}`);
    for (const [colorScheme, rules] of themes[device] ?? []) {
      await page.emulateMedia({ colorScheme });
      await keep(page, `${device}-${colorScheme}-${name}`);
      const { violations } = await page.evaluate((rules) => globalThis.axe.run(rules), rules);
      wrong.push(...violations.map((v) => `${name}, ${device} and ${colorScheme}: ${v.id} ${v.nodes[0].html}`));
    }
  }
  return wrong;
}

// copies presses the first and the last copy button of a page. Every hash has one.
async function copies(page, name) {
  const bare = await page.evaluate(
    () => [...document.querySelectorAll("main .hash")].filter((h) => !(h.closest("a") ?? h).nextElementSibling?.matches("button.copy")).map((h) => h.outerHTML),
  );
  const buttons = page.locator("main button.copy");
  const last = (await buttons.count()) - 1;
  for (const i of last < 0 ? [] : new Set([0, last])) {
    await buttons.nth(i).focus(); // in tables, the buttons appear on hover or focus
    const want = await page.evaluate(() => document.activeElement.dataset.copy);
    assert.match(want, /^(0x)?[0-9a-fA-F]{40,}$/, name);
    await page.keyboard.press("Enter");
    await until(`${name}: ${want} is copied`, async () => (await page.evaluate(() => navigator.clipboard.readText())) === want);
  }
  return bare.map((hash) => `${name}: no button for ${hash}`);
}

test("every page obeys its security policy, is small, fits every screen, passes axe, and copies its hashes", async () => {
  const { context, page, faults } = await watched({ permissions: ["clipboard-read", "clipboard-write"] });
  await context.addInitScript(axe);
  const wrong = [];
  for (const [name, where] of Object.entries(paths)) {
    const response = await page.goto(site + where, { waitUntil: "load" });
    assert.equal(response.status(), gone(name) ? 404 : 200, name);
    const policy = response.headers()["content-security-policy"] ?? "";
    assert.match(policy, /default-src 'none'/, name);
    assert.doesNotMatch(policy, /unsafe|\*|https?:/, name);
    // A live update would replace the elements that the checks below have already found and counted.
    await page.evaluate(() => document.getElementById("pause")?.click());
    const size = (await response.body()).length;
    if (size >= maxPage && name !== "receipt") wrong.push(`${name}: ${size} bytes`);
    if (await page.locator("[style], style, script:not([src])").count()) wrong.push(`${name}: styles or scripts of its own`);
    wrong.push(...(await looks(page, name)), ...(await copies(page, name)));
  }
  assert.deepEqual(wrong, []);
  assert.deepEqual(faults, []);
  await context.close();
});

test("the network's name, and a payment's full addresses, are on the screen of a phone and on paper", async () => {
  const { context, page } = await watched({ viewport: { width: 390, height: 844 } });
  const { from, to, asset } = (await api(paths.transaction)).first;
  const isUncut = (element) => {
    const range = document.createRange();
    range.selectNodeContents(element);
    const box = range.getBoundingClientRect(), own = element.getBoundingClientRect();
    return box.width > 0 && box.left >= 0 && box.right <= Math.min(innerWidth, own.right + 1);
  };
  for (const media of ["screen", "print"]) {
    await page.emulateMedia({ media });
    for (const name of ["transaction", "receipt", "payment"]) {
      await page.goto(site + paths[name]);
      assert.ok(await page.locator("header").getByText(devnet.info.networkId).evaluate(isUncut), `${name}, ${media}`);
      for (const address of [from, to, asset]) {
        assert.ok(await page.locator("main").getByText(address, { exact: true }).first().evaluate(isUncut), `${name}, ${media}: ${address}`);
      }
    }
  }
  await context.close();
});

test("a wallet is offered the network and an asset, and without a wallet there are no buttons", async () => {
  const { context, page, faults } = await watched({ viewport: { width: 390, height: 844 } });
  const methods = (requests) => requests.map((r) => r.method);
  const [select, add, watch] = ["wallet_switchEthereumChain", "wallet_addEthereumChain", "wallet_watchAsset"];
  const usd = await api("/assets/USD");
  await page.goto(site + paths.asset);
  assert.equal(await page.getByRole("button", { name: /^Add / }).count(), 0);

  await context.addInitScript(announceWallet);
  await page.reload();
  await page.evaluate((method) => (window.walletDeclines = method), select);
  assert.deepEqual(methods(await pressWalletButton(page, "Add to wallet", "You declined")), [select]);
  await page.reload();
  await page.evaluate((method) => (window.walletDeclines = method), add);
  assert.deepEqual(methods(await pressWalletButton(page, "Add network", "You declined")), [select, add]);
  await page.evaluate(() => delete window.walletDeclines);
  const requests = await pressWalletButton(page, "Add network", "Your wallet is on this network");
  assert.deepEqual(methods(requests), [select, add, select]);
  assert.deepEqual(requests[1].params, [{
    chainId: `0x${devnet.info.chainId.toString(16)}`,
    chainName: devnet.info.networkId,
    rpcUrls: [devnet.info.rpc[0]],
    blockExplorerUrls: [site],
    nativeCurrency: { name: "TALLY", symbol: "TALLY", decimals: 18 },
  }]);

  await page.reload(); // the wallet now knows the network, but has selected another
  const [selected, watching, ...more] = await pressWalletButton(page, "Add to wallet", "Look for USD");
  assert.deepEqual([selected.method, watching.method, more], [select, watch, []]);
  assert.deepEqual(watching.params, { type: "ERC20", options: { address: usd.asset, symbol: "USD", decimals: usd.decimals } });
  assert.deepEqual(await pressWalletButton(page, "Add network", "Your wallet is on this network"), []);
  await page.evaluate(axe);
  assert.deepEqual(await looks(page, "asset-with-wallet"), []);

  await page.evaluate(() => dispatchEvent(new CustomEvent("eip6963:announceProvider", { detail: { info: { uuid: "2", name: "Other" } } })));
  assert.deepEqual(await page.locator("main .walletbuttons button").allTextContents(), ["Add to wallet (Test Wallet)", "Add to wallet (Other)"]);
  assert.deepEqual(faults, []);
  await context.close();
});

test("new blocks and transactions appear automatically, and updates can be paused", async () => {
  const { context, page, faults } = await watched({});
  await page.goto(site);
  const top = () => page.locator("#live-blocks a").first().textContent();
  const begun = await top();
  await until("a newer block", async () => (await top()) !== begun);
  await until("a transaction that came", () => page.locator("#payments tr.new").count());
  const heights = await page.evaluate(() =>
    ['[data-figure="height"]', "#live-blocks a", ".card:last-child > .figure .axis span:last-child", "footer a"].map((part) => document.querySelector(part).textContent.replace(/\D/g, "")),
  );
  assert.equal(new Set(heights).size, 1, `the figures reflect different blocks: ${heights}`);
  await page.getByRole("button", { name: "Pause" }).click();
  const held = await top();
  const { height } = await api("/status");
  await until("two more blocks", async () => (await api("/status")).height >= height + 2);
  assert.equal(await top(), held);
  await page.getByRole("button", { name: "Resume" }).click();
  await until("the blocks since", async () => (await top()) !== held);
  await page.locator("#live-blocks a").first().hover();
  await until("updates to pause under the pointer", async () => (await page.locator("#livestatus").textContent()) === "Paused");
  const pointed = await top();
  const seen = (await api("/status")).height;
  await until("two more blocks", async () => (await api("/status")).height >= seen + 2);
  assert.equal(await top(), pointed);
  await page.mouse.move(0, 0);
  await until("the blocks since", async () => (await top()) !== pointed);
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(`${site}/transactions`);
  const table = () => page.locator("main table").first().boundingBox();
  const before = await table();
  const newer = page.locator("#newer");
  await until("that there is more", () => newer.isVisible());
  const banner = await newer.boundingBox();
  assert.equal((await table()).y, before.y, "the banner moves what is read");
  assert.ok(banner.y + banner.height <= before.y, "the banner covers what is read");
  assert.deepEqual(faults, []);
  await context.close();
});

test("an account's page shows new payments with their direction, and keeps what was typed", async () => {
  const { context, page, faults } = await watched({});
  const account = paths.account.split("/").at(-1);
  const stream = () => page.waitForRequest((r) => r.url().includes("/events?") && r.url().endsWith(`&notify=true&account=${account}`));
  await Promise.all([stream(), page.goto(site + paths.account)]);
  await page.getByLabel("Time zone").fill("Asia/Tokyo");
  await page.waitForFunction(() => { // pauses before another update can unmark the row
    const arrived = document.querySelector("#payments tr.new .paid");
    if (arrived) document.getElementById("pause").click();
    return arrived;
  });
  const amount = page.locator("#payments tr.new .paid").first();
  const payment = await api(await amount.getAttribute("href"));
  assert.equal((await amount.textContent())[0], payment.to === account ? "+" : "−");
  const height = Number((await page.locator("#balances .asof a").textContent()).replace(/\D/g, ""));
  assert.ok(height >= payment.height, "the balances are older than the payment");
  assert.equal(await page.getByLabel("Time zone").inputValue(), "Asia/Tokyo");
  await keep(page, "account-live", false);
  assert.deepEqual(faults, []);
  await context.close();
});

test("on a phone the first payment is on the first screen, before any hash or JSON", async () => {
  for (const viewport of [{ width: 390, height: 844 }, { width: 360, height: 640 }]) {
    const { context, page } = await watched({ viewport, hasTouch: true, isMobile: true });
    for (const [name, first] of [["home", "#payments tbody tr"], ["account", "#payments tbody tr"], ["block", "tbody tr"], ["transaction", ".verdict"]]) {
      await page.goto(site + paths[name]);
      const bottom = await page.evaluate((first) => {
        // On a slow machine, warnings about a lagging index or a halt would push the payment down.
        for (const warning of document.querySelectorAll(".banner, #health:not(.health-good)")) warning.remove();
        return document.querySelector(first).getBoundingClientRect().bottom;
      }, first);
      assert.ok(bottom <= viewport.height, `${name}: the first payment ends at ${bottom} of ${viewport.height}`);
      assert.equal(await page.locator("pre:visible").count(), 0, `${name}: raw data is expanded`);
    }
    await context.close();
  }
});

test("an open page says that blocks have stopped", async () => {
  const { context, page } = await watched({});
  await page.clock.install();
  await page.route("**/api/v1/events*", (route) => route.abort());
  await page.goto(site);
  await page.route(`${site}/overview`, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, body: (await response.text()).replace(/<p class="health[^>]*>[^<]*/, '<p class="health health-bad" id="health" data-refresh>It stands') });
  });
  await page.clock.fastForward(60_000);
  await until("the new sentence", async () => (await page.locator("#health.health-bad").textContent({ timeout: 1000 }).catch(() => "")) === "It stands");
  await context.close();
});

// freePort returns an unused port.
const freePort = () =>
  new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });

test("live updates resume without a gap after a server restart", async () => {
  const dir = mkdtempSync(path.join(tmpdir(), "tally-explorer-"));
  const port = await freePort();
  const own = `http://127.0.0.1:${port}`;
  let child;
  const start = async () => {
    const { height } = await api("/status");
    child = spawn(binary, ["explorer", "--rpc", devnet.info.rpc[0], "--db", path.join(dir, "explorer.db"), "--listen", `127.0.0.1:${port}`], { stdio: ["ignore", "ignore", "inherit"] });
    await until("the explorer is ready and up to date", async () => {
      const status = await api("/status", own).catch(() => undefined);
      return status?.behind === false && status.height >= height; // `behind` is also false before the first request to the node
    });
  };
  const stop = async () => {
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    const exited = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGINT");
    await exited;
  };
  const context = await newContext();
  try {
    await start();
    const page = await context.newPage();
    await page.goto(own);
    const top = async () => Number((await page.locator("#live-blocks a").first().textContent()).replaceAll(",", ""));
    const begun = await top();
    await until("a newer block", async () => (await top()) > begun);
    await page.evaluate(() => (globalThis.unbroken = true));
    await stop();
    await until("the page says that it is not connected", async () => (await page.locator("#livestatus").textContent()) === "Reconnecting…");
    await start();
    const { height } = await api("/status");
    await until("blocks that came after", async () => (await top()) > height); // the missed blocks arrive first
    const shown = (await page.locator("#live-blocks a").allTextContents()).map((t) => Number(t.replaceAll(",", "")));
    assert.deepEqual(shown, shown.map((_, i) => shown[0] - i), "a block is missing or stands twice");
    assert.ok(await page.evaluate(() => globalThis.unbroken), "the page was loaded again");
  } finally {
    await context.close();
    await stop();
    rmSync(dir, { recursive: true, force: true });
  }
});

test("every page that updates itself says on a phone that it is out of date, recovers, and reloads for another network", async () => {
  const context = await newContext({ viewport: { width: 390, height: 844 } });
  let down = false, replaced = false;
  await context.route(/\/(api\/v1\/|overview)/, async (route) => {
    if (down || route.request().url().includes("/events?")) return route.abort();
    if (!replaced || !route.request().url().endsWith("/v1/status")) return route.continue();
    replaced = false;
    await route.fulfill({ json: { ...(await api("/status")), genesisTime: 1 } });
  });
  const page = await context.newPage();
  const notice = page.getByText(/This page is out of date\. Its updates stopped at .* UTC/);
  for (const where of [paths.account, paths.blocks, `/transactions/0x${"12".repeat(32)}`, paths.home]) {
    await page.goto(site + where);
    down = true;
    await notice.waitFor();
    await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
    const { y, height } = await notice.boundingBox();
    assert.ok(y >= 0 && height > 10, `${where}: the notice is not on the screen`);
    assert.equal(await page.getByText("healthy").isVisible(), false, where);
    down = false;
    await notice.waitFor({ state: "detached" });
  }
  replaced = true;
  await page.waitForEvent("load");
  await context.close();
});

test("a page with a warning about the index does not say that it is live", async () => {
  const context = await newContext();
  await context.route(`${site}/`, async (route) => {
    const response = await route.fetch();
    const warning = `<div class="banner bad">The index has stopped</div>`;
    await route.fulfill({ response, body: (await response.text()).replace("<main", `${warning}<main`) });
  });
  await context.route("**/api/v1/status", async (route) => route.fulfill({ json: { ...(await api("/status")), error: "no node is responding" } }));
  const page = await context.newPage();
  await page.goto(`${site}/`);
  await page.getByText("The index has stopped").waitFor();
  await page.getByRole("button", { name: "Pause" }).waitFor(); // the stream is open
  assert.equal(await page.locator(".livebar").innerText(), "Pause");
  await context.close();
});

test("a page reloads once if the network restarts at a lower height", async () => {
  const context = await newContext();
  await context.route("**/api/v1/events?*", (route) => route.abort()); // a broken stream makes the page check the status often
  await context.route("**/api/v1/status", async (route) => route.fulfill({ json: { ...(await api("/status")), height: 0 } }));
  const page = await context.newPage();
  await page.goto(site + paths.blocks);
  await page.waitForEvent("load");
  await page.evaluate(() => (window.kept = true));
  for (let checks = 0; checks < 3; checks++) await page.waitForResponse("**/api/v1/status");
  assert.ok(await page.evaluate(() => window.kept), "the page reloaded again");
  await context.close();
});

test("a newcomer goes from search to transfer, block, account, member and proposal by links alone", async () => {
  const { context, page, faults } = await watched({});
  const hash = paths["many-signers"].split("/").at(-1);
  await page.goto(site);
  await page.getByRole("searchbox").fill(hash);
  await page.getByRole("searchbox").press("Enter");
  await page.waitForURL(`**/transactions/${hash}`);
  assert.match(await page.locator(".sentences").first().textContent(), /paid .* to /);
  assert.equal(await page.locator("dt:text-is('Signed by') + dd li").count(), 2);
  await page.locator(".verdict a").click();
  await page.waitForURL("**/blocks/*");
  const payer = await page.locator(`tr:has(a[href="/transactions/${hash}"]) a.who`).first().getAttribute("href");
  await page.locator(`tr:has(a[href="/transactions/${hash}"]) a.who`).first().click();
  await page.waitForURL(`**${payer}`);
  assert.ok(await page.locator("svg.qr").count());
  await page.locator('.pagehead a[href^="/members/"]').click();
  await page.waitForURL("**/members/*");
  await until("a proposal of this member or another", async () => {
    const own = page.getByRole("link", { name: /^Proposal \d+$/ });
    if (!(await own.count())) await page.getByRole("navigation", { name: "Main" }).getByRole("link", { name: "Proposals" }).click();
    return own.count();
  });
  await page.getByRole("link", { name: /^Proposal \d+$/ }).last().click();
  await page.waitForURL("**/proposals/*");
  assert.equal(await page.getByRole("heading", { name: "Votes" }).count(), 1);
  assert.deepEqual(faults, []);
  await context.close();
});

test("a refused transaction shows its reason, and an unknown address is reported", async () => {
  const { context, page } = await watched({});
  await page.goto(site + paths.refused);
  assert.match(await page.locator(".verdict-refused").textContent(), /^Refused in block \d+, [^:]+:\d\d:\d\d UTC: \S.{10,}/);
  await page.goto(site + paths["missing-block"]);
  assert.match(await page.locator(".lead").textContent(), /is not in the index.*last indexed block is/);
  await context.close();
});

test("search finds and labels every kind of object, and redirects on an unambiguous match", async () => {
  const { context, page, faults } = await watched({});
  const look = async (words) => {
    await page.getByRole("searchbox").fill(words);
    await page.getByRole("button", { name: "Search" }).click();
    await page.waitForLoadState("load");
  };
  await page.goto(site);
  const { items: [member] } = await api("/members");
  for (const [words, place] of [[paths.block.split("/").at(-1), paths.block], [paths.account.split("/").at(-1), paths.account], [paths.hold.split("/").at(-1), paths.hold]]) {
    await look(words);
    const chips = page.locator(`.hits a[href="${place}"]`);
    assert.ok(page.url() === site + place || (await chips.count()), `${words} finds ${place}, not ${page.url()}`);
  }
  const prefix = paths.transaction.split("/").at(-1).slice(0, 14);
  await look(prefix);
  assert.ok(page.url() === site + paths.transaction || (await page.locator(`a[href="${paths.transaction}"]`).count()), prefix);
  for (const [words, kind] of [["US Dolar", "asset"], [member.name, "member"], ["invoice", "memo"], ["CAPITAL", "reference"], ["audit report", "proposal"]]) {
    await look(words);
    const at = page.url();
    const kinds = await page.locator(".hits .chip").allTextContents();
    assert.ok(kinds.includes(kind) || at.includes(`/${kind}s/`), `${words}: ${kinds} at ${at}`);
  }
  await look("zzzznothing");
  assert.match(await page.locator("main").textContent(), /Nothing was found/);
  await look("<img src=x onerror=alert(1)> ' OR 1=1 --");
  assert.equal(await page.locator("main img").count(), 0);
  assert.deepEqual(faults, []);
  await context.close();
});

test("pages and themes work without JavaScript", async () => {
  const { context, page } = await watched({ javaScriptEnabled: false });
  for (const [name, where] of Object.entries(paths)) {
    const response = await page.goto(site + where);
    assert.equal(response.status(), gone(name) ? 404 : 200, name);
    assert.equal(await page.locator("h1").count(), 1, name);
    assert.equal(await page.locator("button.copy:visible").count(), 0, `${name}: a button that does nothing`);
    if (["home", "transaction", "account"].includes(name)) await keep(page, `no-javascript-${name}`);
  }
  await page.goto(site);
  await page.getByRole("searchbox").fill("invoice");
  await page.getByRole("button", { name: "Search" }).click();
  await until("a hit", () => page.locator(".hits li").count());
  await page.goto(`${site}/transactions`);
  await page.getByLabel("Result").selectOption("refused");
  await page.getByRole("button", { name: "Apply" }).click();
  await until("what was refused", () => page.locator("tbody .chip-refused").count());
  await page.goto(`${site}/blocks`);
  assert.match(await page.locator("time").first().textContent(), /UTC$/);
  await page.getByRole("button", { name: "Use dark theme" }).click();
  await until("dark colours", async () => (await page.locator("html").getAttribute("data-theme")) === "dark");
  await context.close();
});

test("times are in UTC, like date inputs, and show the local time on hover", async () => {
  const { context, page } = await watched({ timezoneId: "Asia/Tokyo", locale: "en-GB" });
  await page.goto(site + paths.transaction);
  const time = page.locator(".verdict time");
  const instant = new Date(await time.getAttribute("datetime"));
  const there = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "long", timeZone: "Asia/Tokyo" }).format(instant);
  const utc = instant.toISOString().replace("T", " ").replace(/\.\d+Z$/, " UTC");
  assert.equal(await time.textContent(), utc);
  assert.equal(await time.getAttribute("title"), `${utc}, local time ${there}`);
  await context.close();
});

test("a printed statement is not cut off", async () => {
  const { context, page } = await watched({ viewport: { width: 718, height: 1000 } }); // A4 between its margins
  const statement = `${paths.account}/statement?asset=USD`;
  await page.emulateMedia({ media: "print", colorScheme: "dark" });
  for (const [name, where] of [["account", `${paths.account}?asset=USD`], ["statement", statement]]) {
    await page.goto(site + where);
    const cut = await page.evaluate(() => [...document.querySelectorAll("td")].filter((td) => td.getBoundingClientRect().right > innerWidth || td.scrollWidth > td.clientWidth + 1).map((td) => td.textContent));
    assert.deepEqual(cut, [], name);
    const short = await page.evaluate(() => [...document.querySelectorAll("main .hash")].filter((h) => h.innerText.includes("…")).length);
    assert.equal(short, 0, `${name}: shortened hashes`);
    if (pictures) await page.pdf({ path: path.join(pictures, `paper-${name}.pdf`), format: "A4" });
  }
  await context.close();
});

test("an inline copy button appears on hover, and is always visible on a touch screen", async () => {
  const permissions = ["clipboard-read", "clipboard-write"];
  const wide = await watched({ permissions, viewport: { width: 1280, height: 900 } });
  for (const [name, where] of [["transaction", ".sentences"], ["transactions", ".flow:has(.arrow)"]]) {
    const { page } = wide;
    await page.goto(site + paths[name]);
    const hash = page.locator(`main ${where} a:has(.hash)`).first();
    const button = hash.locator("xpath=following-sibling::*[1]");
    const seen = () => button.evaluate((b) => getComputedStyle(b).opacity);
    const after = () => hash.evaluate((e) => {
      for (let next = e.nextElementSibling.nextSibling; ; next = next.nextSibling) {
        const range = document.createRange();
        range.selectNode(next);
        const { left, width } = range.getBoundingClientRect();
        if (width) return left;
      }
    });
    assert.equal(await seen(), "0", name);
    const there = await after();
    await button.evaluate((b) => (b.style.display = "none"));
    assert.equal(await after(), there, `${name}: the button takes room`);
    await button.evaluate((b) => (b.style.display = ""));
    await page.evaluate(() => navigator.clipboard.writeText(""));
    await hash.hover();
    assert.equal(await seen(), "1", name);
    assert.equal(await after(), there, `${name}: the button moves what follows`);
    const { x, y, width, height } = await button.boundingBox();
    await page.mouse.move(x + width / 2, y + height / 2, { steps: 30 });
    assert.equal(await seen(), "1", `${name}: it stays for the pointer`);
    await page.mouse.down();
    await page.mouse.up();
    const want = (await hash.getAttribute("href")).split("/").at(-1);
    await until(`${name}: ${want} is copied`, async () => (await page.evaluate(() => navigator.clipboard.readText())) === want);
    assert.equal(page.url(), site + paths[name]);
    await keep(page, `wide-light-${name}-copy`);
  }
  const phone = await watched({ permissions, viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true });
  for (const name of ["home", "transaction", "transactions", "account", "asset", "hold", "member", "propose"]) {
    const { page } = phone;
    await page.goto(site + paths[name]);
    await keep(page, `touch-light-${name}`, false); // a full-page screenshot would turn off touch emulation
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} scrolls sideways`);
    assert.ok((await page.locator("main button.copy").count()) > 1, `${name}: there are buttons`);
    const hidden = await page.evaluate(() => [...document.querySelectorAll("main button.copy")].filter((b) => getComputedStyle(b).opacity !== "1" || !b.getBoundingClientRect().width).length);
    assert.equal(hidden, 0, `${name}: buttons that a finger cannot find`);
  }
  assert.deepEqual([...wide.faults, ...phone.faults], []);
  await wide.context.close();
  await phone.context.close();
});

test("the QR code of an account is its address", async () => {
  const { context, page } = await watched({ bypassCSP: true, colorScheme: "dark" });
  await page.goto(site + paths.account);
  // Draw the code on a canvas, so that an independent decoder can read its pixels.
  const { data, size } = await page.evaluate(async () => {
    const drawing = document.querySelector("svg.qr").cloneNode(true);
    const size = 400;
    drawing.setAttribute("xmlns", "http://www.w3.org/2000/svg");
    drawing.setAttribute("width", size);
    drawing.setAttribute("height", size);
    for (const [part, paint] of [[".qr-paper", "fill"], [".qr-ink", "stroke"]]) drawing.querySelector(part).setAttribute(paint, getComputedStyle(document.querySelector(part))[paint]);
    const image = new Image();
    image.src = `data:image/svg+xml,${encodeURIComponent(drawing.outerHTML)}`;
    await image.decode();
    const canvas = Object.assign(document.createElement("canvas"), { width: size, height: size });
    const on = canvas.getContext("2d");
    on.drawImage(image, 0, 0, size, size);
    return { data: [...on.getImageData(0, 0, size, size).data], size };
  });
  assert.equal(jsQR(new Uint8ClampedArray(data), size, size)?.data, paths.account.split("/").at(-1));
  await context.close();
});

test("the keyboard alone is enough: skip, search, go to a transaction, change the theme", async () => {
  const { context, page, faults } = await watched({});
  const active = (what) => page.evaluate((what) => document.activeElement[what], what);
  const tabTo = async (what, fits) => {
    for (let i = 0; i < 60; i++) {
      await page.keyboard.press("Tab");
      const ring = await page.evaluate(() => getComputedStyle(document.activeElement).outlineStyle);
      assert.notEqual(ring, "none", `${what}: what has the focus cannot be seen`);
      if (await page.evaluate(fits)) return;
    }
    assert.fail(`${what} is not reached`);
  };
  await page.goto(site + paths.block);
  await page.keyboard.press("Tab");
  assert.equal(await active("textContent"), "Skip to content");
  await page.keyboard.press("Enter");
  assert.equal(await active("id"), "content");
  await tabTo("a transaction", () => document.activeElement.matches('main a[href^="/transactions/"]'));
  await page.keyboard.press("Enter");
  await page.waitForURL("**/transactions/*");
  await tabTo("the search", () => document.activeElement.matches("#q"));
  await page.keyboard.type("US Dollar");
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => /\/(search|assets)/.test(url.pathname));
  await tabTo("the theme", () => document.activeElement.closest(".theme"));
  await page.keyboard.press("Enter");
  assert.equal(await page.locator("html").getAttribute("data-theme"), "dark");
  await page.reload();
  assert.equal(await page.locator("html").getAttribute("data-theme"), "dark", "the choice is kept");
  assert.deepEqual(faults, []);
  await context.close();
});

// verify verifies a proof file with tally.
function verify(file, ...flags) {
  try {
    return { code: 0, out: execFileSync(binary, ["receipt", "verify", file, "--json", ...flags], { encoding: "utf8", stdio: "pipe" }) };
  } catch (e) {
    return { code: e.status, out: e.stdout + e.stderr };
  }
}

test("a receipt proof downloads with and without JavaScript, and verifies against the genesis document alone", async () => {
  const dir = mkdtempSync(path.join(tmpdir(), "tally-proof-"));
  const tx = await until("a transfer two blocks ago", async () => {
    const { height } = await api("/status");
    return (await api("/transactions?kind=transfer")).items.find((t) => t.status === "applied" && t.height + 1 < height);
  });
  for (const javaScriptEnabled of [true, false]) {
    const page = await (await newContext({ javaScriptEnabled, acceptDownloads: true })).newPage();
    await page.goto(`${site}/transactions/${tx.hash}`);
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: "Receipt proof (JSON)" }).click()]);
    assert.equal(download.suggestedFilename(), `receipt-proof-${tx.hash}.json`);
    const file = path.join(dir, `proof-${javaScriptEnabled}.json`);
    await download.saveAs(file);
    const { code, out } = verify(file, "--genesis", path.join(devnet.dir, "node0", "genesis.json"));
    assert.equal(code, 0, out);
    const proven = JSON.parse(out);
    assert.equal(proven.hash, tx.hash);
    assert.equal(proven.status, tx.status);
    assert.equal(proven.trust.by, "founders");
    assert.equal(proven.validators.length, 4);

    const changed = JSON.parse(readFileSync(file, "utf8"));
    changed.code = changed.code === 0 ? 100 : 0;
    const wrong = path.join(dir, "changed.json");
    writeFileSync(wrong, JSON.stringify(changed));
    assert.equal(verify(wrong, "--validators", proven.validatorsHash).code, 1);

    await page.getByRole("link", { name: "Printable receipt" }).click();
    const [whole] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: "Download the proof" }).click()]);
    await whole.saveAs(file);
    const genesisHash = createHash("sha256").update(readFileSync(path.join(devnet.dir, "node0", "genesis.json"))).digest("hex");
    assert.equal(JSON.parse(verify(file, "--genesis-hash", genesisHash).out).trust.by, "genesis");
    assert.equal(verifyReceiptProof(readFileSync(file, "utf8"), genesisHash).hash, tx.hash);
    assert.ok((await page.locator(".proofcodes .qr").count()) > 1);
    await page.context().close();
  }
  rmSync(dir, { recursive: true, force: true });
});
