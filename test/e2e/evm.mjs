// OpenZeppelin's ERC-20 contract, compiled with solc and run on the EthereumJS EVM in this process.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createEVM } from "@ethereumjs/evm";
import { createAddressFromString } from "@ethereumjs/util";
import { Interface, concat, getBytes, hexlify } from "ethers";
import solc from "solc";

const source = `
  import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
  contract Token is ERC20("Token", "TOKEN") {
    constructor(address[] memory holders, uint256[] memory balances) {
      for (uint256 i = 0; i < holders.length; i++) _mint(holders[i], balances[i]);
    }
  }`;

function compile() {
  const input = {
    language: "Solidity",
    sources: { "Token.sol": { content: source } },
    settings: { evmVersion: "cancun", outputSelection: { "Token.sol": { Token: ["abi", "evm.bytecode.object"] } } },
  };
  const read = (name) => ({ contents: readFileSync(createRequire(import.meta.url).resolve(name), "utf8") });
  const { contracts, errors } = JSON.parse(solc.compile(JSON.stringify(input), { import: read }));
  assert.ok(contracts, JSON.stringify(errors));
  return contracts["Token.sol"].Token;
}

const compiled = compile();
export const abi = new Interface(compiled.abi);

// deploy creates a token with the given balances, and returns a function that calls it. That function resolves to
// { ok, output, logs }, and undoes the call's effects unless keep is true.
export async function deploy(holders, balances) {
  const evm = await createEVM();
  const code = concat([`0x${compiled.evm.bytecode.object}`, abi.encodeDeploy([holders, balances])]);
  const { createdAddress, execResult } = await evm.runCall({ data: getBytes(code) });
  assert.ifError(execResult.exceptionError);

  return async (sender, data, keep) => {
    await evm.stateManager.checkpoint();
    const { execResult } = await evm.runCall({ caller: createAddressFromString(sender), to: createdAddress, data: getBytes(data) });
    await (keep ? evm.stateManager.commit() : evm.stateManager.revert());
    const logs = (execResult.logs ?? []).map(([, topics, data]) => ({ topics: topics.map((t) => hexlify(t)), data: hexlify(data) }));
    return { ok: !execResult.exceptionError, output: hexlify(execResult.returnValue), logs };
  };
}
