// The TypeScript package, on one devnet that requires API keys.
import { readdirSync } from "node:fs";

const directory = new URL("./typescript/", import.meta.url);
for (const file of readdirSync(directory).sort()) await import(new URL(file, directory));
