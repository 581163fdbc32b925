// A direct debit. The customer grants a monthly allowance once, and the merchant collects each invoice with its own key.
import { parseAmount } from "@tallystick/client";
import { Wallet } from "ethers";
import { report } from "./report.ts";
import { client, idempotencyKey, keyA, keyB, to } from "./settings.ts";

const [customer, merchant] = [new Wallet(keyA), new Wallet(keyB)];
const { asset, decimals } = await client.asset("USD");

const expiry = Math.floor(Date.now() / 1000) + 365 * 24 * 3600;
const terms = { spender: merchant.address, asset, amount: parseAmount("50", decimals), monthly: true, payees: [to], expiry };
await report(client.execute({ grantAllowance: { purpose: "pay", ...terms } }, { idempotencyKey: `${idempotencyKey}/mandate`, signer: customer }));

const legs = [{ from: customer.address, to, asset, amount: parseAmount("12.34", decimals), reference: "invoice-17" }];
await report(client.execute({ transferFrom: { legs } }, { idempotencyKey: `${idempotencyKey}/debit`, signer: merchant }));
