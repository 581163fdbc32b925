import { secp256k1 } from "@noble/curves/secp256k1.js";
import { keccak_256 } from "@noble/hashes/sha3.js";
import { parseAddress, typedDataDigest } from "@tallystick/client";

const bytes = (hex) => Buffer.from(hex.replace(/^0x/, ""), "hex");

// keySigner signs deterministically, as viem and ethers do, but loads much faster.
export function keySigner(privateKey) {
  const key = bytes(privateKey);
  const hash = keccak_256(secp256k1.getPublicKey(key, false).subarray(1));
  return {
    address: parseAddress(`0x${Buffer.from(hash).toString("hex", 12)}`),
    async signTypedData(data) {
      const [v, ...rs] = secp256k1.sign(bytes(typedDataDigest(data)), key, { prehash: false, format: "recovered" });
      return `0x${Buffer.from([...rs, 27 + v]).toString("hex")}`;
    },
  };
}
