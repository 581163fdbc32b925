// A payment with an ethers signer. Running it again with the same key pays nothing more.
import { parseAmount } from "@tallystick/client";
import { Wallet } from "ethers";
import { report } from "./report.ts";
import { client, idempotencyKey, keyA, to } from "./settings.ts";

const { asset, decimals } = await client.asset("USD");
const amount = parseAmount("12.34", decimals);
await report(client.pay({ idempotencyKey, signer: new Wallet(keyA), to, asset, amount, reference: "invoice-17" }));
