// Verifies the named receipt proofs on standard input against the genesis hash in the first argument.
import { json } from "node:stream/consumers";
import { verifyReceiptProof } from "../../../client/typescript/dist/index.js";

for (const [name, proof] of Object.entries(await json(process.stdin))) {
  try {
    verifyReceiptProof(proof, process.argv[2]);
  } catch (error) {
    console.log(`FAULT after ${name}: ${error}`);
    process.exitCode = 1;
  }
}
