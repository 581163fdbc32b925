// Founds banks on a running devnet.
import { HDNodeWallet, Wallet } from "ethers";
import { patience } from "./devnet.mjs";

const phrase = "test test test test test test test test test test test junk";
const firstAdmin = 100; // index of the first member's admin account in the devnet's mnemonic

export const adminOf = (member) => HDNodeWallet.fromPhrase(phrase, undefined, `m/44'/60'/0'/0/${firstAdmin + member}`);
export const inAnHour = () => Math.floor(Date.now() / 1000) + 3600;
export const eventOf = (receipt, type) => receipt.events.find((event) => event.type === type);

// foundBanks creates a reserve asset, and a deposit asset for each of the first two members. Each bank has a reserve of 1,000,
// and an online key that may admit, approve and issue. client is the TypeScript package's, without a store.
export async function foundBanks(client, symbol) {
  const execute = (operation, ...signer) => client.execute(operation, { signer, timeoutMs: patience });
  const centralBank = adminOf(0);
  const createAsset = { symbol, name: "Reserves", decimals: 2, cap: 0n, flags: 0 };
  const { asset: reserveAsset } = eventOf(await execute({ createAsset }, centralBank), "assetCreated");
  const addReserves = (issuer, amount) => execute({ issue: { asset: reserveAsset, to: issuer.address, amount } }, centralBank);

  async function found(letter, member) {
    const [admin, issuer, online] = [adminOf(member), Wallet.createRandom(), Wallet.createRandom()];
    await Promise.all([issuer, online].map(({ address }) => execute({ admitAccount: { account: address } }, admin)));
    const createDeposit = { symbol: symbol + letter, name: `Deposits at ${letter}`, reserveAsset, member: admin.address };
    const { asset } = eventOf(await execute({ createDeposit }, issuer, admin), "depositCreated");
    const terms = { spender: online.address, amount: 1_000_000n, anyPayee: true, expiry: inAnHour() + 86_400 };
    await Promise.all([
      addReserves(issuer, 1000n),
      execute({ grantAllowance: { ...terms, purpose: "admit" } }, admin),
      ...["approve", "issue"].map((purpose) => execute({ grantAllowance: { ...terms, purpose, asset } }, issuer)),
    ]);
    return {
      asset,
      issuer,
      admit: (account) => execute({ admitFor: { owner: admin.address, account } }, online),
      approve: (account) => execute({ approveHolder: { asset, account } }, online),
      issue: (to, amount) => execute({ issueFor: { owner: issuer.address, asset, to, amount } }, online),
      addReserves: (amount) => addReserves(issuer, amount),
    };
  }
  const [a, b] = await Promise.all(["A", "B"].map(found));
  return { reserveAsset, a, b, execute };
}
