// A back office's month, in a browser. The chain comes from explorer/explorertest/backofficetest, because a devnet's
// blocks are all dated now. Expected balances come from the ledger's state, not from the explorer.
// Set TALLY_SCREENSHOTS=DIR to save screenshots.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import path from "node:path";
import readline from "node:readline";
import { after, before, test } from "node:test";
import { CashManagementEndOfDayReport } from "iso20022.js";
import { chromium } from "playwright-core";
import { patience } from "./devnet.mjs";

const require = createRequire(import.meta.url);
const dir = mkdtempSync(path.join(tmpdir(), "tally-e2e-"));
let server, exited, chain, browser, page;

before(async () => {
  server = spawn("go", ["run", "./explorer/explorertest/backofficetest/servetest", dir], {
    cwd: new URL("../..", import.meta.url),
    stdio: ["pipe", "pipe", "inherit"],
  });
  exited = once(server, "exit");
  // Read before waiting for anything else: the output of a process that has exited would never end.
  const { value: line } = await readline.createInterface({ input: server.stdout })[Symbol.asyncIterator]().next();
  assert.ok(line, "the explorer exited before it was ready");
  chain = JSON.parse(line);
  browser = await chromium.launch({
    executablePath: process.env.TALLY_CHROMIUM ?? "/usr/bin/chromium", args: ["--no-sandbox"], timeout: patience,
  });
  page = await browser.newPage({ timezoneId: "Asia/Tokyo" }); // the browser's zone must not matter
  page.setDefaultTimeout(patience);
});

after(async () => {
  await browser?.close();
  server.stdin.end();
  const [code] = await exited;
  rmSync(dir, { recursive: true, force: true });
  assert.equal(code, 0);
});

// October begins in summer time and ends in winter time.
const [start, end] = ["2025-09-30T22:00:00Z", "2025-10-31T23:00:00Z"];

// inLedger returns an account's euro cents just before a time.
function inLedger(name, time) {
  const { available, held } = chain.blocks.findLast((b) => b.time * 1000 < Date.parse(time)).balances[name];
  return { available: Number(available), total: Number(available) + Number(held) };
}

const cents = (text) => Number(text.replace(/\D/g, ""));
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const figure = async (name) => cents(await page.locator(`dt:text-matches("^${name}") + dd`).textContent());

// rows returns the text of each table row's cells, by column.
const rows = () => page.$$eval("main tbody tr", (all) =>
  all.map((row) => Object.fromEntries([...row.cells].map((cell) => [cell.dataset.label, cell.textContent.trim()]))));

async function follow(locator) {
  await Promise.all([page.waitForEvent("load"), locator.click()]);
}

async function download(name, role = "link") {
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole(role, { name }).click()]);
  return readFileSync(await file.path(), "utf8");
}

// inspect checks the page's accessibility, and saves screenshots on request.
async function inspect(name) {
  await page.evaluate(readFileSync(require.resolve("axe-core/axe.min.js"), "utf8"));
  assert.deepEqual((await page.evaluate("axe.run()")).violations.map((v) => `${v.id}: ${v.nodes[0].html}`), []);
  for (const width of process.env.TALLY_SCREENSHOTS ? [390, 1280] : []) {
    await page.setViewportSize({ width, height: 844 });
    await page.screenshot({ path: path.join(process.env.TALLY_SCREENSHOTS, `${name}-${width}.png`), fullPage: true });
  }
}

async function openOctober() {
  await page.goto(`${chain.url}/accounts/${chain.accounts.alice}?asset=EUR`);
  const card = page.locator("#statement");
  await card.getByLabel("From", { exact: true }).fill("2025-10-01");
  await card.getByLabel("To", { exact: true }).fill("2025-10-31");
  await card.getByLabel("Time zone").fill("Europe/Berlin");
  await follow(card.getByRole("button", { name: "Apply" }));
  await follow(card.getByRole("link", { name: "Full statement", exact: true }));
}

