import type { Receipt } from "./ledger.js";
import type { Outcome } from "./pay.js";
import { paymentId } from "./settings.js";

// report prints an outcome with its hash. It returns the receipt if paid, and exits otherwise.
export function report(result: Outcome): Receipt {
  switch (result.outcome) {
    case "paid":
      console.log(`paid: ${result.hash} in block ${result.receipt.height}`);
      return result.receipt;
    case "failed":
      console.log(`failed: ${result.hash} can never be paid: ${result.message}`);
      return process.exit(7);
    case "unknown":
      console.log(`outcome unknown: ${result.hash}: ${result.message}`);
      console.log(`Do not start a new payment. Run this program again with PAYMENT_ID=${paymentId}`);
      return process.exit(8);
  }
}
