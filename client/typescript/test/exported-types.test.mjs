import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { exportedTypes } from "../scripts/exported-types.mjs";

// Recorded lines that are deliberately no longer true, each with the reason.
const allowed = new Map([
  ["rpc.Methods.ledger_listDebits.params requires 2", "the asset is now optional, so every earlier call still compiles"],
]);

const lost = (before, now) => before.filter((fact) => !now.includes(fact) && !allowed.has(fact));

test("the package keeps the exported types of the latest release", () => {
  const testdata = path.join(import.meta.dirname, "../../../test/compat/testdata");
  const files = readdirSync(testdata)
    .map((release) => path.join(testdata, release, "typescript.txt"))
    .filter(existsSync);
  assert.equal(files.length, 1, "only the latest release has interface baselines");
  const now = exportedTypes(path.join(import.meta.dirname, ".."));
  assert.deepEqual(lost(readFileSync(files[0], "utf8").trimEnd().split("\n"), now), []);
});

test("an incompatible change loses a line, and an addition does not", (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "tally-types-"));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, "package.json"), JSON.stringify({ exports: { ".": { types: "index.d.ts" } } }));
  const factsOf = (source) => {
    writeFileSync(path.join(directory, "index.d.ts"), source);
    return exportedTypes(directory);
  };
  const source = `
    interface Base { memo?: string }
    interface Options extends Base { to: string }
    interface Result { hash: string; status: "paid" | "failed" }
    declare class Client { pay(options: Options): Promise<Result>; }
    export { Client };`;
  for (const [from, to, isCompatible] of [
    ["to: string", "to: string; from?: string", true],
    ["hash: string", "hash: string; height: number", true],
    ['"failed"', '"failed" | "unknown"', true],
    ["options: Options", "renamed: Options, more?: number", true],
    ["pay(", "close(): void; pay(", true],
    ["to: string", "to: string; from: string", false],
    ["memo?", "memo", false],
    ["hash:", "hash?:", false],
    ["hash: string", "hash: number", false],
    ["hash: string", "hash: string | null", false],
    [' | "failed"', "", false],
    [" extends Base", "", false],
    ["options: Options", "options: Options, more: number", false],
    ["pay(", "private pay(", false],
    ["{ Client }", "{ type Client }", false],
  ]) {
    assert.equal(lost(factsOf(source), factsOf(source.replace(from, to))).length === 0, isCompatible, `${from} → ${to}`);
  }
});
