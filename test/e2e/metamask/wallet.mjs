// A wallet made of MetaMask's own controllers. Only the parts that have no contact with a node are replaced: the
// keyring, the confirmation screen, the lists of accounts and tokens, and MetaMask's online services.
import { AccountTrackerController, TokenBalancesController } from "@metamask/assets-controllers";
import { GasFeeController } from "@metamask/gas-fee-controller";
import { MOCK_ANY_NAMESPACE, Messenger } from "@metamask/messenger";
import { NetworkController } from "@metamask/network-controller";
import { TransactionController } from "@metamask/transaction-controller";

export const networkClientId = "tallystick";

// replacements returns the actions of the controllers that the wallet does not run.
function replacements({ chainId, accounts, token }) {
  const internal = accounts.map(({ address }) => ({ id: address, address: address.toLowerCase(), type: "eip155:eoa" }));
  const tokens = Object.fromEntries(internal.map(({ address }) => [address, [{ ...token, address: token.asset }]]));
  const keyOf = (from) => accounts.find(({ address }) => address.toLowerCase() === from.toLowerCase()).privateKey;
  return {
    "AccountsController:getSelectedAccount": () => internal[0],
    "AccountsController:getState": () => ({ internalAccounts: { accounts: Object.fromEntries(internal.map((a) => [a.id, a])) } }),
    "AccountsController:listAccounts": () => internal,
    "AnalyticsController:getState": () => ({}),
    "ApprovalController:addRequest": async () => ({}),
    "ConfigRegistryController:getState": () => ({ configs: { networks: {} } }),
    "ConnectivityController:getState": () => ({ connectivityStatus: "online" }),
    "KeyringController:getState": () => ({ isUnlocked: true, keyrings: [] }),
    "KeyringController:signTransaction": async (tx, from) => tx.sign(Buffer.from(keyOf(from).slice(2), "hex")),
    "PreferencesController:getState": () => ({ isMultiAccountBalancesEnabled: true }),
    "RemoteFeatureFlagController:getState": () => ({ remoteFeatureFlags: {} }),
    "TokenDetectionController:addDetectedTokensViaPolling": async () => {},
    "TokensController:getState": () => ({ allTokens: { [chainId]: tokens }, allDetectedTokens: {}, allIgnoredTokens: {} }),
  };
}

// openWallet returns the controllers of a wallet whose only network is the node at url.
export async function openWallet({ url, chainId, accounts, token }) {
  // A messenger with this namespace may handle any controller's actions, so none have to be delegated.
  const messenger = new Messenger({ namespace: MOCK_ANY_NAMESPACE });
  for (const [action, handler] of Object.entries(replacements({ chainId, accounts, token }))) messenger.registerActionHandler(action, handler);
  const rpcEndpoints = [{ type: "custom", url, networkClientId, failoverUrls: [] }];
  const configuration = { chainId, name: "Tallystick", nativeCurrency: "TALLY", blockExplorerUrls: [], defaultRpcEndpointIndex: 0, rpcEndpoints };
  const network = new NetworkController({
    messenger,
    infuraProjectId: "unused",
    state: { selectedNetworkClientId: networkClientId, networkConfigurationsByChainId: { [chainId]: configuration } },
    getRpcServiceOptions: () => ({ fetch, btoa }),
    getBlockTrackerOptions: () => ({ pollingInterval: 100 }),
  });
  await network.setActiveNetwork(networkClientId);
  new GasFeeController({
    messenger,
    state: { nonRPCGasFeeApisDisabled: true },
    getProvider: () => network.getProviderAndBlockTracker().provider,
    getCurrentNetworkEIP1559Compatibility: () => network.getEIP1559Compatibility(),
    getCurrentNetworkLegacyGasAPICompatibility: () => false,
    EIP1559APIEndpoint: "",
  });
  const off = () => false;
  return {
    network,
    transactions: new TransactionController({ messenger, isFirstTimeInteractionEnabled: off, isSimulationEnabled: off }),
    coins: new AccountTrackerController({ messenger, allowExternalServices: off }),
    tokens: new TokenBalancesController({ messenger, allowExternalServices: off }),
  };
}
