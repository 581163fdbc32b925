// A team that uses `tally approvals serve`: a devnet, a 2-of-3 treasury, the service, and browsers with a test wallet.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import readline from "node:readline";
import { promisify } from "node:util";
import { signTypedData } from "@metamask/eth-sig-util";
import { HDNodeWallet } from "ethers";
import { chromium } from "playwright-core";
import { binary, patience, startDevnet } from "./devnet.mjs";
import { announceWallet } from "./mockwallet.mjs";

const mnemonic = `${"test ".repeat(11)}junk`;
const derive = (name, index) => Object.assign(HDNodeWallet.fromPhrase(mnemonic, "", `m/44'/60'/0'/0/${index}`), { name });
export const treasury = derive("Treasury", 0);
export const approvers = [derive("Approver A", 1), derive("Approver B", 2), derive("Approver C", 3)];
export const supplier = derive("Office Supplies Ltd", 4);
export const admin = derive("Our membership", 100); // the admin account of the first of the devnet's two members
export const otherAdmin = derive("Another member", 101);
export const phone = { viewport: { width: 390, height: 844 }, hasTouch: true };

// load opens a URL, even if the current page is reloading itself.
async function load(page, url) {
  try {
    return await page.goto(url);
  } catch (error) {
    if (!/interrupted by another navigation|ERR_ABORTED/.test(error.message)) throw error;
    await page.waitForLoadState();
    return load(page, url);
  }
}

export class Team {
  dir = mkdtempSync(path.join(tmpdir(), "tally-approvals-"));
  log = "";

  // start uses the ports from basePort to basePort + 400.
  async start(basePort) {
    this.address = `127.0.0.1:${basePort + 400}`;
    this.site = `http://${this.address}`;
    const browser = chromium.launch({ executablePath: process.env.TALLY_CHROMIUM ?? "/usr/bin/chromium", args: ["--no-sandbox", "--no-proxy-server"], timeout: patience });
    const started = [browser.then((b) => (this.browser = b)), this.#startLedger(basePort)];
    for (const { reason } of await Promise.allSettled(started)) if (reason) throw reason;
  }

  async #startLedger(basePort) {
    this.devnet = await startDevnet(basePort, "--validators", "2");
    const rows = [treasury, ...approvers, supplier, admin].map((a) => `${a.address},${a.name}\n`);
    writeFileSync(path.join(this.dir, "book.csv"), `address,name\n${rows.join("")}`);
    writeFileSync(path.join(this.dir, "words.txt"), mnemonic);
    await this.tally("key", "import", "--light", "words.txt");
    await this.tally("account", "keys", "set", "--yes", "--threshold", "2", ...approvers.flatMap((a) => ["--key", `${a.address}=1`]));
    this.clerkKey = await this.newKey("clerk-1", "read,submit");
    this.secondClerkKey = await this.newKey("clerk-2", "read,submit");
    this.approverKey = await this.newKey("approver", "read");
    await this.startService();
  }

  get #options() {
    return { cwd: this.dir, env: { ...process.env, HOME: this.dir, TALLY_PASSPHRASE: "x", TALLY_RPC: this.devnet.info.rpc[0], TALLY_API_KEY: this.clerkKey } };
  }

  async tally(...args) {
    const waits = ["key", "apikey"].includes(args[0]) ? [] : ["--timeout", `${patience}ms`];
    return (await promisify(execFile)(binary, [...args, ...waits], this.#options)).stdout;
  }

  async newKey(name, scope) {
    return JSON.parse(await this.tally("apikey", "new", "--json", "--file", "keys.toml", "--name", name, "--scope", scope, "--account", "all")).secret;
  }

  async startService() {
    const flags = ["--account", `${treasury.address},${admin.address}`, "--address-book", "book.csv", "--keys-file", "keys.toml", "--explorer", this.devnet.info.explorer, "--wallet-rpc", this.devnet.info.rpc[0]];
    this.service = spawn(binary, ["approvals", "serve", "--listen", this.address, "--timeout", `${patience}ms`, ...flags], this.#options);
    this.service.stderr.on("data", (text) => (this.log += text));
    this.exited = once(this.service, "exit");
    const [line] = await Promise.race([once(readline.createInterface({ input: this.service.stdout }), "line"), this.exited]);
    assert.equal(line, `serving ${this.site}`, this.log);
  }

  async killAndRestart() {
    this.service.kill("SIGKILL");
    await this.exited;
    await this.startService();
  }

  // newUser opens a browser. If account is given, the browser has a wallet with its key.
  async newUser(apiKey, account, options = {}) {
    const context = await this.browser.newContext(options);
    context.setDefaultTimeout(patience);
    const user = { signed: [] }; // the typed data that the wallet has signed
    if (account) {
      await context.exposeFunction("walletSign", (json) => {
        user.signed.push(JSON.parse(json));
        return signTypedData({ privateKey: Buffer.from(account.privateKey.slice(2), "hex"), data: JSON.parse(json), version: "V4" });
      });
      await context.addInitScript(announceWallet, account.address);
    }
    const page = (user.page = await context.newPage());
    // press clicks a button or a link, and waits for the next page.
    user.press = (name, role = "button") => Promise.all([page.waitForEvent("load"), page.getByRole(role, { name }).click()]);
    // open loads a page, and signs in if a restart has ended the session.
    user.open = async (target) => {
      if ((await load(page, new URL(target, this.site).href)).status() !== 401) return;
      await page.getByLabel("API key").fill(apiKey);
      assert.equal(await user.page.locator("header").textContent(), `Network ${this.devnet.info.networkId}`);
      await user.press("Sign in");
    };
    user.fillPayment = async (amount, reference) => {
      await page.getByLabel("Payee").selectOption(supplier.address);
      await page.getByLabel("Asset").selectOption({ label: "USD" });
      await page.getByLabel("Amount").fill(amount);
      await page.getByLabel("Reference").fill(reference);
    };
    return user;
  }

  async stop() {
    await this.browser?.close();
    this.service?.kill("SIGTERM");
    const [code] = (await this.exited) ?? [];
    await this.devnet?.stop();
    rmSync(this.dir, { recursive: true, force: true });
    return code;
  }
}
