// A native payment of two legs with ethers. It is signed as typed data, so a wallet can
// display every field.
import { Wallet, parseUnits } from "ethers";
import { type Asset, type TypedData, type Unsigned, read } from "./ledger.js";
import { pay } from "./pay.js";
import { report } from "./report.js";
import { keyA, nodes, options, paymentId, to } from "./settings.js";
import { check, encodeNative, structTypes } from "./transaction.js";

const wallet = new Wallet(keyA);

report(await pay(options, `${paymentId}/rent`, wallet.address, async (nonce, status) => {
  const usd = await read<Asset>(nodes, "ledger_getAsset", "USD");
  const tx: Unsigned = {
    sender: wallet.address,
    nonce,
    validUntil: Math.floor(Date.now() / 1000) + 600,
    memo: `rent for March, payment ${paymentId}`, // the ID makes the transaction unique
    transfer: {
      legs: [
        { from: wallet.address, to, asset: usd.asset, amount: parseUnits("12.34", usd.decimals).toString(), reference: "invoice-17" },
        { from: wallet.address, to, asset: status.settlementAsset, amount: "1", reference: "tip" },
      ],
    },
  };
  const { typedData } = await read<{ typedData: TypedData }>(nodes, "ledger_typedData", tx);
  check(tx, typedData, status);
  const signature = await wallet.signTypedData(typedData.domain, structTypes(typedData), typedData.message);
  return encodeNative(tx, typedData, [signature], status);
}));
