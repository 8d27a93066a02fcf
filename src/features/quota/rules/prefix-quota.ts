/** `--prefix-quota`: limits on the live bytes under key prefixes that the operator specifies. */
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { prefixText } from "../../../etcd/state/usage/resource-prefix.ts";
import type { WatchedPrefix } from "../../../etcd/state/usage/resource-usage.ts";
import { isSmallObjectUpdate, isTerminating, type KeyUpdate } from "./key-update.ts";

/**
 * Small updates of Kubernetes objects may exceed a limit by this factor, so that a tenant at its limit can still renew
 * its leases.
 */
const SMALL_UPDATE_FACTOR = 1.05;

export class PrefixQuota {
  readonly limitBytes: number;
  /** The number of writes that exceeded this quota, whether or not it is enforced. */
  exceededWrites = 0;
  readonly #watched: WatchedPrefix;

  constructor(watched: WatchedPrefix, limitBytes: number) {
    this.#watched = watched;
    this.limitBytes = limitBytes;
  }

  get name(): string {
    return prefixText(this.#watched.prefix);
  }

  get liveBytes(): number {
    return this.#watched.liveBytes;
  }

  /**
   * Whether the puts of one transaction branch would take the prefix over its limit. Deletions in the same branch are
   * not subtracted.
   */
  isExceededBy(updates: readonly KeyUpdate[]): boolean {
    const own = updates.filter(({ key }) => key.startsWith(this.#watched.prefix));
    const growthBytes = own.reduce((sum, update) => sum + update.growthBytes, 0);
    const bytes = this.liveBytes + growthBytes;
    if (growthBytes <= 0 || bytes <= this.limitBytes) return false;
    const hasSlack = bytes <= SMALL_UPDATE_FACTOR * this.limitBytes;
    return !own.every((update) => (hasSlack && isSmallObjectUpdate(update)) || isTerminating(update));
  }

  describe(): string {
    const limit = humanBytes(this.limitBytes);
    return `${this.name} holds ${humanBytes(this.liveBytes)}, and this write would exceed its --prefix-quota of ${limit}`;
  }
}
