/**
 * Counts this member's calls that wait on each lock or election key. A client whose call times out retries with the
 * same lease, and so reuses the key of its first call. That key must not be deleted while the retry still waits on it.
 * Calls served by different members are not coordinated.
 */
import { latin1 } from "../../../base/bytes.ts";

interface WaitedKey {
  calls: number;
  /** True once one of the calls has acquired the lock or won the election. */
  isAcquired: boolean;
  /** Deletes the key when the last call leaves without success. If undefined, the key stays until its lease ends. */
  deleteKey: (() => Promise<unknown>) | undefined;
}

export class LockWaiters {
  readonly #keys = new Map<string, WaitedKey>();

  /**
   * Registers a call for `key` while the callback runs. The callback writes or finds the key, and waits until it is the
   * oldest.
   */
  async waitOn<T>(key: Uint8Array, wait: (waited: Pick<WaitedKey, "deleteKey">) => Promise<T>): Promise<T> {
    const name = latin1(key);
    const waited = this.#keys.get(name) ?? { calls: 0, isAcquired: false, deleteKey: undefined };
    this.#keys.set(name, waited);
    waited.calls++;
    try {
      const result = await wait(waited);
      waited.isAcquired = true;
      return result;
    } finally {
      waited.calls--;
      if (waited.calls === 0) {
        this.#keys.delete(name);
        if (!waited.isAcquired && waited.deleteKey !== undefined) await Promise.allSettled([waited.deleteKey()]);
      }
    }
  }
}
