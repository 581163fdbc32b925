// Finds the browser's wallets (EIP-6963) and asks one to sign. The service checks every signature itself.
import { isUnknownChain, selectChain } from "/static/chain.js";

const wallets = document.getElementById("wallets");
const note = document.getElementById("walletnote");
const form = document.getElementById("sign");
const pending = document.getElementById("pending");

function refuse(cause) {
  note.className = "verdict verdict-refused";
  note.textContent = form ? `Nothing was signed. ${cause}` : cause;
}

async function useWallet(provider) {
  const [account] = await provider.request({ method: "eth_requestAccounts" });
  document.cookie = `signer=${encodeURIComponent(account)}; Path=/; SameSite=Strict`; // only orders the list of drafts
  if (!form) return location.assign("/");
  if (!form.dataset.keys.toLowerCase().split(" ").includes(account.toLowerCase())) {
    return refuse(`Your wallet’s account ${account} cannot sign this draft. Select one of the keys above in your wallet, and try again. If the keys have just changed, reload this page.`);
  }
  // Wallets sign typed data only for their selected chain.
  const chainId = `0x${JSON.parse(form.dataset.typed).domain.chainId.toString(16)}`;
  await selectChain(provider, chainId, form.dataset.network, form.dataset.explorer);
  form.elements.signature.value = await provider.request({ method: "eth_signTypedData_v4", params: [account, form.dataset.typed] });
  form.submit();
}

const announced = new Set();
function addButton({ detail: { info, provider } }) {
  if (announced.has(info.uuid)) return;
  announced.add(info.uuid);
  const button = wallets.appendChild(document.createElement("button"));
  button.type = "button";
  button.textContent = `${wallets.dataset.label} ${info.name}`;
  note.textContent = "";
  button.addEventListener("click", () => {
    if (form && !form.reportValidity()) return; // the wallet signs nothing until every finding is accepted
    note.className = "muted";
    note.textContent = "Continue in your wallet.";
    useWallet(provider).catch((error) => {
      refuse(isUnknownChain(error) ? "Add this network to your wallet, and try again." : `The wallet reported: ${error.message}`);
    });
  });
}

if (wallets) {
  addEventListener("eip6963:announceProvider", addButton);
  dispatchEvent(new Event("eip6963:requestProvider"));
}

// Reload when the outcome changes. Polling is limited, so that an unattended page lets its session expire.
for (let polls = 0; pending && polls < 120; polls++) {
  await new Promise((resolve) => setTimeout(resolve, 500 + 50 * polls));
  const html = await fetch(location.href).then((response) => (response.status < 500 ? response.text() : "")).catch(() => "");
  if (html && new DOMParser().parseFromString(html, "text/html").getElementById("pending")?.dataset.version !== pending.dataset.version) {
    location.reload();
    break;
  }
}