test("a month's statement ties to the ledger across a clock change, a hold and a rejected payment", async () => {
  await openOctober();
  const [opening, closing] = [inLedger("alice", start), inLedger("alice", end)];
  assert.ok(closing.available < closing.total, "a hold is open at the end of the month");
  assert.equal(await figure("Opening balance"), opening.total);
  assert.equal(await figure("Closing balance"), closing.total);
  assert.equal(await figure("Closing available"), closing.available);
  const lines = await rows();
  const [credits, debits] = ["In", "Out"].map((column) => sum(lines.map((line) => cents(line[column]))));
  assert.deepEqual([await figure("Total in"), await figure("Total out")], [credits, debits]);
  assert.equal(opening.total + credits - debits, closing.total);
  assert.deepEqual(lines.map((line) => line["Reference and memo"]), [
    "OCTOBER-FIRST", "ORDER-7", "ORDER-7", "–", "SALARYOctober", "SALARYOctober", "SELF", "SELF",
    "SUMMER-TIME", "WINTER-TIME", "ORDER-8", "OCTOBER-LAST",
  ]);
  assert.match(lines[8].Time, /^2025-10-26 02:30:00 CEST/);
  assert.match(lines[9].Time, /^2025-10-26 02:30:00 CET/);
  await inspect("statement");

  const [header, ...file] = (await download("Download CSV")).trim().split("\r\n").map((row) => row.split(","));
  const column = (name) => file.map((row) => row[header.indexOf(name)]);
  assert.deepEqual(header.slice(16, 19), ["payment id", "asset", "counterparty name"]);
  assert.deepEqual([sum(column("in").map(cents)), sum(column("out").map(cents))], [credits, debits]);
  assert.equal(new Set(column("entry id").filter(Boolean)).size, lines.length);
  assert.deepEqual([column("time").at(0), column("time").at(-1)], ["2025-10-01T00:00:00+02:00", "2025-10-31T23:59:59+01:00"]);

  await follow(page.getByRole("link", { name: column("payment id")[3], exact: true }));
  assert.match(await page.locator("main").innerText(), /650\.25[^]*ORDER-7/);
});

test("iso20022.js reads the ledger's balances from both versions of camt.053", async () => {
  await openOctober();
  const [opening, closing] = [inLedger("alice", start), inLedger("alice", end)];
  for (const version of ["02", "08"]) {
    const [statement] = CashManagementEndOfDayReport.fromXML(await download(`camt.053 version ${version}`)).statements;
    // The library converts amounts to cents in floating point.
    const signed = (item) => Math.round(item.amount) * (item.creditDebitIndicator === "credit" ? 1 : -1);
    assert.deepEqual(statement.balances.map((b) => [b.type, signed(b), b.currency]),
      [["OPBD", opening.total, "EUR"], ["CLBD", closing.total, "EUR"], ["CLAV", closing.available, "EUR"]]);
    assert.equal(opening.total + sum(statement.entries.map(signed)), closing.total);
    assert.equal(new Set(statement.entries.map((e) => e.referenceId)).size, statement.numOfEntries);
    assert.deepEqual([+statement.fromDate, +statement.toDate + 1000], [Date.parse(start), Date.parse(end)]);
  }
});

// octoberEntries returns the date in Berlin, cents, reference and counterparty of each of alice's payments. The address
// book does not name carol.
const octoberEntries = () => [
  ["2025-10-01", 2500_00, "OCTOBER-FIRST", `Account ${chain.accounts.carol}`],
  ["2025-10-09", -650_25, "ORDER-7", "Müller & Söhne"],
  ["2025-10-20", -1000_00, "SALARY", "Dave Logistik AG"],
  ["2025-10-20", -1000_00, "SALARY", "Dave Logistik AG"],
  ["2025-10-20", -5_00, "SELF", "Alice GmbH"],
  ["2025-10-20", 5_00, "SELF", "Alice GmbH"],
  ["2025-10-26", -30_00, "SUMMER-TIME", "Müller & Söhne"],
  ["2025-10-26", -40_00, "WINTER-TIME", "Müller & Söhne"],
  ["2025-10-31", -77_70, "OCTOBER-LAST", "Müller & Söhne"],
];

async function aliceCamt(parameters) {
  const response = await fetch(`${chain.url}/api/v1/accounts/${chain.accounts.alice}/statement.xml?${parameters}`);
  assert.equal(response.status, 200);
  return response.text();
}

const octoberCamt = (parameters) => aliceCamt(`asset=EUR&firstDay=2025-10-01&lastDay=2025-10-31&timeZone=Europe/Berlin&${parameters}`);

test("iso20022.js reads each entry's date, amount, reference and counterparty", async () => {
  const addresses = { "Alice GmbH": chain.accounts.alice, "Müller & Söhne": chain.accounts.bob, "Dave Logistik AG": chain.accounts.dave };
  for (const version of ["02", "08"]) {
    const [{ entries }] = CashManagementEndOfDayReport.fromXML(await octoberCamt(`version=${version}`)).statements;
    const read = entries.map(({ bookingDate, amount, creditDebitIndicator, transactions: [details] }) => {
      const [sign, party] = creditDebitIndicator === "credit" ? [1, details.debtor] : [-1, details.creditor];
      return [bookingDate.toISOString().slice(0, 10), sign * Math.round(amount), [details.remittanceInformation].flat()[0],
        party.name, party.account.name];
    });
    // The library reads a party's name only from version 02.
    assert.deepEqual(read, octoberEntries().map(([date, amount, reference, name]) =>
      [date, amount, reference, version === "02" ? name : undefined, `Account ${addresses[name] ?? chain.accounts.carol}`]));
  }
});

