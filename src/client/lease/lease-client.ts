/** Lease operations by ID, for programs that do not hold the {@link Lease} object (clientv3 Lease). */
import { LeaseService } from "../../base/proto/generated/rpc.ts";
import { checkedId, checkedNumber } from "../argument-checks.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import type { KeyPrefix } from "../kv/key-range.ts";
import type { Lease } from "./lease.ts";
import type { LeaseKeeper } from "./lease-keeper.ts";

/** The remaining time and attached keys of a lease. */
export interface LeaseTime {
  readonly id: bigint;
  /** The remaining seconds, or -1 if the lease does not exist. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  /**
   * The attached keys, if the option `keys` was set. A client with a `namespace` gets only the keys in that namespace,
   * without the prefix.
   */
  readonly keys: readonly Uint8Array[];
}

/** Lease operations by ID: `client.leases`. */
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

  /** Keeps alive a lease that was granted elsewhere. */
  keepAlive(id: bigint, ttlSeconds: number): Lease {
    // A string ID would be renewed but never match the responses, and a number would throw later, inside the timer.
    checkedId("the ID of a lease", id);
    return this.#keeper.keep(id, checkedNumber("ttlSeconds", ttlSeconds));
  }

  /**
   * Renews a lease once, and resolves to its new TTL in seconds. Rejects with kind `LeaseNotFound` if the lease does
   * not exist.
   */
  keepAliveOnce(id: bigint, options: CallOptions = {}): Promise<number> {
    return this.#keeper.keepAliveOnce(id, options);
  }

  /** Revokes a lease. Also succeeds if the lease no longer exists. */
  async revoke(id: bigint, options: CallOptions = {}): Promise<void> {
    await this.#keeper.revokeId(checkedId("the ID of a lease", id), options);
  }

  /** Returns the remaining seconds of a lease. With `keys`, also returns its attached keys. */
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
