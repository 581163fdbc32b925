// Delivery versus payment with viem accounts: two parties sign one transaction, and both legs are applied or neither is.
import { parseAmount } from "@tallystick/client";
import { privateKeyToAccount } from "viem/accounts";
import { report } from "./report.ts";
import { client, idempotencyKey, keyA, keyB, to } from "./settings.ts";

const [seller, buyer] = [privateKeyToAccount(keyA), privateKeyToAccount(keyB)];
const [usd, goods] = [await client.asset("USD"), await client.asset("TALLY")];
const legs = [
  { from: buyer.address, to: seller.address, asset: usd.asset, amount: parseAmount("99.5", usd.decimals) },
  { from: seller.address, to, asset: goods.asset, amount: parseAmount("2", goods.decimals) },
];
await report(client.execute({ transfer: { legs } }, { idempotencyKey, signer: [seller, buyer] }));
