// A browser wallet for tests. Pass announceWallet to addInitScript.

// announceWallet runs in the page. Like MetaMask, the wallet signs and lists tokens only for its selected chain, and
// selects only a chain that it knows. It learns the chain from the page. It appends each request to
// window.walletRequests, and its user declines the method that window.walletDeclines names.
export function announceWallet(address) {
  let chainId = "0x1";
  const failure = (code, message) => Object.assign(new Error(message), { code });
  const methods = {
    eth_requestAccounts: () => [address.toLowerCase()],
    eth_chainId: () => chainId,
    wallet_addEthereumChain: ([chain]) => localStorage.setItem(chain.chainId, JSON.stringify(chain)),
    wallet_switchEthereumChain([chain]) {
      if (!localStorage.getItem(chain.chainId)) throw failure(4902, "unrecognized chain ID");
      chainId = chain.chainId;
    },
    wallet_watchAsset({ type }) {
      if (type !== "ERC20" || chainId === "0x1") throw failure(-32602, "no such token on the selected chain");
      return true;
    },
    eth_signTypedData_v4([, json]) {
      if (JSON.parse(json).domain.chainId !== Number(chainId)) throw new Error("the chain ID is not that of the selected chain");
      return window.walletSign(json);
    },
  };
  window.walletRequests = [];
  async function request({ method, params }) {
    window.walletRequests.push({ method, params });
    if (method === window.walletDeclines) throw failure(4001, "User rejected the request.");
    return methods[method](params);
  }
  const detail = { info: { uuid: "7c1a3e52-5f0b-4d0e-9a53-0b1f6a1c2d3e", name: "Test Wallet", icon: "data:,", rdns: "test.wallet" }, provider: { request } };
  addEventListener("eip6963:requestProvider", () => dispatchEvent(new CustomEvent("eip6963:announceProvider", { detail })));
}

// pressWalletButton presses one of the explorer's buttons, and waits for the outcome. It returns the wallet's requests,
// except those for its selected chain.
export async function pressWalletButton(page, name, outcome) {
  await page.getByRole("button", { name, exact: true }).click();
  await page.getByRole("status").getByText(outcome).waitFor();
  return page.evaluate(() => window.walletRequests.splice(0).filter((r) => r.method !== "eth_chainId"));
}
