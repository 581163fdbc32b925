// Settings from the environment; README.md lists them. The defaults suit a local `tally devnet`.
import { randomUUID } from "node:crypto";
import type { Hex } from "./ledger.js";
import type { Options } from "./pay.js";

export const nodes = setting("RPC_URLS", /^http/, "http://127.0.0.1:8545,http://127.0.0.1:8546").split(",");

export const options: Options = {
  nodes,
  journalDirectory: setting("JOURNAL_DIR", /./, "journal"),
  timeoutMs: Number(setting("TIMEOUT_MS", /^\d+$/, "60000")),
};

export const paymentId = setting("PAYMENT_ID", /^[\w-]{1,64}$/, randomUUID());

export const to = setting("TO", /^0x[0-9a-f]{40}$/i, "0x90F79bf6EB2c4f870365E785982E1f101E93b906") as Hex;

// The default keys are public devnet keys. Keep real keys in an HSM or a key management service.
export const keyA = setting("KEY_A", /^0x[0-9a-f]{64}$/i, "0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d") as Hex;
export const keyB = setting("KEY_B", /^0x[0-9a-f]{64}$/i, "0x5de4111afa1a4b94908f83103eb1f1706367c2e68ca870fc3fb9a804cdab365a") as Hex;

function setting(name: string, pattern: RegExp, fallback: string): string {
  const value = process.env[name] ?? fallback;
  if (!pattern.test(value)) throw new Error(`${name} must match ${pattern}`);
  return value;
}
