/** Leases by their numbers, for programs that do not hold the {@link Lease} itself (clientv3 Lease). */
import { LeaseService } from "../../proto/generated/rpc.ts";
import { checkedId, checkedNumber } from "../argument-checks.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import type { KeyPrefix } from "../kv/key-range.ts";
import type { Lease } from "./lease.ts";
import type { LeaseKeeper } from "./lease-keeper.ts";

/** What is left of a lease. */
export interface LeaseTime {
  readonly id: bigint;
  /** Seconds that are left; -1 when there is no such lease. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  /** With the option `keys`. Of a client with a `namespace`: those in it, without the prefix. */
  readonly keys: readonly Uint8Array[];
}

/** Leases by number: `client.leases`. */
export class LeaseClient {
  readonly #caller: Caller;
  readonly #keeper: LeaseKeeper;
  readonly #prefix: KeyPrefix;

  /**
   * Use `client.leases`.
   * @internal
   */
  constructor(caller: Caller, keeper: LeaseKeeper, prefix: KeyPrefix) {
    this.#caller = caller;
    this.#keeper = keeper;
    this.#prefix = prefix;
  }

  /** Keeps a lease alive that somebody else has granted. */
  keepAlive(id: bigint, ttlSeconds: number): Lease {
    // Text would be renewed but never found by the answers, a number would throw in the timer.
    checkedId("the ID of a lease", id);
    return this.#keeper.keep(id, checkedNumber("ttlSeconds", ttlSeconds));
  }

  /** One renewal; resolves to the seconds that the lease has. Rejects with kind LeaseNotFound. */
  keepAliveOnce(id: bigint, options: CallOptions = {}): Promise<number> {
    return this.#keeper.keepAliveOnce(id, options);
  }

  /** Also for one that is gone already. */
  async revoke(id: bigint, options: CallOptions = {}): Promise<void> {
    await this.#keeper.revokeId(checkedId("the ID of a lease", id), options);
  }

  /** Seconds that a lease has left; with `keys` also the keys attached to it. */
  async timeToLive(
    id: bigint,
    options: CallOptions & { readonly keys?: boolean | undefined } = {},
  ): Promise<LeaseTime> {
    const request = { id, keys: options.keys };
    const { ttl, grantedTTL, keys } = await this.#caller.unary(LeaseService.leaseTimeToLive, request, "read", options);
    const own = keys.filter((key) => this.#prefix.covers(key)).map((key) => this.#prefix.strip(key));
    return { id, ttlSeconds: ttl, grantedTtlSeconds: grantedTTL, keys: own };
  }

  /** The IDs of all leases. */
  async list(options: CallOptions = {}): Promise<readonly bigint[]> {
    const { leases } = await this.#caller.unary(LeaseService.leaseLeases, {}, "read", options);
    return leases.map(({ id }) => id);
  }
}
