// Ethereum transactions with ethers: the settlement asset is the coin, and every other asset
// is an ERC-20 token.
import { JsonRpcProvider, type TransactionRequest, Wallet, parseEther, parseUnits } from "ethers";
import { type Asset, read } from "./ledger.js";
import { pay, uniqueGasLimit } from "./pay.js";
import { report } from "./report.js";
import { keyA, nodes, options, paymentId, to } from "./settings.js";
import { decodeEthereum, erc20 } from "./transaction.js";

const usd = await read<Asset>(nodes, "ledger_getAsset", "USD");
const provider = new JsonRpcProvider(nodes[0]!);
const wallet = new Wallet(keyA, provider);

const tokenTransfer = (amount: string) => ({ to: usd.asset, data: erc20.encodeFunctionData("transfer", [to, parseUnits(amount, usd.decimals)]) });

// send replaces wallet.sendTransaction, which does not return the hash if the request fails.
function send(name: string, request: TransactionRequest) {
  return pay(options, `${paymentId}/${name}`, wallet.address, async (nonce, status) => {
    const coin = await read<Asset>(nodes, "ledger_getAsset", status.settlementAsset);
    const tx = await wallet.populateTransaction({ ...request, nonce }); // includes an estimate
    return decodeEthereum(await wallet.signTransaction({ ...tx, gasLimit: uniqueGasLimit() }), coin, status);
  });
}

// An estimate gives the reason for a rejection before anything is signed.
try {
  await wallet.estimateGas(tokenTransfer("999999999999"));
} catch (error: any) {
  if (error.code !== "CALL_EXCEPTION") throw error;
  console.log(`estimate rejected: ${error.reason}`);
}

report(await send("coin", { to, value: parseEther("0.25") }));
report(await send("token", tokenTransfer("12.34")));
provider.destroy();
