// Starts and stops a four-validator devnet in a temporary directory.
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import readline from "node:readline";

export const binary = process.env.TALLY_BINARY;
if (!binary) throw new Error("TALLY_BINARY is not set: run scripts/check-e2e");

// startDevnet starts a devnet with extra flags, and resolves to { info, dir, stop }. info is the output of
// `tally devnet --json`.
export async function startDevnet(basePort, ...flags) {
  const dir = mkdtempSync(path.join(tmpdir(), "tally-e2e-"));
  const child = spawn(binary, ["devnet", "--json", "--dir", dir, "--base-port", String(basePort), ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = new Promise((resolve) => child.once("exit", resolve));
  const lines = readline.createInterface({ input: child.stdout });
  const first = new Promise((resolve) => lines.once("line", resolve));
  const line = await Promise.race([
    first,
    exited.then((code) => {
      throw new Error(`the devnet ended with code ${code} before it was ready`);
    }),
  ]);
  const stop = async () => {
    child.kill("SIGINT");
    const code = await exited;
    rmSync(dir, { recursive: true, force: true });
    return code;
  };
  return { info: JSON.parse(line), dir, stop };
}

// patience is the timeout for any wait, in milliseconds. It is long enough to outlast a stalled machine.
export const patience = 600_000;

// until polls a condition, and returns its first truthy result.
export async function until(what, condition) {
  for (const end = Date.now() + patience; ; ) {
    const found = await condition();
    if (found) return found;
    if (Date.now() > end) throw new Error(`timed out waiting for: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

// again retries a failed request once. A node that stalls before it reads a request closes the connection
// with a read timeout.
export const again = (ask) => ask().catch(ask);

// call makes one JSON-RPC call, and throws an error response with its code and data. It retries only if
// the wait for a receipt times out, which is safe.
export async function call(url, method, ...params) {
  for (;;) {
    const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }) };
    const response = await again(() => fetch(url, request));
    const { result, error } = await response.json();
    if (!error) return result;
    if (error.data?.name !== "timeout") throw Object.assign(new Error(error.message), { code: error.code, data: error.data });
  }
}
