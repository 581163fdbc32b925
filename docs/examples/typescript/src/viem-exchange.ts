// Delivery versus payment with viem: two parties sign one transaction, and either both legs
// are applied or neither is.
import { parseUnits } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { type Asset, type TypedData, type Unsigned, read } from "./ledger.js";
import { pay } from "./pay.js";
import { report } from "./report.js";
import { keyA, keyB, nodes, options, paymentId, to } from "./settings.js";
import { check, encodeNative, structTypes } from "./transaction.js";

const seller = privateKeyToAccount(keyA);
const buyer = privateKeyToAccount(keyB);

report(await pay(options, `${paymentId}/deal`, seller.address, async (nonce, status) => {
  const usd = await read<Asset>(nodes, "ledger_getAsset", "USD");
  const goods = await read<Asset>(nodes, "ledger_getAsset", status.settlementAsset);
  const tx: Unsigned = {
    sender: seller.address,
    nonce,
    validUntil: Math.floor(Date.now() / 1000) + 3600, // required if several parties sign
    memo: `payment ${paymentId}`, // the ID makes the transaction unique
    transfer: {
      legs: [
        { from: buyer.address, to: seller.address, asset: usd.asset, amount: parseUnits("99.5", usd.decimals).toString(), reference: "deal-7" },
        { from: seller.address, to, asset: goods.asset, amount: parseUnits("2", goods.decimals).toString(), reference: "deal-7" },
      ],
    },
  };
  const { typedData } = await read<{ typedData: TypedData }>(nodes, "ledger_typedData", tx);

  // In practice each party checks and signs on its own machine. Before signing the same deal
  // again, it confirms with ledger_getOutcome that the previous transaction failed.
  const signatures = await Promise.all([buyer, seller].map((party) => {
    check(tx, typedData, status);
    return party.signTypedData({ ...typedData, types: structTypes(typedData) });
  }));
  return encodeNative(tx, typedData, signatures, status);
}));
