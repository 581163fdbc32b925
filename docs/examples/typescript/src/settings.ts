// Settings from the environment. The defaults suit a local `tally devnet`, whose keys are public.
import { randomUUID } from "node:crypto";
import { connect } from "@tallystick/client";
import { DirectoryStore } from "@tallystick/client/node";

const { env } = process;

export const keyA = (env.KEY_A ?? "0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d") as `0x${string}`;
export const keyB = (env.KEY_B ?? "0x5de4111afa1a4b94908f83103eb1f1706367c2e68ca870fc3fb9a804cdab365a") as `0x${string}`;
export const to = env.TO ?? "0x90F79bf6EB2c4f870365E785982E1f101E93b906";
export const idempotencyKey = env.IDEMPOTENCY_KEY ?? randomUUID();

const nodes = (env.RPC_URLS ?? "http://127.0.0.1:8545,http://127.0.0.1:8546").split(",");
export const client = await connect({ nodes, store: new DirectoryStore(env.STORE_DIR ?? "payments") });
