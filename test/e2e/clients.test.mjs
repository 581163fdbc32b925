// Libraries and programs that know nothing of this project, one after another on one devnet.
import { readdirSync } from "node:fs";

const directory = new URL("./clients/", import.meta.url);
const last = "operations.mjs"; // it takes keys from accounts and from a validator
const files = readdirSync(directory).sort((a, b) => (a === last) - (b === last) || (a < b ? -1 : 1));
for (const file of files) await import(new URL(file, directory));
