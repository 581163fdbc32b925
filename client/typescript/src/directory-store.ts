// The entry point @tallystick/client/node.
import { randomUUID } from "node:crypto";
import { constants } from "node:fs";
import { link, lstat, mkdir, open, opendir, readdir, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { invalidArgument } from "./errors.js";
import { type IdempotencyStore, keyDigest, markPrefix, markRecord } from "./idempotency.js";

const maxRecordBytes = 16 << 20;
// This file is created before a directory's first record. Releases up to 0.8.0 wrote neither it nor marks, so a directory
// that has records without it counts as kept.
const explicitMarksFile = "explicit-marks";

/**
 * Keeps idempotency keys in a directory, as `DIGEST/VERSION.json`. Any number of processes can share the directory,
 * including the Go client and the command line. The file system must support hard links.
 */
export class DirectoryStore implements IdempotencyStore {
  readonly #root: string;

  constructor(directory: string) {
    if (typeof directory !== "string" || directory === "") throw invalidArgument("the store's directory must not be empty");
    this.#root = path.resolve(directory);
  }

  async load(key: string): Promise<{ version: number; record: string } | undefined> {
    if (key.startsWith(markPrefix) && (await impliesMarks(this.#root))) return { version: 1, record: markRecord };
    const directory = path.join(this.#root, keyDigest(key));
    const names = await readdir(directory).catch((error) => (error.code === "ENOENT" ? [] : Promise.reject(error)));
    const version = names.reduce((highest, name) => Math.max(highest, Number(/^([1-9]\d*)\.json$/.exec(name)?.[1] ?? 0)), 0);
    if (version === 0) return undefined;
    const record = await readRecord(path.join(directory, `${version}.json`));
    // The record's writer may have been killed before it synced, and the caller is about to act on the record.
    await sync(directory, this.#root);
    return { version, record };
  }

  async create(key: string, version: number, record: string): Promise<boolean> {
    const directory = path.join(this.#root, keyDigest(key));
    await makeDirectory(directory);
    if (!(await hasRecords(this.#root))) {
      await writeFile(path.join(this.#root, explicitMarksFile), "", { mode: 0o600 });
      await sync(this.#root);
    }
    const temporary = path.join(directory, `.tally-tmp-${randomUUID()}`);
    try {
      await writeFile(temporary, record, { mode: 0o600, flag: "wx" });
      await sync(temporary);
      await link(temporary, path.join(directory, `${version}.json`)); // atomic, and never overwrites
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
      throw error;
    } finally {
      await rm(temporary, { force: true });
    }
    await sync(directory, this.#root);
    return true;
  }
}

// The records are checked first, because a concurrent writer creates the file first.
const impliesMarks = async (root: string) => (await hasRecords(root)) && !(await exists(path.join(root, explicitMarksFile)));

// hasRecords stops at the first record, because a store can have millions of keys.
async function hasRecords(root: string): Promise<boolean> {
  if (!(await exists(root))) return false;
  for await (const { name } of await opendir(root)) {
    if (/^[0-9a-f]{64}$/.test(name) && (await exists(path.join(root, name, "1.json")))) return true;
  }
  return false;
}

const exists = (file: string) => lstat(file).then(Boolean, (error) => (error.code === "ENOENT" ? false : Promise.reject(error)));

// makeDirectory syncs the parent of each directory that it creates.
async function makeDirectory(directory: string): Promise<void> {
  const first = await mkdir(directory, { recursive: true, mode: 0o700 });
  for (let made = directory; first && made.length >= first.length; made = path.dirname(made)) await sync(path.dirname(made));
}

async function readRecord(file: string): Promise<string> {
  const handle = await open(file, constants.O_RDONLY | constants.O_NONBLOCK); // opening a named pipe would otherwise block
  try {
    const status = await handle.stat();
    if (!status.isFile() || status.size > maxRecordBytes) throw new Error(`${file} is not a regular file of at most 16 MiB`);
    return await handle.readFile("utf8");
  } finally {
    await handle.close();
  }
}

async function sync(...files: string[]): Promise<void> {
  for (const file of files) {
    const handle = await open(file, "r");
    await handle.sync().finally(() => handle.close());
  }
}
