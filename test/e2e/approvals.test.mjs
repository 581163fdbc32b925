// Clerks, approvers and a director use the approvals service in Chromium, with a wallet that signs with MetaMask's library.
//
// CAMPAIGN_SEED chooses when the service is killed. A campaign makes 50 pairs of payments instead of one.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { TypedDataUtils } from "@metamask/eth-sig-util";
import { hexlify } from "ethers";
import { admin, approvers, otherAdmin, phone, supplier, Team, treasury } from "./approvals.mjs";
import { call, until } from "./devnet.mjs";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const seed = process.env.CAMPAIGN_SEED ?? "1";
const rounds = Math.ceil(Number(process.env.CAMPAIGN_PERCENT ?? 1) / 2);
let draws = 0;
const random = (below) => createHash("sha256").update(`${seed}/${draws++}`).digest().readUInt32BE() % below;

const team = new Team();
const signButton = "Sign with Test Wallet";
let clerks, phones;

before(async () => {
  await team.start(Number(process.env.TALLY_E2E_PORT ?? 18545) + 10000);
  clerks = await Promise.all([team.clerkKey, team.secondClerkKey].map((key) => team.newUser(key)));
  phones = await Promise.all(approvers.map((account) => team.newUser(team.approverKey, account, phone)));
});
after(async () => assert.equal(await team.stop(), 0, team.log));

const rpc = (method, ...params) => call(team.devnet.info.rpc[0], method, ...params);
const shows = (user, text) => user.page.locator("main").getByText(text).first().waitFor();
const reaches = (user, state) => user.page.locator(`[data-state="${state}"]`).waitFor();
const balance = async () => BigInt((await rpc("ledger_getBalance", supplier.address, team.devnet.info.assets[1].asset)).available);
const fileOf = (url) => path.join(team.dir, "approvals", `${path.basename(url)}.json`);
const stored = (url) => JSON.parse(readFileSync(fileOf(url), "utf8"));
const draftCount = () => readdirSync(path.join(team.dir, "approvals")).filter((name) => /^0x\w+\.json$/.test(name)).length;