// aqbanking imports a camt.053 file, and returns a function that lists the result's groups of one kind, such as "balance".
function aqbanking(xml) {
  const [input, output] = [path.join(dir, "camt.xml"), path.join(dir, "camt.ctx")];
  writeFileSync(input, xml);
  rmSync(output, { force: true });
  execFileSync("aqbanking-cli", ["-D", path.join(dir, "aqbanking"), "import", "--importer=xml", "--profile=camt_053_001_04",
    "-f", input, "-c", output], { stdio: "pipe", timeout: patience });
  const text = readFileSync(output, "utf8");
  return (kind) => [...text.matchAll(new RegExp(` ${kind} \\{([^{}]*)`, "g"))].map(([, group]) =>
    Object.fromEntries([...group.matchAll(/char (\w+)="(.*)"/g)].map(([, name, value]) => [name, decodeURIComponent(value)])));
}

test("AqBanking imports the account, and each entry's date, amount, reference and counterparty", async () => {
  const iban = "DE89370400440532013000";
  for (const version of ["02", "08"]) {
    const groups = aqbanking(await octoberCamt(`version=${version}&iban=${iban}`));
    assert.deepEqual(groups("accountInfo").map((a) => [a.iban, a.currency]), [[iban, "EUR"]]);
    const closing = groups("balance").find((b) => b.type === "booked");
    assert.deepEqual([closing.date, closing.value], ["20251031", `${inLedger("alice", end).total}/100:EUR`]);
    const entries = groups("transaction");
    assert.deepEqual(entries.map((e) => [e.date, e.value, e.endToEndReference, e.transactionText.replace(/ October$/, "")]),
      octoberEntries().map(([date, amount, reference, name]) =>
        [date.replaceAll("-", ""), `${amount}/100:EUR`, reference, `${amount > 0 ? "From" : "To"} ${name}: ${reference}`]));
    assert.ok(entries.every((e) => e.purpose.includes(e.transactionText) && e.localName === "Alice GmbH"));
    assert.equal(new Set(entries.map((e) => e.fiId)).size, entries.length);
  }
});

// units converts one of AqBanking's fractions, such as "125/100:USD", to units of 0.00001.
function units({ value }) {
  const [numerator, denominator = 1] = value.split(":")[0].split("/");
  return BigInt(numerator) * 100000n / BigInt(denominator);
}

test("importers read daily statements that add up after tiny and huge payments", async () => {
  for (const version of ["02", "08"]) {
    let balance = 123456n;
    for (const [day, exact] of [["2025-12-02", "0.000001"], ["2025-12-03"], ["2025-12-04", "10000000000000000000"]]) {
      const xml = await aliceCamt(`asset=USDT18&currency=USD&firstDay=${day}&lastDay=${day}&version=${version}&iban=DE89370400440532013000`);
      const groups = aqbanking(xml);
      const entries = groups("transaction");
      for (const entry of entries) balance += units(entry);
      assert.equal(units(groups("balance").find((b) => b.type === "booked")), balance);
      assert.ok(entries.some((e) => units(e) === -125000n), "an ordinary payment keeps its amount");
      assert.equal(entries[0].transactionText.match(/^Exact amount (\S+) USDT18/)?.[1], exact);
      const [statement] = CashManagementEndOfDayReport.fromXML(xml).statements;
      assert.deepEqual(statement.entries.map((e) => e.referenceId), entries.map((e) => e.fiId));
    }
  }
});

test("importers read whole amounts in the default currency XXX", async () => {
  const xml = await aliceCamt("asset=BOND&firstDay=2025-11-01&lastDay=2025-11-30&iban=DE89370400440532013000");
  assert.deepEqual(aqbanking(xml)("transaction").map((e) => e.value), ["-7:XXX"]);
  const [{ entries }] = CashManagementEndOfDayReport.fromXML(xml).statements;
  assert.deepEqual(entries.map((e) => [e.amount, e.currency]), [[7_00, "XXX"]]); // the library counts XXX in hundredths
});

