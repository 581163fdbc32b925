// Verifies a full receipt proof offline: node src/verify-receipt.ts PROOF_FILE GENESIS_HASH
import { readFileSync } from "node:fs";
import { verifyReceiptProof } from "@tallystick/client";

const [file, genesisHash] = process.argv.slice(2);
if (!file || !genesisHash) throw new Error("usage: verify-receipt PROOF_FILE GENESIS_HASH");
const { hash, height, code, events } = verifyReceiptProof(readFileSync(file), genesisHash);
console.log(`${hash} is in block ${height}, and ${code === 0 ? "was applied" : `was not applied (code ${code})`}`, events);
