// Checks the receipt proof in a file with the genesis hash that `tally genesis verify` prints:
//
//   node build/verify-receipt.js receipt.json 4f2a…
import { readFileSync } from "node:fs";
import { verifyReceipt } from "./receipt.js";

const [file, genesisHash] = process.argv.slice(2);
if (!file || !genesisHash) {
  console.error("Usage: verify-receipt PROOF_FILE GENESIS_HASH");
  process.exit(2);
}
try {
  const r = verifyReceipt(readFileSync(file), genesisHash);
  console.log(`${r.hash} is in block ${r.height} of ${r.network}, committed at ${r.time}, and ${r.code === 0 ? "was applied" : `was rejected with code ${r.code}`}`);
  for (const { type, ...rest } of r.events) console.log(type, JSON.stringify(rest));
} catch (why) {
  console.error(`${file} is not a valid proof: ${why instanceof Error ? why.message : why}`);
  process.exitCode = 1;
}
