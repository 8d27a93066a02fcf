/** Fills a cluster quickly, so that a follower has something to catch up on. */
import { type EtcdClient, op } from "../../src/client/index.ts";

const BATCH = 100;
const WORKERS = 4;

/** Puts `value` under at least `keys` keys. A second call overwrites the same keys. */
export async function fill(client: EtcdClient, keys: number, value: Uint8Array): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < keys) {
      const puts = Array.from({ length: BATCH }, () => op.put(`key/${next++}`, value));
      await client
        .txn()
        .then(...puts)
        .commit();
    }
  };
  await Promise.all(Array.from({ length: WORKERS }, worker));
}
