// A payment through the generated client and its types, without casts.
import { Wallet } from "ethers";
import { type Receipt, Tallystick, type UnsignedTransaction } from "./build/client/typescript/src/index.js";

// @ts-expect-error The generated types must be precise, not any.
const invalidStatus: Receipt["status"] = "pending";

export async function pay(url: URL, privateKey: string, to: string, amount: string): Promise<Receipt> {
  const client = new Tallystick({ transport: { type: "http", host: url.hostname, port: Number(url.port) } });
  const wallet = new Wallet(privateKey);
  const { settlementAsset } = await client.ledger_status();
  const account = await client.ledger_getAccount(wallet.address);
  const tx: UnsignedTransaction = {
    sender: wallet.address,
    nonce: account!.nextNonce,
    transfer: { legs: [{ from: wallet.address, to, asset: settlementAsset, amount }] },
  };
  const { typedData } = await client.ledger_typedData(tx);
  const { EIP712Domain, ...types } = typedData.types;
  const signature = await wallet.signTypedData(typedData.domain, types, typedData.message);
  const hash = await client.ledger_sendTransaction({ tx, signatures: [{ scheme: 0, signature }] });
  return client.ledger_waitReceipt(hash, 60_000);
}
