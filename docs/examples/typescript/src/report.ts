import { PaymentError, type Receipt } from "@tallystick/client";
import { idempotencyKey } from "./settings.ts";

// report prints a payment's outcome, and exits with the command line's codes unless it was paid.
export async function report(payment: Promise<Receipt>): Promise<void> {
  try {
    const { hash, height } = await payment;
    console.log(`paid: ${hash} in block ${height}`);
  } catch (error) {
    if (!(error instanceof PaymentError)) throw error;
    console.log(`${error.message}\nTo try again, run this program with IDEMPOTENCY_KEY=${idempotencyKey}`);
    process.exit(error.outcome === "failed" ? 7 : 8);
  }
}
