// The signers that the package accepts. Compiling this file checks their types.
import type { Signer } from "@tallystick/client";
import { BrowserProvider, Wallet } from "ethers";
import { createWalletClient, custom, type EIP1193Provider, type Hex } from "viem";
import { privateKeyToAccount } from "viem/accounts";

export const fromKey = (key: Hex): Signer[] => [privateKeyToAccount(key), new Wallet(key)];

export const fromWallet = async (ethereum: EIP1193Provider, account: Hex): Promise<Signer[]> => [
  ethereum,
  createWalletClient({ account, transport: custom(ethereum) }),
  await new BrowserProvider(ethereum).getSigner(),
];
