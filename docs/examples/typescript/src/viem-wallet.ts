// Ethereum transactions with viem: the settlement asset is the coin, and every other asset
// is an ERC-20 token.
import { createWalletClient, defineChain, encodeFunctionData, erc20Abi, http, parseEther, parseUnits, publicActions } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { type Asset, type Hex, type Status, read } from "./ledger.js";
import { pay, uniqueGasLimit } from "./pay.js";
import { report } from "./report.js";
import { keyB, nodes, options, paymentId, to } from "./settings.js";
import { decodeEthereum } from "./transaction.js";

const { chainId, settlementAsset } = await read<Status>(nodes, "ledger_status");
const coin = await read<Asset>(nodes, "ledger_getAsset", settlementAsset);
const usd = await read<Asset>(nodes, "ledger_getAsset", "USD");
const chain = defineChain({
  id: chainId, name: "Tallystick", nativeCurrency: { name: coin.symbol, symbol: coin.symbol, decimals: 18 }, rpcUrls: { default: { http: nodes } },
});
const account = privateKeyToAccount(keyB);
const wallet = createWalletClient({ chain, transport: http(), account }).extend(publicActions);

const tokenTransfer = (amount: string) => ({ abi: erc20Abi, functionName: "transfer", args: [to, parseUnits(amount, usd.decimals)] }) as const;

// send replaces wallet.sendTransaction, which does not return the hash if the request fails.
function send(name: string, request: { to: Hex; value?: bigint; data?: Hex }) {
  return pay(options, `${paymentId}/${name}`, account.address, async (nonce, status) => {
    const tx = await wallet.prepareTransactionRequest({ ...request, nonce }); // includes an estimate
    return decodeEthereum(await wallet.signTransaction({ ...tx, gas: uniqueGasLimit() }), coin, status);
  });
}

// A simulation gives the reason for a rejection before anything is signed.
try {
  await wallet.simulateContract({ address: usd.asset, ...tokenTransfer("999999999999") });
} catch (error: any) {
  if (error.cause?.name !== "ContractFunctionRevertedError") throw error;
  console.log(`estimate rejected: ${error.cause.reason}`);
}

report(await send("coin", { to, value: parseEther("0.25") }));
report(await send("token", { to: usd.asset, data: encodeFunctionData(tokenTransfer("12.34")) }));
