// The devnet that this directory's tests share. Importing this module starts it.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after } from "node:test";
import { fileURLToPath } from "node:url";
import { Wallet } from "ethers";
import { MemoryStore, connect, parseAddress } from "../../../client/typescript/dist/index.js";
import { binary, patience, startDevnet } from "../devnet.mjs";
import { startGateway } from "../gateway.mjs";

export const basePort = Number(process.env.TALLY_E2E_PORT ?? 18545) + 3500;
export const inRepository = (name) => fileURLToPath(new URL(`../../../${name}`, import.meta.url));
export const newAddress = () => parseAddress(`0x${randomBytes(20).toString("hex")}`);

const scratch = mkdtempSync(path.join(tmpdir(), "tally-typescript-"));
export const newDirectory = () => mkdtempSync(path.join(scratch, "test-"));

const keysFile = path.join(scratch, "apikeys.toml");
const newKey = (name, ...flags) => JSON.parse(execFileSync(binary, ["apikey", "new", "--json", "--file", keysFile, "--name", name, ...flags])).secret;
export const customer = newAddress();
export const keys = {
  staff: newKey("staff", "--scope", "read,submit", "--account", "all"),
  reader: newKey("reader", "--scope", "read", "--account", "all"),
  customer: newKey("customer", "--scope", "read", "--account", customer),
  payer: newKey("payer", "--scope", "read,submit", "--account", "0xa0Ee7A142d267C1f36714E4a8F75612F20a79720"), // wallets[9]
};

export const devnet = await startDevnet(basePort, "--validators", "2", "--api-keys", keysFile);
after(async () => {
  await devnet.stop();
  rmSync(scratch, { recursive: true });
});

export const nodes = devnet.info.rpc;
export const node = `${nodes[0].replace(/\/$/, "")}/key/${keys.staff}`;
export const wallets = devnet.info.accounts.map(({ privateKey }) => new Wallet(privateKey));

// open connects to the first node with a new store, unless the options say otherwise.
export const open = (options) => connect({ nodes: [node], apiKey: keys.staff, store: new MemoryStore(), ...options });

// through connects to a gateway with the given handlers.
export const through = async (t, handlers, options) => open({ nodes: [await startGateway(t, node, handlers)], ...options });

export const client = await open({ store: undefined });
export const { asset } = await client.asset("USD");
export const balance = async (account) => (await client.balance(account, asset)).available;

// payment returns the options of a payment of one cent to a new account.
export const payment = (options) => ({ signer: wallets[1], to: newAddress(), asset, amount: 1n, timeoutMs: patience, ...options });
export const keyed = (options) => payment({ idempotencyKey: "invoice-17", ...options });
export const neverSigns = { address: wallets[1].address, signTypedData: () => Promise.reject(new Error("it must not sign")) };
