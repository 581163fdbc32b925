// Adds the buttons that offer the network (EIP-3085) and an asset (EIP-747) to each wallet that announces itself
// (EIP-6963). Without a wallet, the page has no buttons.
import { isUnknownChain, selectChain } from "./chain.js";

const USER_REJECTED = 4001;
const wallets = new Map(); // by UUID
// Only the browser knows the explorer's public URL, because the server may be behind a proxy.
const explorer = new URL("..", import.meta.url).href.replace(/\/$/, "");

// offer returns a sentence for the user. It never says "added", because a wallet can answer before its user consents.
async function offer(provider, { chainId, network, address, symbol, decimals }) {
  await selectChain(provider, chainId, network, explorer); // otherwise the wallet would look for the asset on another network
  if (!address) return "Your wallet is on this network.";
  await provider.request({ method: "wallet_watchAsset", params: { type: "ERC20", options: { address, symbol, decimals: Number(decimals) } } });
  return `Your wallet received the request. Look for ${symbol} among its tokens.`;
}

function explain(error) {
  if (error?.code === USER_REJECTED) return "You declined the request in your wallet.";
  if (isUnknownChain(error)) return "Your wallet does not have this network. Add it with the RPC URL from your provider, and try again.";
  return `Your wallet reported: ${error?.message ?? error}`;
}

function newButton(place, { info, provider }) {
  const button = document.createElement("button"), note = place.querySelector("[role=status]");
  button.type = "button";
  button.textContent = wallets.size > 1 ? `${place.dataset.label} (${info.name})` : place.dataset.label;
  button.addEventListener("click", async () => {
    note.textContent = "Continue in your wallet.";
    note.textContent = await offer(provider, place.dataset).catch(explain);
  });
  return button;
}

addEventListener("eip6963:announceProvider", ({ detail }) => {
  if (wallets.has(detail.info.uuid)) return;
  wallets.set(detail.info.uuid, detail);
  for (const place of document.querySelectorAll(".walletbuttons")) {
    place.replaceChildren(...[...wallets.values()].map((wallet) => newButton(place, wallet)), place.querySelector("[role=status]"));
    place.hidden = false;
  }
});
dispatchEvent(new Event("eip6963:requestProvider"));
