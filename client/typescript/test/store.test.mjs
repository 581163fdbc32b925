import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { MemoryStore } from "@tallystick/client";
import { DirectoryStore } from "@tallystick/client/node";
import { keyDigest, taggedMemo } from "../dist/idempotency.js";
import { checkStore } from "./store-contract.mjs";

function temporary(t) {
  const directory = mkdtempSync(path.join(tmpdir(), "tally-store-"));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

test("MemoryStore follows the contract", () => {
  const store = new MemoryStore();
  return checkStore(store, store);
});

test("DirectoryStore follows the contract, in a directory that does not exist yet", (t) => {
  const root = path.join(temporary(t), "a", "b");
  return checkStore(new DirectoryStore(root), new DirectoryStore(root));
});

test("DirectoryStore keeps records private, ignores a killed writer's file and bounds what it reads", async (t) => {
  const root = temporary(t);
  const store = new DirectoryStore(root);
  await store.create("key", 1, "record");
  const directory = path.join(root, keyDigest("key"));
  assert.deepEqual(readdirSync(directory), ["1.json"]);
  assert.deepEqual(
    [directory, path.join(directory, "1.json")].map((file) => statSync(file).mode & 0o777),
    [0o700, 0o600],
  );
  writeFileSync(path.join(directory, ".tally-tmp-2"), "partial");
  assert.deepEqual(await store.load("key"), { version: 1, record: "record" });
  truncateSync(path.join(directory, "1.json"), 17 << 20);
  await assert.rejects(store.load("key"), /16 MiB/);
});

test("a key has the same directory and tag as in the Go client", async (t) => {
  const root = temporary(t);
  await new DirectoryStore(root).create("invoice-17", 1, "record");
  assert.deepEqual(readdirSync(root).sort(), [
    "139faf691fe1c4da51581d02383694d84aecfe13616b572dae26fa68fa6d2eca",
    "explicit-marks",
  ]);
  assert.equal(taggedMemo("invoice-17", "March"), "March idem:139faf691fe1c4da51581d02383694d8");
});

test("an unusable directory is an error, not an empty store", async (t) => {
  const file = path.join(temporary(t), "file");
  writeFileSync(file, "");
  await assert.rejects(new DirectoryStore(file).load("key"), { code: "ENOTDIR" });
  await assert.rejects(new DirectoryStore(file).create("key", 1, "record"));
  assert.throws(() => new DirectoryStore(""), { code: "invalidArgument" });
});
