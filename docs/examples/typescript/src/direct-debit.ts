// A direct debit with ethers. The customer grants a monthly allowance once. The merchant then
// collects each invoice with its own key, and can pay only the permitted payee.
import { Wallet, parseUnits } from "ethers";
import { type Asset, type TypedData, type Unsigned, read } from "./ledger.js";
import { pay } from "./pay.js";
import { report } from "./report.js";
import { keyA, keyB, nodes, options, paymentId, to } from "./settings.js";
import { check, encodeNative, structTypes } from "./transaction.js";

const [customer, merchant] = [new Wallet(keyA), new Wallet(keyB)];
const { asset, decimals } = await read<Asset>(nodes, "ledger_getAsset", "USD");
const dollars = (amount: string) => parseUnits(amount, decimals).toString();
const now = () => Math.floor(Date.now() / 1000);

// send signs an operation as typed data, and sends it at most once for this payment ID.
function send(name: string, wallet: Wallet, operation: object) {
  const id = `${paymentId}/${name}`;
  return pay(options, id, wallet.address, async (nonce, status) => {
    const tx: Unsigned = { sender: wallet.address, nonce, validUntil: now() + 600, memo: id, ...operation };
    const { typedData } = await read<{ typedData: TypedData }>(nodes, "ledger_typedData", tx);
    check(tx, typedData, status);
    const signature = await wallet.signTypedData(typedData.domain, structTypes(typedData), typedData.message);
    return encodeNative(tx, typedData, [signature], status);
  });
}

report(await send("mandate", customer, {
  grantAllowance: {
    spender: merchant.address, purpose: "pay", asset, amount: dollars("50"), monthly: true, payees: [to], expiry: now() + 365 * 24 * 3600,
  },
}));

report(await send("debit", merchant, {
  transferFrom: { legs: [{ from: customer.address, to, asset, amount: dollars("12.34"), reference: "invoice-17" }] },
}));