// audit checks the user's current page with axe-core, and that it names the network and needs no horizontal scrolling.
async function audit({ page }, name) {
  await page.waitForLoadState();
  await page.evaluate(axe);
  const violations = await page.evaluate(async () => (await axe.run()).violations.map((v) => `${v.id}: ${v.nodes[0].html}`));
  assert.deepEqual(violations, [], name);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is wider than the screen`);
  assert.equal((await page.locator("header").innerText()).split("\n")[0], `Network ${team.devnet.info.networkId}`, name);
  if (!process.env.TALLY_SCREENSHOTS) return;
  const original = page.viewportSize();
  for (const width of [390, 1280]) {
    await page.setViewportSize({ ...original, width });
    await page.screenshot({ path: path.join(process.env.TALLY_SCREENSHOTS, `approvals-${name}-${width}.png`), fullPage: true });
  }
  await page.setViewportSize(original);
}

async function createPayment(amount, reference) {
  await clerks[0].open("/new");
  await clerks[0].fillPayment(amount, reference);
  await clerks[0].press("Create draft");
  return clerks[0].page.url();
}

async function sign(user, url) {
  await user.open(url);
  await user.press(signButton);
}

// whileKilled clicks a button in each user's page, and kills the service at a random time after the first request.
async function whileKilled(users, button) {
  const posted = Promise.race(users.map(({ page }) => page.waitForRequest((request) => request.method() === "POST")));
  // The next page may be an error page, or be cut off by the kill. A page that is cut off never fires "load".
  const pressed = Promise.all(users.flatMap(({ page }) => [page.waitForEvent("framenavigated"), page.getByRole("button", { name: button }).click()]));
  await posted;
  await sleep(random(2 ** random(11))); // from inside the request to after the transaction's block
  await team.killAndRestart();
  await pressed;
}

test(`two clerks pay at once, two of three approvers sign, and each payment is made once despite kills (seed ${seed})`, async () => {
  const before = await balance();
  for (let round = 0; round < rounds; round++) {
    const fill = (clerk, i) => clerk.fillPayment(["100.25", "2000.50"][i], `BILL-${round}-${i}`);
    await Promise.all(clerks.map((clerk, i) => clerk.open("/new").then(() => fill(clerk, i))));
    const forms = clerks.map(({ page }) => page.url());
    await whileKilled(clerks, "Create draft");
    // Each clerk goes back to the form, and submits it again unless it says that it has created a draft.
    const drafts = await Promise.all(
      clerks.map(async (clerk, i) => {
        await clerk.open(forms[i]);
        if (await clerk.page.getByText("already created").count()) await clerk.press("a draft", "link");
        else await fill(clerk, i).then(() => clerk.press("Create draft"));
        return clerk.page.url();
      }),
    );
    assert.equal(draftCount(), 2 * (round + 1));
    assert.notEqual(stored(drafts[0]).tx.nonce, stored(drafts[1]).tx.nonce);
    for (const url of drafts) {
      const absent = random(3);
      for (const user of phones.filter((_, i) => i !== absent)) {
        const signatures = stored(url).signatures.length;
        await user.open(url);
        await whileKilled([user], signButton);
        if (stored(url).signatures.length === signatures) await sign(user, url);
      }
    }
    const bothPaid = before + 210075n * BigInt(round + 1);
    await until("both payments are made without a further request", async () => (await balance()) >= bothPaid);
    for (const url of drafts) await clerks[0].open(url).then(() => reaches(clerks[0], "paid"));
    assert.equal(await balance(), bothPaid);
  }
  await audit(clerks[0], "paid");
  const link = await clerks[0].page.getByRole("link", { name: "Show in the explorer" }).getAttribute("href");
  await until("the explorer shows the payment", async () => (await (await fetch(link)).text()).includes(`BILL-${rounds - 1}-1`));
});

test("an approver finds what awaits their key, and the wallet, the page and the file agree", async () => {
  const reference = "<img src=x onerror=alert(1)>";
  await clerks[0].open("/new");
  await clerks[0].fillPayment("1,5", reference);
  await clerks[0].press("Create draft");
  await shows(clerks[0], "write it like 1234.56");
  await audit(clerks[0], "form");
  await clerks[0].page.getByLabel("Amount").fill("1234.50"); // the other fields are kept
  await clerks[0].press("Create draft");
  const url = clerks[0].page.url();

  const [first, second] = phones;
  await sign(first, url);
  await first.open("/");
  await audit(first, "list");
  await shows(first, "No draft awaits the key Approver A"); // signing has connected the wallet
  await second.open("/");
  await second.press("Show what awaits my key in Test Wallet");
  const listed = await second.page.locator("article").first().innerText();
  for (const text of [/Awaits your signature/, /Created .* by clerk-1/, /Not signed by Approver [BC], Approver/, /Treasury +pays 1,234.50 USD to Office Supplies Ltd/, /1 of 2 required signatures/, /Signed by Approver A/, /Valid until .* in 24 hours/]) assert.match(listed, text);
  await second.page.getByLabel("Search").fill("1,234.50");
  await second.press("Search");
  await audit(second, "search");
  await second.press(/^Draft \w+$/, "link");
  await audit(second, "draft");
  assert.deepEqual(await second.page.locator(".name + .address:not(:visible)").allTextContents(), [], "a name replaces an address");
  for (const { address } of [treasury, supplier]) {
    const { x, width } = await second.page.locator(".sentences").getByText(address).boundingBox();
    assert.ok(x >= 0 && x + width <= phone.viewport.width, `${address} is cut off`);
  }
  assert.equal(await second.page.locator("main q").innerText(), reference);
  assert.equal(await second.page.locator("main img").count(), 0);

  const typed = first.signed.at(-1);
  const shown = (id) => second.page.locator(id).innerText();
  const [domainHash, messageHash] = [TypedDataUtils.eip712DomainHash(typed, "V4"), TypedDataUtils.hashStruct(typed.primaryType, typed.message, typed.types, "V4")];
  assert.deepEqual([await shown("#domainhash"), await shown("#messagehash")], [domainHash, messageHash].map(hexlify));
  const { legs, ...top } = typed.message;
  const fields = (await shown("#fields")).replaceAll('"', "").split("\n").map((line) => line.trim());
  for (const [name, value] of [...Object.entries(top), ...Object.entries(legs[0])]) assert.ok(fields.includes(`${name}: ${value}`.trim()), name);
  const [download] = await Promise.all([second.page.waitForEvent("download"), second.page.getByRole("link", { name: "download the file" }).click()]);
  const { digest } = JSON.parse(await team.tally("tx", "show", "--json", await download.path()));
  assert.equal(digest, hexlify(TypedDataUtils.eip712Hash(typed, "V4")));

  team.service.kill("SIGHUP"); // a reload must not end the service
  await second.press(signButton);
  await reaches(second, "paid"); // the page reloads itself
  const added = JSON.parse(await second.page.evaluate(() => Object.values(localStorage)[0]));
  assert.deepEqual([added.rpcUrls, added.nativeCurrency], [[team.devnet.info.rpc[0]], { name: "TALLY", symbol: "TALLY", decimals: 18 }]);
  assert.deepEqual(added.blockExplorerUrls, [team.devnet.info.explorer]);
});

test("on a phone, the total and the unlisted payee among 500 rows come before the Sign button", async () => {
  const payees = Array.from({ length: 500 }, (_, i) => `0x${String(100001 + i).padStart(40, "0")}`);
  const stranger = payees[346];
  appendFileSync(path.join(team.dir, "book.csv"), payees.map((to, i) => (to === stranger ? "" : `${to},Employee ${i + 1}\n`)).join(""));
  const rows = payees.map((to, i) => `${to},${to === stranger ? "9000.00" : "20.00"},PAY-${i + 1}\n`);
  writeFileSync(path.join(team.dir, "payroll.csv"), `to,amount,reference\n${rows.join("")}`);
  const nonce = (await team.tally("approvals", "nonce", treasury.address, "--service", team.site)).trim();
  await team.tally("pay", "payroll.csv", "--asset", "USD", "--from", treasury.address, "--atomic", "--nonce", nonce, "--valid-for", "7d", "--build", "payroll.json");
  const url = (await team.tally("approvals", "submit", "payroll.json", "--service", team.site)).trim();

  const [user] = phones;
  const { page } = user;
  await user.open(url);
  const button = await page.getByRole("button", { name: signButton }).boundingBox();
  const payee = await page.locator("#unlisted").getByText(stranger).boundingBox();
  assert.ok(payee.y + payee.height <= phone.viewport.height, "the unlisted payee is on the first screen");
  assert.match(await page.locator("#findings").innerText(), /347.*verified the unlisted/s);
  assert.ok(button.y < 3 * phone.viewport.height, "the rows do not push the button away");
  for (const [id, text] of [["#unlisted", /Row 347.*9,000.00 USD/s], ["#count", /500 payments to 500 payees/], ["#totals", /18,980.00 USD in total, and has [\d,.]+ USD available/], ["#largest", /^Row 347/]]) {
    assert.match(await page.locator(id).innerText(), text);
    const box = await page.locator(id).boundingBox();
    assert.ok(box.y + box.height <= button.y, `${id} is above the button`);
  }
  assert.match(await page.locator("#rows li").last().innerText(), /Row 500.*Employee 500/s);
  assert.match(await page.locator("#rows li").nth(346).innerText(), /Not in the address book/);
  if (process.env.TALLY_SCREENSHOTS) {
    const clip = { x: 0, y: 0, width: phone.viewport.width, height: button.y + 300 };
    await page.screenshot({ path: path.join(process.env.TALLY_SCREENSHOTS, "approvals-payroll.png"), fullPage: true, clip });
  }
  await page.locator("#rows li").evaluateAll((items) => items.forEach((item, i) => i !== 346 && item.remove())); // axe-core is slow on 500 rows
  await audit(user, "unlisted");

  const shown = await team.tally("tx", "show", "payroll.json", "--rpc", team.devnet.info.rpc[0], "--address-book", "book.csv");
  const summary = shown.slice(0, shown.indexOf("network "));
  for (const text of [/500 payments to 500 payees/, /18980 USD in total, and has/, new RegExp(`UNLISTED +row 347: .* to ${stranger}`)]) assert.match(summary, text);
  assert.match(shown, /"Employee 500"/);
});

test("a duplicate is refused, accepted by the clerk and declined, and a withdrawal that a lapsed sign-in dropped is reported", async () => {
  await createPayment("12.50", "INV-17");
  await createPayment("12.50", "inv 17");
  await shows(clerks[0], "the draft was not created");
  await audit(clerks[0], "repeat");
  await clerks[0].page.getByLabel("I accept that the same payment can be made twice").check();
  await clerks[0].press("Create draft");
  const url = clerks[0].page.url();
  await shows(clerks[0], "Accepted by clerk-1");
  await shows(clerks[0], "Duplicate payment");
  const [first, second] = phones;
  await first.open(url);
  await first.page.getByText("Decline this draft").click();
  await first.page.getByLabel("Reason").fill("This invoice was entered twice");
  await first.press("Decline");
  for (const user of [first, second]) await sign(user, url);
  await reaches(second, "ready to send");
  await shows(second, "This invoice was entered twice");
  await audit(second, "declined");

  const [clerk] = clerks;
  await clerk.open(url);
  await clerk.page.getByText("Withdraw this draft").click();
  await clerk.page.context().clearCookies();
  await clerk.press("Withdraw");
  await shows(clerk, "The draft was not withdrawn");
  await audit(clerk, "lapsed");
  await clerk.page.getByLabel("API key").fill(team.clerkKey);
  await clerk.press("Sign in");
  await shows(clerk, "The draft was not withdrawn");
  await clerk.press("Withdraw");
  await reaches(clerk, "withdrawn, not cancelled");
  await clerk.press("Sign out");
  await audit(clerk, "sign-in");
});

test("a finding that appears after the page was loaded stops the signature, and the wallet signs only once it is accepted", async () => {
  const url = await createPayment("30", "INV-30");
  const [first, second] = phones;
  await sign(first, url);
  await second.open(url);
  const nonce = (await team.tally("approvals", "nonce", treasury.address, "--service", team.site)).trim();
  await team.tally("transfer", "--from", treasury.address, "--to", supplier.address, "--asset", "USD", "--amount", "30", "--reference", "INV-30", "--nonce", nonce, "--build", "direct.json");
  await assert.rejects(team.tally("approvals", "submit", "direct.json", "--service", team.site, "--json"), { code: 7, stderr: /"name":"duplicates".*--accept duplicates/ });
  await assert.rejects(team.tally("approvals", "submit", "direct.json", "--service", team.site, "--accept", "all"), { code: 2 });
  const direct = (await team.tally("approvals", "submit", "direct.json", "--service", team.site, "--accept", "duplicates")).trim();
  for (const user of [first, phones[2]]) await sign(user, direct);
  await reaches(phones[2], "paid");

  await second.press(signButton);
  await shows(second, "Your signature was not added");
  await audit(second, "refused");
  assert.equal(stored(url).signatures.length, 1);
  await second.press("Go back", "link");
  await audit(second, "findings");
  const signatures = second.signed.length;
  await second.page.getByRole("button", { name: signButton }).click();
  await second.page.locator("#findings input:focus").waitFor();
  await second.page.keyboard.press("Space");
  await second.press(signButton);
  await reaches(second, "paid");
  assert.equal(second.signed.length, signatures + 1);
});

test("an altered page, an altered file and another account's key yield no signature", async () => {
  const url = await createPayment("7", "ALTERED");
  const [user] = phones;
  for (const [from, to] of [[supplier.address, admin.address], ['"700"', '"700000"'], ['"version":"1"', '"version":"2"']]) {
    await user.open(url);
    await user.page.locator("#sign").evaluate((form, [from, to]) => (form.dataset.typed = form.dataset.typed.replace(new RegExp(from, "i"), to)), [from, to]);
    await user.press(signButton);
    await shows(user, "the signature was not accepted");
  }
  await audit(user, "rejected");
  const outsider = await team.newUser(team.approverKey, supplier);
  await outsider.open(url);
  await outsider.page.getByRole("button", { name: signButton }).click();
  await shows(outsider, "cannot sign this draft");
  assert.deepEqual(await outsider.page.evaluate(() => window.walletRequests.map((r) => r.method)), ["eth_requestAccounts"]);
  await audit(outsider, "outsider");
  await outsider.page.locator("#sign").evaluate((form, key) => (form.dataset.keys = key), supplier.address);
  await outsider.press(signButton);
  await shows(outsider, "the signature was not accepted");
  assert.deepEqual(stored(url).signatures, []);

  await sign(user, url);
  const original = readFileSync(fileOf(url), "utf8");
  const altered = original.replace('"700"', '"700000"');
  writeFileSync(path.join(team.dir, "altered.json"), altered);
  await assert.rejects(team.tally("approvals", "submit", "altered.json", "--service", team.site), /changed after it was signed/);
  writeFileSync(fileOf(url), JSON.stringify({ ...JSON.parse(altered), signatures: [] }));
  await assert.rejects(team.killAndRestart(), /changed after it was stored/);
  writeFileSync(fileOf(url), original);
  await team.startService();
});

test("a draft that hands over the account has a warning, and is withdrawn and cancelled", async () => {
  const nonce = (await team.tally("approvals", "nonce", treasury.address, "--service", team.site)).trim();
  await team.tally("account", "keys", "set", "--from", treasury.address, "--threshold", "1", "--key", `${supplier.address}=1`, "--nonce", nonce, "--valid-for", "1d", "--build", "keys.json");
  const url = (await team.tally("approvals", "submit", "keys.json", "--service", team.site)).trim();
  await sign(phones[0], url);
  assert.match(await phones[0].page.getByRole("alert").innerText(), /controls the account and all its funds/);
  await audit(phones[0], "warning");

  const [clerk] = clerks;
  await clerk.open(url);
  await clerk.page.getByText("Withdraw this draft").click();
  await clerk.press("Withdraw");
  await shows(clerk, "It can still be paid");
  await audit(clerk, "withdrawn");
  await clerk.press("Prepare the cancellation");
  for (const user of phones.slice(1)) await sign(user, clerk.page.url());
  await reaches(phones[2], "applied");
  await clerk.open(url);
  await reaches(clerk, "cancelled");
});

test("a clerk uploads a file, which is approved and paid once", async () => {
  const before = await balance();
  const clerk = await team.newUser(team.clerkKey, undefined, phone);
  const file = `to,amount,reference\n${supplier.name},120.50,UP-1\n${supplier.address},79.75,UP-2\n${supplier.name},3.10,UP-3\n`;
  const choose = (text) => clerk.page.getByLabel("Payment file").setInputFiles({ name: "bills.csv", mimeType: "text/csv", buffer: Buffer.from(text) });
  const upload = async (text) => {
    await choose(text);
    await clerk.page.getByLabel("Asset").selectOption({ label: "USD" });
    await clerk.press("Create draft");
  };
  await clerk.open("/upload");
  await audit(clerk, "upload");
  await choose("x".repeat(5 << 20));
  assert.match(await clerk.page.getByLabel("Payment file").evaluate((input) => input.validationMessage), /larger than 4 MiB/);

  await clerk.page.getByLabel("Expected total").fill("203.53");
  await clerk.page.context().clearCookies();
  await upload(file);
  await shows(clerk, "This upload was not carried out");
  await clerk.page.getByLabel("API key").fill(team.clerkKey);
  await clerk.press("Sign in");
  assert.equal(await clerk.page.getByLabel("Expected total").inputValue(), "203.53");
  await upload(file);
  await shows(clerk, "the rows add up to 203.35 USD");
  await audit(clerk, "problems");
  await clerk.page.getByLabel("Expected total").fill("203.35");
  await upload(file);
  const url = clerk.page.url();
  for (const text of ["203.35 USD", "UP-3", "bills.csv"]) await shows(clerk, text);
  for (const user of [phones[0], phones[0]]) await sign(user, url);
  await shows(phones[0], "had already signed");
  await audit(phones[0], "uploaded");
  await sign(phones[1], url);
  await reaches(phones[1], "paid");

  await clerk.open("/upload");
  await upload(file);
  await shows(clerk, "no other draft was created");
  await audit(clerk, "same-file");
  await clerk.press("upload the file as a repeat", "link");
  await audit(clerk, "repeat-file");
  await clerk.open("/upload");
  await upload(`${file}${supplier.name},1.00,UP-4\n`);
  await shows(clerk, "may repeat another payment");
  await audit(clerk, "overlap");
  assert.equal(await balance(), before + 20335n);
});

test("an upload's dates are in the browser's time zone", async () => {
  const timeZone = "Pacific/Kiritimati"; // ahead of every other zone
  const clerk = await team.newUser(team.clerkKey, undefined, { timezoneId: timeZone });
  const upload = async (date) => {
    const buffer = Buffer.from(`to,amount,reference,execution date\n${supplier.name},1.00,ZONE-1,${date}\n`);
    await clerk.page.getByLabel("Payment file").setInputFiles({ name: "bill.csv", mimeType: "text/csv", buffer });
    await clerk.page.getByLabel("Asset").selectOption({ label: "USD" });
    await clerk.press("Create draft");
  };
  await clerk.open("/upload");
  await upload("2999-01-01");
  await shows(clerk, `in the time zone ${timeZone}`);
  await upload(new Date().toLocaleString("sv-SE", { timeZone }));
  await clerk.page.getByText("Withdraw this draft").click();
  await clerk.press("Withdraw");
});

test("a withdrawn upload is corrected only once", async () => {
  const [clerk] = clerks;
  const upload = async (amount) => {
    const buffer = Buffer.from(`to,amount,reference\n${supplier.name},${amount},FIX-1\n`);
    await clerk.page.getByLabel("Payment file").setInputFiles({ name: "bill.csv", mimeType: "text/csv", buffer });
    await clerk.page.getByLabel("Asset").selectOption({ label: "USD" });
    await clerk.press("Create draft");
    return clerk.page.url();
  };
  await clerk.open("/upload");
  const wrong = await upload("7.10");
  await clerk.page.getByText("Withdraw this draft").click();
  await clerk.press("Withdraw");
  await clerk.press("upload the corrected file", "link");
  const corrected = await upload("7.01");
  assert.equal(stored(corrected).tx.nonce, stored(wrong).tx.nonce);
  await clerk.open("/upload");
  await upload("7.10");
  await shows(clerk, "another draft replaces it");
  await audit(clerk, "replaced-upload");
  await clerk.open(`/upload?replaces=${path.basename(wrong)}`);
  await upload("7.02");
  await shows(clerk, "only a withdrawn draft");
  await audit(clerk, "stale-correction");
  for (const user of phones.slice(1)) await sign(user, corrected);
  await reaches(phones[2], "paid");
});

test("a clerk replaces a key", async () => {
  const [clerk] = clerks;
  await clerk.open("/bank");
  await audit(clerk, "bank");
  await clerk.open("/keys");
  await audit(clerk, "keys");
  await clerk.page.locator(`input[value="${approvers[2].address}"]`).fill(admin.name);
  await clerk.press("Create draft");
  const url = clerk.page.url();
  await clerk.open("/");
  await audit(clerk, "all");
  await sign(phones[0], url);
  await audit(phones[0], "key-change");
  await sign(phones[1], url);
  await reaches(phones[1], "applied");
  assert.match(await phones[1].page.locator("#keychange").innerText(), /Our membership.*Added.*Approver C.*Removed.*Kept.*Kept/s);
  const keys = await team.tally("account", "keys", "show", treasury.address);
  assert.ok(keys.includes(admin.address) && !keys.includes(approvers[2].address), keys);
});

test("a director's vote passes a proposal", async () => {
  await team.tally("key", "import", "--light", path.join(team.devnet.dir, "node1", "keys", "admin.key"));
  await team.tally("proposal", "create", "--resolution", "Adopt the rulebook", "--from", otherAdmin.address, "--yes");
  assert.equal((await rpc("ledger_getProposal", 1)).status, "open");
  const director = await team.newUser(team.approverKey, admin, { ...phone, colorScheme: "dark" });
  await director.open("/proposals");
  await audit(director, "proposals");
  await director.press("Vote yes");
  const draft = director.page.url();
  await director.open("/proposals");
  assert.equal(await director.page.getByRole("button", { name: /^Vote/ }).count(), 0, "the opposite vote can be drafted");
  await audit(director, "drafted");
  await director.press(/^Draft \w+$/, "link");
  assert.equal(director.page.url(), draft);
  await shows(director, "Adopt the rulebook");
  await audit(director, "vote");
  await director.press(signButton);
  await reaches(director, "applied");
  assert.equal((await rpc("ledger_getProposal", 1)).status, "executed");
});

test("a vote's page has the command line's warnings", async () => {
  await team.tally("proposal", "create", "--remove", otherAdmin.address, "--from", otherAdmin.address, "--yes");
  const [director] = phones;
  await director.open("/proposals");
  await director.press("Vote yes");
  assert.match(await director.page.locator("#effects").innerText(), new RegExp(`of ${otherAdmin.address} strands`));
  assert.equal(await director.page.getByRole("checkbox").count(), 0);
  await audit(director, "effects");
});

test("a director must accept the harm that a vote would now do", async () => {
  await team.tally("asset", "create", "--symbol", "EUR", "--name", "Euro", "--decimals", "2", "--from", otherAdmin.address, "--yes");
  const director = await team.newUser(team.approverKey, admin, { ...phone, colorScheme: "dark" });
  await director.open(phones[0].page.url()); // the vote to remove that asset's issuer
  assert.match(await director.page.locator("#sign").innerText(), /asset EUR.*I accept that the transaction could leave customers and assets/s);
  await audit(director, "harm");
  await director.page.getByRole("checkbox").check();
  await director.press(signButton);
  await reaches(director, "applied");
});
