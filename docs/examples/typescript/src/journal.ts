// Stores each signed attempt of a payment as <payment ID>.<attempt>.json. In a service, use a
// database table with a unique key on (payment ID, attempt).
import { randomUUID } from "node:crypto";
import { closeSync, existsSync, fsyncSync, linkSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { Signed } from "./transaction.js";

export class Journal {
  constructor(private readonly directory: string, private readonly paymentId: string) {
    mkdirSync(directory, { recursive: true });
    sync(path.dirname(directory));
  }

  // count returns the number of stored attempts. They are numbered from 1.
  count(): number {
    let n = 0;
    while (existsSync(this.file(n + 1))) n++;
    return n;
  }

  load(n: number): Signed {
    return JSON.parse(readFileSync(this.file(n), "utf8"));
  }

  // add durably stores attempt n, unless another process has stored it first.
  add(n: number, attempt: Signed): void {
    const temporary = path.join(this.directory, `${randomUUID()}.tmp`);
    try {
      writeFileSync(temporary, JSON.stringify(attempt), { mode: 0o600 });
      sync(temporary);
      linkSync(temporary, this.file(n)); // atomic, and never overwrites
    } catch (error: any) {
      if (error.code !== "EEXIST") throw error;
    } finally {
      rmSync(temporary, { force: true });
    }
    sync(this.directory);
  }

  private file(n: number): string {
    return path.join(this.directory, `${encodeURIComponent(this.paymentId)}.${n}.json`);
  }
}

function sync(file: string): void {
  const descriptor = openSync(file, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
