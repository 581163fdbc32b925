// An idempotency store for servers that share a PostgreSQL database. Give it a pool for the primary server: a replica can
// lag, and a connection inside a transaction would not have committed a record before its payment is sent. When you delete
// old keys, keep those that start with "tallystick-kept-store:", without which new keys need `since` once the nodes prune.
import type { IdempotencyStore } from "@tallystick/client";
import type { Pool } from "pg";

export const schema = `CREATE TABLE IF NOT EXISTS idempotency_records (
  key text, version integer, record text NOT NULL, PRIMARY KEY (key, version))`;

export function postgresStore(pool: Pool): IdempotencyStore {
  return {
    async load(key) {
      const latest = "SELECT version, record FROM idempotency_records WHERE key = $1 ORDER BY version DESC LIMIT 1";
      return (await pool.query(latest, [key])).rows[0];
    },
    async create(key, version, record) {
      const insert = "INSERT INTO idempotency_records (key, version, record) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING";
      return (await pool.query(insert, [key, version, record])).rowCount === 1;
    },
  };
}
