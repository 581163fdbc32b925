// Calls a built TypeScript package, which is a release's or the current one, and prints the result as JSON. It reads
// TALLY_RPC and TALLY_API_KEY.
//
//   node client.mjs PACKAGE pay STORE PRIVATE_KEY OPTIONS
//   node client.mjs PACKAGE deposits ACCOUNT LAST_HEIGHT [CURSOR]
import { pathToFileURL } from "node:url";

const [directory, command, ...parameters] = process.argv.slice(2);
const load = (file) => import(pathToFileURL(`${directory}/${file}`));
const { connect, parseJson, stringifyJson } = await load("dist/index.js");
const { DirectoryStore } = await load("dist/directory-store.js");
const { keySigner } = await load("test/signers.mjs");
const open = (store) => connect({ nodes: [process.env.TALLY_RPC], apiKey: process.env.TALLY_API_KEY, store });

async function pay(store, privateKey, options) {
  const client = await open(new DirectoryStore(store));
  return client.pay({ ...parseJson(options), asset: (await client.asset("EUR")).asset, signer: keySigner(privateKey) });
}

async function deposits(account, lastHeight, cursor) {
  const batches = [];
  for await (const batch of (await open()).deposits({ accounts: [account], fromHeight: 1, cursor })) {
    if (batch.deposits.length > 0) batches.push(batch);
    if (batch.deposits[0]?.height >= Number(lastHeight)) return batches;
  }
}

console.log(stringifyJson(await { pay, deposits }[command](...parameters)));
