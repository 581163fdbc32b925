// Puts a wallet on the network's chain. The explorer and the approvals service share this module.

// MetaMask's mobile app wraps the code for an unknown chain in another error.
export const isUnknownChain = (error) => (error?.data?.originalError?.code ?? error?.code) === 4902;

// MetaMask rejects a whole network if one of its URLs is neither HTTPS nor local.
const walletAccepts = (url) => /^(https:|http:\/\/(localhost|127\.0\.0\.1)(:\d+)?(\/|$))/.test(url);

// selectChain switches the wallet to the chain. Only if the wallet lacks the chain does it offer to add it, because
// MetaMask makes an added URL the default, which would displace a URL that contains the user's API key.
// network is the parameter of wallet_addEthereumChain (EIP-3085) in JSON. If it is missing, nothing is added.
// explorer is the optional URL under which the wallet links to transactions and accounts.
export async function selectChain(provider, chainId, network, explorer) {
  if ((await provider.request({ method: "eth_chainId" })) === chainId) return;
  const select = () => provider.request({ method: "wallet_switchEthereumChain", params: [{ chainId }] });
  try {
    await select();
  } catch (error) {
    if (!isUnknownChain(error) || !network) throw error;
    const links = walletAccepts(explorer) && { blockExplorerUrls: [explorer] };
    await provider.request({ method: "wallet_addEthereumChain", params: [{ ...JSON.parse(network), ...links }] });
    await select();
  }
}
