/**
 * The session under which the proxy owns keys and serves them from memory (see leasing-kv.ts). Each owned key has a
 * "leasing key" in the cluster. The session consists of a lease that is kept alive, and a watch on all leasing keys
 * that reports revocations: other proxies' requests to give a key up. If either is lost, the proxy drops all its keys
 * and starts a new session.
 *
 * As in etcd, the lease counts as lost after a whole TTL without a renewal. The session also ends whenever its watch is
 * resumed, because the cluster may have been restored from a snapshot. A restored cluster still has the lease but lacks
 * later leasing keys and values, and the watch would wait at a future revision. Once new writes pass that revision, a
 * restore cannot be told from an outage. During the outage itself, reads from memory continue.
 */
import { latin1, prefixRangeEnd, utf8Text } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { type Clock, sleep } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { EventType } from "../../../base/proto/generated/kv.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import type { Lease } from "../../../client/lease/lease.ts";
import type { KeyNamespace } from "../kv/key-namespace.ts";
import { statusOf } from "../upstream.ts";
import type { StartWatch } from "../watch/watch-broadcast.ts";

export interface LeasingSessionOptions {
  readonly client: EtcdClient;
  readonly start: StartWatch;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The prefix of the leasing keys. */
  readonly leasing: KeyNamespace;
  readonly ttlSeconds: number;
}

export interface LeasingEvents {
  /** Another proxy revoked one of our keys at this revision. `key` is a latin1 string. */
  onRevoked(key: string, revision: number): void;
  /** The leasing key was deleted at this revision. */
  onReleased(key: string, revision: number): void;
  /** The lease was renewed, which happens three times per TTL. */
  onRenewed(): void;
  /** The session has ended, and the proxy no longer owns any key. */
  onLost(): void;
}

/** Written to a leasing key to ask its owner to give the key up. */
export const REVOKE = "REVOKE";

const SESSION_RETRY_MS = 1000;
const REQUEST_RETRY_MS = 100;
/** The codes with which a cluster that has authentication enabled rejects the proxy's own requests. */
const FORBIDDEN: readonly GrpcCode[] = [GrpcCode.InvalidArgument, GrpcCode.PermissionDenied, GrpcCode.Unauthenticated];

export class LeasingSession {
  readonly #options: LeasingSessionOptions;
  readonly #events: LeasingEvents;
  #lease: Lease | undefined;
  #watching = false;
  #end: ((error: Error) => void) | undefined;

  constructor(options: LeasingSessionOptions, events: LeasingEvents) {
    this.#options = options;
    this.#events = events;
  }

  /** The lease for new leasing keys. Undefined while cached values must not be served. */
  get leaseId(): bigint | undefined {
    return this.#watching && this.#lease?.isCertain === true ? this.#lease.id : undefined;
  }

  /** Runs one session after another. Resolves when the client is closed. */
  async run(): Promise<void> {
    const { client, clock, logger } = this.#options;
    while (!client.isClosed) {
      try {
        await this.#runOnce();
      } catch (error) {
        if (client.isClosed) return;
        logger.warn("leasing session failed", { error: reasonOf(error) });
      }
      const lease = this.#lease;
      this.#end = undefined;
      this.#watching = false;
      this.#lease = undefined;
      this.#events.onLost();
      // Revoke the old lease instead of letting it expire. A new leader would reset its TTL, and writes to the keys
      // that this proxy owned would wait that long.
      if (lease !== undefined && !lease.isEnded) await this.retryUntilDone(() => lease.revoke());
      if (client.isClosed) return;
      await sleep(clock, SESSION_RETRY_MS);
    }
  }

  /** Ends the current session. A new one starts afterwards. */
  end(reason: string): void {
    this.#end?.(new Error(reason));
  }

  /**
   * Retries a request that frees leasing keys until it succeeds, permission is denied, or the session ends. The lease
   * may outlive an outage, and its keys would then block writers. Never rejects.
   */
  async retryUntilDone(request: () => Promise<unknown>): Promise<void> {
    const { client, clock } = this.#options;
    const lease = this.#lease;
    while (!client.isClosed && this.#lease === lease) {
      try {
        await request();
        return;
      } catch (error) {
        await sleep(clock, REQUEST_RETRY_MS);
        if (FORBIDDEN.includes(statusOf(error).code)) return;
      }
    }
  }

  /** Runs one session. Settles when it ends, rejecting with the reason. */
  async #runOnce(): Promise<void> {
    const { client, start, leasing, ttlSeconds } = this.#options;
    const lease = await client.lease(ttlSeconds);
    this.#lease = lease;
    lease.on("renewed", () => this.#events.onRenewed());
    await new Promise<void>((resolve, reject) => {
      const { bytes: prefix } = leasing;
      const watch = start(
        // Require a leader, because a partitioned member would deliver no revocations. The watch then moves to another
        // member, or the session ends.
        { key: prefix, rangeEnd: prefixRangeEnd(prefix), startRevision: 0, token: "", requireLeader: true },
        {
          onResponse: (response) => {
            if (response.canceled) end(new Error(response.cancelReason || "the watch of leasing keys was canceled"));
            else if (response.created) this.#watching = true;
            else for (const { type, kv } of response.events) if (kv !== undefined) this.#onEvent(type, kv, lease.id);
          },
          onResumed: () => end(new Error("the watch of leasing keys was interrupted")),
          onRefused: ({ message }) => end(new Error(message)),
        },
      );
      const end = (error: Error | undefined): void => {
        watch.cancel();
        if (error === undefined) resolve();
        else reject(error);
      };
      this.#end = end;
      lease.once("lost", (error) => end(error));
      lease.once("uncertain", () => end(new Error("the lease was not renewed in time")));
    });
  }

  #onEvent(
    type: EventType,
    kv: { readonly key: Uint8Array; readonly value: Uint8Array; readonly lease: bigint; readonly modRevision: number },
    ownLease: bigint,
  ): void {
    const key = latin1(this.#options.leasing.strip(kv.key));
    if (type === EventType.DELETE) this.#events.onReleased(key, kv.modRevision);
    else if (utf8Text(kv.value) === REVOKE && kv.lease === ownLease) this.#events.onRevoked(key, kv.modRevision);
  }
}