test("a statement of 500 lines is compact on a phone, and both of its ends are one tap away", async (t) => {
  const size = page.viewportSize();
  t.after(() => page.setViewportSize(size));
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(`${chain.url}/accounts/${chain.accounts.carol}/statement?asset=EUR&from=2025-12-01&to=2025-12-01`);
  assert.equal(await page.locator("tbody tr").count(), 200);
  await follow(page.getByRole("link", { name: "Export the complete statement" }));
  assert.equal(await page.locator("tbody tr").count(), 500);
  assert.ok((await page.locator("tbody").boundingBox()).height < 500 * 100, "a line is at most 100 pixels high");
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390);
  const onScreen = (locator) => locator.evaluate((e) => e.getBoundingClientRect().top >= 0 && e.getBoundingClientRect().bottom <= innerHeight + 1);
  for (const [link, target] of [["Newest", "End of statement"], ["Summary", "Opening balance"]]) {
    await page.evaluate("scrollTo(0, 20000)");
    assert.ok(await onScreen(page.getByRole("link", { name: link })), link);
    await page.getByRole("link", { name: link }).click();
    assert.ok(await onScreen(page.getByText(target)), target);
  }
});

test("a long memo does not push the amounts off a printed statement", async (t) => {
  t.after(() => page.emulateMedia({ media: null }));
  await page.emulateMedia({ media: "print" });
  await page.goto(`${chain.url}/accounts/${chain.accounts.alice}/statement?asset=EUR&from=2025-11-01&to=2025-11-30`);
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), page.viewportSize().width);
  assert.match(await page.locator(".pagehead").innerText(), /Example Bank[^]*Account holder: Alice GmbH/);
});

test("the page asks for the currency of an asset whose symbol is not a currency code", async () => {
  await page.goto(`${chain.url}/accounts/${chain.accounts.alice}/statement?asset=USDT18&from=2025-11-01&to=2025-11-10&timeZone=Asia/Tokyo`);
  await inspect("currency");
  await page.getByLabel("Currency").fill("USD");
  const file = await download("camt.053 version 02", "button");
  for (const text of ["camt.053.001.02", '<Amt Ccy="USD">1.23456<', "2025-11-01T00:00:00+09:00", "2025-11-10T23:59:59+09:00"]) {
    assert.ok(file.includes(text), text);
  }
});

test("the holders at the end of the month are the ledger's", async () => {
  await page.goto(`${chain.url}/assets/EUR`);
  await follow(page.getByRole("link", { name: "All holders" }));
  await page.getByLabel("Record date").fill("2025-10-31");
  await page.getByLabel("Time zone").fill("Europe/Berlin");
  await follow(page.getByRole("button", { name: "Apply" }));
  const holders = Object.entries(chain.accounts).map(([name, address]) => [address, inLedger(name, end).total])
    .filter(([, total]) => total > 0).sort(([a], [b]) => (BigInt(a) < BigInt(b) ? -1 : 1));
  assert.deepEqual((await rows()).map((row) => [row.Account.match(/0x\w{40}/)[0], cents(row.Total)]), holders);
  await inspect("holders");
  const file = (await download("Download CSV")).trim().split("\r\n").slice(1).map((row) => row.split(","));
  assert.deepEqual(file.map((row) => [row[0], cents(row[4])]), [...holders, ["supply", sum(holders.map(([, total]) => total))]]);
});

test("the payments form finds about 1,200 to the supplier last week", async () => {
  await page.goto(`${chain.url}/payments`);
  await page.getByLabel("Payee", { exact: true }).fill(chain.accounts.bob);
  await page.locator('input[name="about"]').fill("1200");
  await page.locator('select[name="period"]').selectOption({ label: "last week" });
  await page.getByText("More filters").click();
  await page.getByLabel("Time zone").fill("Europe/Berlin");
  await follow(page.getByRole("button", { name: "Find" }));
  // If a new week has begun since the chain was built, "last week" is the week of the chain's last block.
  const lastBlock = new Date(chain.blocks.at(-1).time * 1000).toLocaleDateString("sv", { timeZone: "Europe/Berlin" });
  const reference = (await page.locator('input[name="from"]').inputValue()) === lastBlock ? "INV-THIS-WEEK" : "INV-LAST-WEEK";
  assert.deepEqual((await rows()).map((row) => row.Reference), [reference]);
  await inspect("found-payments");
  await follow(page.locator('main tbody a[href^="/payments/P"]').first());
  const text = await page.locator("main").textContent();
  for (const fact of ["1,204.50", chain.accounts.alice, chain.accounts.bob, reference]) assert.ok(text.includes(fact), fact);
});
