// Puts a wallet on the network's chain. The explorer and the approvals service share this module.

// MetaMask's mobile app wraps the code for an unknown chain in another error.
export const isUnknownChain = (error) => (error?.data?.originalError?.code ?? error?.code) === 4902;

// selectChain switches the wallet to the chain. Only if the wallet lacks the chain does it offer to add it, because
// MetaMask makes an added URL the default, which would displace a URL that contains the user's API key.
// network is the parameter of wallet_addEthereumChain (EIP-3085) in JSON. If it is missing, nothing is added.
export async function selectChain(provider, chainId, network) {
  if ((await provider.request({ method: "eth_chainId" })) === chainId) return;
  const select = () => provider.request({ method: "wallet_switchEthereumChain", params: [{ chainId }] });
  try {
    await select();
  } catch (error) {
    if (!isUnknownChain(error) || !network) throw error;
    await provider.request({ method: "wallet_addEthereumChain", params: [JSON.parse(network)] });
    await select();
  }
}
