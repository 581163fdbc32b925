// Runs the tests of third-party libraries and programs sequentially, on one devnet.
import { readdirSync } from "node:fs";

const directory = new URL("./clients/", import.meta.url);
const last = "operations.mjs"; // it replaces the keys of accounts and of a validator
const files = readdirSync(directory).sort((a, b) => (a === last) - (b === last) || (a < b ? -1 : 1));
for (const file of files) await import(new URL(file, directory));
